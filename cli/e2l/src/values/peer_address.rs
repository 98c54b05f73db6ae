//! Peer addresses on the command line.

use e2l_ledger::{InvalidAddress, check_address};

/// Parses a peer's address, `host:port`.
///
/// # Errors
/// The address is malformed. The error describes the accepted form.
pub fn peer_address(text: &str) -> Result<String, InvalidAddress> {
    check_address(text).map(|()| text.to_owned())
}
