//! A common interface to all container engines, for tests that every event source must pass.

/// A container's state, as the container engine reports it. Fields that the container engine lacks are
/// `None`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ContainerState {
    /// Whether the container is running or paused.
    pub alive: bool,
    /// The time of the container's last start, in nanoseconds since the Unix epoch.
    pub started_nano: Option<i64>,
    /// The time of the container's last exit, in nanoseconds since the Unix epoch.
    pub finished_nano: Option<i64>,
    /// The last exit code. It is meaningless while the container runs.
    pub exit_code: Option<i64>,
}

/// A private container engine for one test. Containers are identified by their ids on the ledger.
pub trait TestEngine {
    /// Returns the collector's `--source` value for this container engine.
    fn source(&self) -> String;

    /// Returns the name that the container engine reports, and a substring of its version.
    fn identity(&self) -> (&'static str, String);

    /// Whether the container engine replays missed events to a client that reconnects.
    fn remembers(&self) -> bool;

    /// Whether containers keep running when the container engine is killed and restarted.
    fn spares_containers(&self) -> bool;

    /// Creates a container that runs `command`, and returns its id. Each label is `name=value`.
    fn create(&self, labels: &[&str], command: &[&str]) -> String;

    /// Starts a container, and returns when its process runs.
    fn start(&self, id: &str);

    /// Runs an extra process in a container, which exits with `code`. If the container engine lets us name
    /// the process, it gets the container's name.
    fn exec(&self, id: &str, code: u8);

    /// Pauses a container.
    fn pause(&self, id: &str);

    /// Resumes a paused container.
    fn unpause(&self, id: &str);

    /// Kills a container's process, and waits until the container engine reports the exit.
    fn end(&self, id: &str);

    /// Returns a container's process id, as the container engine reports it.
    fn process_of(&self, id: &str) -> i64;

    /// Kills a process directly, bypassing the container engine.
    fn kill_process(&self, process: i64);

    /// Removes a container that has exited or was never started.
    fn remove(&self, id: &str);

    /// Returns a container's state, or `None` if the container does not exist.
    fn state(&self, id: &str) -> Option<ContainerState>;

    /// Causes activity in the container engine that is unrelated to the test's containers, and must not
    /// disturb the collector.
    fn do_something_else(&self) {}

    /// Kills the container engine.
    fn kill(&self);

    /// Restarts the container engine, and waits until it serves.
    fn restart(&self);
}
