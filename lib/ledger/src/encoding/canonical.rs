//! The one encoding of everything that is hashed or signed: a version byte, then Borsh.

use super::hash::{Digest, Domain};
use borsh::io::{self, Read};
use borsh::{BorshDeserialize, BorshSerialize};

/// Maximum number of fields in one decoded object. A bound on bytes is not enough, because an empty list
/// takes 4 bytes when encoded and 24 in memory. The largest valid object is a block of 100,000 transactions,
/// with about 1.3 million fields.
const MAX_FIELDS: usize = 1 << 21;

/// Why bytes are not the canonical encoding of an object.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum DecodeError {
    /// The input is empty.
    #[error("{what}: no bytes")]
    Empty {
        /// Kind of object.
        what: &'static str,
    },
    /// The version byte is not the one that this release reads.
    #[error("{what}: encoding version {found} is unknown, this release reads version {known}: upgrade it")]
    Version {
        /// Kind of object.
        what: &'static str,
        /// Version byte found.
        found: u8,
        /// Version this code reads.
        known: u8,
    },
    /// Truncated, with trailing bytes, with a value out of range, or with too many fields.
    #[error("{what}: not the canonical encoding: {why}")]
    Malformed {
        /// Kind of object.
        what: &'static str,
        /// Borsh's error message.
        why: String,
    },
}

/// An object with one canonical, versioned encoding.
pub trait Canonical: BorshSerialize + BorshDeserialize + Sized {
    /// Name for error messages.
    const WHAT: &'static str;
    /// Version byte that starts the encoding.
    const VERSION: u8 = 1;

    /// Estimates the encoding's length in bytes, so that the buffer need not be reallocated.
    fn size_hint(&self) -> usize {
        256
    }

    /// Returns the canonical encoding: the version byte, then Borsh.
    fn encode(&self) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(self.size_hint());
        bytes.push(Self::VERSION);
        write_infallible(self, &mut bytes);
        bytes
    }

    /// Decodes the canonical encoding, which must take up all of `bytes`.
    ///
    /// # Errors
    /// Another version, truncation, trailing bytes, values out of range, more than about two million fields.
    fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        match bytes.split_first() {
            None => Err(DecodeError::Empty { what: Self::WHAT }),
            Some((&version, rest)) if version == Self::VERSION => {
                read_all(rest).map_err(|error| DecodeError::Malformed {
                    what: Self::WHAT,
                    why: error.to_string(),
                })
            }
            Some((&found, _)) => Err(DecodeError::Version {
                what: Self::WHAT,
                found,
                known: Self::VERSION,
            }),
        }
    }

    /// Hashes the canonical encoding in the given hash domain.
    fn digest_as(&self, domain: Domain) -> Digest {
        let mut hasher = domain.hasher();
        hasher.bytes(&[Self::VERSION]);
        write_infallible(self, &mut hasher);
        hasher.finish()
    }
}

/// Decodes an object that takes all of `bytes`.
fn read_all<T: BorshDeserialize>(bytes: &[u8]) -> io::Result<T> {
    let mut fields = Fields {
        bytes,
        left: MAX_FIELDS,
    };
    let object = T::deserialize_reader(&mut fields)?;
    if !fields.bytes.is_empty() {
        return Err(io::Error::other("Not all bytes read"));
    }
    Ok(object)
}

/// A reader that allows at most [`MAX_FIELDS`] reads. Borsh reads once for each number, length, digest and
/// string.
struct Fields<'a> {
    bytes: &'a [u8],
    left: usize,
}

impl Fields<'_> {
    #[inline]
    fn count_one(&mut self) -> io::Result<()> {
        self.left = self.left.checked_sub(1).ok_or_else(too_many_fields)?;
        Ok(())
    }
}

#[cold]
fn too_many_fields() -> io::Error {
    io::Error::other(format!("it has more than {MAX_FIELDS} fields"))
}

impl Read for Fields<'_> {
    #[inline]
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.count_one()?;
        self.bytes.read(buffer)
    }

    #[inline]
    fn read_exact(&mut self, buffer: &mut [u8]) -> io::Result<()> {
        self.count_one()?;
        self.bytes.read_exact(buffer)
    }
}

/// Encodes into a sink that cannot fail, such as memory or a hasher. Borsh itself fails only on a length
/// above `u32::MAX`, and the size limits keep all lists and strings far shorter.
fn write_infallible<T: BorshSerialize>(object: &T, mut sink: impl borsh::io::Write) {
    let written = object.serialize(&mut sink);
    debug_assert!(written.is_ok(), "memory and hashers accept every byte");
}
