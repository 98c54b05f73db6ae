//! Validation of peers' `host:port` addresses. A malformed address in the configuration would make its peer
//! unreachable.

use std::net::{IpAddr, Ipv6Addr};

/// A text that is not a valid peer address.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "`{}` is no address of a peer: {why}; write host:port, such as peer.example:7051, 192.0.2.1:7051 or [2001:db8::1]:7051",
    address.escape_debug()
)]
pub struct InvalidAddress {
    /// The invalid text.
    pub address: String,
    /// The rule that the text violates.
    pub why: &'static str,
}

/// Validates a peer's address, `host:port`. The host is a DNS name, an IPv4 address, or an IPv6 address in
/// brackets.
///
/// # Errors
/// The port is not 1 to 65535, the host is malformed, or it is a wildcard address such as `0.0.0.0`.
pub fn check_address(text: &str) -> Result<(), InvalidAddress> {
    let refuse = |why| {
        Err(InvalidAddress {
            address: text.to_owned(),
            why,
        })
    };
    let Some((host, port)) = text.rsplit_once(':') else {
        return refuse("the port is missing");
    };
    if !port
        .parse::<u16>()
        .is_ok_and(|number| number > 0 && number.to_string() == port)
    {
        return refuse("the port is not a number from 1 to 65535");
    }
    let in_brackets = host.strip_prefix('[').and_then(|host| host.strip_suffix(']'));
    let ip = match in_brackets {
        Some(host) => host.parse::<Ipv6Addr>().ok().map(IpAddr::V6),
        None => host.parse().ok().map(IpAddr::V4),
    };
    match ip {
        Some(ip) if ip.is_unspecified() => {
            refuse("others do not find a peer by the address that stands for all")
        }
        Some(_) => Ok(()),
        None if is_name(host) => Ok(()),
        None => refuse("the host is neither a name nor an IP"),
    }
}

/// Whether `host` is a valid DNS name. Underscores are allowed.
fn is_name(host: &str) -> bool {
    let is_label = |label: &str| {
        let allowed = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_');
        (1..=63).contains(&label.len())
            && label.bytes().all(allowed)
            && !label.starts_with('-')
            && !label.ends_with('-')
    };
    let last = host.rsplit('.').next().unwrap_or_default();
    let is_number = last.bytes().all(|byte| byte.is_ascii_digit());
    host.len() <= 253 && host.split('.').all(is_label) && !is_number
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_can_be_connected_to_is_an_address() {
        for good in [
            "peer.example:7051",
            "localhost:1",
            "my_host-1:65535",
            "127.0.0.1:7051",
            "[::1]:7051",
            "[2001:db8::1]:7051",
        ] {
            assert_eq!(check_address(good), Ok(()));
        }
        for bad in [
            "",
            "x",
            "x:",
            ":7051",
            "x:0",
            "x:70000",
            "x:+1",
            "a b:1",
            "a..b:1",
            "::1:7051",
            "[::1]",
            "[x]:1",
            "https://peer.example:7051",
            "256.1.1.1:1",
            "0.0.0.0:7051",
            "[::]:7051",
        ] {
            let said = check_address(bad).unwrap_err().to_string();
            assert!(said.contains("host:port"), "{said}");
        }
    }
}
