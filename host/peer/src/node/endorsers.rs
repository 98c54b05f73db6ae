//! The certificates of peers that have voted: proofs of what they endorsed need them.

use e2l_ledger::{Certificate, Digest};
use e2l_store::{LedgerStore, StoreError};
use parking_lot::Mutex;
use std::collections::{BTreeMap, VecDeque};
use std::time::{Duration, Instant};

/// Certificates of one actor that are kept in memory: its peer uses one at a time.
const IN_MEMORY: usize = 16;
/// New certificates that are taken of one actor at once. An actor can issue as many as it likes, and each stays on the disk.
const AT_ONCE: u32 = 256;
/// Once these are used up, the actor may bring one more in each such period.
const PAUSE: Duration = Duration::from_secs(60);

/// All that are in the store; the newest of each actor are in memory too.
pub struct Endorsers {
    store: LedgerStore,
    newest: Mutex<BTreeMap<String, Newest>>,
}

/// What came of one actor.
struct Newest {
    certificates: VecDeque<Certificate>,
    /// How many more are taken.
    room: u32,
    since: Instant,
}

impl Default for Newest {
    fn default() -> Self {
        Self {
            certificates: VecDeque::new(),
            room: AT_ONCE,
            since: Instant::now(),
        }
    }
}

impl Newest {
    fn get(&self, digest: &Digest) -> Option<&Certificate> {
        self.certificates.iter().find(|known| known.digest() == *digest)
    }

    fn push(&mut self, certificate: &Certificate) {
        self.certificates.push_back(certificate.clone());
        if self.certificates.len() > IN_MEMORY {
            self.certificates.pop_front();
        }
    }

    /// Whether one more is taken now.
    fn take(&mut self, now: Instant) -> bool {
        while self.room < AT_ONCE && now.duration_since(self.since) >= PAUSE {
            self.room += 1;
            self.since += PAUSE;
        }
        if self.room == AT_ONCE {
            self.since = now;
        }
        let taken = self.room > 0;
        self.room = self.room.saturating_sub(1);
        taken
    }
}

impl Endorsers {
    /// Those of a store.
    pub(super) fn new(store: LedgerStore) -> Self {
        Self {
            store,
            newest: Mutex::default(),
        }
    }

    /// Keeps the certificate of a peer that has voted, whose signature was good. Says whether it is kept: not if its actor
    /// has brought too many lately.
    ///
    /// # Errors
    /// It cannot be written.
    pub fn remember(&self, certificate: &Certificate) -> Result<bool, StoreError> {
        let digest = certificate.digest();
        let mut newest = self.newest.lock();
        let of_actor = newest.entry(certificate.member().actor.clone()).or_default();
        if of_actor.get(&digest).is_some() {
            return Ok(true);
        }
        // A damaged one is written anew.
        let is_kept = matches!(self.store.certificate(&digest), Ok(Some(_)));
        if !is_kept {
            if !of_actor.take(Instant::now()) {
                return Ok(false);
            }
            self.store.save_certificate(&digest, certificate.der())?;
        }
        of_actor.push(certificate);
        Ok(true)
    }

    /// Keeps a certificate that proves a final block, however many there are.
    ///
    /// # Errors
    /// It cannot be written.
    pub fn keep(&self, certificate: &Certificate) -> Result<(), StoreError> {
        let digest = certificate.digest();
        if self.in_memory(&digest).is_none() {
            self.store.save_certificate(&digest, certificate.der())?;
        }
        let mut newest = self.newest.lock();
        let of_actor = newest.entry(certificate.member().actor.clone()).or_default();
        if of_actor.get(&digest).is_none() {
            of_actor.push(certificate);
        }
        Ok(())
    }

    /// The certificate of a peer that has voted.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn get(&self, digest: &Digest) -> Result<Option<Certificate>, StoreError> {
        if let Some(certificate) = self.in_memory(digest) {
            return Ok(Some(certificate));
        }
        let der = match self.store.certificate(digest) {
            // As good as none: it comes again with the next vote, or with a repair.
            Err(error) if error.is_damage() => {
                tracing::warn!(%error, "a certificate of an endorser is damaged");
                None
            }
            found => found?,
        };
        Ok(der.and_then(|der| Certificate::parse(&der).ok()))
    }

    /// The certificate of a peer that has voted, if it is in memory.
    pub fn in_memory(&self, digest: &Digest) -> Option<Certificate> {
        let newest = self.newest.lock();
        newest.values().find_map(|of_actor| of_actor.get(digest)).cloned()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use e2l_identity::{Authority, Validity};
    use e2l_ledger::Member;
    use e2l_store::StoreOptions;

    #[test]
    fn only_an_actors_newest_certificates_stay_in_memory() {
        let directory = tempfile::tempdir().unwrap();
        let endorsers =
            Endorsers::new(LedgerStore::open(directory.path(), &StoreOptions::default()).unwrap());
        let validity = Validity::days(time::OffsetDateTime::now_utc(), 1);
        let authority = Authority::create("user", validity).unwrap();
        let digests = Vec::from_iter((0..3 * IN_MEMORY).map(|_| {
            let issued = authority.issue("test", &Member::peer("user", "peer"), validity, &[]);
            let certificate = Certificate::parse(&issued.unwrap().certificate_der).unwrap();
            assert!(endorsers.remember(&certificate).unwrap());
            certificate.digest()
        }));
        let in_memory = digests.iter().filter_map(|digest| endorsers.in_memory(digest));
        assert_eq!(in_memory.count(), IN_MEMORY);
        assert!(endorsers.get(&digests[0]).unwrap().is_some(), "it is on disk");
    }

    #[test]
    fn an_actor_that_changes_its_certificate_every_hour_is_never_refused() {
        let (mut newest, mut now) = (Newest::default(), Instant::now());
        for _ in 0..10 * AT_ONCE {
            assert!(newest.take(now));
            now += Duration::from_secs(3600);
        }
        let taken = (0..10 * AT_ONCE).filter(|_| newest.take(now)).count();
        assert_eq!(taken, AT_ONCE as usize);
        assert!(!newest.take(now + PAUSE / 2));
        assert!(newest.take(now + PAUSE) && !newest.take(now + PAUSE));
    }
}
