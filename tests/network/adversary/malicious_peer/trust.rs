//! The certificates that the malicious peer accepts. It need not follow the ledger.

use super::MaliciousPeer;
use e2l_identity::{Authority, Trust};
use e2l_ledger::InForce;
use std::sync::{Arc, Mutex};

pub struct OwnTrust(pub Mutex<Arc<InForce>>);

impl Trust for OwnTrust {
    fn config(&self) -> Arc<InForce> {
        self.0.lock().unwrap().clone()
    }
}

impl MaliciousPeer {
    /// The genesis's configuration, with the authorities that it was told to trust.
    pub fn config(&self) -> Arc<InForce> {
        self.trusted.config()
    }

    /// Accepts an actor's certificates from one more authority, whether or not it is approved.
    pub fn trust(&self, actor: &str, authority: &Authority) {
        let mut config = self.trusted.0.lock().unwrap();
        let actors = &mut Arc::make_mut(&mut config).actors;
        let known = actors.iter_mut().find(|known| known.name == actor).unwrap();
        known.authorities.push(authority.certificate_der().to_vec());
    }
}
