//! Envelopes: the signed calls that members submit, and the rules that admit them.
//!
//! An [`Envelope`] is a collector's [`SignedBatch`] or a single [`SignedRequest`]. It travels compressed, as
//! a [`PackedEnvelope`]. A peer hashes the calls once ([`Inspection`]), then checks the sender
//! ([`check_envelope`]), a batch's sequence number ([`SenderHead`]) and the quota ([`QuotaUse`]). Each
//! refusal has a [`ValidationCode`].

mod admission;
mod batch;
mod inspection;
mod kinds;
mod packed;
mod quota;
mod request;
mod validation_code;

pub use admission::{SenderHead, check_code, check_envelope, check_signature};
pub use batch::{BatchHeader, Call, SignedBatch, TransactionIds};
pub use inspection::Inspection;
pub(crate) use kinds::envelope_digest;
pub use kinds::{Envelope, EnvelopeSource, SignedHeader};
pub(crate) use packed::at_most;
pub use packed::{GROUP_BYTES, PackError, PackedCalls, PackedEnvelope, pack_calls, request_fits};
pub use quota::{QuotaUse, over_quota, refused_certificate, refused_envelope};
pub use request::{RequestHeader, SignedRequest};
pub use validation_code::{Refused, ValidationCode};
