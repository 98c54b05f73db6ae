//! Issues a bill for one service's month, and verifies it offline.

use super::containers::STORE;
use super::reading::{Reading, read, read_output};
use crate::stage::network::Stage;
use e2l_cli::error::{CliError, CliResult};
use e2l_ledger::event::Day;
use serde::Serialize;

/// The cost of issuing and verifying a bill.
#[derive(Debug, Clone, Serialize)]
pub struct BillReport {
    /// The number of containers in the bill.
    pub containers: u64,
    /// The cost of computing the statement and recording it on the ledger.
    pub issue: Reading,
    /// The cost of recomputing the statement from the proofs in its file.
    pub verify: Reading,
    /// Size of that file, bytes.
    pub file_bytes: u64,
}

/// Agrees on a tariff from a day on, issues a bill of the service [`STORE`] and verifies it.
///
/// # Errors
/// A command fails.
pub async fn bill(stage: &Stage, from: Day) -> CliResult<BillReport> {
    let network = stage.network.dir.path();
    let actors = stage.network.dir.actors();
    let [provider, others @ ..] = actors else {
        return Err(CliError::refused("the network has no actors", "run it again"));
    };
    // A network of one actor bills itself.
    let customer = others.last().unwrap_or(provider);

    let tariff = network.join("tariff.toml");
    let text = format!(
        "name = \"store\"\nversion = 1\ncustomer = \"{customer}\"\ncurrency = \"EUR\"\nfrom = \"{from}\"\n\
         recorded_by = \"{provider}\"\ncontainers = [\"service={STORE}\"]\n\n\
         [[lines]]\nname = \"Run time\"\nper = \"second\"\nprice = \"0.0001\"\n"
    );
    std::fs::write(&tariff, text).map_err(|error| CliError::file("write", &tariff, &error))?;
    let tariff = tariff.to_string_lossy().into_owned();
    read(stage, &["tariff", "propose", &tariff]).await?;
    let name = format!("{provider}/store");
    read(stage, &["tariff", "agree", &name, "--actor", customer]).await?;

    let file = network.join("bill.json");
    let path = file.to_string_lossy().into_owned();
    let (issue, issued) = read_output(stage, &["statement", "issue", "--out", &path]).await?;
    let genesis = network.join("genesis.json").to_string_lossy().into_owned();
    let verify = read(stage, &["verify", &path, "--genesis", &genesis]).await?;
    let size = std::fs::metadata(&file).map_err(|error| CliError::file("read", &file, &error))?;
    let issued: serde_json::Value = serde_json::from_slice(&issued).unwrap_or_default();
    Ok(BillReport {
        containers: issued["statement"]["containers_read"]
            .as_u64()
            .unwrap_or_default(),
        issue,
        verify,
        file_bytes: size.len(),
    })
}
