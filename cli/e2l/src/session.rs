//! One command's connection to the peers.

pub(crate) mod peer_name;
pub(crate) mod request;

use crate::error::{CliError, CliResult};
use crate::files::checkpoint;
use crate::output::progress;
use crate::output::{Format, Style, Terminal, sanitise_message};
use crate::say;
use crate::settings::{INSTALLED_DIR, IdentitySource, Settings, network_flag};
use crate::values::overrides::Override;
use e2l_client::{
    AdministrationClient, ClientOptions, Introduction, LedgerClient, PeerAddress, Verifier, verified_events,
};
use e2l_customers::CustomerFile;
use e2l_devnet::Profile;
use e2l_identity::{
    EndsIn, ExpectedPeer, Expiry, Identity, client_config, introduction_config, read_certificate, unix_now,
};
use e2l_ledger::proof::Anchor;
use e2l_ledger::{Certificate, Digest, GenesisFile, Header, InForce, Role, Signer};
use e2l_portal::Authority;
use e2l_transport::wire;
use futures::stream::BoxStream;
use futures::{StreamExt, TryStreamExt};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

/// A command's context: the caller's identity, a client of the peers, the trust anchor and the output format.
/// Cheap to clone.
#[derive(Clone)]
pub struct Session {
    client: LedgerClient,
    genesis: Arc<GenesisFile>,
    anchor: Arc<Anchor>,
    identity: Arc<Identity>,
    format: Format,
    chaincode_dir: Option<PathBuf>,
    checkpoint: Option<PathBuf>,
    customers: PathBuf,
    authorities: Vec<Authority>,
    read_limit: u64,
    allowed: Vec<Override>,
    /// Actors whose peers are asked first.
    prefer: Vec<String>,
    timeout: Duration,
    /// See [`Session::flags`].
    flags: String,
    /// Where warnings go, if not to standard error.
    warnings: Option<Arc<Mutex<Vec<String>>>>,
}

impl Session {
    /// Loads the identity and creates the client, which connects on first use.
    ///
    /// # Errors
    /// The identity cannot be read or lacks the needed role, or a preferred actor is unknown.
    pub fn open(settings: Settings, role: Role) -> CliResult<Self> {
        let material = Material::of(&settings, role)?;
        let identity = Identity::load(&material.certificate, &material.key).map_err(|error| {
            CliError::usage(
                error,
                "name another actor or profile, or get a certificate with `e2l network cert issue`",
            )
        })?;
        check_role(&identity, role)?;
        remind_of_expiry(identity.certificate());
        let config = &material.genesis.genesis.config;
        let mut peers = Vec::from_iter(material.joined.clone());
        peers.extend(PeerAddress::voters(config, None));
        let rank = |peer: &PeerAddress| material.prefer.iter().position(|actor| *actor == peer.actor);
        peers.sort_by_key(|peer| rank(peer).unwrap_or(usize::MAX));
        let anchor = Arc::new(Anchor::checked(&material.genesis.genesis));
        let tls = client_config(&identity, anchor.clone(), ExpectedPeer::Any)
            .map_err(|error| CliError::usage(error, "check the identity's files and the genesis"))?;
        let introduction = introduction_config(&identity, &config.network)
            .map_err(|error| CliError::usage(error, "check the identity's files and the genesis"))?;
        let introduction =
            Introduction::new(introduction, anchor.clone()).preferring(material.prefer.clone());
        let options = ClientOptions {
            read_timeout: settings.timeout,
            submit_timeout: settings.timeout.max(Duration::from_secs(30)),
            failover_timeout: settings.timeout.min(Duration::from_secs(3)),
            ..ClientOptions::default()
        };
        let chaincode_dir = settings.chaincode_dir();
        let flags = match &settings.place {
            IdentitySource::Network(network) => format!(
                "{} --actor {}",
                network_flag(network.path()),
                identity.certificate().member().actor
            ),
            IdentitySource::Profile(_) => String::new(),
        };
        // In a network's directory, all roles share the file beside the administrator's profile.
        let customers = settings.customers.unwrap_or_else(|| {
            let directory = material.key.ancestors().nth(2).unwrap_or(Path::new("."));
            directory.join(Role::Admin.as_str()).join(Profile::CUSTOMERS)
        });
        Ok(Self {
            customers,
            authorities: settings.authorities,
            flags,
            warnings: None,
            client: LedgerClient::following(peers, &tls, options, introduction)?,
            anchor,
            genesis: material.genesis,
            read_limit: settings.read_limit,
            allowed: settings.allowed,
            identity: Arc::new(identity),
            format: settings.format,
            prefer: material.prefer,
            timeout: settings.timeout,
            chaincode_dir,
            checkpoint: settings.checkpoint,
        })
    }

    /// Returns the command-line options with which another command acts for the same actor and network. Each
    /// is preceded by a space. `--profile` is never included, because the other command may need another
    /// role.
    pub fn flags(&self) -> &str {
        &self.flags
    }

    /// Whether `--allow` overrides this refusal.
    pub fn allows(&self, refusal: Override) -> bool {
        self.allowed.contains(&refusal)
    }

    /// Returns the values of `--allow`.
    pub fn allowed(&self) -> &[Override] {
        &self.allowed
    }

    /// Returns a copy of the session that uses another client.
    pub fn with_client(&self, client: LedgerClient) -> Self {
        Self {
            client,
            ..self.clone()
        }
    }

    /// Returns the directory of contract components of the actor's peer, if that is on this machine.
    pub fn chaincode_dir(&self) -> Option<PathBuf> {
        self.chaincode_dir.clone()
    }

    /// Returns the genesis with the founders' signatures.
    pub fn genesis_file(&self) -> &GenesisFile {
        &self.genesis
    }

    /// Returns the client, which asks the preferred actor's peer first and fails over to the others.
    pub fn client(&self) -> &LedgerClient {
        &self.client
    }

    /// Returns the unverified status of the preferred peer, or of the first other peer that answers.
    ///
    /// # Errors
    /// No peer answers.
    pub async fn status(&self) -> CliResult<wire::StatusReply> {
        Ok(self.client.status().await?)
    }

    /// Opens a stream of events, which are verified if `verify` is set.
    ///
    /// # Errors
    /// No peer answers, or what it sends is not proven.
    pub async fn events(
        &self,
        request: wire::EventsRequest,
        verify: bool,
    ) -> CliResult<BoxStream<'static, CliResult<wire::EventsReply>>> {
        Ok(if verify {
            verified_events(&self.verifier()?, request)
                .await?
                .map_err(CliError::from)
                .boxed()
        } else {
            self.client.events(request).await?.map_err(CliError::from).boxed()
        })
    }

    /// Returns a verifier that checks reads against the genesis, and against the checkpoint if one is named.
    ///
    /// # Errors
    /// As for [`last_checkpoint`](Self::last_checkpoint).
    pub fn verifier(&self) -> CliResult<Verifier> {
        self.since_checkpoint(Verifier::new(self.client.clone(), Arc::clone(&self.anchor)))
    }

    /// Gives a verifier the read limit and a progress bar. If `--checkpoint` is set, the verifier also refuses answers that
    /// are older than the checkpoint or belong to another chain.
    ///
    /// # Errors
    /// As [`last_checkpoint`](Self::last_checkpoint).
    pub fn since_checkpoint<S: e2l_reader::Source>(
        &self,
        verifier: e2l_reader::Verifier<S>,
    ) -> CliResult<e2l_reader::Verifier<S>> {
        let verifier = verifier.within(self.read_limit).reporting(progress::reading());
        Ok(match self.last_checkpoint()? {
            Some(checkpoint) => verifier.since(checkpoint),
            None => verifier,
        })
    }

    /// Reads the checkpoint file, if one is named.
    ///
    /// # Errors
    /// The file is missing, or is not a checkpoint of this network.
    pub fn last_checkpoint(&self) -> CliResult<Option<e2l_reader::Checkpoint>> {
        self.checkpoint
            .as_ref()
            .map(|path| checkpoint::require(path, &self.anchor))
            .transpose()
    }

    /// Returns the read limit: the bytes of memory that one answer may take.
    pub fn read_limit(&self) -> u64 {
        self.read_limit
    }

    /// Returns a reader that trusts the peer's answers without verifying them.
    pub fn believer(&self) -> Verifier {
        Verifier::new(self.client.clone(), Arc::clone(&self.anchor))
            .believing()
            .within(self.read_limit)
            .reporting(progress::reading())
    }

    /// Returns the trust anchor: the genesis, and the configuration changes verified so far.
    pub fn anchor(&self) -> &Anchor {
        &self.anchor
    }

    /// Returns a new anchor that knows only the genesis.
    pub fn fresh_anchor(&self) -> Arc<Anchor> {
        Arc::new(self.anchor.afresh())
    }

    /// Fetches and verifies new configuration changes, and returns the current configuration.
    ///
    /// # Errors
    /// No peer answers, or what it sends is not proven.
    pub async fn current_config(&self) -> CliResult<Arc<InForce>> {
        e2l_reader::learn_changes(&self.client, &self.anchor).await?;
        Ok(self.anchor.newest())
    }

    /// Returns the names of all present and former actors. Call [`current_config`](Self::current_config)
    /// first.
    pub fn actors(&self) -> BTreeSet<String> {
        e2l_reader::actors_of(&self.anchor)
    }

    /// Checks the actor that an option names. Call [`current_config`](Self::current_config) first.
    ///
    /// # Errors
    /// The network never had that actor.
    pub fn check_actor(&self, option: &str, actor: &str) -> CliResult<()> {
        let actors = self.actors();
        if actors.contains(actor) {
            return Ok(());
        }
        Err(CliError::usage(
            format!("{option}: `{actor}` was never an actor of this network"),
            format!("name one of: {}", Vec::from_iter(actors).join(", ")),
        ))
    }

    /// Returns a client that talks to exactly the current voters' peers. In contrast,
    /// [`client`](Self::client) may not know of configuration changes yet, and may include a peer that does
    /// not vote.
    ///
    /// # Errors
    /// As for [`current_config`](Self::current_config).
    pub async fn current_client(&self) -> CliResult<LedgerClient> {
        let config = self.current_config().await?;
        let preferred = self.client.peers().next().map(|peer| peer.actor);
        let peers = PeerAddress::voters(&config, preferred.as_deref());
        if self.client.peers().eq(peers.iter().cloned()) {
            return Ok(self.client.clone());
        }
        Ok(self.client.with_peers(peers)?)
    }

    /// Waits until some peer answers, or until the timeout. For commands that are started together with the peers.
    pub async fn wait_for_peers(&self) {
        self.wait_until(async || self.current_config().await.is_ok())
            .await;
    }

    /// Polls until `holds` returns `true`, or until the timeout. A timeout is not reported here, because the
    /// caller's next request then fails with the real cause.
    pub(crate) async fn wait_until(&self, holds: impl AsyncFn() -> bool) {
        let waiting = async {
            while !holds().await {
                tokio::time::sleep(Duration::from_millis(250)).await;
            }
        };
        let _ = tokio::time::timeout(self.timeout, waiting).await;
    }

    /// Returns a client for administering the caller's own peer. Waits for that peer until the timeout,
    /// because it may be starting.
    ///
    /// # Errors
    /// No peer answers, or the actor has none.
    pub async fn own_peer(&self) -> CliResult<AdministrationClient> {
        let actor = self.actor();
        let is_up = async || {
            let Ok(config) = self.current_config().await else {
                return false;
            };
            match config
                .actor(actor)
                .and_then(|own| Some(PeerAddress::of(own, own.peer.as_ref()?)))
            {
                Some(peer) => self.client.certificate_of(&peer).await.is_some(),
                None => true,
            }
        };
        self.wait_until(is_up).await;
        self.client
            .administration(&*self.current_config().await?, actor)
            .ok_or_else(|| {
                CliError::usage(
                    format!("{actor} has no peer, so neither tokens nor a ledger to back up"),
                    "give a collector its certificate with `e2l network cert issue --role collector`",
                )
            })
    }

    /// Returns the preferred peer if the client has had to fail over to another one. Returns `None` for an
    /// actor without a peer, which prefers no peer.
    pub fn passed_over(&self) -> Option<PeerAddress> {
        self.client
            .passed_over()
            .filter(|peer| self.prefer.contains(&peer.actor))
    }

    /// Returns the caller's certificate and key.
    pub fn identity(&self) -> &Identity {
        &self.identity
    }

    /// Returns the name of the caller's actor.
    pub fn actor(&self) -> &str {
        &self.identity.certificate().member().actor
    }

    /// Returns the path of the checkpoint file, if one is named.
    pub fn checkpoint(&self) -> Option<&Path> {
        self.checkpoint.as_deref()
    }

    /// Opens the file with the personal details of the actor's customers, which need not exist.
    ///
    /// # Errors
    /// The file cannot be read.
    pub fn customers(&self) -> CliResult<CustomerFile> {
        Ok(CustomerFile::open(&self.customers)?)
    }

    /// Returns the time-stamping authorities that the settings name.
    pub fn authorities(&self) -> &[Authority] {
        &self.authorities
    }

    /// Returns the header of the genesis block.
    pub fn genesis_header(&self) -> Header {
        self.anchor.genesis_header().clone()
    }

    /// Returns the newest configuration verified so far, which is at first that of the genesis.
    pub fn config(&self) -> Arc<InForce> {
        self.anchor.newest()
    }

    /// Returns the network's id: the hash of the genesis.
    pub fn network(&self) -> Digest {
        *self.anchor.network()
    }

    /// Returns the number of voters.
    pub fn voters(&self) -> usize {
        self.config().voters().count()
    }

    /// Returns a signer with the caller's key.
    pub fn signer(&self) -> &dyn Signer {
        self.identity.as_ref()
    }

    /// Returns the output format.
    pub fn format(&self) -> Format {
        self.format
    }

    /// Prints a note to standard error.
    pub fn note(&self, text: &str) {
        if self.warnings.is_none() {
            say_wrapped(Style::Dim, text);
        }
    }

    /// Prints a warning to standard error.
    pub fn warn(&self, text: &str) {
        match &self.warnings {
            Some(all) => all
                .lock()
                .unwrap_or_else(PoisonError::into_inner)
                .push(text.to_owned()),
            None => say_wrapped(Style::Warn, &format!("warning: {text}")),
        }
    }

    /// Returns a copy of the session that drops its notes, and keeps its warnings for [`take_warnings`](Self::take_warnings).
    pub fn collecting_warnings(&self) -> Self {
        Self {
            warnings: Some(Arc::default()),
            ..self.clone()
        }
    }

    /// Takes the warnings that were collected so far.
    pub fn take_warnings(&self) -> Vec<String> {
        let taken = self
            .warnings
            .as_ref()
            .map(|all| std::mem::take(&mut *all.lock().unwrap_or_else(PoisonError::into_inner)));
        taken.unwrap_or_default()
    }
}

struct Material {
    genesis: Arc<GenesisFile>,
    certificate: PathBuf,
    key: PathBuf,
    prefer: Vec<String>,
    /// The preferred actor's peer, if it has joined or moved after the genesis.
    joined: Option<PeerAddress>,
}

impl Material {
    fn of(settings: &Settings, role: Role) -> CliResult<Self> {
        let material = match &settings.place {
            IdentitySource::Network(network) => {
                let actor = network.actor(settings.actor.as_deref())?;
                // A network directory has no key for the role `finance`. Use the administrator's key, which
                // may sign the same calls.
                let role = if role == Role::Finance { Role::Admin } else { role };
                let (certificate, key) = network.identity_files(actor, role);
                Self {
                    genesis: settings.genesis()?,
                    certificate,
                    key,
                    prefer: vec![actor.to_owned()],
                    joined: network.joined_peer(actor, role)?,
                }
            }
            IdentitySource::Profile(profile) => Self {
                genesis: settings.genesis()?,
                certificate: profile.certificate.clone(),
                key: profile.key.clone(),
                prefer: settings
                    .actor
                    .clone()
                    .into_iter()
                    .chain(profile.peers.clone())
                    .collect(),
                joined: profile.joined.clone().map(PeerAddress::from),
            },
        };
        let config = &material.genesis.genesis.config;
        let has_joined = |actor: &str| material.joined.as_ref().is_some_and(|peer| peer.actor == actor);
        // The caller's own actor is accepted too: it may have joined after the genesis without a peer.
        let is_own = |actor: &str| {
            let own = read_certificate(&material.certificate)
                .ok()
                .and_then(|der| Certificate::parse(&der).ok());
            own.is_some_and(|own| own.member().actor == actor)
        };
        let is_unknown =
            |actor: &&String| config.actor(actor).is_none() && !has_joined(actor) && !is_own(actor);
        match material.prefer.iter().find(is_unknown) {
            None => Ok(material),
            Some(unknown) => {
                let known: Vec<&str> = config.actors.iter().map(|actor| actor.name.as_str()).collect();
                Err(CliError::usage(
                    format!("`{unknown}` is not an actor of network {}", config.network),
                    format!("name one of: {}", known.join(", ")),
                ))
            }
        }
    }
}

/// Writes a note to standard error, wrapped to the terminal's width.
pub(crate) fn say_wrapped(style: Style, text: &str) {
    let terminal = Terminal::stderr();
    let text = terminal.wrap(&sanitise_message(text), "  ");
    say!("{}", terminal.paint(style, &text));
}

/// Warns if the caller's certificate is due for renewal. No daemon watches that certificate, so `e2l` must.
fn remind_of_expiry(certificate: &Certificate) {
    let (expiry, now) = (Expiry::of(certificate), unix_now());
    if expiry.is_due(now) {
        let when = EndsIn {
            ends: expiry.ends,
            now,
        };
        let note = format!("your certificate {when}: renew it with `e2l network cert renew`");
        say!("{}", Terminal::stderr().paint(Style::Warn, &note));
    }
}

/// Checks that the identity may sign for the role `wanted`. Administrators may do everything, and anyone may
/// try to read.
fn check_role(identity: &Identity, wanted: Role) -> CliResult<()> {
    let member = identity.certificate().member();
    let who = match wanted {
        _ if [wanted, Role::Admin].contains(&member.role) => return Ok(()),
        Role::Admin => "admins",
        Role::Finance => "admins and finance",
        _ => return Ok(()),
    };
    Err(CliError::usage(
        format!("{member} may not sign this: only {who} may"),
        format!(
            "use an admin's profile (admin/profile.toml of your actor); a provider alone adds --network {INSTALLED_DIR}/keys/network"
        ),
    ))
}
