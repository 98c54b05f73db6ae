//! Encoding and hashing, on which the other modules build.
//!
//! A [`Canonical`] object has exactly one encoding. Hashing it in its [`Domain`] gives a [`Digest`].
//! [`merkle_root`] commits to a list of digests, and an [`InclusionProof`] proves one of them.

mod canonical;
mod hash;
mod merkle;
mod shared;

pub use canonical::{Canonical, DecodeError};
pub use hash::{Digest, Domain, Hasher, ParseDigestError};
pub use merkle::{InclusionProof, merkle_root};
pub use shared::Shared;
