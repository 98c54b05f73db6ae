//! An engine's socket that tells invented events as fast as it is read, for what no real engine can be made to do at
//! will: thousands of events at once, another clock, to hang, or to refuse requests.
#![allow(dead_code)]

use super::engine::now_nano;
use jiff::Timestamp;
use parking_lot::{Condvar, Mutex};
use std::io::{BufRead, BufReader, Write};
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread::{JoinHandle, spawn};

/// What an engine remembers.
const REMEMBERED: usize = 256;

struct Log {
    lines: Mutex<Vec<String>>,
    more: Condvar,
    ended: AtomicBool,
    /// Nothing is answered, as if it was stopped; streams stay open.
    hangs: AtomicBool,
    /// What a proxy before it refuses: requests whose path has this in it.
    refused: Mutex<Option<&'static str>>,
    /// How many times somebody has begun to read on, not only what is remembered.
    followed: AtomicUsize,
    /// How many remembered events each answer had.
    replayed: Mutex<Vec<usize>>,
    /// The answer to `/containers/json`.
    containers: Mutex<String>,
    ahead_nano: i64,
}

/// See the module. Dropping it ends it.
pub struct FakeEngine {
    log: Arc<Log>,
    socket: PathBuf,
    accepting: Option<JoinHandle<()>>,
    _directory: tempfile::TempDir,
}

impl FakeEngine {
    /// One whose clock is ahead by so much.
    pub fn start(ahead_nano: i64) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let socket = directory.path().join("docker.sock");
        let listener = UnixListener::bind(&socket).unwrap();
        let log = Arc::new(Log {
            lines: Mutex::new(Vec::new()),
            more: Condvar::new(),
            ended: AtomicBool::new(false),
            hangs: AtomicBool::new(false),
            refused: Mutex::new(None),
            followed: AtomicUsize::new(0),
            replayed: Mutex::default(),
            containers: Mutex::new("[]".to_owned()),
            ahead_nano,
        });
        let serving = Arc::clone(&log);
        let accepting = spawn(move || {
            for stream in listener.incoming().map_while(Result::ok) {
                if serving.ended.load(Ordering::SeqCst) {
                    return;
                }
                let log = Arc::clone(&serving);
                // Who hangs up is not served further.
                spawn(move || drop(serve(&log, &stream)));
            }
        });
        Self {
            log,
            socket,
            accepting: Some(accepting),
            _directory: directory,
        }
    }

    pub fn socket(&self) -> &Path {
        &self.socket
    }

    /// Emits events of these times, by its clock, each about another exec of one container.
    pub fn emit(&self, times: impl Iterator<Item = i64>) {
        let mut lines = self.log.lines.lock();
        for nano in times {
            let number = lines.len();
            lines.push(format!(
                r#"{{"Type":"container","Action":"exec_die","Actor":{{"ID":"{}","Attributes":{{"execID":"{number}"}}}},"scope":"local","time":{},"timeNano":{nano}}}"#,
                "c".repeat(64),
                nano / 1_000_000_000,
            ));
        }
        drop(lines);
        self.log.more.notify_all();
    }

    /// Emits an event as it is written, with `timeNano` at its end.
    pub fn emit_line(&self, line: String) {
        self.log.lines.lock().push(line);
        self.log.more.notify_all();
    }

    /// Lists these containers, each a JSON object.
    pub fn list(&self, containers: &[String]) {
        *self.log.containers.lock() = format!("[{}]", containers.join(","));
    }

    /// Answers nothing from now on, or again.
    pub fn hang(&self, hangs: bool) {
        // Within the lock, so that who begins to wait finds it.
        let lines = self.log.lines.lock();
        self.log.hangs.store(hangs, Ordering::SeqCst);
        drop(lines);
        self.log.more.notify_all();
    }

    /// Refuses requests whose path has this in it, and no others.
    pub fn refuse(&self, part: Option<&'static str>) {
        *self.log.refused.lock() = part;
    }

    /// Waits until so many streams were begun, in all, that get what is emitted from then on.
    pub async fn followed(&self, times: usize) {
        while self.log.followed.load(Ordering::SeqCst) < times {
            tokio::time::sleep(std::time::Duration::from_millis(5)).await;
        }
    }

    /// How many remembered events each answer has had since the last call.
    pub fn replayed(&self) -> Vec<usize> {
        std::mem::take(&mut self.log.replayed.lock())
    }

    /// Its clock.
    pub fn now_nano(&self) -> i64 {
        now_nano() + self.log.ahead_nano
    }
}

impl Drop for FakeEngine {
    fn drop(&mut self) {
        self.log.ended.store(true, Ordering::SeqCst);
        self.log.more.notify_all();
        // Wakes the thread that accepts.
        let _ = UnixStream::connect(&self.socket);
        self.accepting.take().unwrap().join().unwrap();
    }
}

fn serve(log: &Log, stream: &UnixStream) -> std::io::Result<()> {
    let mut reader = BufReader::new(stream);
    let mut request = String::new();
    reader.read_line(&mut request)?;
    let mut header = String::new();
    while reader.read_line(&mut header)? > 2 {
        header.clear();
    }
    let path = request.split(' ').nth(1).unwrap_or_default();
    let mut lines = log.lines.lock();
    while log.hangs.load(Ordering::SeqCst) && !log.ended.load(Ordering::SeqCst) {
        log.more.wait(&mut lines);
    }
    drop(lines);
    if log.refused.lock().is_some_and(|refused| path.contains(refused)) {
        return answer(stream, "403 Forbidden", "by a proxy");
    }
    match path {
        "/_ping" => answer(stream, "200 OK", "OK"),
        _ if path.contains("/events") => tell(log, stream, moment(path, "since="), moment(path, "until=")),
        _ if path.contains("/version") => {
            answer(stream, "200 OK", r#"{"Version":"fake","ApiVersion":"1.41"}"#)
        }
        _ if path.contains("/info") => {
            let nano = i128::from(now_nano() + log.ahead_nano);
            let now = Timestamp::from_nanosecond(nano).unwrap();
            let time = now.to_string();
            answer(stream, "200 OK", &format!(r#"{{"SystemTime":"{time}"}}"#))
        }
        _ if path.contains("/containers/json") => answer(stream, "200 OK", &log.containers.lock()),
        _ => answer(stream, "404 Not Found", r#"{"message":"no such container"}"#),
    }
}

fn answer(mut stream: &UnixStream, status: &str, body: &str) -> std::io::Result<()> {
    let length = body.len();
    let head = format!("HTTP/1.1 {status}\r\nContent-Type: application/json\r\nContent-Length: {length}");
    write!(stream, "{head}\r\nConnection: close\r\n\r\n{body}")
}

/// The moment in a parameter, nanoseconds since the Unix epoch.
fn moment(path: &str, name: &str) -> Option<i64> {
    let (_, end) = path.split_once(name)?;
    let end = end.split('&').next()?;
    let (seconds, nanos) = end.split_once('.').unwrap_or((end, "0"));
    Some(seconds.parse::<i64>().ok()? * 1_000_000_000 + nanos.parse::<i64>().ok()?)
}

fn time_of(line: &str) -> i64 {
    let (_, time) = line.rsplit_once(':').unwrap();
    time.trim_end_matches('}').parse().unwrap()
}

/// What is remembered and, if an end is asked for, not later by its time, as an engine has it; else what happens then, too.
fn tell(log: &Log, mut stream: &UnixStream, since: Option<i64>, until: Option<i64>) -> std::io::Result<()> {
    let past_only = until.is_some();
    write!(
        stream,
        "HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nConnection: close\r\n\r\n"
    )?;
    let mut told = {
        let lines = log.lines.lock();
        // Docker walks backwards, and stops at the first older event.
        let remembered = lines.iter().rev().take(REMEMBERED);
        let count = remembered.take_while(|line| Some(time_of(line)) >= since).count();
        log.replayed.lock().push(count);
        lines.len() - count
    };
    log.followed.fetch_add(usize::from(!past_only), Ordering::SeqCst);
    loop {
        let mut lines = log.lines.lock();
        while told == lines.len() && !past_only {
            if log.ended.load(Ordering::SeqCst) {
                return Ok(());
            }
            log.more.wait(&mut lines);
        }
        let in_time = |line: &&String| until.is_none_or(|until| time_of(line) <= until);
        let news: Vec<&str> = lines[told..].iter().filter(in_time).map(String::as_str).collect();
        let news = news.join("\n");
        told = lines.len();
        drop(lines);
        stream.write_all(news.as_bytes())?;
        stream.write_all(b"\n")?;
        if past_only {
            return Ok(());
        }
    }
}
