//! Puts a peer together and runs it.

use crate::api::{LedgerApi, PeeringApi};
use crate::application::LedgerApplication;
use crate::chain::Chain;
use crate::chain_query::QueryThreads;
use crate::chain_thread::ChainThread;
use crate::components::ComponentDirectory;
use crate::forwarder::forward;
use crate::join::join;
use crate::links::Links;
use crate::lookout::look_out;
use crate::lost_data::{Marks, confirm_ledger};
use crate::membership::{follow_voters, keep_company, keep_up, leave_when_removed, serve_in_role};
use crate::metrics::Watched;
use crate::moved_peers::catch_up_with_moved;
use crate::node::Node;
use crate::open_ledger::{OpenLedger, Opening};
use crate::options::PeerOptions;
use crate::pinned_blocks::{check_pins, fetch_pinned};
use crate::proposer::propose;
use crate::reach::watch_reach;
use crate::releases::{tell_engines, until_change_is_handed_on};
use crate::repair::Repairer;
use crate::restore::restore;
use crate::rotation::{get_introduced, rotate, tell_expiry};
use crate::scrubber::scrub;
use crate::silence::watch_silence;
use crate::stale::drop_expired;
use crate::votes_in::now_nano;
use anyhow::{Context, Result, bail};
use e2l_client::{TlsIncoming, ledger_server, peering_server, serve, serve_metrics};
use e2l_consensus::{Participation, RaftNode, RaftOptions};
use e2l_identity::{
    CurrentIdentity, ExpectedPeer, Wanted, client_config, introduction_config, read_pins, read_signing_key,
    server_config,
};
use e2l_ledger::{Genesis, GenesisFile, Role, Signer};
use std::future::Future;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::task::JoinHandle;
use tonic::service::Routes;

/// How long calls under way may take when the peer stops.
const GRACE: Duration = Duration::from_secs(2);

/// What an operator has decided, and no peer decides by itself.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Decisions {
    /// Give up the Raft log, and vote when this peer has caught up with the others.
    pub rejoin: bool,
    /// Actors whose peers are treated as if they were down, and are not waited for.
    pub without: std::collections::BTreeSet<String>,
    /// Accept blocks that are dated up to this time, whatever the clocks show. Nanoseconds since the Unix epoch.
    pub accept_time_nano: Option<i64>,
}

/// A peer that is ready to serve.
pub struct Peer {
    node: Arc<Node>,
    raft: Arc<RaftNode>,
    in_role: JoinHandle<Result<()>>,
    routes: Routes,
    incoming: TlsIncoming,
    address: String,
    /// The other installed releases.
    releases: Vec<PathBuf>,
}

impl Peer {
    /// Opens the ledger, starts ordering and listens. A damaged ledger is restored from the other peers first.
    ///
    /// # Errors
    /// Anything that would make serving wrong: a genesis that not every actor approved, a certificate that is
    /// not this network's, a damaged Raft log, a missing component, another engine profile, a port in use.
    pub async fn start(options: &PeerOptions, decisions: Decisions) -> Result<Self> {
        let open_files = e2l_client::raise_open_file_limit().unwrap_or(usize::MAX);
        let genesis = read_genesis(options)?;
        let origin = options.identity_origin().map_err(anyhow::Error::msg)?;
        let wanted = Wanted {
            network: genesis.config.network.clone(),
            role: Role::Peer,
        };
        let opened = origin.open(wanted).await;
        let (identity, source) = opened.with_context(|| format!("this peer's identity {origin}"))?;
        let identity = CurrentIdentity::new(identity);

        let opening = Opening {
            options,
            genesis: &genesis,
            pins: read_pins(&options.genesis, &genesis.digest())?,
            identity: identity.clone(),
            signing_key: read_signing_key(&options.signing_key)?,
            runtime: Arc::new(options.engine.runtime()?),
            components: Arc::new(ComponentDirectory::new(options.chaincode_dir.clone())),
        };
        let marks = Marks {
            data_dir: &options.data_dir,
        };
        marks.note_if_empty()?;
        let accepts_loss = marks.if_loss_is_accepted(|| opening.accept_loss())?;
        let mut ledger = opening.open()?;
        check_signing_key(&ledger.node, options)?;
        check_pins(&ledger.node)?;
        let mut log = ledger.compare_log(options, decisions.rejoin)?;
        // Another release may take over here. It must still find the operator's files.
        ledger.node.engine.check(&ledger.node.config())?;
        if accepts_loss {
            marks.note_loss_accepted()?;
        }
        if let Some(why) = &ledger.restoring {
            tracing::error!(%why, "this peer's ledger is restored from the other peers; it serves nothing until then");
        }
        let is_unconfirmed = marks.needs_confirmation()? || ledger.restoring.is_some();
        ledger.node.leave_out(decisions.without, is_unconfirmed)?;
        if let Some(nano) = decisions.accept_time_nano {
            ledger.node.clocks.accept_until(nano);
            let until = e2l_reader::rfc3339(nano);
            tracing::warn!(until, "the operator has accepted block times ahead of the clock");
        }
        let OpenLedger {
            node,
            executor,
            restoring,
        } = ledger;
        warn_if_not_trusted(&node);
        let queries = QueryThreads::new(Arc::new(executor.query_runner()), node.clone());
        let chain = ChainThread::start(Chain::new(node.clone(), executor)?)?;

        let trust: Arc<dyn e2l_identity::Trust> = node.clone();
        let tls = client_config(&identity, trust.clone(), ExpectedPeer::Any)?;
        let links = Links::new(&node, &tls, &options.moved);
        let introduction = introduction_config(&identity, identity.network())?;
        node.run(get_introduced(node.clone(), links.clone(), introduction.clone()));
        // A restore or a join can outlast the certificate.
        node.run(rotate(node.clone(), links.clone(), source));
        // Without its Raft id, this peer orders nothing.
        if let Some(raft_id) = node.seat()
            && !is_unconfirmed
        {
            node.me.take_part_as(raft_id);
        }
        catch_up_with_moved(&node, &links, &chain, &introduction, &log).await?;
        fetch_pinned(&node, &links, &chain).await?;
        confirm_ledger(&node, &links, &chain, options, &mut log).await?;
        if let Some(why) = restoring {
            restore(&node, &links, &chain, &log, why).await?;
        }
        let my_raft_id = join(&node, &links, &chain).await?;
        check_signing_key(&node, options)?;
        node.me.take_part_as(my_raft_id);
        links.follow_configuration();
        let raft_dir = options.data_dir.join("raft");
        let application = LedgerApplication::new(node.clone(), chain.clone(), links.clone());
        let raft = RaftNode::start(
            RaftOptions {
                heartbeat_ms: options.raft.heartbeat_ms,
                election_timeout_min_ms: options.raft.election_min_ms,
                election_timeout_max_ms: options.raft.election_max_ms,
                purge_after: options.raft.purge_after,
                keep: options.raft.keep,
                height: node.newest().header.height,
                participation: Participation::Waiting,
                reached: node.standing.reached(),
                ..RaftOptions::new(my_raft_id, raft_dir)
            },
            Arc::new(application),
            links.clone(),
        )
        .await?;
        let raft = Arc::new(raft);

        let listener = TcpListener::bind(&options.listen).await.with_context(|| {
            format!(
                "cannot listen on {}: is another peer running, or the address not this machine's?",
                options.listen
            )
        })?;
        let address = listener.local_addr()?.to_string();
        let incoming = TlsIncoming::following(
            listener,
            server_config(&identity, trust.clone())?,
            options.connections.limits().within_open_files(open_files),
            trust,
            node.configs.watch_trusted(),
        )?;
        let routes = Routes::new(ledger_server(LedgerApi::new(
            node.clone(),
            links.clone(),
            raft.clone(),
            queries,
            chain.clone(),
        )))
        .add_service(peering_server(PeeringApi::new(node.clone(), raft.clone())));
        let watched = Watched {
            node: node.clone(),
            raft: raft.clone(),
            connections: incoming.connections(),
            limits: (options.connections.clone(), options.pool.clone()),
        };
        serve_metrics(&options.metrics, Arc::new(watched)).await?;
        spawn_work(&node, &raft, &links);
        if let Some(reports) = node.damage.take() {
            node.run(Repairer::new(node.clone(), links.clone()).run(reports));
        }
        node.run(scrub(node.clone(), chain.clone(), options.scrub.clone()));
        node.run(keep_up(node.clone(), raft.clone(), links.clone(), chain.clone()));
        node.run(tell_engines(node.clone(), options.releases.clone()));
        let role = serve_in_role(node.clone(), raft.clone(), links, chain, options.data_dir.clone());
        Ok(Self {
            in_role: tokio::spawn(role),
            node,
            raft,
            routes,
            incoming,
            address,
            releases: options.releases.clone(),
        })
    }

    /// Where it listens.
    pub fn address(&self) -> &str {
        &self.address
    }

    /// Serves until `stop` resolves or ordering fails for good.
    ///
    /// # Errors
    /// The log or the ledger cannot be written or read: the peer must not go on.
    pub async fn serve(self, stop: impl Future<Output = ()>) -> Result<()> {
        let Self {
            node,
            raft,
            in_role,
            routes,
            incoming,
            releases,
            ..
        } = self;
        let (mut ordering, mut ledger) = (raft.fatal(), node.stopping.reason());
        let failed = async {
            let out_of_role = async {
                match in_role.await {
                    Ok(Ok(())) => std::future::pending().await,
                    Ok(Err(error)) => error.to_string(),
                    Err(error) => error.to_string(),
                }
            };
            // A channel closes when what it watches has stopped on its own.
            let failure = tokio::select! {
                _ = ordering.wait_for(|failure| failure.is_some()) => None,
                _ = ledger.wait_for(|failure| failure.is_some()) => None,
                failure = out_of_role => Some(failure),
            };
            until_change_is_handed_on(&node, releases).await;
            failure
        };
        let mut out_of_role = None;
        let served = serve(
            routes,
            incoming,
            async {
                tokio::select! {
                    () = stop => {}
                    failure = failed => out_of_role = failure,
                }
                node.stopping.begin();
            },
            GRACE,
        );
        served.await?;
        let failure = raft.fatal().borrow().clone();
        let damage = node.stopping.reason().borrow().clone();
        // A restart of openraft may be waiting for entries that are not executed any more.
        let _ = tokio::time::timeout(GRACE, raft.shutdown()).await;
        drop(node);
        match (failure.or(out_of_role), damage) {
            (_, Some(why)) => bail!(why),
            (Some(why), None) => bail!("ordering has stopped: {why}"),
            (None, None) => Ok(()),
        }
    }
}

/// Opens a peer's ledger as its start does, and goes no further.
///
/// # Errors
/// As [`Peer::start`].
pub fn open_ledger(options: &PeerOptions) -> Result<OpenLedger> {
    let genesis = read_genesis(options)?;
    let opening = Opening {
        options,
        genesis: &genesis,
        pins: read_pins(&options.genesis, &genesis.digest())?,
        identity: CurrentIdentity::new(options.identity_in_files()?),
        signing_key: read_signing_key(&options.signing_key)?,
        runtime: Arc::new(options.engine.runtime()?),
        components: Arc::new(ComponentDirectory::new(options.chaincode_dir.clone())),
    };
    opening.open()
}

fn spawn_work(node: &Arc<Node>, raft: &Arc<RaftNode>, links: &Arc<Links>) {
    node.run(keep_company(node.clone(), links.clone(), raft.leadership()));
    node.run(follow_voters(node.clone(), raft.clone()));
    node.run(leave_when_removed(node.clone(), links.clone()));
    node.run(look_out(node.clone(), raft.clone(), links.clone()));
    node.run(drop_expired(node.clone(), raft.leadership()));
    node.run(tell_expiry(node.clone()));
    node.run(watch_silence(node.clone()));
    node.run(watch_reach(node.clone(), raft.clone()));
    node.run(propose(node.clone(), raft.clone(), raft.leadership()));
    node.run(forward(node.clone(), links.clone(), raft.leadership()));
}

pub(crate) fn read_genesis(options: &PeerOptions) -> Result<Genesis> {
    let path = &options.genesis;
    let text = std::fs::read_to_string(path).with_context(|| format!("cannot read {}", path.display()))?;
    let file: GenesisFile =
        serde_json::from_str(&text).with_context(|| format!("{} is not a genesis file", path.display()))?;
    file.check()
        .with_context(|| format!("{} cannot be trusted", path.display()))?;
    Ok(file.genesis)
}

/// Checks that the configuration has this peer's signing key, if it has this peer.
fn check_signing_key(node: &Node, options: &PeerOptions) -> Result<()> {
    let (config, key) = (node.config(), node.agreement.key().public_key());
    match config.peer_of(node.me.member()) {
        Some((_, peer)) if peer.signing_key != key => bail!(
            "{} is not the signing key of {}, which is {}: put the right file there. If that is lost, replace the peer with \
             `e2l peer replace`",
            options.signing_key.display(),
            node.me.member(),
            peer.signing_key
        ),
        _ => Ok(()),
    }
}

/// The others decide whether they trust this peer: it may not know yet of the configuration that does.
fn warn_if_not_trusted(node: &Node) {
    let signer = node.me.signer();
    if let Err(error) = signer.certificate().check(&node.configs.trusted(), now_nano()) {
        tracing::error!(
            alarm = true, %error,
            "this peer's certificate is not trusted as far as it knows: if the others say the same, renew it"
        );
    }
}
