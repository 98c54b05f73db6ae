//! Puts a peer together and runs it.

use crate::api::{LedgerApi, PeeringApi};
use crate::chain::Chain;
use crate::chain_query::QueryThreads;
use crate::chain_thread::ChainThread;
use crate::components::ComponentDirectory;
use crate::forwarder::forward;
use crate::join::join;
use crate::links::Links;
use crate::lookout::look_out;
use crate::membership::{keep_company, keep_up, leave_when_removed, observe_without_vote};
use crate::metrics::Watched;
use crate::moved_peers::learn_from;
use crate::node::Node;
use crate::open_ledger::{OpenLedger, Opening};
use crate::options::PeerOptions;
use crate::ordering::{Groups, Ordering};
use crate::own_files::check_own_files;
use crate::reach::watch_reach;
use crate::releases::{tell_engines, until_change_is_handed_on};
use crate::repair::Repairer;
use crate::restore::restore;
use crate::resume::Pending;
use crate::rotation::{get_introduced, rotate, tell_expiry};
use crate::scrubber::scrub;
use crate::silence::watch_silence;
use crate::stale::drop_expired;
use crate::votes_in::now_nano;
use anyhow::{Context, Result, bail};
use e2l_client::{TlsIncoming, ledger_server, peering_server, serve, serve_metrics};
use e2l_identity::{
    CurrentIdentity, ExpectedPeer, Wanted, client_config, introduction_config, read_signing_key,
    server_config,
};
use e2l_ledger::{Genesis, GenesisFile, Role, Signer};
use std::future::Future;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpListener;
use tonic::service::Routes;

/// How long calls under way may take when the peer stops.
const GRACE: Duration = Duration::from_secs(2);

/// What an operator has decided, and no peer decides by itself.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Decisions {
    /// Accept blocks that are dated up to this time, whatever the clocks show. Nanoseconds since the Unix epoch.
    pub accept_time_nano: Option<i64>,
}

/// A peer that is ready to serve.
pub struct Peer {
    node: Arc<Node>,
    ordering: Arc<Ordering>,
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
            identity: identity.clone(),
            signing_key: read_signing_key(&options.signing_key)?,
            runtime: Arc::new(options.engine.runtime()?),
            components: Arc::new(ComponentDirectory::new(options.chaincode_dir.clone())),
        };
        let ledger = opening.open()?;
        let resume = Pending::read(&options.data_dir)?;
        // A key that a resume brings is in no earlier configuration.
        let is_resumed = resume.is_some();
        let check_key = |node: &Node| {
            if is_resumed {
                Ok(())
            } else {
                check_signing_key(node, options)
            }
        };
        check_key(&ledger.node)?;
        let moved = resume.iter().flat_map(Pending::peers);
        let moved = Vec::from_iter(moved.chain(options.moved.iter().cloned()));
        let resume = resume.filter(|resume| !resume.is_done(&ledger.node));
        // Another release may take over here. A resume is executed on its base, final or not.
        ledger.node.engine.check(&*match resume {
            Some(_) => ledger.node.agreement.executed_config(),
            None => ledger.node.config(),
        })?;
        if let Some(why) = ledger.restoring.as_ref().filter(|_| resume.is_none()) {
            tracing::error!(%why, "this peer's ledger is restored from the other peers; it serves nothing until then");
        }
        if let Some(nano) = decisions.accept_time_nano {
            ledger.node.clocks.accept_until(nano);
            let until = e2l_reader::rfc3339(nano);
            tracing::warn!(until, "the operator has accepted block times ahead of the clock");
        }
        let OpenLedger {
            node,
            executor,
            log,
            mut restoring,
        } = ledger;
        warn_if_not_trusted(&node);
        let queries = QueryThreads::new(Arc::new(executor.query_runner()), node.clone());
        let chain = ChainThread::start(Chain::new(node.clone(), executor)?)?;

        let trust: Arc<dyn e2l_identity::Trust> = node.clone();
        let tls = client_config(&identity, trust.clone(), ExpectedPeer::Any)?;
        let links = Links::new(&node, &tls, &moved);
        let introduction = introduction_config(&identity, identity.network())?;
        node.run(get_introduced(node.clone(), links.clone(), introduction.clone()));
        // A restore or a join can outlast the certificate.
        node.run(rotate(node.clone(), links.clone(), source));
        for peer in links.unknown_peers() {
            node.run(learn_from(
                node.clone(),
                links.clone(),
                introduction.clone(),
                peer.clone(),
            ));
        }
        if let Some(resume) = resume {
            resume.carry_out(&node, &links, &chain, options).await?;
            restoring = None;
        }
        let ordering = Arc::<Ordering>::default();
        node.run(keep_company(node.clone(), links.clone(), ordering.leadership()));
        node.run(check_own_files(node.clone()));
        let caught_up = async {
            if let Some(why) = restoring {
                restore(&node, &links, &chain, &log, why).await?;
            }
            join(&node, &links, &chain, || check_key(&node)).await
        };
        let mut reason = node.stopping.reason();
        let raft_id = tokio::select! {
            biased;
            raft_id = caught_up => raft_id?,
            // A halted peer executes no more blocks.
            () = node.agreement.until(|agreement| agreement.is_halted()) => bail!(node.why_halted().unwrap_or_default()),
            Ok(why) = reason.wait_for(Option::is_some) => bail!(why.clone().unwrap_or_default()),
        };
        node.me.take_part_as(raft_id);
        links.follow_configuration();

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
            ordering.clone(),
            queries,
            chain.clone(),
        )))
        .add_service(peering_server(PeeringApi::new(node.clone(), ordering.clone())));
        let watched = Watched {
            node: node.clone(),
            ordering: ordering.clone(),
            connections: incoming.connections(),
            limits: (options.connections.clone(), options.pool.clone()),
        };
        serve_metrics(&options.metrics, Arc::new(watched)).await?;
        spawn_work(&node, &ordering, &links);
        if let Some(reports) = node.damage.take() {
            node.run(Repairer::new(node.clone(), links.clone()).run(reports));
        }
        node.run(scrub(node.clone(), chain.clone(), options.scrub.clone()));
        node.run(keep_up(
            node.clone(),
            ordering.clone(),
            links.clone(),
            chain.clone(),
        ));
        node.run(tell_engines(node.clone(), options.releases.clone()));
        node.run(observe_without_vote(node.clone(), links.clone(), chain.clone()));
        let groups = Groups {
            node: node.clone(),
            ordering: ordering.clone(),
            links,
            chain,
            log,
            raft_id,
            settings: options.raft.clone(),
        };
        node.run(groups.run());
        Ok(Self {
            node,
            ordering,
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
            ordering,
            routes,
            incoming,
            releases,
            ..
        } = self;
        let mut reason = node.stopping.reason();
        let failed = async {
            // The sender is a part of `node`, so the channel stays open.
            let _ = reason.wait_for(Option::is_some).await;
            until_change_is_handed_on(&node, releases).await;
        };
        let stopping = async {
            tokio::select! {
                () = stop => {}
                () = failed => {}
            }
            node.stopping.begin();
        };
        serve(routes, incoming, stopping, GRACE).await?;
        let failure = node.stopping.reason().borrow().clone();
        ordering.leave().await;
        match failure {
            Some(why) => bail!(why),
            None => Ok(()),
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
        identity: CurrentIdentity::new(options.identity_in_files()?),
        signing_key: read_signing_key(&options.signing_key)?,
        runtime: Arc::new(options.engine.runtime()?),
        components: Arc::new(ComponentDirectory::new(options.chaincode_dir.clone())),
    };
    opening.open()
}

fn spawn_work(node: &Arc<Node>, ordering: &Arc<Ordering>, links: &Arc<Links>) {
    node.run(leave_when_removed(node.clone(), links.clone()));
    node.run(look_out(node.clone(), ordering.clone(), links.clone()));
    node.run(drop_expired(node.clone(), ordering.leadership()));
    node.run(tell_expiry(node.clone()));
    node.run(watch_silence(node.clone()));
    node.run(watch_reach(node.clone(), ordering.clone()));
    node.run(forward(node.clone(), links.clone(), ordering.leadership()));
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
