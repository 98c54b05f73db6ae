//! Lists a container engine's containers.

use super::endpoint::Endpoint;
use super::fault::EngineError;
use super::raw;
use super::trimmed::Trimmed;
use serde::Deserialize;
use std::collections::BTreeSet;

const ALL: &str = "/containers/json?all=true";

#[derive(Deserialize)]
struct Listed {
    #[serde(rename = "Id")]
    id: String,
}

/// Lists the ids of all containers, running or not.
///
/// # Errors
/// The request fails or is refused.
pub async fn all(engine: &Endpoint) -> Result<BTreeSet<String>, EngineError> {
    ids(engine, ALL).await
}

/// Returns whether a container has this id. Unlike an inspection, this ignores names.
///
/// # Errors
/// The request fails or is refused.
pub async fn contains(engine: &Endpoint, id: &str) -> Result<bool, EngineError> {
    // The filter is `{"id":["ID"]}`.
    let path = format!("{ALL}&filters=%7B%22id%22%3A%5B%22{id}%22%5D%7D");
    Ok(ids(engine, &path).await?.contains(id))
}

async fn ids(engine: &Endpoint, path: &str) -> Result<BTreeSet<String>, EngineError> {
    let all: Vec<Listed> = raw::trimmed_json(engine, path, Trimmed::only_ids()).await?;
    Ok(all.into_iter().map(|one| one.id).collect())
}
