//! Summarises a resume for the administrator who signs it.

use super::draft::Draft;
use crate::output::{sanitise, stamp, wrapped};
use e2l_ledger::Digest;

const WIDTH: usize = 80;

/// Formats the resume's base, signers, removals and revocations, in lines of at most 80 columns.
pub fn of(draft: &Draft, digest: Digest) -> String {
    let (resume, base) = (&draft.resume, &draft.resume.base);
    let mut lines = vec![
        format!("Epoch {} goes on from block {}", resume.epoch, base.height),
        format!("  header {}", base.digest()),
        format!("  time   {} UTC", stamp(base.time_nano)),
        "Signers:".to_owned(),
    ];
    for (actor, signer) in &resume.signers {
        let newest = signer.newest.map(|(height, _)| height);
        let shared = draft.shared.get(actor).copied().flatten();
        lines.push(format!("  {actor}: {}", fate(newest, shared, base.height)));
        lines.push(format!(
            "    its peer: {} at {}",
            signer.peer.name, signer.peer.address
        ));
    }
    let voters = draft.next.voters().map(|(actor, _)| &actor.name);
    let staying = voters.filter(|actor| !resume.signers.contains_key(*actor));
    lines.push(format!("Voters that do not sign, and stay: {}", list(staying)));
    lines.push(format!(
        "Actors that are removed: {}",
        list(resume.dropped.iter())
    ));
    lines.push(match resume.revoked.is_empty() {
        true => "Keys that are revoked: none".to_owned(),
        false => "Keys that are revoked:".to_owned(),
    });
    lines.extend(resume.revoked.iter().map(|key| format!("  {key}")));
    lines.push(format!("Digest {digest}"));
    let lines = lines
        .iter()
        .map(|line| wrapped(&sanitise(line), WIDTH, "    ") + "\n");
    lines.collect()
}

/// Describes which blocks a signer's peer must fetch and drop. `newest` is the height of the peer's newest
/// block. `shared` is the height of the highest block that the peer shares with the base's chain.
fn fate(newest: Option<u64>, shared: Option<u64>, base: u64) -> String {
    match (newest, shared) {
        (None, _) => "its ledger is lost or empty; it fetches all blocks".to_owned(),
        (Some(newest), None) => {
            format!(
                "its ledger ends at height {newest}, and is not comparable; any other branch in it is dropped"
            )
        }
        (Some(newest), Some(shared)) => {
            let reach = match shared == base {
                true => "has the base".to_owned(),
                false => format!("must fetch {}", blocks(base - shared)),
            };
            format!("{reach}; drops {}", blocks(newest - shared))
        }
    }
}

fn blocks(count: u64) -> String {
    match count {
        0 => "no block".to_owned(),
        1 => "1 block".to_owned(),
        _ => format!("{count} blocks"),
    }
}

fn list<'a>(names: impl Iterator<Item = &'a String>) -> String {
    let names = Vec::from_iter(names.map(String::as_str));
    match names.is_empty() {
        true => "none".to_owned(),
        false => names.join(", "),
    }
}
