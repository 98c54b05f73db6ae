//! The encoding of a [`LogRun`]: the entries that one block appended to one log. An entry usually takes only
//! a few bytes, because its value is a reference to its transaction's argument.

use crate::records::log_node::LogNode;
use borsh::{BorshDeserialize, BorshSerialize};
use e2l_ledger::Digest;

/// The value of a log entry, inline or by reference. Peers exchange its Borsh encoding.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum LogValue {
    /// A value that is stored in the entry itself.
    Inline(Vec<u8>),
    /// The whole argument of the transaction that appended the entry.
    Whole,
    /// A byte range of the argument of the transaction that appended the entry.
    Range {
        /// First byte.
        offset: u32,
        /// Number of bytes.
        length: u32,
    },
}

/// A log entry as it is stored. Peers exchange its Borsh encoding.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct LogItem {
    /// The transaction that appended the entry, by its index in the block.
    pub index: u32,
    /// What was appended.
    pub value: LogValue,
}

/// The entries that one block appends to a log, in order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogRun {
    /// Hash of the log's state key.
    pub log: Digest,
    /// Position of the first entry in the log. The block must also write the log's new length and Merkle
    /// hashes to the state.
    pub first: u64,
    /// The entries. Their transaction indexes never decrease.
    pub items: Vec<LogItem>,
    /// The roots of the subtrees that these entries complete.
    pub nodes: Vec<LogNode>,
}

const INLINE: u8 = 0;
const WHOLE: u8 = 1;
const RANGE: u8 = 2;

/// Most log entries in one database record. The limit matters because reading one entry decodes its whole
/// record.
const RECORD_ITEMS: usize = 128;
/// Most bytes of inline values in one database record. A larger value gets a record of its own.
const RECORD_BYTES: usize = 16 << 10;

/// Splits log entries into database records, and returns each record with the position of its first entry.
/// `first` is the position of `items[0]`.
pub(crate) fn records(mut first: u64, mut items: &[LogItem]) -> impl Iterator<Item = (u64, &[LogItem])> {
    std::iter::from_fn(move || {
        let mut bytes = 0;
        let fitting = items.iter().take(RECORD_ITEMS).take_while(|item| {
            if let LogValue::Inline(value) = &item.value {
                bytes += value.len();
            }
            bytes <= RECORD_BYTES
        });
        let (record, rest) = items.split_at_checked(fitting.count().max(1))?;
        let position = first;
        first += record.len() as u64;
        items = rest;
        Some((position, record))
    })
}

/// Encodes the height and the entries. Numbers are LEB128. Each entry's transaction index is written as the
/// difference from the previous entry's index.
pub(crate) fn write(height: u64, items: &[LogItem], buffer: &mut Vec<u8>) {
    number(height, buffer);
    let mut previous = 0;
    for item in items {
        number(u64::from(item.index.wrapping_sub(previous)), buffer);
        previous = item.index;
        match &item.value {
            LogValue::Inline(bytes) => {
                buffer.push(INLINE);
                number(bytes.len() as u64, buffer);
                buffer.extend_from_slice(bytes);
            }
            LogValue::Whole => buffer.push(WHOLE),
            LogValue::Range { offset, length } => {
                buffer.push(RANGE);
                number(u64::from(*offset), buffer);
                number(u64::from(*length), buffer);
            }
        }
    }
}

/// Decodes a record from [`write()`] into its height and entries; `None` if it is malformed.
pub(crate) fn read(mut record: &[u8]) -> Option<(u64, Vec<LogItem>)> {
    let height = take_number(&mut record)?;
    let mut items = Vec::new();
    let mut previous: u32 = 0;
    while !record.is_empty() {
        let step = u32::try_from(take_number(&mut record)?).ok()?;
        let index = previous.wrapping_add(step);
        previous = index;
        let value = match take(&mut record, 1)? {
            [INLINE] => {
                let length = usize::try_from(take_number(&mut record)?).ok()?;
                LogValue::Inline(take(&mut record, length)?.to_vec())
            }
            [WHOLE] => LogValue::Whole,
            [RANGE] => LogValue::Range {
                offset: u32::try_from(take_number(&mut record)?).ok()?,
                length: u32::try_from(take_number(&mut record)?).ok()?,
            },
            _ => return None,
        };
        items.push(LogItem { index, value });
    }
    (!items.is_empty()).then_some((height, items))
}

fn number(mut value: u64, buffer: &mut Vec<u8>) {
    while value >= 0x80 {
        buffer.push(value as u8 | 0x80);
        value >>= 7;
    }
    buffer.push(value as u8);
}

fn take_number(record: &mut &[u8]) -> Option<u64> {
    let mut value = 0_u64;
    for shift in (0..64).step_by(7) {
        let byte = take(record, 1)?[0];
        let bits = u64::from(byte & 0x7f);
        // The tenth byte has room for one bit.
        if bits << shift >> shift != bits {
            return None;
        }
        value |= bits << shift;
        if byte & 0x80 == 0 {
            return Some(value);
        }
    }
    None
}

fn take<'a>(record: &mut &'a [u8], count: usize) -> Option<&'a [u8]> {
    let (taken, rest) = record.split_at_checked(count)?;
    *record = rest;
    Some(taken)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn items() -> Vec<LogItem> {
        [
            (0, LogValue::Whole),
            (0, LogValue::Inline(vec![7; 300])),
            (
                5,
                LogValue::Range {
                    offset: 200,
                    length: 70_000,
                },
            ),
            (u32::MAX, LogValue::Inline(Vec::new())),
        ]
        .map(|(index, value)| LogItem { index, value })
        .into()
    }

    #[test]
    fn what_is_written_is_read() {
        for height in [0, 127, 128, u64::MAX] {
            let mut record = Vec::new();
            write(height, &items(), &mut record);
            assert_eq!(read(&record), Some((height, items())));
            for end in 0..record.len() {
                assert_ne!(read(&record[..end]), Some((height, items())));
            }
        }
    }

    #[test]
    fn a_small_entry_shares_no_record_with_a_large_one_or_with_very_many() {
        let sizes = [1, 1 << 20].into_iter().chain([1; 130]);
        let items = Vec::from_iter(sizes.map(|size| LogItem {
            index: 0,
            value: LogValue::Inline(vec![0; size]),
        }));
        let found = records(5, &items).map(|(first, items)| (first, items.len()));
        assert_eq!(Vec::from_iter(found), [(5, 1), (6, 1), (7, 128), (135, 2)]);
    }

    #[test]
    fn anything_else_is_nothing() {
        assert_eq!(read(&[]), None);
        assert_eq!(read(&[5]), None, "no entry");
        assert_eq!(read(&[5, 0, 9]), None, "no such kind of value");
        assert_eq!(
            read(&[5, 0, INLINE, 200, 1, 1]),
            None,
            "fewer bytes than announced"
        );
        assert_eq!(read(&[0xff; 10]), None, "no number of 64 bits");
    }
}
