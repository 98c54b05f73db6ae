//! The command `e2l-peer doctor`, which checks a peer's setup. It changes nothing, and can be used while the
//! peer is running.

use crate::base::{PeerOptions, data_dir};
use crate::enrolment::load_authority;
use crate::peer::check_genesis;
use anyhow::{Result, ensure};
use e2l_daemon::{Checkup, act_as_owner};
use e2l_identity::{read_genesis, read_signing_key};
use e2l_ledger::Signer;
use e2l_store::{SignerStore, is_in_use};
use std::path::Path;

/// Runs all checks, and prints their results on standard output.
///
/// # Errors
/// A check has failed.
pub fn doctor(config: Option<&Path>) -> Result<()> {
    act_as_owner(config.and_then(Path::parent).unwrap_or(Path::new(".")))?;
    let mut checkup = Checkup::default();
    tokio::runtime::Runtime::new()?.block_on(examine(&mut checkup, config));
    ensure!(
        checkup.is_passed(),
        "this peer needs attention: see the lines with FAIL"
    );
    Ok(())
}

/// Runs the checks in order. Returns `None` if a failure prevents the remaining ones.
async fn examine(checkup: &mut Checkup, config: Option<&Path>) -> Option<()> {
    let options = checkup.require("settings", PeerOptions::load(config))?;
    checkup.pass("settings", "all are valid");
    checkup.check_disk(&options.data_dir);
    let is_running = is_in_use(&options.data_dir.join(data_dir::LEDGER)).unwrap_or(false);
    checkup.check_port("listen", &options.listen, is_running);
    if let Some(address) = options.metrics.listen {
        checkup.check_port("metrics.listen", &address.to_string(), is_running);
    }
    let key = checkup
        .require("signing key", read_signing_key(&options.signing_key))?
        .public_key();
    if checkup
        .require("signing key", SignerStore::open(&options.data_dir, key))
        .is_some()
    {
        checkup.pass("signing key", "it has its signer file");
    }
    let genesis = checkup.require("genesis", read_genesis(&options.genesis))?;
    if options.identity.is_some() {
        checkup.warn(
            "certificate",
            "it comes from a SPIFFE agent, so peers and clock are not checked",
        );
        return Some(());
    }
    let identity = checkup.require("certificate", options.identity_in_files())?;
    checkup.require(
        "genesis",
        check_genesis(&options, &genesis.genesis, identity.certificate(), key),
    )?;
    let contacts = options.moved.iter().map(|peer| peer.address.clone());
    let config = checkup
        .check_member(&genesis, &identity, contacts.collect())
        .await?;
    match load_authority(
        &config,
        &identity.certificate().member().actor,
        &options.enrolment_key,
    ) {
        Ok(_) => checkup.pass("enrolment", "collectors can enrol and renew"),
        Err(error) => checkup.warn("enrolment", error),
    }
    Some(())
}
