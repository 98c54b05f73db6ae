//! The peer whose files are edited. It runs in this process without ordering, and is called as a member would call it.

use e2l_identity::CurrentIdentity;
use e2l_ledger::proof::{AncestryProof, LogPageProof, Receipt, SenderHeadProof};
use e2l_ledger::{Canonical, Certificate, Digest, Member, Signer};
use e2l_peer::{Peer, PeerOptions, ScrubOptions, System};
use e2l_store::wait_until_closed;
use e2l_transport::wire::ledger_client::LedgerClient;
use e2l_transport::wire::{
    EventsReply, EventsRequest, GetAncestryRequest, GetBlockReply, GetBlockRequest, GetLogPageRequest,
    GetReceiptRequest, HeightRange, Incident, IncidentsRequest, QueryRequest, SenderHeadRequest, StatusReply,
    StatusRequest,
};
use futures::TryStreamExt;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::runtime::{Builder, Runtime};
use tonic::service::Routes;
use tonic::{Code, Request, Response, Status};

const SCRUB: ScrubOptions = ScrubOptions { cpu_percent: 100.0 };
/// How long tasks may take to end, and databases to close.
pub const CLOSING: Duration = Duration::from_secs(20);

/// Opens a peer's files, as its start does.
pub fn open_peer(options: &PeerOptions) -> anyhow::Result<Peer> {
    Peer::open(
        options,
        CurrentIdentity::new(options.identity_in_files()?),
        Arc::new(System),
    )
}

/// See the module.
pub struct Victim {
    pub peer: Peer,
    certificate: Certificate,
    client: LedgerClient<Routes>,
    runtime: Runtime,
}

impl Victim {
    pub fn open(options: &PeerOptions) -> anyhow::Result<Self> {
        let peer = open_peer(options)?;
        Ok(Self {
            certificate: options.identity_in_files()?.certificate().clone(),
            client: LedgerClient::new(peer.routes()),
            runtime: Builder::new_multi_thread()
                .worker_threads(2)
                .enable_all()
                .build()?,
            peer,
        })
    }

    /// Lets it hear the other peers, and repair damage from them.
    pub fn connect(&mut self) {
        self.runtime.block_on(self.peer.connect()).unwrap();
    }

    /// Ends its tasks, and lets the databases close.
    pub fn close(self) {
        drop((self.peer, self.client));
        self.runtime.shutdown_timeout(CLOSING);
        assert!(wait_until_closed(CLOSING), "a database stays open");
    }

    fn call<M, A>(
        &self,
        message: M,
        method: impl AsyncFnOnce(&mut LedgerClient<Routes>, Request<M>) -> Result<Response<A>, Status>,
    ) -> Result<A, Status> {
        let mut request = Request::new(message);
        request.extensions_mut().insert(self.certificate.clone());
        Ok(self
            .runtime
            .block_on(method(&mut self.client.clone(), request))?
            .into_inner())
    }

    pub fn status(&self) -> StatusReply {
        self.call(StatusRequest {}, LedgerClient::status).unwrap()
    }

    /// All incidents, the newest first.
    pub fn incidents(&self) -> Vec<Incident> {
        let (mut incidents, mut before) = (Vec::new(), String::new());
        loop {
            let page = self
                .call(IncidentsRequest { limit: 0, before }, LedgerClient::incidents)
                .unwrap();
            incidents.extend(page.incidents.into_iter().rev());
            before = page.before;
            if before.is_empty() {
                return incidents;
            }
        }
    }

    pub fn block(&self, height: u64) -> Result<Option<GetBlockReply>, Status> {
        found(self.call(GetBlockRequest { height }, LedgerClient::get_block))
    }

    pub fn receipt(&self, id: &Digest) -> Result<Option<Receipt>, Status> {
        let request = GetReceiptRequest {
            transaction_id: id.0.to_vec().into(),
        };
        let reply = found(self.call(request, LedgerClient::get_receipt))?;
        Ok(reply.map(|reply| Receipt::decode(&reply.receipt).unwrap()))
    }

    pub fn log_page(&self, chaincode: &str, log: &[u8], limit: u32) -> Result<LogPageProof, Status> {
        let request = GetLogPageRequest {
            chaincode: chaincode.to_owned(),
            log: log.to_vec().into(),
            limit,
            ..Default::default()
        };
        Ok(LogPageProof::decode(&self.call(request, LedgerClient::get_log_page)?.proof).unwrap())
    }

    pub fn sender_head(&self, sender: &Member) -> Result<SenderHeadProof, Status> {
        let request = SenderHeadRequest {
            sender: sender.to_string(),
            prove: true,
        };
        Ok(SenderHeadProof::decode(&self.call(request, LedgerClient::sender_head)?.proof).unwrap())
    }

    /// All headers below the newest.
    pub fn ancestry(&self) -> Result<AncestryProof, Status> {
        let ranges = vec![HeightRange {
            from: 0,
            count: u32::MAX,
        }];
        Ok(AncestryProof::decode(
            &self
                .call(GetAncestryRequest { ranges }, LedgerClient::get_ancestry)?
                .proof,
        )
        .unwrap())
    }

    pub fn events(&self) -> Result<Vec<EventsReply>, Status> {
        self.runtime.block_on(
            self.call(EventsRequest::default(), LedgerClient::events)?
                .try_collect(),
        )
    }

    pub fn query(&self, chaincode: &str, function: &str, argument: &[u8]) -> Result<Vec<u8>, Status> {
        let (chaincode, function) = (chaincode.to_owned(), function.to_owned());
        let request = QueryRequest {
            chaincode,
            function,
            argument: argument.to_vec().into(),
            at_height: 0,
        };
        Ok(self.call(request, LedgerClient::query)?.output.into())
    }

    /// Scrubs until everything is whole and final. Returns false after `limit`, or if the ledger must be restored.
    pub fn scrub_until_clean(&self, limit: Duration) -> bool {
        let deadline = Instant::now() + limit;
        self.runtime.block_on(async { self.peer.start_scrubber(SCRUB) });
        while self.peer.failure().is_none() && Instant::now() < deadline {
            let status = self.status();
            if status.scrub_pass_nano > 0 && status.final_height == status.applied_height {
                return true;
            }
            std::thread::sleep(Duration::from_millis(20));
        }
        false
    }
}

fn found<T>(answer: Result<T, Status>) -> Result<Option<T>, Status> {
    match answer {
        Err(status) if status.code() == Code::NotFound => Ok(None),
        answer => answer.map(Some),
    }
}
