//! Keeps the actor's enrolment tokens, and issues its collectors' certificates. Nothing here is on the ledger
//! or known to other peers.
//!
//! ```text
//!   enrol: token's key in the TLS handshake ─► check token and name ─► save ─┬─► certificate for the
//!   renew: collector's current certificate ──► check name and key ───────────┘   collector's own key
//! ```
//!
//! [`Enrolment`] does the I/O and signs with the enrolment authority. The pure `Register` holds the rules.

mod register;

pub use register::{Refusal, TokenRecord};

use crate::base::{PeerOptions, data_dir};
use crate::chain::Chain;
use anyhow::{Context, Result};
use e2l_identity::{Authority, Trust, Validity, replace_file};
use e2l_ledger::{Certificate, Digest, InForce, Member, Role};
use e2l_transport::wire::EnrolReply;
use jiff::Timestamp;
use parking_lot::{Mutex, RwLock};
use register::{Register, Request};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Days for which a collector's certificate is valid. The collector renews it after half of that time.
const CERTIFICATE_DAYS: i64 = 365;

/// The enrolment tokens and the enrolment authority. All methods block, except those of [`Trust`].
pub struct Enrolment {
    chain: Arc<Chain>,
    key: PathBuf,
    genesis: PathBuf,
    file: PathBuf,
    /// The content of `file`.
    register: RwLock<Register>,
    /// Held while the file is written. It is separate from the lock on `register`, so that TLS handshakes
    /// need not wait for the disk.
    writing: Mutex<()>,
}

impl Enrolment {
    /// Reads `enrolment.json` in the data directory, if it exists.
    ///
    /// # Errors
    /// The file cannot be read or parsed.
    pub fn open(chain: Arc<Chain>, options: &PeerOptions) -> Result<Arc<Self>> {
        let file = options.data_dir.join(data_dir::ENROLMENT);
        let register = match std::fs::read(&file) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(Register::default()),
            read => read
                .map_err(anyhow::Error::from)
                .and_then(|json| Register::parse(&json)),
        };
        let remedy = || {
            format!(
                "cannot use {}; move it away, and create new tokens",
                file.display()
            )
        };
        Ok(Arc::new(Self {
            register: RwLock::new(register.with_context(remedy)?),
            chain,
            key: options.enrolment_key.clone(),
            genesis: options.genesis.clone(),
            file,
            writing: Mutex::default(),
        }))
    }

    /// Returns the tokens that have not expired, ordered by id.
    pub fn tokens(&self) -> Vec<(Digest, TokenRecord)> {
        self.register.read().tokens(self.now())
    }

    /// Registers a token. Returns the enrolment authority's certificate, in DER.
    ///
    /// # Errors
    /// This peer has no enrolment authority, the token is invalid, or the register cannot be saved.
    pub fn create(&self, id: Digest, token: TokenRecord) -> Result<Vec<u8>, Refusal> {
        let authority = self.authority()?;
        self.change(|register| register.add(id, token, self.now()))?;
        Ok(authority.certificate_der().to_vec())
    }

    /// Withdraws the only token whose hexadecimal id starts with `id`.
    ///
    /// # Errors
    /// `id` matches no token or several, or the register cannot be saved.
    pub fn withdraw(&self, id: &str) -> Result<(Digest, TokenRecord), Refusal> {
        self.change(|register| register.withdraw(id))
    }

    /// Issues a certificate for `key`, with the name in `caller`. `caller` is a token's certificate, or a
    /// trusted certificate that is to be renewed.
    ///
    /// A restored peer may have forgotten which key has which name. The collector's `previous` certificate
    /// can then prove that `key` already had this name.
    ///
    /// # Errors
    /// The caller may not have that certificate, or this peer cannot issue it.
    pub fn enrol(
        &self,
        caller: &Certificate,
        key: [u8; 32],
        previous: Option<&Certificate>,
    ) -> Result<EnrolReply, Refusal> {
        let (authority, config, member) = (self.authority()?, self.config(), caller.member());
        let now = Timestamp::from_second(self.now()).map_err(Refusal::broken)?;
        let der = authority.certify(
            key,
            &config.network,
            member,
            Validity::days(now, CERTIFICATE_DAYS),
        );
        let issued = Certificate::parse(&der.map_err(Refusal::broken)?).map_err(Refusal::broken)?;
        let genesis = std::fs::read(&self.genesis).map_err(Refusal::broken)?;
        if config.revokes(&issued) {
            return Err(Refusal::RevokedKey);
        }
        if self.is_token(caller) {
            let versions = self.chain.anchor.trust_versions();
            let has_had_name = previous.is_some_and(|previous| {
                (previous.member(), previous.key()) == (member, &key[..])
                    && versions
                        .iter()
                        .any(|version| previous.check_issued(&version.config).is_ok())
            });
            let request = Request {
                token: caller.key_digest(),
                name: &member.name,
                key: issued.key_digest(),
                has_had_name,
                is_on_ledger: self
                    .chain
                    .ledger_head(member)
                    .map_err(Refusal::broken)?
                    .incarnation
                    > 0,
            };
            self.change(|register| register.enrol(&request))?;
        } else if !self.may_renew(caller, &config) || caller.key() != key {
            return Err(Refusal::NotEnrolled);
        }
        tracing::info!(collector = %member, key = %issued.key_digest(), "a collector's certificate is issued");
        Ok(EnrolReply {
            certificate: issued.der().to_vec().into(),
            authority: authority.certificate_der().to_vec().into(),
            genesis: genesis.into(),
        })
    }

    /// Returns whether the certificate `caller` may be renewed. Only those from an enrolment authority may:
    /// if the actor's main authority issued a certificate, its expiry was chosen deliberately.
    fn may_renew(&self, caller: &Certificate, config: &InForce) -> bool {
        self.is_own_collector(caller.member())
            && caller.check(config, self.chain.process.now_nano()).is_ok()
            && config
                .enrolment_authorities(&caller.member().actor)
                .iter()
                .any(|der| caller.is_issued_by(der))
    }

    fn is_own_collector(&self, member: &Member) -> bool {
        member.role == Role::Collector && member.actor == self.chain.me.member().actor
    }

    fn authority(&self) -> Result<Authority, Refusal> {
        load_authority(&self.config(), &self.chain.me.member().actor, &self.key)
    }

    /// Applies `edit` to the register: first in the file, then in memory.
    fn change<T>(&self, edit: impl FnOnce(&mut Register) -> Result<T, Refusal>) -> Result<T, Refusal> {
        let _one_at_a_time = self.writing.lock();
        let mut changed = self.register.read().clone();
        let result = edit(&mut changed)?;
        let json = serde_json::to_vec_pretty(&changed).map_err(Refusal::broken)?;
        replace_file(&self.file, &json, 0o600).map_err(Refusal::broken)?;
        *self.register.write() = changed;
        Ok(result)
    }

    /// Returns the time in seconds since the Unix epoch.
    fn now(&self) -> i64 {
        self.chain.process.now_nano() / 1_000_000_000
    }
}

/// Lets members and the holders of this peer's tokens connect.
impl Trust for Enrolment {
    fn config(&self) -> Arc<InForce> {
        self.chain.configs.trusted()
    }

    fn is_token(&self, certificate: &Certificate) -> bool {
        self.is_own_collector(certificate.member())
            && self
                .register
                .read()
                .is_valid(&certificate.key_digest(), self.now())
    }
}

/// Loads `actor`'s enrolment authority from the key file `key`.
///
/// # Errors
/// The file cannot be used, or the configuration has no such authority.
pub fn load_authority(config: &InForce, actor: &str, key: &Path) -> Result<Authority, Refusal> {
    let loaded = Authority::among(actor, &config.enrolment_authorities(actor), key);
    let untrusted = || format!("{} is not the key of one that the network trusts", key.display());
    let found = loaded.map_err(|error| Refusal::NoAuthority(error.to_string()))?;
    found.ok_or_else(|| Refusal::NoAuthority(untrusted()))
}
