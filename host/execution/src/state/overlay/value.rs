//! The values of log entries. Most are not copies, but references to the argument of the call that appended
//! them.

use e2l_ledger::Envelope;
use e2l_store::LogValue;
use std::ops::Range;
use std::sync::Arc;

/// A call's argument, held by a reference to its envelope instead of a copy.
#[derive(Clone)]
pub struct SharedArgument {
    envelope: Option<Arc<Envelope>>,
    index: usize,
}

impl SharedArgument {
    /// Refers to the argument of the envelope's call at `index`.
    pub fn new(envelope: Arc<Envelope>, index: usize) -> Self {
        Self {
            envelope: Some(envelope),
            index,
        }
    }

    /// Returns an empty argument, for contract code that runs outside a transaction.
    pub fn none() -> Self {
        Self {
            envelope: None,
            index: 0,
        }
    }

    /// Returns the argument's bytes; empty if there is no such call.
    pub fn bytes(&self) -> &[u8] {
        let call = match self.envelope.as_deref() {
            Some(Envelope::Batch(batch)) => batch.calls.get(self.index),
            Some(Envelope::Request(request)) => Some(&request.call),
            None => None,
        };
        call.map(|call| call.argument.as_slice()).unwrap_or_default()
    }
}

/// Size in bytes up to which a stored transaction is cheap to decompress.
const SMALL_TRANSACTION: usize = 8 << 10;

/// The value of a log entry. A reference avoids copying an argument that is appended to several logs.
#[derive(Clone)]
pub enum Value {
    /// Bytes that the contract has supplied.
    Own(Arc<[u8]>),
    /// A byte range of the call's argument.
    Argument(SharedArgument, Range<usize>),
}

impl Value {
    pub(super) fn bytes(&self) -> &[u8] {
        match self {
            Self::Own(bytes) => bytes,
            Self::Argument(argument, range) => argument.bytes().get(range.clone()).unwrap_or_default(),
        }
    }

    /// If this value refers to a small part of a large transaction, replaces the reference by a copy. Reading
    /// the reference later would mean decompressing the whole call and its output, which together have
    /// `transaction_bytes` bytes.
    pub(super) fn copy_if_costly(&mut self, transaction_bytes: usize) {
        if matches!(self, Self::Argument(_, range) if transaction_bytes > SMALL_TRANSACTION + 2 * range.len())
        {
            *self = Self::Own(self.bytes().into());
        }
    }

    /// Bytes that the store needs for this value in addition to the transaction. A reference needs none.
    pub(super) fn own_bytes(&self) -> usize {
        match self {
            Self::Own(bytes) => bytes.len(),
            Self::Argument(..) => 0,
        }
    }

    pub(super) fn stored(&self) -> LogValue {
        match self {
            Self::Argument(argument, range) if *range == (0..argument.bytes().len()) => LogValue::Whole,
            // The casts are safe: an argument is shorter than 4 GiB.
            Self::Argument(_, range) if !range.is_empty() => LogValue::Range {
                offset: range.start as u32,
                length: range.len() as u32,
            },
            _ => LogValue::Inline(self.bytes().to_vec()),
        }
    }
}
