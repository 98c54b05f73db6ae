//! What an event is about, as its id says.

/// Digits of a container's id with Docker and Podman.
const CONTAINER_ID: usize = 64;
/// Letters and digits of a Swarm service's id.
const SERVICE_ID: usize = 25;
/// Second part of a collector's id.
const COLLECTOR: &str = "collector";
/// Longest id, bytes: only those of containerd are not of one length.
pub(crate) const MAX_ID: usize = 256;
/// Characters of the short ids that engines and their tools print.
const SHORT_ID: usize = 12;
/// Longest name of an actor or collector, bytes.
const MAX_NAME: usize = 63;

/// Which bytes are lower-case hexadecimal digits.
const IS_HEX_DIGIT: [bool; 256] = {
    let mut is_digit = [false; 256];
    let mut at = 0;
    while at < 16 {
        is_digit[b"0123456789abcdef"[at] as usize] = true;
        at += 1;
    }
    is_digit
};

/// By a table and eight at a time: every event's id is checked, and WebAssembly pays fuel for each turn of a loop.
fn are_hex_digits(bytes: &[u8; 8]) -> bool {
    let is_digit = |byte: &u8| IS_HEX_DIGIT[usize::from(*byte)];
    bytes.iter().fold(true, |all, byte| all & is_digit(byte))
}

/// What an id names. The forms have nothing in common, so that no id can be taken for one of another kind, and hold only
/// what can be seen.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Subject<'a> {
    /// A container: of Docker or Podman 64 hexadecimal digits, of containerd `NAMESPACE/ID`.
    Container(&'a str),
    /// A Swarm service: 25 lower-case letters and digits.
    Service(&'a str),
    /// A collector: `ACTOR/collector/NAME`.
    Collector {
        /// Its actor.
        actor: &'a str,
        /// Its name.
        name: &'a str,
    },
}

impl<'a> Subject<'a> {
    /// Reads an id; `None` for what is no whole id.
    pub fn of(id: &'a str) -> Option<Self> {
        let bytes = id.as_bytes();
        if bytes.len() == CONTAINER_ID && bytes.as_chunks::<8>().0.iter().all(are_hex_digits) {
            return Some(Self::Container(id));
        }
        if bytes.len() == SERVICE_ID && bytes.iter().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'z')) {
            return Some(Self::Service(id));
        }
        if bytes.len() > MAX_ID {
            return None;
        }
        let mut parts = id.split('/');
        match (parts.next()?, parts.next()?, parts.next(), parts.next()) {
            (namespace, local, None, _) if is_identifier(namespace) && is_identifier(local) => {
                Some(Self::Container(id))
            }
            (actor, COLLECTOR, Some(name), None) if is_name(actor) && is_name(name) => {
                Some(Self::Collector { actor, name })
            }
            _ => None,
        }
    }

    /// Whether it is a container of containerd, whose id may be given again to another one once it is gone.
    pub fn is_of_containerd(self) -> bool {
        matches!(self, Self::Container(id) if id.contains('/'))
    }

    /// The id as people type it: what containerd's tools print has no namespace. `None` for a collector.
    pub fn local_id(self) -> Option<&'a str> {
        match self {
            Self::Container(id) => Some(id.split_once('/').map_or(id, |(_, local)| local)),
            Self::Service(id) => Some(id),
            Self::Collector { .. } => None,
        }
    }

    /// `container`, `service` or `collector`.
    pub fn kind(self) -> &'static str {
        match self {
            Self::Container(_) => "container",
            Self::Service(_) => "service",
            Self::Collector { .. } => COLLECTOR,
        }
    }
}

/// The first characters of a text, as many as a short id has.
pub(crate) fn short(text: &str) -> &str {
    text.char_indices()
        .nth(SHORT_ID)
        .map_or(text, |(end, _)| &text[..end])
}

/// What containerd allows in the names of namespaces and containers.
fn is_identifier(text: &str) -> bool {
    let allowed = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'.' | b'-');
    !text.is_empty() && text.bytes().all(allowed)
}

/// What a network allows in the names of its members.
fn is_name(text: &str) -> bool {
    let allowed = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-';
    (1..=MAX_NAME).contains(&text.len()) && !text.starts_with('-') && text.bytes().all(allowed)
}

/// A whole id for a container that no engine has made, in tests and examples: the hexadecimal digits of a short name, and
/// zeros. Other names have other ids, as far as they differ in their first 32 bytes.
pub fn made_up_id(name: &str) -> String {
    const DIGITS: &[u8; 16] = b"0123456789abcdef";
    let digits = name.bytes().flat_map(|byte| [byte >> 4, byte & 15]);
    let digits = digits.chain(std::iter::repeat(0)).take(CONTAINER_ID);
    digits
        .map(|digit| char::from(DIGITS[usize::from(digit)]))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_is_whole_and_of_one_kind() {
        let (container, service) = ("0a".repeat(32), "a1b2c".repeat(5));
        let found = |id: &str| Subject::of(id).map(Subject::kind);
        assert_eq!(found(&container), Some("container"));
        assert_eq!(found(&made_up_id("web")), Some("container"));
        assert_eq!(found("default/web"), Some("container"));
        assert_eq!(found("k8s.io/a_b.C-1"), Some("container"));
        assert_eq!(
            found(&format!("default/{}", "a".repeat(248))),
            Some("container"),
            "256 bytes"
        );
        // What passed for a collector once.
        assert_eq!(found("default/collector"), Some("container"));
        assert_eq!(found(&service), Some("service"));
        assert_eq!(
            Subject::of("provider/collector/host-1"),
            Some(Subject::Collector {
                actor: "provider",
                name: "host-1"
            })
        );
        let short = &container[1..];
        let invisible = format!("{short}\u{200b}");
        for none in [
            "",
            "web",
            short,
            &invisible,
            &container.to_uppercase(),
            &format!("{container}0"),
            &service[1..],
            &service.to_uppercase(),
            "/",
            "default/",
            "/web",
            "default//web",
            "default/we b",
            "default/wéb",
            "default/web\u{200b}",
            "provider/collector/",
            "provider/admin/ada",
            "provider/collector/host-1/x",
            "Provider/collector/host-1",
            "provider/collector/-1",
            &format!("default/{}", "a".repeat(249)),
        ] {
            assert_eq!(found(none), None, "{none}");
        }
    }

    #[test]
    fn people_type_less_than_a_whole_id() {
        let container = made_up_id("web");
        let local = |id| Subject::of(id).unwrap().local_id();
        assert_eq!(local(&container), Some(container.as_str()));
        assert_eq!(local("k8s.io/web"), Some("web"));
        assert_eq!(local("provider/collector/host-1"), None);
        assert_eq!((short(&container), short("web")), (&container[..12], "web"));
        assert_eq!(short(&"é".repeat(20)), "é".repeat(12));
    }

    #[test]
    fn only_containerd_gives_an_id_again() {
        let again = |id: &str| Subject::of(id).unwrap().is_of_containerd();
        assert!(again("default/web") && !again(&made_up_id("web")) && !again(&"a".repeat(25)));
        // As long as one of Docker's.
        assert!(again(&format!("default/{}", "a".repeat(56))));
    }
}
