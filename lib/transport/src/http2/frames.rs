//! Finds the frames in the bytes of a connection before `h2` reads them (RFC 9113, 4.1).

/// Length of the client's connection preface, in bytes.
const PREFACE: usize = 24;
/// Length of a frame header, in bytes.
pub(super) const HEAD: usize = 9;
/// How many leading bytes of a frame's payload are inspected: enough for the pad length, the priority fields,
/// and the first byte of the header block.
const SHOWN: usize = 7;

pub(super) const HEADERS: u8 = 0x1;
pub(super) const SETTINGS: u8 = 0x4;
pub(super) const PUSH_PROMISE: u8 = 0x5;

pub(super) const ACK: u8 = 0x1;
pub(super) const END_STREAM: u8 = 0x1;
pub(super) const END_HEADERS: u8 = 0x4;
pub(super) const PADDED: u8 = 0x8;
pub(super) const PRIORITY: u8 = 0x20;

/// The beginning of a frame.
pub(super) struct Frame<'a> {
    pub kind: u8,
    pub flags: u8,
    pub stream: u32,
    /// Length of the whole payload, in bytes.
    pub length: usize,
    /// The first bytes of the payload, [`SHOWN`] at most.
    pub start: &'a [u8],
}

impl<'a> Frame<'a> {
    /// Parses a frame's beginning. Returns `None` while more bytes are needed.
    fn parse(bytes: &'a [u8]) -> Option<Self> {
        let (&[a, b, c, kind, flags, stream @ ..], start) = bytes.split_first_chunk::<HEAD>()?;
        let length = u32::from_be_bytes([0, a, b, c]) as usize;
        (start.len() == length.min(SHOWN)).then(|| Self {
            kind,
            flags,
            stream: stream_id(stream),
            length,
            start,
        })
    }

    /// Whether one of these flags is set.
    pub fn has(&self, flags: u8) -> bool {
        self.flags & flags != 0
    }
}

/// Decodes a 31-bit stream id. Drops the highest bit, which is a flag or reserved.
pub(super) fn stream_id(bytes: [u8; 4]) -> u32 {
    u32::from_be_bytes(bytes) << 1 >> 1
}

/// The parser's state for one direction of a connection.
#[derive(Debug, Default)]
pub(super) struct Frames {
    /// Bytes to pass over before the next frame.
    skip: usize,
    /// The bytes received so far of the current frame's beginning.
    begun: Vec<u8>,
}

impl Frames {
    /// Creates a parser for a client's frames, which follow the connection preface. Use `default` for a
    /// server's frames.
    pub fn after_preface() -> Self {
        Self {
            skip: PREFACE,
            begun: Vec::new(),
        }
    }

    /// Consumes the connection's next bytes, and calls `check` for each frame that begins in them.
    ///
    /// # Errors
    /// The first error of `check`.
    pub fn pass<E>(
        &mut self,
        mut bytes: &[u8],
        mut check: impl FnMut(&Frame<'_>) -> Result<(), E>,
    ) -> Result<(), E> {
        loop {
            let skipped = self.skip.min(bytes.len());
            self.skip -= skipped;
            let Some((byte, rest)) = bytes[skipped..].split_first() else {
                return Ok(());
            };
            self.begun.push(*byte);
            if let Some(frame) = Frame::parse(&self.begun) {
                check(&frame)?;
                self.skip = frame.length - frame.start.len();
                self.begun.clear();
            }
            bytes = rest;
        }
    }
}
