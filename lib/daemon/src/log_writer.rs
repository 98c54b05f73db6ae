//! Writes log lines on a dedicated thread, because the output may block, as a terminal does after Ctrl-S.

use std::io::{self, Write};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::thread;
use std::time::Duration;

/// Capacity of the queue of lines. Further lines are dropped.
const WAITING: usize = 4096;
/// Longest wait at exit for the queue to be written.
const TIMEOUT: Duration = Duration::from_secs(1);

enum Message {
    Line(Vec<u8>),
    /// A flush request, which is acknowledged once all earlier lines are written.
    End(SyncSender<()>),
}

/// A non-blocking writer that queues lines for the log thread. Cheap to clone.
#[derive(Clone)]
pub(crate) struct LogLines {
    queue: SyncSender<Message>,
    left_out: Arc<AtomicU64>,
}

impl LogLines {
    /// Starts the thread.
    pub(crate) fn to(output: impl Write + Send + 'static) -> io::Result<Self> {
        let (queue, lines) = sync_channel(WAITING);
        let thread = thread::Builder::new().name("log".to_owned());
        thread.spawn(move || write(&lines, output))?;
        Ok(Self {
            queue,
            left_out: Arc::default(),
        })
    }
}

/// The log thread's loop. Lines that cannot be written are dropped.
fn write(lines: &Receiver<Message>, mut output: impl Write) {
    for message in lines {
        match message {
            Message::Line(line) => {
                let _ = output.write_all(&line);
            }
            // The requester may have timed out already.
            Message::End(written) => drop(written.try_send(())),
        }
    }
}

impl Write for LogLines {
    /// Queues one complete line.
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        let missing = self.left_out.swap(0, Ordering::Relaxed);
        let mut text = Vec::new();
        if missing > 0 {
            writeln!(text, "{missing} lines are missing here: nobody read the log")?;
        }
        text.extend_from_slice(line);
        if self.queue.try_send(Message::Line(text)).is_err() {
            self.left_out.fetch_add(missing + 1, Ordering::Relaxed);
        }
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// The guard of a running log. Dropping it waits up to a second for the queued lines to be written.
#[must_use = "the last lines are lost if it is dropped early, or never"]
pub struct Log(pub(crate) LogLines);

impl Drop for Log {
    fn drop(&mut self) {
        let (written, end) = sync_channel(1);
        if self.0.queue.try_send(Message::End(written)).is_ok() {
            // A timeout means that the output is blocked.
            let _ = end.recv_timeout(TIMEOUT);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::{BufRead, BufReader};

    #[test]
    fn a_reader_that_stands_still_holds_nobody_up_and_gets_the_rest_later() {
        let (reader, output) = io::pipe().unwrap();
        let mut lines = LogLines::to(output).unwrap();
        // More than the pipe and the queue hold.
        let count = 10 * WAITING;
        for number in 0..count {
            lines.write_all(format!("{number:099}\n").as_bytes()).unwrap();
        }
        let mut read = BufReader::new(reader).lines().map(Result::unwrap);
        for number in 0..WAITING {
            assert_eq!(
                read.next().unwrap(),
                format!("{number:099}"),
                "the first are whole"
            );
        }
        lines.write_all(b"goes on\n").unwrap();
        let (mut more, mut missing) = (0, 0);
        // What is left out may be told in several places: the thread writes while the lines come.
        for line in read.take_while(|line| line != "goes on") {
            match line.strip_suffix(" lines are missing here: nobody read the log") {
                Some(number) => missing += number.parse::<usize>().unwrap(),
                None => more += 1,
            }
        }
        assert_eq!(WAITING + more + missing, count);
        assert!(missing > 0);
    }

    #[test]
    fn the_last_line_is_written_before_the_end() {
        let (mut reader, output) = io::pipe().unwrap();
        let mut log = Log(LogLines::to(output).unwrap());
        log.0.write_all(b"the end\n").unwrap();
        drop(log);
        let mut bytes = [0; 8];
        io::Read::read_exact(&mut reader, &mut bytes).unwrap();
        assert_eq!(&bytes, b"the end\n");
    }

    #[test]
    fn an_end_waits_for_no_reader_for_long() {
        let (_reader, output) = io::pipe().unwrap();
        let mut log = Log(LogLines::to(output).unwrap());
        for _ in 0..10 * WAITING {
            log.0.write_all(&[b'x'; 100]).unwrap();
        }
        let began = std::time::Instant::now();
        drop(log);
        assert!(began.elapsed() < 5 * TIMEOUT);
    }
}
