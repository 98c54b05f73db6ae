//! Reads three fields of an encoded event that `createEvent` has already validated (docs/spec/event.md).
//!
//! Any collector can record an event with 20,000 labels. Fully decoding or validating such an event again
//! would take most of the fuel that one call of `prepare` may use.

/// The fields of an event that the index needs.
pub struct Fields<'a> {
    /// The container's id.
    pub id: &'a [u8],
    /// The value of the wanted label.
    pub label: Option<&'a [u8]>,
    /// The container engine's time, in nanoseconds since the Unix epoch. `createEvent` refuses negative
    /// times.
    pub time_nano: u64,
}

impl<'a> Fields<'a> {
    /// Reads the bytes that follow the event's action. `None` if they end too early.
    pub fn read(mut rest: &'a [u8], wanted: &str) -> Option<Self> {
        let id = text(&mut rest)?;
        let mut label = None;
        for _ in 0..u32::from_le_bytes(array(&mut rest)?) {
            let (name, value) = (text(&mut rest)?, text(&mut rest)?);
            if name == wanted.as_bytes() {
                label = Some(value);
            }
        }
        let (_scope, _seconds) = (text(&mut rest)?, array::<8>(&mut rest)?);
        let time_nano = u64::from_le_bytes(array(&mut rest)?);
        Some(Self { id, label, time_nano })
    }
}

fn array<const N: usize>(rest: &mut &[u8]) -> Option<[u8; N]> {
    rest.split_off(..N)?.try_into().ok()
}

fn text<'a>(rest: &mut &'a [u8]) -> Option<&'a [u8]> {
    let length = u32::from_le_bytes(array(rest)?);
    rest.split_off(..length as usize)
}
