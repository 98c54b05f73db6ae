//! A strict reader for the subset of DER that X.509 needs: one-byte tags, and minimal lengths of at most two
//! bytes.

/// INTEGER.
pub(crate) const INTEGER: u8 = 0x02;
/// BIT STRING.
pub(crate) const BIT_STRING: u8 = 0x03;
/// OCTET STRING.
pub(crate) const OCTET_STRING: u8 = 0x04;
/// OBJECT IDENTIFIER.
pub(crate) const OBJECT_IDENTIFIER: u8 = 0x06;
/// UTF8String.
pub(crate) const UTF8_STRING: u8 = 0x0c;
/// PrintableString.
pub(crate) const PRINTABLE_STRING: u8 = 0x13;
/// UTCTime.
pub(crate) const UTC_TIME: u8 = 0x17;
/// GeneralizedTime.
pub(crate) const GENERALIZED_TIME: u8 = 0x18;
/// SEQUENCE and SEQUENCE OF.
pub(crate) const SEQUENCE: u8 = 0x30;
/// SET OF.
pub(crate) const SET: u8 = 0x31;

/// A description of why bytes are not valid DER.
pub(crate) type Malformed = &'static str;

/// One DER value: tag, length and contents.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Value<'a> {
    pub(crate) tag: u8,
    /// The value's bytes without tag and length.
    pub(crate) contents: &'a [u8],
    /// The value's bytes including tag and length.
    pub(crate) whole: &'a [u8],
}

/// A cursor over consecutive DER values.
#[derive(Debug, Clone)]
pub(crate) struct Values<'a>(&'a [u8]);

impl<'a> Values<'a> {
    pub(crate) fn of(bytes: &'a [u8]) -> Self {
        Self(bytes)
    }

    /// Whether all values have been read.
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Reads the next value.
    pub(crate) fn next(&mut self) -> Result<Value<'a>, Malformed> {
        let (tag, header, length) = match *self.0 {
            [tag, length @ 0..=0x7f, ..] => (tag, 2, usize::from(length)),
            [tag, 0x81, length @ 0x80..=0xff, ..] => (tag, 3, usize::from(length)),
            [tag, 0x82, high @ 1..=0xff, low, ..] => (tag, 4, usize::from(u16::from_be_bytes([high, low]))),
            _ => return Err("a value ends too early, or its length is not written in the shortest way"),
        };
        if tag & 0x1f == 0x1f {
            return Err("a tag has more than one byte");
        }
        let end = header + length;
        let whole = self.0.get(..end).ok_or("a value ends too early")?;
        self.0 = &self.0[end..];
        Ok(Value {
            tag,
            contents: &whole[header..],
            whole,
        })
    }

    /// Reads the next value, which must have this tag.
    pub(crate) fn expect(&mut self, tag: u8) -> Result<Value<'a>, Malformed> {
        let value = self.next()?;
        (value.tag == tag)
            .then_some(value)
            .ok_or("a value has another type than it should have")
    }

    /// Reads the next value only if it has this tag.
    pub(crate) fn take_if(&mut self, tag: u8) -> Result<Option<Value<'a>>, Malformed> {
        match self.0.first() {
            Some(next) if *next == tag => self.next().map(Some),
            _ => Ok(None),
        }
    }

    /// Reads a BIT STRING, which must consist of whole bytes.
    pub(crate) fn bits(&mut self) -> Result<&'a [u8], Malformed> {
        match self.expect(BIT_STRING)?.contents {
            [0, bytes @ ..] => Ok(bytes),
            _ => Err("a bit string does not end with a whole byte"),
        }
    }

    /// Checks that all values have been read.
    pub(crate) fn end(&self) -> Result<(), Malformed> {
        self.is_empty()
            .then_some(())
            .ok_or("there is something behind its last value")
    }
}

/// Checks that `bytes` are exactly one value with this tag, and returns a cursor over its contents.
pub(crate) fn only(bytes: &[u8], tag: u8) -> Result<Values<'_>, Malformed> {
    let mut all = Values::of(bytes);
    let value = all.expect(tag)?;
    all.end()?;
    Ok(Values::of(value.contents))
}
