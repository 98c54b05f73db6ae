//! Makes sure that a caller turns HPACK's dynamic table off, as this side's settings demand (RFC 7541, 4.2).
//!
//! An entry of that table keeps the whole buffer that it was read into, so a full table can take 7 MB. `h2` empties the table only when
//! the caller says so, and does not check that it does.

/// Length of the text with which a client begins, bytes.
const PREFACE: usize = 24;
/// Length of a frame's head, bytes.
const HEAD: usize = 9;
/// Most bytes before the caller acknowledges the settings. Until then its window is 64 KiB.
const MAX_EARLY: usize = 256 << 10;

const HEADERS: u8 = 0x1;
const SETTINGS: u8 = 0x4;
const PUSH_PROMISE: u8 = 0x5;
const ACK: u8 = 0x1;
const PADDED: u8 = 0x8;
const PRIORITY: u8 = 0x20;
/// HPACK's instruction to set the size of the table to 0.
const SIZE_ZERO: u8 = 0x20;

/// Follows the first frames of a connection, until the table is off.
#[derive(Debug)]
pub(crate) struct HeaderTable {
    stage: Stage,
    /// Bytes to pass over before the next frame.
    skip: usize,
    /// The beginning of the current frame.
    frame: Vec<u8>,
}

#[derive(Debug, PartialEq, Eq)]
enum Stage {
    /// The settings are not acknowledged, and so many bytes have come.
    Early(usize),
    /// The next headers must turn the table off.
    Acknowledged,
    Off,
}

impl Default for HeaderTable {
    fn default() -> Self {
        Self {
            stage: Stage::Early(0),
            skip: PREFACE,
            frame: Vec::new(),
        }
    }
}

impl HeaderTable {
    /// Reads the next bytes of the connection.
    ///
    /// # Errors
    /// The caller goes on using the table.
    pub(crate) fn pass(&mut self, mut bytes: &[u8]) -> Result<(), &'static str> {
        if let Stage::Early(count) = &mut self.stage {
            *count += bytes.len();
        }
        while self.stage != Stage::Off {
            let skipped = self.skip.min(bytes.len());
            self.skip -= skipped;
            let Some((byte, rest)) = bytes[skipped..].split_first() else {
                break;
            };
            self.frame.push(*byte);
            self.look()?;
            bytes = rest;
        }
        match self.stage {
            Stage::Early(count) if count > MAX_EARLY => {
                Err("the caller does not acknowledge the HTTP/2 settings")
            }
            _ => Ok(()),
        }
    }

    /// Judges the current frame, if enough of it is known.
    fn look(&mut self) -> Result<(), &'static str> {
        let Some((&[a, b, c, kind, flags, ref stream @ ..], payload)) =
            self.frame.split_first_chunk::<HEAD>()
        else {
            return Ok(());
        };
        let length = u32::from_be_bytes([0, a, b, c]) as usize;
        if kind == PUSH_PROMISE {
            // No client may send it, but `h2` fills the table from it before it says so.
            return Err("the caller sends PUSH_PROMISE");
        } else if kind == HEADERS && self.stage == Stage::Acknowledged {
            let padding = usize::from(flags & PADDED != 0);
            let priority = if flags & PRIORITY != 0 { 5 } else { 0 };
            let Some(first) = payload.get(padding + priority) else {
                return Ok(());
            };
            let pad_length = payload[..padding]
                .first()
                .map_or(0, |length| usize::from(*length));
            let is_in_frame = payload.len() + pad_length <= length;
            // `h2` does not decode the headers of a stream that depends on itself.
            let is_decoded = priority == 0 || stream_id(&payload[padding..]) != stream_id(stream);
            if !(*first == SIZE_ZERO && is_in_frame && is_decoded) {
                return Err("the caller does not turn the HPACK table off");
            }
            self.stage = Stage::Off;
        } else if kind == SETTINGS && flags & ACK != 0 {
            self.stage = Stage::Acknowledged;
        }
        self.skip = length;
        self.frame.clear();
        Ok(())
    }
}

/// The 31 bits with which `bytes` begin.
fn stream_id(bytes: &[u8]) -> Option<u32> {
    bytes.first_chunk().map(|id| u32::from_be_bytes(*id) << 1 >> 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn frame(kind: u8, flags: u8, payload: &[u8]) -> Vec<u8> {
        let length = u32::try_from(payload.len()).unwrap().to_be_bytes();
        [&length[1..], &[kind, flags, 0, 0, 0, 1], payload].concat()
    }

    /// Whether these frames pass, and turn the table off. The answer must not depend on how they are cut.
    fn turn_off(frames: &[Vec<u8>]) -> Result<bool, &'static str> {
        let bytes = [vec![0; PREFACE], frames.concat()].concat();
        let [first, second] = [1, 4096].map(|size| {
            let mut table = HeaderTable::default();
            bytes.chunks(size).try_for_each(|piece| table.pass(piece))?;
            Ok(table.stage == Stage::Off)
        });
        assert_eq!(first, second);
        first
    }

    #[test]
    fn the_first_headers_after_the_acknowledgement_turn_the_table_off() {
        let (ack, early) = (frame(SETTINGS, ACK, &[]), frame(HEADERS, 0, &[0x44, 1, b'/']));
        let then = |flags, payload: &[u8]| {
            let next = frame(0, 0, &[SIZE_ZERO; 9]);
            turn_off(&[early.clone(), ack.clone(), frame(HEADERS, flags, payload), next])
        };
        assert_eq!(then(0, &[SIZE_ZERO, 0x83]), Ok(true));
        assert_eq!(
            then(PADDED | PRIORITY, &[1, 0, 0, 0, 0, 9, SIZE_ZERO, 0]),
            Ok(true)
        );
        assert!(then(0, &[0x83]).is_err());
        assert!(then(0, &[]).is_err());
        assert!(turn_off(&[ack.clone(), frame(PUSH_PROMISE, 0, &[0, 0, 0, 2, 0x83])]).is_err());
        assert!(then(PADDED, &[1, SIZE_ZERO]).is_err());
        assert!(then(PRIORITY, &[0x80, 0, 0, 1, 9, SIZE_ZERO]).is_err());
    }

    #[test]
    fn little_may_come_before_the_acknowledgement() {
        let junk = |count| vec![frame(0x77, 0, &[0; 16 << 10]); count];
        assert_eq!(turn_off(&junk(8)), Ok(false));
        assert!(turn_off(&junk(16)).is_err());
    }
}
