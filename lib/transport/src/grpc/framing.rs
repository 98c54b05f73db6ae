//! Tracks the message boundaries in a gRPC body without decoding the messages.

use tonic::Status;

/// Largest message in bytes, in both directions.
pub const MAX_MESSAGE_BYTES: usize = 64 << 20;

/// Returns whether the call with this path has a streaming request.
pub(crate) fn has_streamed_request(path: &str) -> bool {
    matches!(path.rsplit('/').next(), Some("Submit" | "Announce"))
}

/// Returns whether the call with this path has a streaming response.
pub(crate) fn has_streamed_response(path: &str) -> bool {
    has_streamed_request(path) || matches!(path.rsplit('/').next(), Some("Events" | "FetchBlocks" | "Backup"))
}

/// The parser's position in a gRPC body. Each message has a flag byte, a four-byte length, and the payload.
#[derive(Debug)]
pub(crate) struct Framing {
    is_stream: bool,
    /// Whether a message has begun.
    has_message: bool,
    head: [u8; 5],
    /// Bytes received of the next message's five-byte prefix.
    known: usize,
    /// Bytes of the current message that are still to come.
    left: usize,
}

impl Framing {
    /// Creates a parser. Unless `is_stream` is set, the body may have only one message.
    pub(crate) fn new(is_stream: bool) -> Self {
        Self {
            is_stream,
            has_message: false,
            head: [0; 5],
            known: 0,
            left: 0,
        }
    }

    /// Consumes the next chunk of the body. Returns the length of the longest message that begins in the
    /// chunk, or 0 if none begins.
    ///
    /// # Errors
    /// A unary body has a second message. tonic would decode and drop further messages without limit.
    pub(crate) fn pass(&mut self, mut piece: &[u8]) -> Result<usize, Status> {
        let mut longest = 0;
        loop {
            let skipped = self.left.min(piece.len());
            self.left -= skipped;
            let Some((byte, rest)) = piece[skipped..].split_first() else {
                return Ok(longest);
            };
            if self.has_message && !self.is_stream {
                return Err(Status::internal(
                    "a second message has come, and this call has only one",
                ));
            }
            self.head[self.known] = *byte;
            self.known = (self.known + 1) % self.head.len();
            if self.known == 0 {
                let [_, length @ ..] = self.head;
                self.left = u32::from_be_bytes(length) as usize;
                self.has_message = true;
                longest = longest.max(self.left);
            }
            piece = rest;
        }
    }

    pub(crate) fn is_between_messages(&self) -> bool {
        self.left == 0 && self.known == 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn message(length: u8) -> Vec<u8> {
        [&[0, 0, 0, 0, length][..], &vec![7; usize::from(length)]].concat()
    }

    #[test]
    fn a_message_is_known_by_its_first_bytes_however_it_is_cut() {
        let all = [message(3), message(0), message(200)].concat();
        for size in 1..=all.len() {
            let mut framing = Framing::new(true);
            let lengths = all.chunks(size).map(|piece| framing.pass(piece).unwrap());
            let begun: Vec<usize> = lengths.filter(|length| *length > 0).collect();
            assert!(framing.is_between_messages());
            assert!(begun.contains(&200), "{size}: {begun:?}");
            assert!(size > 1 || begun == [3, 200], "{begun:?}");
        }
    }

    #[test]
    fn the_calls_with_streams_are_those_of_the_interface() {
        let interface = include_str!("../../proto/event2ledger.proto").lines();
        for call in interface.filter_map(|line| line.trim().strip_prefix("rpc ")) {
            let parts: Vec<&str> = call.split('(').collect();
            let path = format!("/event2ledger.v1.Service/{}", parts[0]);
            let streams = [has_streamed_request(&path), has_streamed_response(&path)];
            assert_eq!(
                streams,
                [1, 2].map(|part| parts[part].starts_with("stream ")),
                "{call}"
            );
        }
    }
}
