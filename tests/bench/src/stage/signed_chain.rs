//! Signs batches as a collector does: numbered, and each with the digest of its predecessor.

use crate::stage::network::collector_dir;
use e2l_cli::error::{CliError, CliResult};
use e2l_cli::unix_now_nano;
use e2l_devnet::NetworkDir;
use e2l_identity::Identity;
use e2l_ledger::event::Event;
use e2l_ledger::{BatchHeader, Call, Canonical, Digest, Envelope, SignedBatch, Signer};

/// One collector's batches.
pub struct SignedChain {
    identity: Identity,
    network: Digest,
    sequence: u64,
    previous: Digest,
    events: u64,
}

impl SignedChain {
    /// Loads the identity of collector `index`, and begins at its first batch.
    ///
    /// # Errors
    /// The collector's certificate or key cannot be loaded.
    pub fn of(network: &NetworkDir, index: u32) -> CliResult<Self> {
        let home = collector_dir(network, index);
        let identity =
            Identity::load(&home.join("collector.pem"), &home.join("collector.key")).map_err(|error| {
                CliError::usage(
                    format!("collector {} cannot be used: {error}", index + 1),
                    "run it again",
                )
            })?;
        Ok(Self {
            identity,
            network: network.genesis().genesis.digest(),
            sequence: 0,
            previous: Digest::ZERO,
            events: 0,
        })
    }

    /// The collector's identity.
    pub fn identity(&self) -> &Identity {
        &self.identity
    }

    /// Number of the last batch.
    pub fn sequence(&self) -> u64 {
        self.sequence
    }

    /// Continues after a batch that is on the ledger. `events` is the number of events up to and including
    /// that batch.
    pub fn go_on_after(&mut self, sequence: u64, digest: Digest, events: u64) {
        (self.sequence, self.previous, self.events) = (sequence, digest, events);
    }

    /// Numbers the events, and returns them as the next signed and encoded batch.
    pub fn next(&mut self, events: Vec<Event>) -> Vec<u8> {
        let calls = events.into_iter().map(|event| {
            self.events += 1;
            let event = Event {
                sequence: self.events,
                ..event
            };
            Call {
                chaincode: "eventdb".to_owned(),
                function: "createEvent".to_owned(),
                argument: event.encode(),
            }
        });
        let calls: Vec<Call> = calls.collect();
        self.sequence += 1;
        let header = BatchHeader {
            network: self.network,
            sender: self.identity.certificate().member().clone(),
            incarnation: 1,
            sequence: self.sequence,
            previous: self.previous,
            created_nano: unix_now_nano(),
            // A batch has at most 100,000 calls.
            count: u32::try_from(calls.len()).unwrap_or(u32::MAX),
            calls_root: SignedBatch::calls_root(&calls),
            component: None,
            executable: Digest::ZERO,
        };
        self.previous = header.digest();
        Envelope::Batch(SignedBatch::sign(header, calls, &self.identity)).encode()
    }
}
