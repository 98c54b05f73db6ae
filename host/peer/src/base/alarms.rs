//! Alarms: the conditions that need an operator.
//!
//! Each [`Cause`] has at most one alarm, and belongs to one [`Kind`]. The kind gives the alarm its code, its
//! severity and its section in docs/how-to/alarms.md. Whichever module detects a cause raises its alarm, and
//! clears the alarm when the cause is gone.
//!
//! The only parameter that a cause can have is an actor, so the number of actors bounds the number of alarms.

use e2l_transport::wire::Alarm;
use parking_lot::Mutex;
use std::collections::BTreeMap;

/// A group of alarm causes that share a section in docs/how-to/alarms.md. Critical kinds come first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    /// Signatures contradict each other.
    Contradiction,
    /// This peer's files are damaged, or cannot be written.
    Storage,
    /// This peer does not vote or sign.
    NotVoting,
    /// No block becomes final.
    Standstill,
    /// Two peers have no link.
    Unreachable,
    /// Clocks or block times differ.
    Clock,
    /// This peer's certificate expires soon.
    Certificate,
    /// This peer's disk will soon be full.
    Capacity,
    /// Collectors may have stopped recording.
    Collectors,
}

impl Kind {
    /// Every kind.
    pub const ALL: [Self; 9] = [
        Self::Contradiction,
        Self::Storage,
        Self::NotVoting,
        Self::Standstill,
        Self::Unreachable,
        Self::Clock,
        Self::Certificate,
        Self::Capacity,
        Self::Collectors,
    ];

    /// Returns the stable name that scripts and alerting rules use.
    pub fn code(self) -> &'static str {
        match self {
            Self::Contradiction => "contradiction",
            Self::Storage => "storage",
            Self::NotVoting => "not-voting",
            Self::Standstill => "standstill",
            Self::Unreachable => "unreachable",
            Self::Clock => "clock",
            Self::Certificate => "certificate",
            Self::Capacity => "capacity",
            Self::Collectors => "collectors",
        }
    }

    /// Returns `critical` or `warning`.
    pub fn severity(self) -> &'static str {
        if self.is_critical() { "critical" } else { "warning" }
    }

    fn is_critical(self) -> bool {
        self <= Self::Standstill
    }

    /// Returns the repository path of the guide's section for this kind.
    fn help(self) -> String {
        format!("docs/how-to/alarms.md#{}", self.code())
    }
}

/// A condition that needs an operator. A `String` names an actor.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Cause {
    /// The actor's peer has endorsed a block that conflicts with this peer's chain.
    Conflict(String),
    /// There is evidence against a member of the actor.
    Evidence(String),
    /// Damaged records wait for their repair.
    Damage,
    /// A repair has failed.
    RepairFailed,
    /// A vote or the final height cannot be written.
    WriteFailed,
    /// The ledger must be restored.
    CorruptLedger,
    /// This peer has halted.
    Halted,
    /// This peer's key has signed a block that its ledger lacks.
    CannotSign,
    /// No installed `e2l-peer` program has the execution engine that the network requires.
    MissingEngine,
    /// Pending work does not become final, or there is no leader.
    Standstill,
    /// The actor's peer does not answer.
    PeerAway(String),
    /// A peer's configured address cannot be used.
    UnusableAddress,
    /// This peer reaches other peers, but their calls do not reach it.
    NotReached,
    /// Another voter's clock differs from this peer's.
    ClockDrift,
    /// The newest block is dated in the future.
    LedgerAhead,
    /// The actor's peer has backdated a block.
    Backdated(String),
    /// This peer's certificate expires soon.
    CertificateExpires,
    /// The ledger will fill this peer's disk within 30 days.
    DiskFills,
    /// Collectors of the actor send no heartbeats.
    SilentCollectors(String),
    /// The actor has too many collectors to watch.
    UnwatchedCollectors(String),
}

impl Cause {
    fn kind(&self) -> Kind {
        match self {
            Self::Conflict(_) | Self::Evidence(_) => Kind::Contradiction,
            Self::Damage | Self::RepairFailed | Self::WriteFailed | Self::CorruptLedger => Kind::Storage,
            Self::Halted | Self::CannotSign | Self::MissingEngine => Kind::NotVoting,
            Self::Standstill => Kind::Standstill,
            Self::PeerAway(_) | Self::UnusableAddress | Self::NotReached => Kind::Unreachable,
            Self::ClockDrift | Self::LedgerAhead | Self::Backdated(_) => Kind::Clock,
            Self::CertificateExpires => Kind::Certificate,
            Self::DiskFills => Kind::Capacity,
            Self::SilentCollectors(_) | Self::UnwatchedCollectors(_) => Kind::Collectors,
        }
    }

    /// Returns the actor that the cause concerns, if any.
    pub fn actor(&self) -> Option<&str> {
        match self {
            Self::Conflict(actor)
            | Self::Evidence(actor)
            | Self::PeerAway(actor)
            | Self::Backdated(actor)
            | Self::SilentCollectors(actor)
            | Self::UnwatchedCollectors(actor) => Some(actor),
            _ => None,
        }
    }
}

/// The message of each active alarm.
#[derive(Debug, Default)]
pub struct Alarms(Mutex<BTreeMap<Cause, String>>);

impl Alarms {
    /// Raises a cause's alarm, or replaces its message. A new message is logged.
    pub fn raise(&self, cause: Cause, message: String) {
        let kind = cause.kind();
        if self.0.lock().insert(cause, message.clone()).as_ref() == Some(&message) {
            return;
        }
        let (code, help) = (kind.code(), kind.help());
        if kind.is_critical() {
            tracing::error!(code, alarm = %message, help, "ALARM");
        } else {
            tracing::warn!(code, alarm = %message, help, "ALARM");
        }
    }

    /// Raises a cause's alarm unless it is active.
    pub fn raise_once(&self, cause: Cause, message: String) {
        if !self.0.lock().contains_key(&cause) {
            self.raise(cause, message);
        }
    }

    /// Clears a cause's alarm, if it is active.
    pub fn clear(&self, cause: &Cause) {
        self.clear_if(|active| active == cause);
    }

    /// Clears every alarm whose cause satisfies `is_gone`.
    pub fn clear_if(&self, is_gone: impl Fn(&Cause) -> bool) {
        let ended = Vec::from_iter(self.0.lock().extract_if(.., |cause, _| is_gone(cause)));
        for (cause, message) in ended {
            tracing::info!(code = cause.kind().code(), alarm = %message, "the alarm is over");
        }
    }

    /// Returns the active alarms, critical ones first.
    pub fn active(&self) -> Vec<Alarm> {
        let alarms = self.0.lock();
        let mut alarms = Vec::from_iter(alarms.iter().map(|(cause, message)| (cause.kind(), message)));
        alarms.sort_by_key(|(kind, _)| *kind);
        let alarms = alarms.into_iter().map(|(kind, message)| Alarm {
            code: kind.code().to_owned(),
            severity: kind.severity().to_owned(),
            message: message.clone(),
            help: kind.help(),
        });
        alarms.collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn messages(alarms: &Alarms) -> Vec<String> {
        alarms.active().into_iter().map(|alarm| alarm.message).collect()
    }

    #[test]
    fn a_cause_has_one_alarm_until_it_is_gone() {
        let alarms = Alarms::default();
        alarms.raise(Cause::PeerAway("user".to_owned()), "user is away".to_owned());
        alarms.raise(Cause::Damage, "block 5".to_owned());
        alarms.raise(Cause::Damage, "blocks 5 to 6".to_owned());
        alarms.raise_once(Cause::Damage, "block 7".to_owned());
        assert_eq!(messages(&alarms), ["blocks 5 to 6", "user is away"]);
        alarms.clear(&Cause::Damage);
        alarms.clear(&Cause::PeerAway("provider".to_owned()));
        assert_eq!(messages(&alarms), ["user is away"]);
    }

    #[test]
    fn every_kind_has_its_section_in_the_guide() {
        let guide = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/how-to/alarms.md");
        let guide = std::fs::read_to_string(guide).unwrap().to_lowercase();
        for kind in Kind::ALL {
            let section = format!("\n## {}\n\n**{}.**", kind.code(), kind.severity());
            assert!(guide.contains(&section), "{section}");
        }
    }
}
