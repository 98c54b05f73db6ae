//! The three commands of `e2l network resume`, as the administrators run them.

use crate::network::Network;
use crate::output::said;
use std::process::Output;

/// The files that the signers of one resume exchange.
pub struct ResumeFiles {
    directory: tempfile::TempDir,
    signers: Vec<String>,
}

impl ResumeFiles {
    /// Runs `e2l network resume report` for each of `signers`, whose peers must be stopped.
    pub fn report(network: &Network, signers: &[&str]) -> Self {
        let files = Self {
            directory: tempfile::tempdir().expect("a temporary directory"),
            signers: signers.iter().map(|actor| (*actor).to_owned()).collect(),
        };
        for actor in signers {
            let out = files.path("report", actor);
            network.run(actor, &["network", "resume", "report", "--out", &out]);
        }
        files
    }

    /// Runs `e2l network resume sign` for `actor`, with all signers' reports and the extra `arguments`.
    pub fn sign(&self, network: &Network, actor: &str, arguments: &[&str]) -> Output {
        let out = self.path("signed", actor);
        let mut command = network.e2l_command(actor, &["network", "resume", "sign", "--out", &out]);
        command.args(arguments).args(self.paths("report"));
        command.output().expect("e2l runs")
    }

    /// Runs `sign` with `arguments`, and then `finish`, for every signer. Then starts the signers' peers in
    /// order, and waits for a leader.
    ///
    /// A peer serves only when it has the block from which the ledger resumes, so the first signer must have
    /// that block.
    pub fn complete(self, network: &mut Network, arguments: &[&str]) {
        for actor in &self.signers {
            let signed = self.sign(network, actor, arguments);
            assert!(signed.status.success(), "{actor}: {}", said(&signed));
        }
        for actor in &self.signers {
            let mut command = network.e2l_command(actor, &["network", "resume", "finish"]);
            let finished = command.args(self.paths("signed")).output().expect("e2l runs");
            assert!(finished.status.success(), "{actor}: {}", said(&finished));
        }
        for actor in &self.signers {
            network.start_peer(actor);
        }
        network.wait_for_leader();
    }

    fn path(&self, kind: &str, actor: &str) -> String {
        let path = self.directory.path().join(format!("{kind}-{actor}.json"));
        path.to_string_lossy().into_owned()
    }

    fn paths(&self, kind: &str) -> Vec<String> {
        self.signers.iter().map(|actor| self.path(kind, actor)).collect()
    }
}

impl Network {
    /// These actors, whose peers are stopped, resume the ledger. See [`ResumeFiles::complete`].
    pub fn resume(&mut self, signers: &[&str], arguments: &[&str]) {
        ResumeFiles::report(self, signers).complete(self, arguments);
    }

    /// Kills an actor's peer, and deletes its data directory and its signing key, as the loss of its disk
    /// would. A backup contains neither.
    pub fn destroy_disk(&mut self, actor: &str) {
        self.kill_peer(actor);
        let key = self
            .lose_data(actor)
            .with_file_name(e2l_identity::SIGNING_KEY_FILE);
        std::fs::remove_file(key).expect("it can be removed");
    }
}
