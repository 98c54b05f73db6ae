//! Frames, the unit of writing. Each commit appends one frame, with a length, the commit's number and a
//! checksum.
//!
//! Each frame is synced before the next is written, so a crash can leave only the last frame incomplete. If a
//! valid frame follows an invalid one, the file is damaged, whatever the invalid frame's length field says.

use e2l_ledger::Domain;

/// Starts every frame.
const MAGIC: [u8; 4] = *b"E2Lf";
/// Bytes before the payload: magic, length, number, checksum.
pub const HEADER: usize = 4 + 4 + 8 + 16;
/// A segment file's random salt. It is part of every checksum, so that an event's content cannot imitate a
/// frame.
pub type Salt = [u8; 16];

/// A frame whose checksum is correct.
pub struct Frame<'a> {
    /// Number of the commit that wrote the frame.
    pub group: u64,
    /// The encoded records.
    pub payload: &'a [u8],
    /// Size with the header, in bytes.
    pub size: usize,
}

/// Writes a frame's header into the first [`HEADER`] bytes of `buffer`. The rest of the buffer is the
/// payload.
pub fn seal(buffer: &mut [u8], group: u64, salt: &Salt) {
    let (header, payload) = buffer.split_at_mut(HEADER);
    let length = u32::try_from(payload.len()).unwrap_or(u32::MAX);
    header[..4].copy_from_slice(&MAGIC);
    header[4..8].copy_from_slice(&length.to_le_bytes());
    header[8..16].copy_from_slice(&group.to_le_bytes());
    let sum = checksum(salt, &header[4..16], payload);
    header[16..].copy_from_slice(&sum);
}

/// Reads the frame at the start of `bytes`.
pub fn read<'a>(bytes: &'a [u8], salt: &Salt) -> Option<Frame<'a>> {
    let header = bytes.get(..HEADER)?;
    if header[..4] != MAGIC {
        return None;
    }
    let length = u32::from_le_bytes(header[4..8].try_into().ok()?) as usize;
    let payload = bytes.get(HEADER..HEADER.checked_add(length)?)?;
    (checksum(salt, &header[4..16], payload) == header[16..]).then_some(Frame {
        group: u64::from_le_bytes(header[8..16].try_into().ok()?),
        payload,
        size: HEADER + length,
    })
}

/// Returns whether a whole frame begins anywhere in `bytes`.
pub fn any_in(bytes: &[u8], salt: &Salt) -> bool {
    let starts = bytes
        .windows(MAGIC.len())
        .enumerate()
        .filter(|(_, window)| *window == MAGIC);
    starts
        .into_iter()
        .any(|(at, _)| read(&bytes[at..], salt).is_some())
}

fn checksum(salt: &Salt, head: &[u8], payload: &[u8]) -> [u8; 16] {
    let digest = Domain::Value
        .hasher()
        .bytes(salt)
        .bytes(head)
        .bytes(payload)
        .finish();
    let mut short = [0; 16];
    short.copy_from_slice(&digest.as_bytes()[..16]);
    short
}
