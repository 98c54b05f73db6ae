//! Makes [`LedgerClient`] the data source of `e2l-reader`'s verifier.

use super::client::LedgerClient;
use crate::error::VerifyError;
use bytes::Bytes;
use e2l_ledger::{Digest, Member, StateKey};
use e2l_reader::{Heights, SentBlock, SentCode, SentHead, Source};
use e2l_transport::wire;
use std::time::Duration;

/// Pause before the verifier retries, so that a lagging peer can catch up.
const PAUSE: Duration = Duration::from_millis(200);

/// Reads from the peers, and verifies every answer against the genesis.
pub type Verifier = e2l_reader::Verifier<LedgerClient>;

impl Source for LedgerClient {
    type Error = VerifyError;

    async fn block(&self, height: u64) -> Result<SentBlock, VerifyError> {
        let wire::GetBlockReply { block, finality, .. } = LedgerClient::block(self, height).await?;
        Ok(SentBlock { block, finality })
    }

    async fn receipt(&self, id: &Digest) -> Result<Bytes, VerifyError> {
        Ok(LedgerClient::receipt(self, id).await?.receipt)
    }

    async fn log_page(
        &self,
        chaincode: &str,
        log: &[u8],
        from: u64,
        limit: u32,
    ) -> Result<Bytes, VerifyError> {
        let request = wire::GetLogPageRequest {
            chaincode: chaincode.to_owned(),
            log: log.to_vec().into(),
            from,
            limit,
            more_logs: Vec::new(),
        };
        Ok(LedgerClient::log_page(self, request).await?.proof)
    }

    async fn first_pages(
        &self,
        chaincode: &str,
        logs: &[Vec<u8>],
        limit: u32,
    ) -> Result<Vec<Bytes>, VerifyError> {
        let mut logs = logs.iter().cloned().map(Bytes::from);
        let Some(log) = logs.next() else {
            return Ok(Vec::new());
        };
        let request = wire::GetLogPageRequest {
            chaincode: chaincode.to_owned(),
            log,
            from: 0,
            limit,
            more_logs: logs.collect(),
        };
        let reply = LedgerClient::log_page(self, request).await?;
        Ok(std::iter::once(reply.proof).chain(reply.more_proofs).collect())
    }

    async fn state_value(&self, key: &StateKey) -> Result<Bytes, VerifyError> {
        Ok(LedgerClient::state_value(self, key).await?.proof)
    }

    async fn config_changes(&self, after: u64, epoch: u64) -> Result<Vec<Bytes>, VerifyError> {
        Ok(LedgerClient::config_changes(self, after, epoch).await?.changes)
    }

    async fn ancestry(&self, heights: &[Heights]) -> Result<Bytes, VerifyError> {
        let ranges = heights.iter().map(|heights| wire::HeightRange {
            from: heights.from,
            count: heights.count,
        });
        let request = wire::GetAncestryRequest {
            ranges: ranges.collect(),
        };
        Ok(LedgerClient::ancestry(self, request).await?.proof)
    }

    async fn sender_head(&self, sender: &Member) -> Result<SentHead, VerifyError> {
        let request = wire::SenderHeadRequest {
            sender: sender.to_string(),
            prove: true,
        };
        let reply = self.sender_head_with(request).await?;
        Ok(SentHead {
            is_new: reply.incarnation == 0,
            proof: reply.proof,
            waiting: reply.waiting,
        })
    }

    async fn collector_code(&self, known: Option<&Digest>) -> Result<SentCode, VerifyError> {
        let reply = LedgerClient::collector_code(self, known).await?;
        Ok(SentCode {
            approval: reply.approval,
            component: reply.component,
        })
    }

    async fn evidence(&self) -> Result<Vec<Bytes>, VerifyError> {
        Ok(LedgerClient::evidence(self).await?.evidence)
    }

    async fn pause(&self) {
        tokio::time::sleep(PAUSE).await;
    }
}
