//! Where peers are found, as people write it.

use e2l_ledger::{InvalidAddress, check_address};

/// Reads a peer's address, `host:port`.
///
/// # Errors
/// Says what is wrong and what is accepted.
pub fn peer_address(text: &str) -> Result<String, InvalidAddress> {
    check_address(text).map(|()| text.to_owned())
}
