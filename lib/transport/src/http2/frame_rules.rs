//! Rejects HTTP/2 frames that `h2` would accept, but that would cost memory or time out of all proportion to
//! their size.
//!
//! Both sides must turn HPACK's dynamic table off, as our settings demand (RFC 7541, 4.2). An entry of that
//! table keeps alive the whole buffer that the entry was read into, and one byte on the wire can stand for a
//! long header. `h2` does not check that the other side turns the table off.
//!
//! A server must not send informational (1xx) responses either. gRPC never uses them, and `h2` would queue
//! them without limit.

use super::frames::{
    ACK, END_HEADERS, END_STREAM, Frame, Frames, HEAD, HEADERS, PADDED, PRIORITY, PUSH_PROMISE, SETTINGS,
    stream_id,
};
use std::io;
use tokio::io::ReadBuf;

/// Most bytes that the other side may send before it acknowledges our HTTP/2 settings. Until then a client's
/// flow-control window is only 64 KiB.
const MAX_EARLY: usize = 256 << 10;
/// HPACK's instruction to set the size of the table to 0.
const SIZE_ZERO: u8 = 0x20;
/// HPACK's code for the header `:status: 200`.
const STATUS_200: u8 = 0x88;

/// The error names the rule that the other side has broken.
type Verdict = Result<(), &'static str>;

/// Checks the HTTP/2 frames that the other side of one connection sends.
#[derive(Debug)]
pub(crate) struct FrameRules {
    frames: Frames,
    table: Table,
    is_callee: bool,
}

/// The other side's progress in turning HPACK's dynamic table off.
#[derive(Debug, PartialEq, Eq)]
enum Table {
    /// Our settings are not acknowledged yet. Holds the number of bytes received so far.
    Early(usize),
    /// Our settings are acknowledged, so the next HEADERS frame must turn the table off.
    Acknowledged,
    Off,
}

impl FrameRules {
    /// Creates the rules for frames from a client.
    pub(crate) fn for_caller() -> Self {
        Self {
            frames: Frames::after_preface(),
            table: Table::Early(0),
            is_callee: false,
        }
    }

    /// Creates the rules for frames from a server.
    pub(crate) fn for_callee() -> Self {
        Self {
            frames: Frames::default(),
            table: Table::Early(0),
            is_callee: true,
        }
    }

    /// Checks what a read has added to `buffer` after its first `before` bytes.
    ///
    /// # Errors
    /// A rule is broken. The new bytes are then taken out of the buffer, and the connection must be closed.
    pub(crate) fn check(&mut self, buffer: &mut ReadBuf<'_>, before: usize) -> io::Result<()> {
        self.pass(&buffer.filled()[before..]).map_err(|rule| {
            buffer.set_filled(before);
            io::Error::new(io::ErrorKind::InvalidData, rule)
        })
    }

    fn pass(&mut self, bytes: &[u8]) -> Verdict {
        self.frames.pass(bytes, |frame| match frame.kind {
            // Neither side may send PUSH_PROMISE, but `h2` fills the HPACK table from it before rejecting it.
            PUSH_PROMISE => Err("the other side sends PUSH_PROMISE"),
            HEADERS if self.is_callee => check_answer(frame, &self.table).and(self.table.follow(frame)),
            _ => self.table.follow(frame),
        })
    }
}

impl Table {
    fn follow(&mut self, frame: &Frame<'_>) -> Verdict {
        match self {
            Self::Early(_) if frame.kind == SETTINGS && frame.has(ACK) => *self = Self::Acknowledged,
            Self::Early(count) => {
                *count += HEAD + frame.length;
                if *count > MAX_EARLY {
                    return Err("the other side does not acknowledge the HTTP/2 settings");
                }
            }
            Self::Acknowledged if frame.kind == HEADERS => {
                if first_header_byte(frame) != Some(SIZE_ZERO) {
                    return Err("the other side does not turn the HPACK table off");
                }
                *self = Self::Off;
            }
            Self::Acknowledged | Self::Off => {}
        }
        Ok(())
    }
}

/// The first byte that HPACK's decoder gets from this frame, if it gets any.
fn first_header_byte(frame: &Frame<'_>) -> Option<u8> {
    let (padding, rest) = match frame.has(PADDED) {
        true => frame
            .start
            .split_first()
            .map(|(padding, rest)| (*padding, rest))?,
        false => (0, frame.start),
    };
    let headers = match frame.has(PRIORITY) {
        // `h2` does not decode the headers of a stream that depends on itself.
        true if stream_id(*rest.first_chunk()?) == frame.stream => return None,
        true => rest.get(5..)?,
        false => rest,
    };
    let offset = frame.start.len() - headers.len();
    headers
        .first()
        .copied()
        .filter(|_| offset + usize::from(padding) < frame.length)
}

/// Checks a response's HEADERS frame. It must be unpadded and complete, and have status 200 unless it ends
/// the stream.
fn check_answer(frame: &Frame<'_>, table: &Table) -> Verdict {
    // Our settings precede our first call, so the other side has read them by now.
    if matches!(table, Table::Early(_)) {
        return Err("the other side answers before it acknowledges the HTTP/2 settings");
    }
    if frame.has(PADDED | PRIORITY) || !frame.has(END_HEADERS) {
        return Err("the other side pads or splits the headers of an answer");
    }
    if frame.has(END_STREAM) || matches!(frame.start, [STATUS_200, ..] | [SIZE_ZERO, STATUS_200, ..]) {
        return Ok(());
    }
    Err("the other side answers with an HTTP status other than 200: is it a peer?")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn frame(kind: u8, flags: u8, payload: &[u8]) -> Vec<u8> {
        let length = u32::try_from(payload.len()).unwrap().to_be_bytes();
        [&length[1..], &[kind, flags, 0, 0, 0, 1], payload].concat()
    }

    /// Whether these bytes pass, and turn the table off. The answer must not depend on how they are cut.
    fn turn_off(rules: fn() -> FrameRules, bytes: &[u8]) -> Result<bool, &'static str> {
        let [first, second] = [1, 4096].map(|size| {
            let mut rules = rules();
            bytes.chunks(size).try_for_each(|piece| rules.pass(piece))?;
            Ok(rules.table == Table::Off)
        });
        assert_eq!(first, second);
        first
    }

    fn from_caller(frames: &[Vec<u8>]) -> Result<bool, &'static str> {
        turn_off(FrameRules::for_caller, &[vec![0; 24], frames.concat()].concat())
    }

    fn from_callee(frames: &[Vec<u8>]) -> Result<bool, &'static str> {
        turn_off(FrameRules::for_callee, &frames.concat())
    }

    #[test]
    fn the_first_headers_after_the_acknowledgement_turn_the_table_off() {
        let (ack, early) = (frame(SETTINGS, ACK, &[]), frame(HEADERS, 0, &[0x44, 1, b'/']));
        let then = |flags, payload: &[u8]| {
            let next = frame(0, 0, &[SIZE_ZERO; 9]);
            from_caller(&[early.clone(), ack.clone(), frame(HEADERS, flags, payload), next])
        };
        assert_eq!(then(0, &[SIZE_ZERO, 0x83]), Ok(true));
        assert_eq!(
            then(PADDED | PRIORITY, &[1, 0, 0, 0, 0, 9, SIZE_ZERO, 0]),
            Ok(true)
        );
        assert!(then(0, &[0x83]).is_err());
        assert!(then(0, &[]).is_err());
        assert!(from_caller(&[ack.clone(), frame(PUSH_PROMISE, 0, &[0, 0, 0, 2, 0x83])]).is_err());
        assert!(then(PADDED, &[1, SIZE_ZERO]).is_err());
        assert!(then(PRIORITY, &[0x80, 0, 0, 1, 9, SIZE_ZERO]).is_err());
    }

    #[test]
    fn little_may_come_before_the_acknowledgement() {
        let junk = |count| vec![frame(0x77, 0, &[0; 16 << 10]); count];
        assert_eq!(from_caller(&junk(8)), Ok(false));
        assert!(from_caller(&junk(16)).is_err());
    }

    #[test]
    fn an_answer_has_status_200_and_uses_no_table() {
        let ack = frame(SETTINGS, ACK, &[]);
        let first = frame(HEADERS, END_HEADERS, &[SIZE_ZERO, STATUS_200]);
        let then = |flags, payload: &[u8]| {
            from_callee(&[ack.clone(), first.clone(), frame(HEADERS, flags, payload)])
        };
        assert_eq!(then(END_HEADERS, &[STATUS_200]), Ok(true));
        assert_eq!(then(END_HEADERS | END_STREAM, b"\x00\x01a\x01b"), Ok(true));
        assert!(then(END_HEADERS, b"\x08\x03103").is_err());
        assert!(then(END_STREAM, &[STATUS_200]).is_err());
        assert!(then(END_HEADERS | PADDED, &[STATUS_200; 200]).is_err());
        assert!(from_callee(&[first.clone(), ack.clone()]).is_err());
        assert!(from_callee(&[ack.clone(), frame(HEADERS, END_HEADERS, &[STATUS_200])]).is_err());
    }
}
