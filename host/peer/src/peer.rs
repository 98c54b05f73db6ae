//! Assembles the rooms (the top-level modules) into a [`Peer`], and starts their tasks.

use crate::api::{AdministrationApi, LedgerApi, PeeringApi};
use crate::base::{ComponentDirectory, PeerOptions, Platform, ScrubOptions, data_dir, read_genesis};
use crate::chain::{BlockExecutor, Chain, ExecutorThread};
use crate::enrolment::Enrolment;
use crate::intake::{Intake, drop_expired, forward};
use crate::integrity::{
    Backups, Damage, InstalledResume, Integrity, LedgerOpener, OpenLedger, Repairer, restore, scrub,
};
use crate::ordering::{Groups, Ordering, watch_reachability};
use crate::reading::Reader;
use crate::releases::report_engines;
use crate::sync::{
    Links, Peers, check_for_rollback, fetch_missed_blocks, get_introduced, join, learn_from,
    leave_when_removed, maintain_links, observe_without_vote,
};
use crate::watch::{Monitor, watch_certificate, watch_network, watch_silence};
use anyhow::{Result, bail};
use e2l_identity::{
    CurrentIdentity, ExpectedPeer, IdentityError, client_config, introduction_config, read_signing_key,
};
use e2l_ledger::{Certificate, Genesis, Member, NetworkConfig, PublicKey, Signer};
use e2l_store::RaftLog;
use e2l_transport::wire::administration_server::AdministrationServer;
use e2l_transport::{ledger_server, peering_server};
use std::sync::Arc;
use tokio::sync::mpsc;
use tonic::service::Routes;

/// A peer without its listening ports.
///
/// It starts in three steps: [`open`](Self::open), [`connect`](Self::connect) and [`start`](Self::start). Its
/// tasks end with their tokio runtime.
pub struct Peer {
    options: PeerOptions,
    pub(crate) chain: Arc<Chain>,
    pub(crate) peers: Arc<Peers>,
    intake: Arc<Intake>,
    ordering: Arc<Ordering>,
    integrity: Arc<Integrity>,
    reader: Arc<Reader>,
    pub(crate) monitor: Arc<Monitor>,
    pub(crate) enrolment: Arc<Enrolment>,
    log: RaftLog,
    /// The queue of damage reports, until the repairer takes it.
    damage_reports: Option<mpsc::Receiver<Damage>>,
    /// An installed resume that is still to be executed.
    resume: Option<InstalledResume>,
    /// Whether the signing key comes from a resume. Such a key is in no earlier configuration.
    is_resumed: bool,
    restoring: Option<String>,
}

impl Peer {
    /// Opens the peer's files. A damaged ledger is set aside, and an empty one is created.
    ///
    /// # Errors
    /// The genesis lacks an approval, the signing key is not the configured one, the Raft log or signer file
    /// is damaged, a component is missing, or the network requires another execution engine.
    pub fn open(
        options: &PeerOptions,
        identity: Arc<CurrentIdentity>,
        platform: Arc<dyn Platform>,
    ) -> Result<Self> {
        let (genesis, signing_key) = (
            read_genesis(&options.genesis)?,
            read_signing_key(&options.signing_key)?,
        );
        check_genesis(
            options,
            &genesis,
            identity.get().certificate(),
            signing_key.public_key(),
        )?;
        let opener = LedgerOpener {
            options,
            genesis: &genesis,
            identity: identity.clone(),
            signing_key,
            platform: platform.clone(),
            runtime: Arc::new(options.engine.runtime()?),
            components: Arc::new(ComponentDirectory::new(options.chaincode_dir.clone())),
        };
        let OpenLedger {
            chain,
            evidence_pool,
            executor,
            log,
            restoring,
        } = opener.open()?;
        let resume = InstalledResume::read(&options.data_dir)?;
        let is_resumed = resume.is_some();
        if !is_resumed {
            check_signing_key(&chain, options)?;
        }
        let moved = resume.iter().flat_map(InstalledResume::peers);
        let moved = Vec::from_iter(moved.chain(options.moved.iter().cloned()));
        let resume = resume.filter(|resume| !resume.is_done(&chain));
        // If the execution engine does not match, another `e2l-peer` program may take over. A pending resume
        // needs the engine of the executed configuration, because it runs on its base whether or not the base
        // is final.
        chain.engine.check(&*match resume {
            Some(_) => chain.agreement.executed_config(),
            None => chain.config(),
        })?;
        warn_if_not_trusted(&chain);

        let intake = Intake::new(chain.clone(), evidence_pool.clone(), options.pool.clone());
        let queries = executor.query_runner();
        let executor = BlockExecutor::new(chain.clone(), executor, intake.clone())?;
        let executor = ExecutorThread::start(executor, &*platform)?;
        let tls = client_config(&identity, chain.configs.clone(), ExpectedPeer::Any)?;
        let peers = Peers::new(
            chain.clone(),
            evidence_pool,
            executor,
            Links::new(&chain, &tls, &moved),
        );
        if let Some(nano) = options.accept_time_nano {
            peers.clocks.accept_until(nano);
            let until = e2l_reader::rfc3339(nano);
            tracing::warn!(until, "the operator has accepted block times ahead of the clock");
        }
        let ordering = Ordering::new(peers.clone(), intake.clone());
        let (integrity, damage_reports) = Integrity::new(chain.clone());
        Ok(Self {
            options: options.clone(),
            reader: Reader::new(integrity.clone(), queries),
            monitor: Monitor::new(peers.clone(), intake.clone(), ordering.clone(), integrity.clone()),
            enrolment: Enrolment::open(chain.clone(), options)?,
            chain,
            peers,
            intake,
            ordering,
            integrity,
            log,
            damage_reports: Some(damage_reports),
            // No restore is needed before a resume, which fetches the missing blocks itself.
            restoring: restoring.filter(|_| resume.is_none()),
            resume,
            is_resumed,
        })
    }

    /// Returns the reason if [`start`](Self::start) must restore the ledger from the other peers.
    pub fn restoring(&self) -> Option<&str> {
        self.restoring.as_deref()
    }

    /// Executes an installed resume, if any, and links to the other peers. From then on this peer exchanges
    /// votes with them, and repairs damage from them.
    ///
    /// # Errors
    /// The resume does not fit the ledger, or the store or the execution engine fails.
    pub async fn connect(&mut self) -> Result<()> {
        let (process, peers, identity) = (&self.chain.process, &self.peers, &self.chain.me.identity);
        let introduction = introduction_config(identity, identity.network())?;
        process.spawn(get_introduced(peers.clone(), introduction.clone()));
        for moved in peers.links.unknown_peers() {
            process.spawn(learn_from(peers.clone(), introduction.clone(), moved.clone()));
        }
        if let Some(resume) = self.resume.take() {
            resume.carry_out(peers, &self.options).await?;
        }
        let ordering = self.ordering.clone();
        process.spawn(maintain_links(
            peers.clone(),
            Arc::new(move || ordering.outlook()),
        ));
        if let Some(reports) = self.damage_reports.take() {
            process.spawn(Repairer::new(peers.clone()).run(reports));
        }
        Ok(())
    }

    /// Restores the ledger if needed, waits until the configuration includes this peer, and starts ordering
    /// and signing.
    ///
    /// # Errors
    /// This peer was removed or has halted, or the store or the execution engine fails.
    pub async fn start(&mut self) -> Result<()> {
        self.chain.process.spawn(check_for_rollback(self.peers.clone()));
        let restoring = self.restoring.take();
        let raft_id = tokio::select! {
            biased;
            raft_id = self.catch_up(restoring) => raft_id?,
            // A halted peer executes no more blocks, so it would never catch up.
            () = self.chain.agreement.until(|agreement| agreement.is_halted()) => bail!(self.chain.why_halted().unwrap_or_default()),
            why = self.until_failed() => bail!(why),
        };
        self.chain.me.set_raft_id(raft_id);
        self.peers.links.follow_configuration();

        let Self {
            options,
            peers,
            intake,
            ordering,
            monitor,
            ..
        } = &*self;
        let process = &self.chain.process;
        process.spawn(fetch_missed_blocks(peers.clone(), ordering.leadership()));
        process.spawn(observe_without_vote(peers.clone()));
        process.spawn(leave_when_removed(peers.clone()));
        process.spawn(intake.clone().answer_when_final());
        process.spawn(forward(intake.clone(), peers.clone(), ordering.leadership()));
        process.spawn(drop_expired(intake.clone(), ordering.leadership()));
        process.spawn(report_engines(intake.clone(), options.releases.clone()));
        process.spawn(watch_network(monitor.clone()));
        process.spawn(watch_silence(monitor.clone()));
        process.spawn(watch_certificate(self.chain.clone()));
        process.spawn(watch_reachability(ordering.clone()));
        let groups = Groups {
            ordering: ordering.clone(),
            log: self.log.clone(),
            raft_id,
            settings: options.testing.raft.clone(),
        };
        process.spawn(groups.run());
        Ok(())
    }

    /// Restores the ledger if needed, and fetches blocks until the configuration includes this peer. Returns
    /// its Raft id.
    async fn catch_up(&self, restoring: Option<String>) -> Result<u64> {
        if let Some(why) = restoring {
            restore(&self.peers, &self.log, why).await?;
        }
        let check_key = || match self.is_resumed {
            true => Ok(()),
            false => check_signing_key(&self.chain, &self.options),
        };
        join(&self.peers, check_key).await
    }

    /// Returns the gRPC services `Ledger`, `Peering` and `Administration`. Each request must carry its
    /// caller's verified `Certificate` in its extensions.
    pub fn routes(&self) -> Routes {
        let (peers, intake, integrity) = (self.peers.clone(), self.intake.clone(), self.integrity.clone());
        let peering = PeeringApi::new(
            peers.clone(),
            intake.clone(),
            self.ordering.clone(),
            integrity.clone(),
        );
        let ledger = LedgerApi {
            chain: self.chain.clone(),
            reader: self.reader.clone(),
            integrity,
            monitor: self.monitor.clone(),
            intake,
            peers,
        };
        let administration = AdministrationApi {
            chain: self.chain.clone(),
            enrolment: self.enrolment.clone(),
            backups: Backups::new(self.chain.clone(), &self.options),
        };
        Routes::new(ledger_server(ledger))
            .add_service(peering_server(peering))
            .add_service(AdministrationServer::new(administration))
    }

    /// Starts the scrubber, which checks the whole ledger repeatedly in the background.
    pub fn start_scrubber(&self, options: ScrubOptions) {
        let scrubbing = scrub(self.integrity.clone(), options);
        self.chain.process.spawn(scrubbing);
    }

    /// Returns the reason if this peer must stop to avoid losing or corrupting data.
    pub fn failure(&self) -> Option<String> {
        self.chain.process.shutdown.reason().borrow().clone()
    }

    /// Waits for a [`failure`](Self::failure).
    pub async fn until_failed(&self) -> String {
        // The process has the sender, so the channel stays open.
        let _ = self
            .chain
            .process
            .shutdown
            .reason()
            .wait_for(Option::is_some)
            .await;
        self.failure().unwrap_or_default()
    }

    /// Leaves the Raft group.
    ///
    /// # Errors
    /// The [`failure`](Self::failure), if there was one.
    pub async fn stop(self) -> Result<()> {
        let failure = self.failure();
        self.ordering.leave().await;
        failure.map_or(Ok(()), |why| bail!(why))
    }
}

/// Checks that the genesis belongs to this peer's network, before a ledger is created from it.
///
/// # Errors
/// The genesis names another network than the certificate, or has another signing key for this peer.
pub fn check_genesis(
    options: &PeerOptions,
    genesis: &Genesis,
    own: &Certificate,
    key: PublicKey,
) -> Result<()> {
    if genesis.config.network != own.network() {
        bail!(IdentityError::OtherGenesis {
            path: options.genesis.clone(),
            member: own.member().to_string(),
            why: format!(
                "it names `{}`, and the certificate `{}`",
                genesis.config.network,
                own.network()
            ),
        });
    }
    if options.data_dir.join(data_dir::LEDGER).exists() || InstalledResume::read(&options.data_dir)?.is_some()
    {
        return Ok(());
    }
    check_key_in(&genesis.config, own.member(), key, options)
}

/// Checks that the configuration has this peer's signing key, if it includes this peer.
fn check_signing_key(chain: &Chain, options: &PeerOptions) -> Result<()> {
    check_key_in(
        &chain.config(),
        chain.me.member(),
        chain.agreement.key().public_key(),
        options,
    )
}

fn check_key_in(config: &NetworkConfig, me: &Member, key: PublicKey, options: &PeerOptions) -> Result<()> {
    match config.peer_of(me) {
        Some((_, peer)) if peer.signing_key != key => bail!(
            "{} is not the signing key {} of {me} in the network of {}: put the right key or genesis there, or run `e2l peer replace` if \
             the key is lost",
            options.signing_key.display(),
            peer.signing_key,
            options.genesis.display(),
        ),
        _ => Ok(()),
    }
}

/// Logs an error if this peer's certificate is not trusted. That is not fatal: the network may have a newer
/// configuration that trusts the certificate.
fn warn_if_not_trusted(chain: &Chain) {
    let signer = chain.me.signer();
    if let Err(error) = signer
        .certificate()
        .check(&chain.configs.trusted(), chain.process.now_nano())
    {
        tracing::error!(
            alarm = true, %error,
            "this peer's certificate is not trusted by the configuration that it knows: if the other peers refuse it too, renew it"
        );
    }
}
