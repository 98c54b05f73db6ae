//! Chooses ports for the processes of a network on this machine.

use crate::error::{DevnetError, Result};
use std::net::{TcpListener, UdpSocket};
use std::sync::{Mutex, PoisonError};

/// Lowest port that is tried. The kernel takes higher ports for outgoing connections, so these are still free when a network starts again.
const FIRST_PORT: u16 = 7051;
/// How many ports are tried.
const TRIED_PORTS: u16 = 2000;

/// A TCP port stays free until its peer has started, so a second demo could choose it too. The UDP port of the same number serves as a lock.
static RESERVED: Mutex<Vec<UdpSocket>> = Mutex::new(Vec::new());

/// Returns free loopback addresses. Until this process ends, no other call returns them, in any process.
///
/// # Errors
/// Fewer than `count` ports are free.
pub fn free_addresses(count: usize) -> Result<Vec<String>> {
    let free = (FIRST_PORT..FIRST_PORT + TRIED_PORTS).filter_map(|port| {
        let address = format!("127.0.0.1:{port}");
        let lock = UdpSocket::bind(&address).ok()?;
        TcpListener::bind(&address).ok()?;
        Some((address, lock))
    });
    let (addresses, locks): (Vec<_>, Vec<_>) = free.take(count).unzip();
    if addresses.len() < count {
        return Err(DevnetError::unusable(
            format!("fewer than {count} ports are free from {FIRST_PORT} on"),
            "stop what listens there, or use `e2l network init` with --addresses",
        ));
    }
    RESERVED
        .lock()
        .unwrap_or_else(PoisonError::into_inner)
        .extend(locks);
    Ok(addresses)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_port_is_not_chosen_again_before_its_peer_listens() {
        let (first, second) = (free_addresses(3).unwrap(), free_addresses(3).unwrap());
        assert!(first.iter().all(|address| !second.contains(address)));
    }
}
