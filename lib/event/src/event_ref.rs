//! Zero-copy validation of an encoded event. The events contract only stores the bytes, so it saves fuel by
//! not decoding them.

use crate::event::{Event, EventError, EventKind, Observation, VERSION, check_parameters};
use crate::subject::Subject;
use std::collections::BTreeMap;

/// A validated, borrowed view of an encoded event, with the fields that `createEvent` needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct EventRef<'a> {
    /// The kind of the event's subject.
    pub kind: EventKind,
    /// The event's action, such as `start` or `die`.
    pub action: &'a str,
    /// Id of the event's subject.
    pub actor_id: &'a str,
    /// The subject, parsed from `actor_id`.
    pub subject: Subject<'a>,
    /// The container engine's time, in nanoseconds since the Unix epoch.
    pub time_nano: i64,
    /// Whether the event was observed or inferred, or marks a gap.
    pub observation: Observation,
    attributes: Attributes<'a>,
}

/// An iterator over the attributes of an encoded event, sorted by name.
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

impl<'a> EventRef<'a> {
    /// Validates an encoded event. Accepts exactly the bytes that [`Event::decode`](crate::Event::decode) and
    /// [`Event::check`](crate::Event::check) accept.
    ///
    /// Returns `None` if the bytes are not an encoded event; `Event::decode` then gives the reason.
    ///
    /// # Errors
    /// A parameter is missing or malformed.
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
            // A canonical map has strictly ascending keys.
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

    /// Iterates over the event's attributes as name and value.
    pub fn attributes(&self) -> Attributes<'a> {
        self.attributes
    }

    /// Returns the value of one attribute.
    pub fn attribute(&self, name: &str) -> Option<&'a str> {
        // Comparing bytes saves the fuel for checking every string again.
        let Attributes { mut rest, left } = self.attributes;
        let mut pairs = (0..left).map_while(|_| Some((rest.prefixed()?, rest.prefixed()?)));
        std::str::from_utf8(pairs.find(|(key, _)| *key == name.as_bytes())?.1).ok()
    }

    /// Decodes the event, with only the attributes whose names `keeps` accepts.
    ///
    /// # Errors
    /// None occurs, because the event was validated.
    pub fn to_event(&self, keeps: impl Fn(&str) -> bool) -> Result<Event, EventError> {
        let (mut all, mut attributes) = (self.attributes, BTreeMap::new());
        for (name, value) in all.by_ref().filter(|(name, _)| keeps(name)) {
            attributes.insert(name.to_owned(), value.to_owned());
        }
        let rest = borsh::from_slice(&all.rest.bytes[all.rest.at..]);
        let (scope, time, time_nano, received_nano, sequence, observation, facts) =
            rest.map_err(|error| EventError::Encoding(error.to_string()))?;
        Ok(Event {
            kind: self.kind,
            action: self.action.to_owned(),
            actor_id: self.actor_id.to_owned(),
            attributes,
            scope,
            time,
            time_nano,
            received_nano,
            sequence,
            observation,
            facts,
        })
    }

    /// Returns the offset and the length of the subject's id in the encoded event, in bytes.
    pub fn id_span(&self) -> (u32, u32) {
        // The id follows version, kind, the action and two 4-byte lengths. The casts are safe, because action
        // and id have validated lengths.
        let before = 1 + 1 + 4 + self.action.len() + 4;
        (before as u32, self.actor_id.len() as u32)
    }
}

/// Whether `text` sorts before `other`. Compares eight bytes at a time, because labels often share long
/// prefixes and WebAssembly pays fuel for each loop iteration.
fn precedes(text: &[u8], other: &[u8]) -> bool {
    let blocks = text.as_chunks::<8>().0.iter().zip(other.as_chunks::<8>().0);
    let alike = 8 * blocks.take_while(|(one, two)| one == two).count();
    text[alike..] < other[alike..]
}

/// A cursor in an encoded event.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Scan<'a> {
    bytes: &'a [u8],
    at: usize,
    /// Length of the prefix of `bytes` that is known to be ASCII, a multiple of 16. Strings within the prefix
    /// need no UTF-8 check. The prefix usually covers most of an event, and finding it in one pass is far
    /// cheaper than checking each string.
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

    /// Reads a string as bytes, after checking that they are UTF-8.
    fn text(&mut self) -> Option<&'a [u8]> {
        let bytes = self.prefixed()?;
        (self.at <= self.ascii || std::str::from_utf8(bytes).is_ok()).then_some(bytes)
    }

    fn string(&mut self) -> Option<&'a str> {
        std::str::from_utf8(self.prefixed()?).ok()
    }

    /// Reads a length-prefixed byte string.
    fn prefixed(&mut self) -> Option<&'a [u8]> {
        let length = self.length()?;
        let end = self.at.checked_add(length)?;
        let bytes = self.bytes.get(self.at..end)?;
        self.at = end;
        Some(bytes)
    }

    /// Reads the tag of an `Option`: true for `Some`.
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
        // All fields of `Resources` are numbers, except the fifth, `cpuset_cpus`.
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
