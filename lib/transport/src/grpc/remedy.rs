//! Next steps, as sentences.

use crate::wire::refusal::Reason;
use std::io;

/// Returns one sentence of advice for a reason of refusal.
pub fn refusal_remedy(reason: Reason) -> &'static str {
    match reason {
        Reason::Unspecified => "see the peer's log",
        Reason::Malformed => "send the canonical encoding, within the network's limits",
        Reason::Unauthentic => {
            "sign with the key of a certificate that the actor's authority issued and that is valid now"
        }
        Reason::Forbidden => "use an identity whose role may do it",
        Reason::SequenceGap => "send the batch that follows the last one on the ledger",
        Reason::Conflict => {
            "another batch of this number is known: open a new incarnation, and find out who else signs with \
             this key"
        }
        Reason::Busy => "send the same bytes again a little later",
        Reason::Unavailable => "repeat the same call, here or at another peer",
        Reason::Duplicate => "nothing to do: the first one counts",
        Reason::WrongNetwork => "use the configuration of this network",
        Reason::OtherCode => {
            "record by the component that is in force, with an executable that the actors allow: `e2l chaincode list`, \
             `e2l status collectors`"
        }
    }
}

/// Explains why a TCP connection failed, with advice.
pub(crate) fn tcp_reason(error: &io::Error) -> String {
    let remedy = match error.kind() {
        io::ErrorKind::ConnectionRefused => "nothing listens there: start the peer, or correct the address",
        io::ErrorKind::TimedOut => "check host and port, and the firewalls between",
        io::ErrorKind::HostUnreachable | io::ErrorKind::NetworkUnreachable => "check the network between",
        _ if error.raw_os_error().is_none() => "check the host's name and the resolver",
        _ => "check the network between",
    };
    format!("{error}: {remedy}")
}
