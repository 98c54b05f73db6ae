//! Record checksums: eight bytes of BLAKE3 over content, key and column, in front of the content. They detect
//! a record that was altered, truncated or put under another key. They are not signatures: anyone can compute
//! them.

use std::sync::LazyLock;

/// Length of the checksum in front of a record, in bytes.
pub(crate) const CHECKSUM_BYTES: usize = 8;

static KEY: LazyLock<[u8; 32]> =
    LazyLock::new(|| blake3::derive_key("event2ledger v1 store record checksum", &[]));

/// Appends a record's key and column to the hash input. Each is followed by its length, so the input is
/// unambiguous when read from the end.
fn append_location(column: &str, key: &[u8], buffer: &mut Vec<u8>) {
    buffer.extend_from_slice(key);
    buffer.extend_from_slice(&(key.len() as u32).to_be_bytes());
    buffer.extend_from_slice(column.as_bytes());
    buffer.extend_from_slice(&(column.len() as u32).to_be_bytes());
}

fn first_bytes(hash: blake3::Hash) -> [u8; CHECKSUM_BYTES] {
    let mut checksum = [0; CHECKSUM_BYTES];
    checksum.copy_from_slice(&hash.as_bytes()[..CHECKSUM_BYTES]);
    checksum
}

/// Builds a checksummed record in `buffer` from the content that `write` appends. The buffer is cleared
/// first, so it can be reused.
pub(crate) fn write_checksummed(
    column: &str,
    key: &[u8],
    buffer: &mut Vec<u8>,
    write: impl FnOnce(&mut Vec<u8>),
) {
    buffer.clear();
    buffer.extend_from_slice(&[0; CHECKSUM_BYTES]);
    write(buffer);
    // Hash one contiguous slice, which is faster than an incremental hasher with its 2 KB of state.
    let end = buffer.len();
    append_location(column, key, buffer);
    let checksum = first_bytes(blake3::keyed_hash(&KEY, &buffer[CHECKSUM_BYTES..]));
    buffer.truncate(end);
    buffer[..CHECKSUM_BYTES].copy_from_slice(&checksum);
}

/// Returns `content` with its checksum in front.
pub(crate) fn with_checksum(column: &str, key: &[u8], content: &[u8]) -> Vec<u8> {
    let mut buffer = Vec::with_capacity(CHECKSUM_BYTES + content.len() + key.len() + 32);
    write_checksummed(column, key, &mut buffer, |buffer| {
        buffer.extend_from_slice(content)
    });
    buffer
}

/// Verifies a record's checksum, and returns its content; `None` if the checksum is wrong.
pub(crate) fn verify_checksum<'a>(column: &str, key: &[u8], record: &'a [u8]) -> Option<&'a [u8]> {
    let (checksum, content) = record.split_at_checked(CHECKSUM_BYTES)?;
    let mut behind = Vec::with_capacity(64 + key.len());
    append_location(column, key, &mut behind);
    let hash = blake3::Hasher::new_keyed(&KEY)
        .update(content)
        .update(&behind)
        .finalize();
    (first_bytes(hash) == checksum).then_some(content)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_holds_only_where_and_as_it_was_written() {
        let record = with_checksum("blocks", b"key", b"content");
        assert_eq!(
            verify_checksum("blocks", b"key", &record),
            Some(b"content".as_slice())
        );
        assert_eq!(
            verify_checksum("headers", b"key", &record),
            None,
            "another column"
        );
        assert_eq!(verify_checksum("blocks", b"kez", &record), None, "another key");
        for position in 0..record.len() {
            let mut flipped = record.clone();
            flipped[position] ^= 1;
            assert_eq!(
                verify_checksum("blocks", b"key", &flipped),
                None,
                "byte {position} flipped"
            );
            assert_eq!(
                verify_checksum("blocks", b"key", &record[..position]),
                None,
                "cut at {position}"
            );
        }
    }
}
