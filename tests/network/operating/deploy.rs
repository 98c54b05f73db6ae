//! The artefacts, and the ways from them to the first event. Each test executes the screen in its way's README.

mod artefacts;
mod compose;
mod helm;
mod provider;
mod swarm;
mod systemd;

use e2l_tests::{Docker, binary, repository, skip, succeed};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};

const ACTORS: [&str; 3] = ["provider", "developer", "user"];
const IMAGES: [&str; 3] = ["e2l", "e2l-peer", "e2l-collector"];
const VERSION: &str = env!("CARGO_PKG_VERSION");
/// Most lines and columns of a screen.
const SCREEN: (usize, usize) = (24, 80);

/// A directory in the target directory, which outlives the tests.
fn kept(name: &str) -> PathBuf {
    binary("e2l").ancestors().nth(2).unwrap().join("tmp").join(name)
}

/// The machine's engine, for one test at a time, and what `make images` makes of the programs under test.
struct Artefacts {
    dist: &'static Path,
    docker: Docker,
    work: tempfile::TempDir,
    _turn: MutexGuard<'static, ()>,
}

impl Artefacts {
    /// `None` after counting the test as skipped, without an engine.
    fn start(test: &str) -> Option<Self> {
        static TURN: Mutex<()> = Mutex::new(());
        static DIST: OnceLock<PathBuf> = OnceLock::new();
        let turn = TURN.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(docker) = Docker::reachable() else {
            skip(test, "no Docker engine answers");
            return None;
        };
        let dist = DIST.get_or_init(|| {
            let (dist, scripts) = (kept("dist"), repository().join("scripts"));
            succeed(
                Command::new(scripts.join("dist.sh"))
                    .arg(binary("e2l").parent().unwrap())
                    .arg(&dist),
            );
            succeed(Command::new(scripts.join("images.sh")).arg(&dist));
            // The screens begin without them.
            remove_images();
            dist
        });
        let work = tempfile::tempdir().unwrap();
        Some(Self {
            dist,
            docker,
            work,
            _turn: turn,
        })
    }

    fn images(&self) -> String {
        format!("{}/event2ledger-{VERSION}-images.tar.gz", self.dist.display())
    }

    /// The first block of a way's README, as a script for one actor. It runs in that actor's directory, which has the artefacts.
    ///
    /// Three comments stand for what people do: the first line names the machine, "Exchange" waits for the others' files, and
    /// "Only the provider" skips a paragraph.
    fn screen(&self, way: &str, actor: &str, host: &str) -> String {
        let page = std::fs::read_to_string(repository().join("deploy").join(way).join("README.md")).unwrap();
        let screen = page.split("```").nth(1).unwrap().strip_prefix("sh\n").unwrap();
        assert!(
            screen.lines().count() <= SCREEN.0 && screen.lines().all(|line| line.len() <= SCREEN.1),
            "{screen}"
        );
        let (work, dist) = (self.work.path().display(), self.dist.display());
        let mut script = format!(
            r#"set -eo pipefail
            mkdir -p {work}/{actor}; cd {work}/{actor}; ln -s {dist}/* .
            command -v sudo >/dev/null || sudo() {{ "$@"; }}
            exchange() {{
                cp acme/*.$1.json ../$1.$ACTOR.new; mv ../$1.$ACTOR.new ../$ACTOR.$1.json
                until [ $(ls ../*.$1.json | wc -l) = 3 ]; do sleep 0.2; done
                cp ../*.$1.json acme/
            }}
            "#
        );
        let paragraphs = screen
            .split("\n\n")
            .filter(|text| actor == "provider" || !text.starts_with("# Only the provider"));
        for line in paragraphs.flat_map(str::lines) {
            script += &match line
                .strip_prefix("# Exchange acme/*.")
                .and_then(|rest| rest.split_once('.'))
            {
                Some((kind, _)) => format!("exchange {kind}\n"),
                None if line.starts_with("ACTOR=") => format!("ACTOR={actor} HOST={host}\n"),
                None if line.ends_with("--follow") => format!("echo {FOLLOWING}; {line}\n"),
                None => format!("{line}\n"),
            };
        }
        script
    }
}

/// Marker in a screen's output, printed before its last command.
const FOLLOWING: &str = "the screen is at its end";

impl Drop for Artefacts {
    fn drop(&mut self) {
        remove_images();
    }
}

fn remove_images() {
    // Those that are not there need no removal.
    let _ = Command::new("docker")
        .arg("rmi")
        .args(IMAGES.map(|name| format!("{name}:{VERSION}")))
        .output();
}

/// Runs containers until each screen has shown an event of one. A screen may begin to follow only after the first.
fn wait_for_first_event(screens: &mut [e2l_tests::Background], run_container: impl Fn(&str)) {
    screens.iter_mut().for_each(|screen| screen.wait_for(FOLLOWING));
    e2l_tests::wait_until("every screen shows an event", 3 * e2l_tests::TIMEOUT, || {
        run_container("first");
        std::thread::sleep(std::time::Duration::from_secs(1));
        let shows = |output: String| {
            output
                .lines()
                .any(|line| line.contains(" start ") && line.contains("first"))
        };
        screens.iter().all(|screen| shows(screen.output())).then_some(())
    });
}
