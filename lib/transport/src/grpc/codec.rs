//! A Protobuf codec that bounds the number of fields in a message. Bounding the length is not enough: an
//! empty list element takes two bytes on the wire, but up to several hundred in memory.

use crate::grpc::quota::make_room;
use bytes::{Buf, Bytes};
use prost::Message;
use std::marker::PhantomData;
use tonic::Status;
use tonic::codec::{Codec, DecodeBuf, Decoder};
use tonic_prost::ProstEncoder;

/// Most buffer reads that decoding one message may take. Each field takes two or three: for its tag, its
/// length and its content.
const MAX_READS: usize = 1 << 21;
/// Estimated bytes that each buffer read adds to the decoded message in memory, besides the bytes read.
const BYTES_PER_READ: usize = 64;
/// Bytes that are not a valid Protobuf tag.
const NO_TAG: [u8; 16] = [0xff; 16];

/// Encodes `T` and decodes `U`. The generated clients and servers use it for every call.
pub(crate) struct BoundedCodec<T, U>(PhantomData<(T, U)>);

impl<T, U> Default for BoundedCodec<T, U> {
    fn default() -> Self {
        Self(PhantomData)
    }
}

impl<T: Message + 'static, U: Message + Default + 'static> Codec for BoundedCodec<T, U> {
    type Encode = T;
    type Decode = U;
    type Encoder = ProstEncoder<T>;
    type Decoder = Self;

    fn encoder(&mut self) -> Self::Encoder {
        ProstEncoder::default()
    }

    fn decoder(&mut self) -> Self {
        Self::default()
    }
}

impl<T, U: Message + Default> Decoder for BoundedCodec<T, U> {
    type Item = U;
    type Error = Status;

    fn decode(&mut self, bytes: &mut DecodeBuf<'_>) -> Result<Option<U>, Status> {
        decode(bytes).map(Some)
    }
}

/// Decodes a message, and counts its estimated memory against the current caller's quota, because the message
/// stays in memory while it waits for its handler.
fn decode<U: Message + Default>(bytes: impl Buf) -> Result<U, Status> {
    let length = bytes.remaining();
    let mut counted = Counted { bytes, reads: 0 };
    let message = U::decode(&mut counted);
    if counted.reads > MAX_READS {
        return Err(Status::out_of_range(
            "the message has too many fields: send shorter lists",
        ));
    }
    make_room(length + counted.reads * BYTES_PER_READ)?;
    message.map_err(|error| Status::internal(error.to_string()))
}

/// A buffer that counts its reads. prost cannot be aborted, so after [`MAX_READS`] the buffer feeds it
/// invalid bytes.
struct Counted<B> {
    bytes: B,
    reads: usize,
}

impl<B: Buf> Buf for Counted<B> {
    fn remaining(&self) -> usize {
        self.bytes.remaining()
    }

    fn chunk(&self) -> &[u8] {
        match self.reads > MAX_READS {
            true => &NO_TAG[..self.remaining().min(NO_TAG.len())],
            false => self.bytes.chunk(),
        }
    }

    fn advance(&mut self, count: usize) {
        self.reads += 1;
        self.bytes.advance(count);
    }

    fn copy_to_bytes(&mut self, count: usize) -> Bytes {
        self.reads += 1;
        self.bytes.copy_to_bytes(count)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::ForwardReply;

    #[test]
    fn decoding_stops_early_in_a_list_without_end() {
        let empty_elements = |count| Bytes::from([0x0a, 0].repeat(count));
        assert_eq!(
            decode::<ForwardReply>(empty_elements(100_000))
                .unwrap()
                .outcomes
                .len(),
            100_000
        );
        let mut bomb = empty_elements(32 << 20);
        let refused = decode::<ForwardReply>(&mut bomb).unwrap_err();
        assert!(refused.message().contains("too many fields") && bomb.remaining() > 60 << 20);
    }
}
