//! A blocking HTTP client for the live event stream.
//!
//! Waking the async runtime for each event costs several times more than handling the event. A busy runtime
//! also cannot delay a blocking read.

use super::endpoint::{BlockingConnection, TIMEOUT};
use super::error::Fault;
use super::event_lines::Lines;
use super::http;
use bytes::{Buf, BytesMut};
use hyper::header::HOST;
use hyper::{Request, StatusCode};
use socket2::Socket;
use std::io::{self, ErrorKind, Read, Write};
use std::net::Shutdown;
use std::time::{Duration, Instant};
use ureq_proto::BodyMode;
use ureq_proto::client::state::{RecvBody, RecvResponse};
use ureq_proto::client::{Call, RecvResponseResult, SendRequestResult};

/// Size of the read buffer and limit of the request, in bytes.
const PIECE: usize = 16 << 10;
/// Longest response head or chunk framing, in bytes.
const MAX_FRAME: usize = 64 << 10;

/// The result of waiting for a line.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Next {
    /// A line with one event.
    Line(BytesMut),
    /// No complete line arrived within the timeout.
    Quiet,
    /// The engine ended the stream.
    Ended,
}

/// A blocking reader of the chunked response to `/events`.
pub struct BlockingStream {
    wire: BlockingConnection,
    max_wait: Option<Duration>,
    answer: Answer,
    /// Bytes that were read from the connection but not decoded yet.
    input: BytesMut,
    /// Scratch buffer for reading and decoding.
    piece: Box<[u8]>,
    lines: Lines,
}

/// The state of the HTTP response.
enum Answer {
    /// Waiting for the response's head. Podman sends no head before the first event.
    Head(Call<RecvResponse>),
    /// Reading the body.
    Body(Call<RecvBody>),
    /// The response is complete.
    Ended,
}

/// Shuts the stream's socket down when dropped, which unblocks the reading thread.
pub struct Closer(Socket);

impl Drop for Closer {
    fn drop(&mut self) {
        // An error means that the socket is already closed.
        let _ = self.0.shutdown(Shutdown::Both);
    }
}

impl BlockingStream {
    /// Sends the request, without waiting for the response.
    ///
    /// # Errors
    /// The request cannot be encoded or written.
    pub fn open(mut wire: BlockingConnection, path: &str) -> Result<Self, Fault> {
        let request = Request::get(path).header(HOST, wire.host.as_str());
        let request = request.body(()).map_err(io::Error::other)?;
        let mut call = Call::new(request).map_err(io::Error::other)?.proceed();
        let mut piece = vec![0; PIECE].into_boxed_slice();
        let length = call.write(&mut piece).map_err(io::Error::other)?;
        wire.socket.set_write_timeout(Some(TIMEOUT))?;
        wire.stream.write_all(&piece[..length])?;
        wire.stream.flush()?;
        let Ok(Some(SendRequestResult::RecvResponse(call))) = call.proceed() else {
            return Err(io::Error::other("the request for events is too long").into());
        };
        Ok(Self {
            wire,
            max_wait: None,
            answer: Answer::Head(call),
            input: BytesMut::new(),
            piece,
            lines: Lines::default(),
        })
    }

    /// Returns a guard that ends this stream when dropped.
    ///
    /// # Errors
    /// The process has too many files open.
    pub fn closer(&self) -> io::Result<Closer> {
        self.wire.socket.try_clone().map(Closer)
    }

    /// Waits up to `max_wait` for the next line.
    ///
    /// # Errors
    /// The request is refused, the connection breaks, or the response is not HTTP.
    pub fn next(&mut self, max_wait: Duration) -> Result<Next, Fault> {
        let began = Instant::now();
        loop {
            if let Some(line) = self.lines.next()? {
                return Ok(Next::Line(line));
            }
            if matches!(self.answer, Answer::Ended) {
                return Ok(self.lines.last().map_or(Next::Ended, Next::Line));
            }
            // Also check the total time, because bytes may trickle in without completing a line.
            if began.elapsed() >= max_wait || !self.read(max_wait)? {
                return Ok(Next::Quiet);
            }
        }
    }

    /// Waits for input. Returns `false` on a timeout, and `true` if bytes arrived or the stream ended.
    fn read(&mut self, max_wait: Duration) -> Result<bool, Fault> {
        if self.max_wait != Some(max_wait) {
            self.wire.socket.set_read_timeout(Some(max_wait))?;
            self.max_wait = Some(max_wait);
        }
        let length = match self.wire.stream.read(&mut self.piece) {
            Ok(length) => length,
            Err(error) if error.kind() == ErrorKind::Interrupted => return Ok(true),
            Err(error) if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut) => {
                return Ok(false);
            }
            Err(error) => return Err(error.into()),
        };
        self.input.extend_from_slice(&self.piece[..length]);
        let answer = std::mem::replace(&mut self.answer, Answer::Ended);
        self.answer = match answer {
            Answer::Body(call) if length == 0 && call.body_mode() == BodyMode::CloseDelimited => {
                Answer::Ended
            }
            Answer::Head(_) | Answer::Body(_) if length == 0 => return Err(broken_off()),
            Answer::Head(call) => self.head(call)?,
            Answer::Body(call) => self.body(call)?,
            Answer::Ended => Answer::Ended,
        };
        Ok(true)
    }

    fn head(&mut self, mut call: Call<RecvResponse>) -> Result<Answer, Fault> {
        let (used, head) = call.try_response(&self.input, false).map_err(io::Error::other)?;
        self.input.advance(used);
        let Some(head) = head else {
            return match used {
                0 => self.unframed().map(|()| Answer::Head(call)),
                // That was an interim (1xx) response. The final one follows.
                _ => self.head(call),
            };
        };
        let answer = match call.proceed() {
            Some(RecvResponseResult::RecvBody(call)) => self.body(call)?,
            _ => Answer::Ended,
        };
        match head.status() {
            StatusCode::OK => Ok(answer),
            status => Err(self.refusal(status, answer)),
        }
    }

    fn body(&mut self, mut call: Call<RecvBody>) -> Result<Answer, Fault> {
        loop {
            let (used, made) = call
                .read(&self.input, &mut self.piece)
                .map_err(io::Error::other)?;
            self.input.advance(used);
            self.lines.push(&self.piece[..made]);
            if used == 0 && made == 0 {
                self.unframed()?;
                let has_ended = call.is_ended_chunked() || call.body_mode() == BodyMode::LengthDelimited(0);
                return Ok(match has_ended {
                    true => Answer::Ended,
                    false => Answer::Body(call),
                });
            }
        }
    }

    /// Fails if more undecoded input is buffered than HTTP framing can explain.
    fn unframed(&self) -> Result<(), Fault> {
        match self.input.len() > MAX_FRAME {
            true => Err(io::Error::other("the container engine's response is not valid HTTP").into()),
            false => Ok(()),
        }
    }

    fn refusal(&mut self, status: StatusCode, answer: Answer) -> Fault {
        self.answer = answer;
        // Read the beginning of the error's body, which may arrive after the head.
        while self.lines.rest().is_empty() && !matches!(self.answer, Answer::Ended) {
            if !matches!(self.read(TIMEOUT), Ok(true)) {
                break;
            }
        }
        http::refused(status, self.lines.rest())
    }
}

fn broken_off() -> Fault {
    let error = io::Error::new(
        ErrorKind::UnexpectedEof,
        "the engine closed the connection in the middle of its answer",
    );
    error.into()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::net::UnixStream;
    use std::thread::spawn;

    const HEAD: &[u8] = b"HTTP/1.1 200 OK\r\nApi-Version: 1.41\r\nTransfer-Encoding: chunked\r\n\r\n";
    const LONG: Duration = Duration::from_secs(60);
    const SHORT: Duration = Duration::from_millis(20);

    fn line(number: u64) -> String {
        format!(r#"{{"Type":"container","Action":"start","Actor":{{"ID":"a"}},"timeNano":{number}}}"#) + "\n"
    }

    fn event(number: u64) -> Next {
        Next::Line(line(number).as_bytes().into())
    }

    fn chunk(text: &str) -> Vec<u8> {
        format!("{:x}\r\n{text}\r\n", text.len()).into_bytes()
    }

    /// A stream, and the engine's end of it once it has read the request.
    fn open() -> (BlockingStream, UnixStream) {
        let (wire, mut engine) = BlockingConnection::pair();
        let stream = BlockingStream::open(wire, "/events?since=1").unwrap();
        let mut request = [0; 4096];
        let length = engine.read(&mut request).unwrap();
        let request = String::from_utf8_lossy(&request[..length]).to_lowercase();
        assert_eq!(request, "get /events?since=1 http/1.1\r\nhost: engine\r\n\r\n");
        (stream, engine)
    }

    #[test]
    fn events_come_in_whatever_pieces_the_engine_writes_and_between_them_it_is_quiet() {
        let (mut stream, mut engine) = open();
        assert_eq!(stream.next(SHORT).unwrap(), Next::Quiet, "no head yet");
        // Two events of one chunk, then one that is in two.
        let response = [
            HEAD.to_vec(),
            chunk(&(line(1) + &line(2))),
            chunk(&line(3)[..9]),
            chunk(&line(3)[9..]),
        ];
        for piece in response.concat().chunks(5) {
            engine.write_all(piece).unwrap();
        }
        assert_eq!(
            [1, 2, 3].map(|_| stream.next(LONG).unwrap()),
            [1, 2, 3].map(event)
        );
        assert_eq!(stream.next(SHORT).unwrap(), Next::Quiet);
        let many: Vec<u8> = (4..2000).flat_map(|number| chunk(&line(number))).collect();
        let writing = spawn(move || {
            engine.write_all(&many).unwrap();
            engine.write_all(b"0\r\n\r\n").unwrap();
            engine
        });
        for number in 4..2000 {
            assert_eq!(stream.next(LONG).unwrap(), event(number));
        }
        assert_eq!(
            stream.next(LONG).unwrap(),
            Next::Ended,
            "the connection is still open"
        );
        drop(writing.join().unwrap());
        assert_eq!(stream.next(LONG).unwrap(), Next::Ended);
    }

    #[test]
    fn an_engine_that_goes_away_ends_the_stream_and_one_that_refuses_says_why() {
        let (mut stream, mut engine) = open();
        engine.write_all(HEAD).unwrap();
        engine.write_all(&chunk(&line(1))).unwrap();
        engine.write_all(&chunk(&line(2))[..20]).unwrap();
        drop(engine);
        assert_eq!(stream.next(LONG).unwrap(), event(1));
        let error = stream.next(LONG).unwrap_err().to_string();
        assert!(error.contains("in the middle"), "{error}");
        let (mut stream, mut engine) = open();
        engine.write_all(b"HTTP/1.1 200 OK\r\n\r\n").unwrap();
        engine.write_all(line(1).trim_end().as_bytes()).unwrap();
        drop(engine);
        assert_eq!(
            stream.next(LONG).unwrap(),
            Next::Line(line(1).trim_end().as_bytes().into())
        );
        assert_eq!(
            stream.next(LONG).unwrap(),
            Next::Ended,
            "its end has no other sign"
        );
        let (mut stream, mut engine) = open();
        let both = format!(
            "HTTP/1.1 103 Early Hints\r\n\r\nHTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n",
            line(1).len()
        );
        engine.write_all((both + &line(1)).as_bytes()).unwrap();
        assert_eq!(stream.next(LONG).unwrap(), event(1));
        assert_eq!(stream.next(LONG).unwrap(), Next::Ended);
        let (mut stream, mut engine) = open();
        engine
            .write_all(b"HTTP/1.1 500 Oops\r\nContent-Length: 27\r\n\r\n")
            .unwrap();
        let writing = spawn(move || {
            std::thread::sleep(SHORT);
            engine.write_all(b"{\"message\":\"no disk left\"}\n\n").unwrap();
        });
        let error = stream.next(LONG).unwrap_err().to_string();
        assert!(error.contains("500") && error.contains("no disk left"), "{error}");
        writing.join().unwrap();
        let (mut stream, mut engine) = open();
        engine.write_all(b"SSH-2.0\r\n\r\n").unwrap();
        stream.next(LONG).unwrap_err();
        let (mut stream, mut engine) = open();
        engine.write_all(HEAD).unwrap();
        let writing = spawn(move || engine.write_all(&vec![b'7'; 8 * MAX_FRAME]));
        let error = stream.next(LONG).unwrap_err().to_string();
        assert!(error.contains("not valid HTTP"), "{error}");
        drop(stream);
        writing.join().unwrap().unwrap_err();
    }

    #[test]
    fn it_can_be_ended_while_it_waits() {
        let (mut stream, engine) = open();
        let closer = stream.closer().unwrap();
        let began = Instant::now();
        let reading = spawn(move || stream.next(LONG));
        std::thread::sleep(SHORT);
        drop(closer);
        reading.join().unwrap().unwrap_err();
        assert!(began.elapsed() < LONG);
        drop(engine);
    }
}
