//! What peers send, as they send it. The page believes nothing of it before it has verified it.
//!
//! An answer has parts, each after its length (u32, little-endian).

use super::Console;
use crate::commands::receipt::TransactionStart;
use crate::error::CliError;
use crate::proof_file::ProofFile;
use axum::Router;
use axum::extract::{Query, State};
use axum::http::StatusCode;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use bytes::Bytes;
use e2l_client::{LedgerClient, VerifyError};
use e2l_ledger::proof::FinalHeaderProof;
use e2l_ledger::{Canonical, StateKey};
use e2l_reader::{Heights, Source, Unproven};
use futures::{StreamExt, TryStreamExt};
use serde::Deserialize;
use std::time::Duration;

/// What a peer that is behind gets to catch up.
const PAUSE: Duration = Duration::from_millis(200);
/// Most pages of one request.
const MOST_PAGES: usize = 64;

/// One route for each kind of question that [`Source`] has.
pub fn routes() -> Router<Console> {
    Router::new()
        .route("/block", get(block))
        .route("/receipt", get(receipt))
        .route("/logs", get(logs))
        .route("/transaction", get(transaction))
        .route("/checkpoint", get(checkpoint))
        .route("/state", get(state))
        .route("/changes", get(changes))
        .route("/ancestry", get(ancestry))
        .route("/evidence", get(evidence))
        .route("/pause", get(pause))
}

type Answer = Result<Vec<Bytes>, VerifyError>;

fn answer(answer: Answer) -> Response {
    match answer {
        Ok(parts) => {
            let mut content = Vec::with_capacity(parts.iter().map(|part| part.len() + 4).sum());
            for part in parts {
                // No message of a peer is as long as 4 GiB.
                content.extend((part.len() as u32).to_le_bytes());
                content.extend(part);
            }
            ([(CONTENT_TYPE, "application/octet-stream")], content).into_response()
        }
        Err(error) => (StatusCode::BAD_GATEWAY, CliError::from(error).to_string()).into_response(),
    }
}

fn wrong(what: &str) -> Response {
    (StatusCode::BAD_REQUEST, format!("{what} cannot be read")).into_response()
}

fn client(console: &Console) -> &LedgerClient {
    console.session().client()
}

#[derive(Deserialize)]
struct OfBlock {
    height: u64,
}

async fn block(State(console): State<Console>, Query(query): Query<OfBlock>) -> Response {
    let sent = Source::block(client(&console), query.height).await;
    answer(sent.map(|sent| vec![sent.block, sent.finality]))
}

#[derive(Deserialize)]
struct OfReceipt {
    transaction: String,
}

async fn receipt(State(console): State<Console>, Query(query): Query<OfReceipt>) -> Response {
    let Ok(id) = query.transaction.parse() else {
        return wrong("the transaction's id");
    };
    let sent = Source::receipt(client(&console), &id).await;
    answer(sent.map(|sent| vec![sent]))
}

#[derive(Deserialize)]
struct OfLogs {
    /// Separated by commas, each as `CHAINCODE.LOG.FROM.LIMIT` with the two names in hexadecimal.
    pages: String,
}

/// Several pages in one answer: a request costs a browser more than verifying a small page.
async fn logs(State(console): State<Console>, Query(query): Query<OfLogs>) -> Response {
    let page = |text: &str| {
        let mut fields = text.split('.');
        let chaincode = String::from_utf8(hex::decode(fields.next()?).ok()?).ok()?;
        let log = hex::decode(fields.next()?).ok()?;
        Some((
            chaincode,
            log,
            fields.next()?.parse().ok()?,
            fields.next()?.parse().ok()?,
        ))
    };
    let pages: Option<Vec<_>> = query.pages.split(',').map(page).collect();
    let Some(pages) = pages.filter(|pages| pages.len() <= MOST_PAGES) else {
        return wrong("the list of pages");
    };
    let client = client(&console);
    let sent = futures::stream::iter(pages).map(|(chaincode, log, from, limit)| async move {
        Source::log_page(client, &chaincode, &log, from, limit).await
    });
    answer(
        sent.buffered(LedgerClient::SMALL_PAGES_AT_ONCE)
            .try_collect()
            .await,
    )
}

/// The whole id of the transaction that begins with these digits. The answer has no part if the peer finds none.
async fn transaction(State(console): State<Console>, Query(query): Query<OfReceipt>) -> Response {
    let found = match TransactionStart::parse(&query.transaction) {
        Ok(start) => start.whole(console.session()).await.ok(),
        Err(_) => None,
    };
    answer(Ok(found.iter().map(|id| id.0.to_vec().into()).collect()))
}

/// The proof that a block is final, as a file for `e2l verify`.
async fn checkpoint(State(console): State<Console>, Query(query): Query<OfBlock>) -> Response {
    let file = async {
        console.session().current_config().await?;
        let sent = Source::block(client(&console), query.height).await?;
        let proof = FinalHeaderProof::decode(&sent.finality).map_err(Unproven::from)?;
        ProofFile::of_final_header(&proof, console.session().anchor())
    };
    match file.await {
        Ok(file) => axum::Json(file).into_response(),
        Err(error) => (StatusCode::BAD_GATEWAY, error.to_string()).into_response(),
    }
}

#[derive(Deserialize)]
struct OfState {
    key: String,
}

async fn state(State(console): State<Console>, Query(query): Query<OfState>) -> Response {
    let Ok(key) = hex::decode(&query.key) else {
        return wrong("the key");
    };
    let sent = Source::state_value(client(&console), &StateKey::from_bytes(key)).await;
    answer(sent.map(|sent| vec![sent]))
}

#[derive(Deserialize)]
struct OfChanges {
    after: u64,
}

async fn changes(State(console): State<Console>, Query(query): Query<OfChanges>) -> Response {
    answer(Source::config_changes(client(&console), query.after).await)
}

#[derive(Deserialize)]
struct OfAncestry {
    ranges: String,
}

async fn ancestry(State(console): State<Console>, Query(query): Query<OfAncestry>) -> Response {
    let range = |text: &str| {
        let (from, count) = text.split_once('-')?;
        Some(Heights {
            from: from.parse().ok()?,
            count: count.parse().ok()?,
        })
    };
    let ranges: Option<Vec<Heights>> = query.ranges.split(',').map(range).collect();
    let Some(ranges) = ranges else {
        return wrong("the heights");
    };
    let sent = Source::ancestry(client(&console), &ranges).await;
    answer(sent.map(|sent| vec![sent]))
}

async fn evidence(State(console): State<Console>) -> Response {
    answer(Source::evidence(client(&console)).await)
}

async fn pause() -> Response {
    tokio::time::sleep(PAUSE).await;
    answer(Ok(Vec::new()))
}
