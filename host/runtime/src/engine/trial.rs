//! Trial compilation: a child process compiles an unapproved component first, under the kernel's limits on
//! memory and processor time. If the component exhausts the compiler, only the child dies. The child's
//! compiled code is discarded: it would run natively, and the child is not trusted.
#![expect(
    clippy::disallowed_types,
    reason = "whether a trial succeeds is no part of any result"
)]

use crate::admission::error::AdmissionError;
use crate::engine::admitted::Admitted;
use crate::engine::runtime::Runtime;
use crate::limits::StaticLimits;
use crate::profile::REQUIRED_STACK_BYTES;
use nix::sys::prctl::set_pdeathsig;
use nix::sys::resource::{Resource, setrlimit};
use nix::sys::signal::Signal;
use std::io::{Read, Write};
use std::process::{Child, Command, Stdio, exit};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::time::Duration;

/// The command-line argument that starts this program as a child process for a test compilation. The child's
/// limits follow as further arguments.
const ARGUMENT: &str = "--compile-on-trial";

/// How often the parent checks whether the child's compilation was cancelled.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// Whether this program has called [`serve_trials`], and so can start itself as a child process that
/// compiles.
static SERVES: AtomicBool = AtomicBool::new(false);

/// The resource limits of a child process that compiles one component.
#[derive(Debug, Clone, Copy)]
pub struct Trial {
    /// Most writable memory, in bytes (`RLIMIT_DATA`).
    pub memory_bytes: u64,
    /// Processor time, seconds.
    pub cpu_seconds: u64,
}

impl Default for Trial {
    /// Allows several times what the most expensive component that passes [`crate::check_component`] needs.
    fn default() -> Self {
        Self {
            memory_bytes: 1 << 30,
            cpu_seconds: 60,
        }
    }
}

impl Trial {
    /// The limits for a peer that compiles a proposed component before it is approved. They are lower,
    /// because the peer then compiles the component itself, and needs about as much memory as the child did.
    pub(crate) const AHEAD: Self = Self {
        memory_bytes: 256 << 20,
        cpu_seconds: 30,
    };

    /// Compiles a component in a child process, to test whether compiling stays within these limits. So this
    /// also succeeds if the child refuses the component. In a program that has not called [`serve_trials`],
    /// this does nothing.
    ///
    /// # Errors
    /// The child process cannot be run, or exceeds these limits.
    pub fn compile(&self, component: &[u8]) -> Result<(), AdmissionError> {
        self.compile_unless(component, &AtomicBool::new(false))
    }

    /// As [`Self::compile`], but kills the process when `cancelled` is set.
    ///
    /// # Errors
    /// As [`Self::compile`]; or it was cancelled.
    pub fn compile_unless(&self, component: &[u8], cancelled: &AtomicBool) -> Result<(), AdmissionError> {
        if !SERVES.load(Ordering::Relaxed) {
            return Ok(());
        }
        let failed = |why: String| AdmissionError::Host(format!("a process was to try it first, and {why}"));
        let cannot = |error: std::io::Error| failed(format!("could not be run: {error}"));
        // /proc/self/exe is this very binary, even if its file has been replaced since.
        let mut child = Command::new("/proc/self/exe")
            .args([
                ARGUMENT,
                &self.memory_bytes.to_string(),
                &self.cpu_seconds.to_string(),
            ])
            .env_clear()
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::piped())
            .spawn()
            .map_err(cannot)?;
        // If the child exits before reading everything, its exit status says why.
        let _ = child.stdin.take().map(|mut input| input.write_all(component));
        let errors = errors_until_end(&mut child, cancelled);
        if errors.is_err() {
            let _ = child.kill();
        }
        let status = child.wait().map_err(cannot)?;
        if status.success() {
            return Ok(());
        }
        let errors = errors.map_err(cannot)?;
        let errors = String::from_utf8_lossy(&errors);
        // The kernel kills the child without any message when its processor time is used up.
        let hint = format!("it may take {} s of processor time", self.cpu_seconds);
        let why = errors.lines().find(|line| !line.is_empty()).unwrap_or(&hint);
        Err(failed(format!("ended with {status}: {why}")))
    }

    /// Applies these limits to the current process, and disables core dumps.
    ///
    /// # Errors
    /// `setrlimit` fails.
    pub fn bound_this_process(&self) -> std::io::Result<()> {
        for (resource, bound) in [
            (Resource::RLIMIT_DATA, self.memory_bytes),
            (Resource::RLIMIT_CPU, self.cpu_seconds),
            (Resource::RLIMIT_CORE, 0),
        ] {
            setrlimit(resource, bound, bound)?;
        }
        Ok(())
    }
}

/// Reads a child's standard error until the child ends. Kills the child when `cancelled` is set.
fn errors_until_end(child: &mut Child, cancelled: &AtomicBool) -> std::io::Result<Vec<u8>> {
    let (sender, receiver) = channel();
    let mut errors = child.stderr.take().ok_or(std::io::ErrorKind::BrokenPipe)?;
    std::thread::Builder::new().spawn(move || {
        let mut text = Vec::new();
        let _ = sender.send(errors.read_to_end(&mut text).map(|_| text));
    })?;
    loop {
        match receiver.recv_timeout(CHECK_INTERVAL) {
            Ok(text) => return text,
            Err(RecvTimeoutError::Timeout) if cancelled.load(Ordering::Relaxed) => child.kill()?,
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => return Err(std::io::ErrorKind::BrokenPipe.into()),
        }
    }
}

/// Enables test compilations in child processes (see [`Trial`]). Call it first in `main`. If this process is
/// such a child, the function compiles the component and then exits.
pub fn serve_trials() {
    let mut arguments = std::env::args_os().skip(1);
    if arguments.next().is_none_or(|first| first != ARGUMENT) {
        SERVES.store(true, Ordering::Relaxed);
        return;
    }
    let mut number = || arguments.next()?.to_str()?.parse().ok();
    let done = match (number(), number()) {
        (Some(memory_bytes), Some(cpu_seconds)) => serve(Trial {
            memory_bytes,
            cpu_seconds,
        }),
        _ => Err("its bounds are no numbers".to_owned()),
    };
    if let Err(why) = done {
        let _ = writeln!(std::io::stderr(), "{why}");
        exit(1);
    }
    exit(0);
}

/// Compiles the component from standard input. The process is killed if its parent ends first.
fn serve(trial: Trial) -> Result<(), String> {
    let text = |error: &dyn std::fmt::Display| error.to_string();
    trial.bound_this_process().map_err(|error| text(&error))?;
    set_pdeathsig(Signal::SIGKILL).map_err(|error| text(&error))?;
    let mut component = Vec::new();
    let mut input = std::io::stdin().lock();
    input.read_to_end(&mut component).map_err(|error| text(&error))?;
    let compile = move || {
        let runtime = Runtime::new().map_err(|error| error.to_string())?;
        match runtime.admit(&component, &StaticLimits::of_accepted()) {
            Err(error) if !error.is_verdict() => Err(error.to_string()),
            _ => Ok(()),
        }
    };
    let thread = std::thread::Builder::new()
        .stack_size(REQUIRED_STACK_BYTES)
        .spawn(compile)
        .map_err(|error| text(&error))?;
    thread
        .join()
        .map_err(|_| "the compiler has panicked".to_owned())?
}

impl Runtime {
    /// Like [`Self::admit`], for a component that nobody has approved yet. If the program calls
    /// [`crate::serve_trials`], a resource-limited child process compiles it first.
    ///
    /// # Errors
    /// As [`Self::admit`]. A failure of the child process is an [`AdmissionError::Host`].
    pub fn admit_on_trial(
        &self,
        component: &[u8],
        limits: &StaticLimits,
    ) -> Result<Admitted, AdmissionError> {
        Trial::default().compile(component)?;
        self.admit(component, limits)
    }

    /// Like [`Self::admit_on_trial`], for a peer that keeps the result until the actors have voted. Compiling
    /// may use 256 MiB of memory, and the compiled code may have 16 MiB. Setting `cancelled` kills the child
    /// process.
    ///
    /// # Errors
    /// As [`Self::admit`]. A component that exceeds these limits is an [`AdmissionError::Host`]. If it is
    /// approved later, [`Self::admit`] can still compile it.
    pub fn admit_ahead(
        &self,
        component: &[u8],
        limits: &StaticLimits,
        cancelled: &AtomicBool,
    ) -> Result<Admitted, AdmissionError> {
        const MOST: usize = 16 << 20;
        Trial::AHEAD.compile_unless(component, cancelled)?;
        let admitted = self.admit(component, limits)?;
        match admitted.compiled_bytes() {
            ..=MOST => Ok(admitted),
            bytes => Err(AdmissionError::Host(format!(
                "its compiled code has {bytes} bytes, and at most {MOST} are kept before it is approved"
            ))),
        }
    }
}
