//! The container, service or collector that an event is about, recognised by the form of its id.

/// Length of a Docker or Podman container id, in hexadecimal digits.
const CONTAINER_ID: usize = 64;
/// Length of a Swarm service id.
const SERVICE_ID: usize = 25;
/// The middle part of a collector's id, `ACTOR/collector/NAME`.
const COLLECTOR: &str = "collector";
/// Maximum length of an id, in bytes. It matters for containerd, whose ids have no fixed length.
pub(crate) const MAX_ID: usize = 256;
/// Length of the short ids that container engines and their tools print.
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

/// Whether all eight bytes are lower-case hexadecimal digits. Uses a table and no branches, because every
/// event's id is checked and WebAssembly pays fuel for each loop iteration.
fn are_hex_digits(bytes: &[u8; 8]) -> bool {
    let is_digit = |byte: &u8| IS_HEX_DIGIT[usize::from(*byte)];
    bytes.iter().fold(true, |all, byte| all & is_digit(byte))
}

/// The container, service or collector that an event is about.
///
/// The three id formats are disjoint, so an id determines its kind. Ids contain only printable characters.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Subject<'a> {
    /// A container: 64 hexadecimal digits with Docker or Podman, `NAMESPACE/ID` with containerd.
    Container(&'a str),
    /// A Swarm service: 25 lower-case letters and digits.
    Service(&'a str),
    /// A collector: `ACTOR/collector/NAME`.
    Collector {
        /// The collector's actor.
        actor: &'a str,
        /// The collector's name.
        name: &'a str,
    },
}

impl<'a> Subject<'a> {
    /// Parses a full id. Returns `None` for any other text, including a short id.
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

    /// Whether this is a containerd container, whose id may be reused after the container is removed.
    pub fn is_of_containerd(self) -> bool {
        matches!(self, Self::Container(id) if id.contains('/'))
    }

    /// Returns the id without containerd's namespace, as containerd's tools print it. `None` for a collector.
    pub fn local_id(self) -> Option<&'a str> {
        match self {
            Self::Container(id) => Some(id.split_once('/').map_or(id, |(_, local)| local)),
            Self::Service(id) => Some(id),
            Self::Collector { .. } => None,
        }
    }

    /// Returns the subject's kind: `container`, `service` or `collector`.
    pub fn kind(self) -> &'static str {
        match self {
            Self::Container(_) => "container",
            Self::Service(_) => "service",
            Self::Collector { .. } => COLLECTOR,
        }
    }
}

/// Truncates a text to the length of a short id.
pub(crate) fn short(text: &str) -> &str {
    text.char_indices()
        .nth(SHORT_ID)
        .map_or(text, |(end, _)| &text[..end])
}

/// Whether a text is a valid containerd namespace or container name.
fn is_identifier(text: &str) -> bool {
    let allowed = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'.' | b'-');
    !text.is_empty() && text.bytes().all(allowed)
}

/// Whether a text is a valid name of an actor or member.
fn is_name(text: &str) -> bool {
    let allowed = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-';
    (1..=MAX_NAME).contains(&text.len()) && !text.starts_with('-') && text.bytes().all(allowed)
}

/// Returns a valid container id for tests and examples: `name` in hexadecimal, padded with zeros. Names that
/// differ in their first 32 bytes get different ids.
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
