//! Chooses ports for the processes of a network on this machine.

use crate::error::{DevnetError, Result};
use std::net::{TcpListener, UdpSocket};
use std::sync::{Mutex, PoisonError};

/// Lowest port that is tried. The range lies below the kernel's ephemeral ports, so no outgoing connection
/// can occupy a peer's port while the network is stopped.
const FIRST_PORT: u16 = 7051;
/// How many ports are tried.
const TRIED_PORTS: u16 = 2000;

/// Locks on the TCP ports that this process has chosen. A chosen port stays unbound until its peer starts, so
/// a second demo could choose it too. To prevent that, we bind the UDP port of the same number.
static RESERVED: Mutex<Vec<UdpSocket>> = Mutex::new(Vec::new());

/// Returns `count` free loopback addresses. They stay reserved until this process ends: no other call of this
/// function, in any process, returns them.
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
