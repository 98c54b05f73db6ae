//! Fakes the clock of a real Docker Engine, by a proxy that changes the times in its answers. Go programs ignore the
//! library that [`HostClock`](crate::HostClock) preloads.

use crate::events::now_nano;
use jiff::{SignedDuration, civil::DateTime, tz::TimeZone};
use std::io::{Read, Write};
use std::net::Shutdown;
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

/// A step of the clock. Both are seconds.
#[derive(Clone, Copy)]
struct Step {
    at: i64,
    by: i64,
}

/// Changes the times in a piece of a request or an answer.
type Change = fn(&mut [u8], Step);

/// A socket at which an engine seems to have a clock that can be set once.
pub struct EngineClock {
    directory: tempfile::TempDir,
    step: Arc<OnceLock<Step>>,
}

impl EngineClock {
    /// Starts the proxy for the engine at `socket`.
    pub fn before(socket: PathBuf) -> Self {
        let clock = Self {
            directory: tempfile::tempdir().expect("a temporary directory"),
            step: Arc::default(),
        };
        let (listener, step) = (
            UnixListener::bind(clock.socket()).expect("a socket"),
            Arc::clone(&clock.step),
        );
        std::thread::spawn(move || {
            listener
                .incoming()
                .flatten()
                .for_each(|client| connect(client, &socket, &step))
        });
        clock
    }

    /// Returns the proxy's socket.
    pub fn socket(&self) -> PathBuf {
        self.directory.path().join("docker.sock")
    }

    /// Waits for the next whole second, and then sets the clock `seconds` forward.
    pub fn set(&self, seconds: i64) {
        let at = now_nano() / 1_000_000_000 + 1;
        self.step.get_or_init(|| Step { at, by: seconds });
        std::thread::sleep(Duration::from_nanos(
            (at * 1_000_000_000 - now_nano()).max(0).unsigned_abs(),
        ));
    }
}

fn connect(client: UnixStream, socket: &Path, step: &Arc<OnceLock<Step>>) {
    let Ok(engine) = UnixStream::connect(socket) else {
        return;
    };
    let copies = [&client, &engine].map(|stream| stream.try_clone().expect("a descriptor"));
    let [to_client, to_engine] = copies;
    let ways: [(_, _, Change); 2] = [
        (client, to_engine, change_request),
        (engine, to_client, change_answer),
    ];
    for (mut from, mut to, change) in ways {
        let step = Arc::clone(step);
        std::thread::spawn(move || {
            let mut buffer = vec![0; 1 << 20];
            while let Ok(length @ 1..) = from.read(&mut buffer) {
                step.get()
                    .into_iter()
                    .for_each(|step| change(&mut buffer[..length], *step));
                if to.write_all(&buffer[..length]).is_err() {
                    break;
                }
            }
            let _ = to.shutdown(Shutdown::Both);
        });
    }
}

fn change_request(text: &mut [u8], Step { at, by }: Step) {
    change_seconds(text, "until=", |seconds| seconds - by);
    change_seconds(text, "since=", |seconds| {
        if by > 0 && seconds >= at + by {
            seconds - by
        } else {
            seconds
        }
    });
}

fn change_answer(text: &mut [u8], Step { at, by }: Step) {
    let shown = |seconds: i64| if seconds >= at { seconds + by } else { seconds };
    change_seconds(text, "\"time\":", shown);
    change_seconds(text, "\"timeNano\":", shown);
    change(text, "\":\"", "2027-01-01T00:00:00".len(), |time| {
        let time: DateTime = time.parse().ok()?;
        let seconds = TimeZone::UTC.to_timestamp(time).ok()?.as_second();
        Some((time + SignedDuration::from_secs(shown(seconds) - seconds)).to_string())
    });
}

fn change_seconds(text: &mut [u8], before: &str, new: impl Fn(i64) -> i64) {
    change(text, before, 10, |seconds| {
        Some(new(seconds.parse().ok()?).to_string())
    });
}

/// Replaces the `length` bytes after each `before` by as many others.
fn change(text: &mut [u8], before: &str, length: usize, new: impl Fn(&str) -> Option<String>) {
    for at in before.len()..text.len().saturating_sub(length) {
        if text[..at].ends_with(before.as_bytes())
            && let Some(new) = std::str::from_utf8(&text[at..at + length])
                .ok()
                .and_then(&new)
                .filter(|new| new.len() == length)
        {
            text[at..at + length].copy_from_slice(new.as_bytes());
        }
    }
}
