//! A look at an encoded event without decoding it: a contract that only files the bytes need not copy every text.

use crate::event::{EventError, EventKind, Observation, VERSION, check_parameters};
use crate::subject::Subject;

/// What `createEvent` needs to know of an event.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Glance<'a> {
    /// What it is about.
    pub kind: EventKind,
    /// What happened.
    pub action: &'a str,
    /// Id of whom it is about.
    pub actor_id: &'a str,
    /// Whom it is about.
    pub subject: Subject<'a>,
    /// Engine's time in nanoseconds since the Unix epoch.
    pub time_nano: i64,
    /// How the collector knows.
    pub observation: Observation,
    attributes: Attributes<'a>,
}

/// The attributes of an encoded event, names ascending.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Attributes<'a> {
    rest: Scan<'a>,
    left: usize,
}

impl<'a> Iterator for Attributes<'a> {
    type Item = (&'a str, &'a str);

    fn next(&mut self) -> Option<Self::Item> {
        self.left = self.left.checked_sub(1)?;
        Some((self.rest.string()?, self.rest.string()?))
    }
}

impl<'a> Glance<'a> {
    /// Accepts just the bytes that [`Event::decode`](crate::Event::decode) and
    /// [`Event::check`](crate::Event::check) accept.
    ///
    /// # Errors
    /// A parameter that is missing or malformed; `None` for bytes that are no encoded event: decoding them says why.
    pub fn of(bytes: &'a [u8]) -> Option<Result<Self, EventError>> {
        let mut rest = Scan::new(bytes);
        if rest.byte()? != VERSION {
            return None;
        }
        let kind = match rest.byte()? {
            0 => EventKind::Container,
            1 => EventKind::Service,
            2 => EventKind::Collector,
            _ => return None,
        };
        let (action, actor_id) = (rest.string()?, rest.string()?);
        let left = rest.length()?;
        let attributes = Attributes { rest, left };
        let mut previous = None;
        for _ in 0..left {
            let name = rest.text()?;
            rest.text()?;
            // The encoding of a map: sorted, each name once.
            if previous.is_some_and(|previous| !precedes(previous, name)) {
                return None;
            }
            previous = Some(name);
        }
        rest.text()?;
        let _time = rest.number()?;
        let (time_nano, received_nano) = (rest.number()? as i64, rest.number()? as i64);
        let sequence = rest.number()?;
        let observation = match rest.byte()? {
            0 => Observation::Observed,
            1 => Observation::Inferred,
            2 => Observation::Gap,
            _ => return None,
        };
        if rest.option()? {
            rest.facts()?;
        }
        if !rest.is_at_end() {
            return None;
        }
        let checked = check_parameters(kind, (actor_id, action), sequence, (time_nano, received_nano));
        Some(checked.map(|subject| Self {
            kind,
            action,
            actor_id,
            subject,
            time_nano,
            observation,
            attributes,
        }))
    }

    /// Its attributes.
    pub fn attributes(&self) -> Attributes<'a> {
        self.attributes
    }

    /// Where the id stands in the encoded event: its first byte, and how many it has.
    pub fn place_of_id(&self) -> (u32, u32) {
        // Behind version, kind, and two lengths of four bytes. Neither text is longer than some hundred bytes.
        let before = 1 + 1 + 4 + self.action.len() + 4;
        (before as u32, self.actor_id.len() as u32)
    }
}

/// Whether a text comes before another one. Labels often begin alike: eight bytes at a time cost a fraction of single ones, as
/// WebAssembly pays fuel for each turn of a loop.
fn precedes(text: &[u8], other: &[u8]) -> bool {
    let blocks = text.as_chunks::<8>().0.iter().zip(other.as_chunks::<8>().0);
    let alike = 8 * blocks.take_while(|(one, two)| one == two).count();
    text[alike..] < other[alike..]
}

/// Where the reading stands.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Scan<'a> {
    bytes: &'a [u8],
    at: usize,
    /// How many of the first bytes are ASCII, in steps of 16: most of an event, as between its texts lie only their lengths.
    /// One check of all costs a fraction of many short ones.
    ascii: usize,
}

impl<'a> Scan<'a> {
    fn new(bytes: &'a [u8]) -> Self {
        const HIGH_BITS: u128 = u128::from_le_bytes([0x80; 16]);
        let (blocks, _) = bytes.as_chunks::<16>();
        let is_ascii = |block: &&[u8; 16]| u128::from_le_bytes(**block) & HIGH_BITS == 0;
        let ascii = 16 * blocks.iter().take_while(is_ascii).count();
        Self { bytes, at: 0, ascii }
    }

    fn is_at_end(&self) -> bool {
        self.at == self.bytes.len()
    }

    fn array<const N: usize>(&mut self) -> Option<[u8; N]> {
        let (taken, _) = self.bytes.get(self.at..)?.split_first_chunk::<N>()?;
        self.at += N;
        Some(*taken)
    }

    fn byte(&mut self) -> Option<u8> {
        self.array().map(|[byte]| byte)
    }

    fn length(&mut self) -> Option<usize> {
        usize::try_from(u32::from_le_bytes(self.array()?)).ok()
    }

    fn number(&mut self) -> Option<u64> {
        self.array().map(u64::from_le_bytes)
    }

    /// Steps over a text: its bytes, which are UTF-8.
    fn text(&mut self) -> Option<&'a [u8]> {
        let bytes = self.prefixed()?;
        (self.at <= self.ascii || std::str::from_utf8(bytes).is_ok()).then_some(bytes)
    }

    fn string(&mut self) -> Option<&'a str> {
        std::str::from_utf8(self.prefixed()?).ok()
    }

    /// Bytes behind their length.
    fn prefixed(&mut self) -> Option<&'a [u8]> {
        let length = self.length()?;
        let end = self.at.checked_add(length)?;
        let bytes = self.bytes.get(self.at..end)?;
        self.at = end;
        Some(bytes)
    }

    /// Whether there is a value.
    fn option(&mut self) -> Option<bool> {
        match self.byte()? {
            0 => Some(false),
            1 => Some(true),
            _ => None,
        }
    }

    fn facts(&mut self) -> Option<()> {
        if self.option()? {
            self.text()?;
        }
        for _ in 0..3 {
            if self.option()? {
                self.number()?;
            }
        }
        if self.option()? && self.byte()? > 1 {
            return None;
        }
        if self.option()? {
            self.resources()?;
        }
        Some(())
    }

    fn resources(&mut self) -> Option<()> {
        // Numbers, but for the fifth, which is a text.
        for field in 0..9 {
            if self.option()? {
                if field == 4 {
                    self.text()?;
                } else {
                    self.number()?;
                }
            }
        }
        Some(())
    }
}
