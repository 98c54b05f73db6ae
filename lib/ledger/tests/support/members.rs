use e2l_ledger::*;
use ed25519_dalek::pkcs8::EncodePrivateKey;
use p256::ecdsa::signature::Signer as _;
use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, Issuer, KeyPair, SanType};
use std::cell::RefCell;
use std::collections::BTreeMap;

pub const NETWORK: &str = "proofs";
/// 2026-01-01T00:00:00Z.
pub const START: i64 = 1_767_225_600_000_000_000;

#[derive(Clone)]
enum Key {
    Ed25519(ed25519_dalek::SigningKey),
    P256(p256::ecdsa::SigningKey),
}

/// A member with its key: ECDSA P-256 for admins, Ed25519 for all others.
#[derive(Clone)]
pub struct Identity {
    certificate: Certificate,
    key: Key,
    signing_key: SigningKey,
}

impl Identity {
    /// The key with which it signs headers. All certificates of one member share it.
    pub fn signing_key(&self) -> &SigningKey {
        &self.signing_key
    }

    /// The same peer with the signing key that a resume gives it.
    pub fn in_epoch(&self, epoch: u64) -> Self {
        let of = format!("signing key of {} in epoch {epoch}", self.certificate.member());
        Self {
            signing_key: SigningKey::from_seed(&secret(&of).to_bytes()),
            ..self.clone()
        }
    }

    /// Its signed vote for a header.
    pub fn vote(&self, header: &Header) -> SignedVote {
        SignedVote::sign(Vote::of(header), &self.signing_key)
    }
}

/// The signing key of a peer.
pub fn signing_key(peer: &Member) -> SigningKey {
    SigningKey::from_seed(&secret(&format!("signing key of {peer}")).to_bytes())
}

/// A peer that is to be admitted, with its signing key.
pub fn place(actor: &str, name: &str, address: &str) -> NewPeer {
    NewPeer {
        name: name.to_owned(),
        address: address.to_owned(),
        signing_key: signing_key(&Member::peer(actor, name)).public_key(),
    }
}

/// Adds a voting actor to a configuration, and returns its peer.
pub fn add_voter(config: &mut NetworkConfig, actor: &str) -> Identity {
    let peer = issued_by("developer", Member::peer(actor, "peer"), 2125);
    config.actors.push(ActorConfig {
        name: actor.to_owned(),
        authorities: config.actors[0].authorities.clone(),
        peer: Some(PeerConfig {
            name: "peer".to_owned(),
            raft_id: config.next_raft_id,
            address: format!("127.0.0.1:{}", config.next_raft_id),
            signing_key: peer.signing_key.public_key(),
        }),
        suffrage: Suffrage::Voter,
    });
    config.actors.sort_by(|one, other| one.name.cmp(&other.name));
    config.next_raft_id += 1;
    peer
}

impl Signer for Identity {
    fn certificate(&self) -> &Certificate {
        &self.certificate
    }

    fn sign(&self, digest: &Digest) -> Signature {
        let bytes = match &self.key {
            Key::Ed25519(key) => ed25519_dalek::Signer::sign(key, digest.as_bytes()).to_bytes(),
            Key::P256(key) => {
                let signature: p256::ecdsa::Signature = key.sign(digest.as_bytes());
                signature.normalize_s().to_bytes().into()
            }
        };
        Signature {
            certificate: self.certificate.digest(),
            algorithm: self.certificate.algorithm(),
            bytes,
        }
    }
}

struct Authority {
    params: CertificateParams,
    key: KeyPair,
    der: Vec<u8>,
}

fn key_pair(key: &ed25519_dalek::SigningKey) -> KeyPair {
    let der = key.to_pkcs8_der().unwrap();
    KeyPair::from_pkcs8_der_and_sign_algo(&der.as_bytes().into(), &rcgen::PKCS_ED25519).unwrap()
}

fn secret(of: &str) -> ed25519_dalek::SigningKey {
    ed25519_dalek::SigningKey::from_bytes(blake3::hash(of.as_bytes()).as_bytes())
}

fn key_of(member: &Member, of: &str) -> (Key, KeyPair) {
    if member.role != Role::Admin {
        let key = secret(of);
        let pair = key_pair(&key);
        return (Key::Ed25519(key), pair);
    }
    let key = p256::SecretKey::from_slice(blake3::hash(of.as_bytes()).as_bytes()).unwrap();
    let der = key.to_pkcs8_der().unwrap();
    let pair = KeyPair::from_pkcs8_der_and_sign_algo(&der.as_bytes().into(), &rcgen::PKCS_ECDSA_P256_SHA256);
    (Key::P256(key.into()), pair.unwrap())
}

/// DER bytes of certificates, by what they are of. Those that are known are not made anew: how a library lays
/// out DER may change.
#[derive(Default)]
pub struct Certificates(RefCell<BTreeMap<String, Vec<u8>>>);

impl Certificates {
    pub fn known(certificates: BTreeMap<String, Vec<u8>>) -> Self {
        Self(RefCell::new(certificates))
    }

    pub fn all(&self) -> BTreeMap<String, Vec<u8>> {
        self.0.borrow().clone()
    }

    fn get(&self, of: String, make: impl FnOnce() -> Vec<u8>) -> Vec<u8> {
        self.0.borrow_mut().entry(of).or_insert_with(make).clone()
    }
}

impl Authority {
    fn new(actor: &str, certificates: &Certificates) -> Self {
        let key = key_pair(&secret(&format!("authority of {actor}")));
        let mut params = CertificateParams::default();
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.distinguished_name = rcgen::DistinguishedName::new();
        params.distinguished_name.push(DnType::CommonName, actor);
        if actor == ENROLMENT {
            params
                .distinguished_name
                .push(DnType::OrganizationalUnitName, "collectors only");
        }
        params.not_before = rcgen::date_time_ymd(2025, 1, 1);
        params.not_after = rcgen::date_time_ymd(2125, 1, 1);
        let der = certificates.get(format!("authority of {actor}"), || {
            params.self_signed(&key).unwrap().der().to_vec()
        });
        Self { params, key, der }
    }

    fn issue(&self, member: Member, until: i32, certificates: &Certificates) -> Identity {
        self.certify(member, until, until, certificates)
    }

    /// For the key that another certificate of the member has: that which ends with the year before `key_of_year`.
    fn certify(&self, member: Member, until: i32, key_of_year: i32, certificates: &Certificates) -> Identity {
        let (key, pair) = key_of(&member, &format!("{member} until {key_of_year}"));
        let mut of = format!("{member} until {until}");
        if until != key_of_year {
            of += &format!(", with the key of {key_of_year}");
        }
        let der = certificates.get(of, || self.sign(&member, &pair, until, |_| ()));
        Identity {
            certificate: Certificate::parse(&der).unwrap(),
            key,
            signing_key: signing_key(&member),
        }
    }
}

impl Authority {
    fn sign(
        &self,
        member: &Member,
        key: &KeyPair,
        until: i32,
        change: impl FnOnce(&mut CertificateParams),
    ) -> Vec<u8> {
        let mut params = CertificateParams::default();
        params.distinguished_name = rcgen::DistinguishedName::new();
        params.distinguished_name.push(DnType::CommonName, &member.name);
        params.subject_alt_names = vec![SanType::URI(
            member.spiffe_id(NETWORK).as_str().try_into().unwrap(),
        )];
        params.not_before = rcgen::date_time_ymd(2025, 1, 1);
        params.not_after = rcgen::date_time_ymd(until, 1, 1);
        change(&mut params);
        let issuer = Issuer::from_params(&self.params, &self.key);
        params.signed_by(key, &issuer).unwrap().der().to_vec()
    }
}

/// The certificate of the authority with this name. An actor's first authority has the actor's name.
pub fn authority(name: &str) -> Vec<u8> {
    Authority::new(name, &Certificates::default()).der
}

/// A member whose certificate is from the authority with this name. Each `year` of expiry gives another key.
pub fn issued_by(authority: &str, member: Member, year: i32) -> Identity {
    let none = Certificates::default();
    Authority::new(authority, &none).issue(member, year, &none)
}

/// The name of an authority that can issue only collectors' certificates.
const ENROLMENT: &str = "enrolment";

impl Members {
    /// That authority, and a member of the provider from it.
    pub fn enrolled(&self, role: Role, name: &str) -> (Vec<u8>, Identity) {
        let authority = Authority::new(ENROLMENT, &self.certificates);
        let (actor, name) = ("provider".to_owned(), name.to_owned());
        let identity = authority.issue(Member { actor, role, name }, 2124, &self.certificates);
        (authority.der, identity)
    }
}

/// Three actors with an authority each.
pub struct Members {
    authorities: BTreeMap<String, Authority>,
    pub certificates: Certificates,
    pub genesis: GenesisFile,
}

impl Members {
    pub fn new() -> Self {
        Self::with(Certificates::default())
    }

    pub fn with(certificates: Certificates) -> Self {
        let names = ["developer", "provider", "user"];
        let authorities: BTreeMap<String, Authority> = names
            .iter()
            .map(|name| ((*name).to_owned(), Authority::new(name, &certificates)))
            .collect();
        let actors = authorities
            .iter()
            .zip(1..)
            .map(|((name, authority), raft_id)| ActorConfig {
                name: name.clone(),
                authorities: vec![authority.der.clone()].into(),
                peer: Some(PeerConfig {
                    name: "peer".to_owned(),
                    raft_id,
                    address: format!("127.0.0.1:{raft_id}"),
                    signing_key: signing_key(&Member::peer(name, "peer")).public_key(),
                }),
                suffrage: Suffrage::Voter,
            });
        let config = NetworkConfig {
            network: NETWORK.to_owned(),
            epoch: 0,
            actors: actors.collect(),
            revocations: Revocations::default(),
            finality: Policy::TwoThirds,
            lifecycle: Policy::All,
            limits: Limits::default(),
            chaincodes: vec![ChaincodeDefinition {
                name: "eventdb".to_owned(),
                version: "1".to_owned(),
                digest: Digest([2; 32]),
            }],
            engine: EngineProfile {
                engine: "none".to_owned(),
                architecture: "none".to_owned(),
                configuration: Digest::ZERO,
            },
            next_raft_id: 100,
            executables: Default::default(),
            replaced_collectors: Vec::new(),
            labels: Default::default(),
        };
        let genesis = Genesis {
            created_nano: START,
            config,
        };
        let mut members = Self {
            authorities,
            certificates,
            genesis: GenesisFile {
                version: GenesisFile::VERSION,
                genesis,
                approvals: Vec::new(),
            },
        };
        members.approve();
        members
    }

    /// Every actor's admin signs the genesis.
    pub fn approve(&mut self) {
        let sign = |name| Approval::sign(&self.genesis.genesis, &self.one(name, Role::Admin, "admin"));
        self.genesis.approvals = self.authorities.keys().map(|name| sign(name)).collect();
    }

    pub fn one(&self, actor: &str, role: Role, name: &str) -> Identity {
        self.until(actor, role, name, 2125)
    }

    /// A member whose certificate ends with the year before.
    pub fn until(&self, actor: &str, role: Role, name: &str, year: i32) -> Identity {
        let member = Member {
            actor: actor.to_owned(),
            role,
            name: name.to_owned(),
        };
        self.authorities[actor].issue(member, year, &self.certificates)
    }

    /// A member with the key that he has in the certificate of another year.
    pub fn twin(&self, actor: &str, role: Role, name: &str, (year, key_of_year): (i32, i32)) -> Identity {
        let member = Member {
            actor: actor.to_owned(),
            role,
            name: name.to_owned(),
        };
        self.authorities[actor].certify(member, year, key_of_year, &self.certificates)
    }

    /// A certificate of the user's client that its authority has issued with something changed.
    pub fn odd(&self, what: &str, change: impl FnOnce(&mut CertificateParams)) -> Vec<u8> {
        let member = Member {
            actor: "user".to_owned(),
            role: Role::Client,
            name: "client".to_owned(),
        };
        let (_, key) = key_of(&member, "odd");
        let issue = || self.authorities["user"].sign(&member, &key, 2125, change);
        self.certificates.get(format!("odd: {what}"), issue)
    }

    /// Someone whose certificate only looks as if the actor's authority had issued it. Its signing key is nobody's.
    pub fn impostor(&self, actor: &str, role: Role, name: &str) -> Identity {
        let member = Member {
            actor: actor.to_owned(),
            role,
            name: name.to_owned(),
        };
        let none = Certificates::default();
        let mut authority = Authority::new(actor, &none);
        authority.key = key_pair(&secret("a key that no actor has"));
        Identity {
            signing_key: SigningKey::from_seed(&[0; 32]),
            ..authority.issue(member, 2125, &none)
        }
    }

    pub fn peer(&self, actor: &str) -> Identity {
        self.one(actor, Role::Peer, "peer")
    }

    pub fn network(&self) -> Digest {
        self.genesis.genesis.digest()
    }
}
