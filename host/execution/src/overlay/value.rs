//! The values of log entries. Most of them refer to their call's argument.

use e2l_ledger::Envelope;
use e2l_store::LogValue;
use std::ops::Range;
use std::sync::Arc;

/// A call's argument, shared with the envelope that brought it.
#[derive(Clone)]
pub struct SharedArgument {
    envelope: Option<Arc<Envelope>>,
    index: usize,
}

impl SharedArgument {
    /// The argument of an envelope's call.
    pub fn new(envelope: Arc<Envelope>, index: usize) -> Self {
        Self {
            envelope: Some(envelope),
            index,
        }
    }

    /// Where no call is executed: no bytes.
    pub fn none() -> Self {
        Self {
            envelope: None,
            index: 0,
        }
    }

    /// The bytes; none where there is no such call.
    pub fn bytes(&self) -> &[u8] {
        let call = match self.envelope.as_deref() {
            Some(Envelope::Batch(batch)) => batch.calls.get(self.index),
            Some(Envelope::Request(request)) => Some(&request.call),
            None => None,
        };
        call.map(|call| call.argument.as_slice()).unwrap_or_default()
    }
}

/// A transaction of so many bytes is cheap to unpack.
const SMALL_TRANSACTION: usize = 8 << 10;

/// Bytes that were appended to a log; an argument that goes to two logs is copied for neither.
#[derive(Clone)]
pub enum Value {
    /// Bytes of their own.
    Own(Arc<[u8]>),
    /// Part of the call's argument, within it.
    Argument(SharedArgument, Range<usize>),
}

impl Value {
    pub(super) fn bytes(&self) -> &[u8] {
        match self {
            Self::Own(bytes) => bytes,
            Self::Argument(argument, range) => argument.bytes().get(range.clone()).unwrap_or_default(),
        }
    }

    /// Replaces a reference by a copy if it is a small part of a large transaction. Reading a reference unpacks the whole call and
    /// its output, which have `transaction_bytes` together.
    pub(super) fn copy_if_costly(&mut self, transaction_bytes: usize) {
        if matches!(self, Self::Argument(_, range) if transaction_bytes > SMALL_TRANSACTION + 2 * range.len())
        {
            *self = Self::Own(self.bytes().into());
        }
    }

    /// Bytes that the store keeps besides the transaction.
    pub(super) fn own_bytes(&self) -> usize {
        match self {
            Self::Own(bytes) => bytes.len(),
            Self::Argument(..) => 0,
        }
    }

    pub(super) fn stored(&self) -> LogValue {
        match self {
            Self::Argument(argument, range) if *range == (0..argument.bytes().len()) => LogValue::Whole,
            // A range within an argument, whose length is below 4 GiB.
            Self::Argument(_, range) if !range.is_empty() => LogValue::Range {
                offset: range.start as u32,
                length: range.len() as u32,
            },
            _ => LogValue::Inline(self.bytes().to_vec()),
        }
    }
}
