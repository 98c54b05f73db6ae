//! Shows and checks the certificate authorities in a governance proposal.
//!
//! The owner of an actor's authority can sign as that actor. A malicious proposer could therefore add its own
//! authority to another actor.

use crate::error::{CliError, CliResult};
use crate::session::Session;
use crate::session::peer_name::check_peer_name;
use e2l_ledger::governance::Change;
use e2l_ledger::{Digest, Domain, InForce, Member, is_enrolment_authority};
use std::path::Path;

/// How many authorities an actor may have at most after one is added: a current and a next main authority,
/// and a current and a next enrolment authority.
const MAX_APPROVED: usize = 4;
/// Largest allowed certificate of a new authority, in bytes of DER. A usual one has fewer than 700.
const MAX_APPROVED_BYTES: usize = 2048;

/// Reads a PEM certificate file, and returns its DER bytes.
pub(super) fn read_certificate(path: &Path) -> CliResult<Vec<u8>> {
    e2l_identity::read_certificate(path)
        .map_err(|error| CliError::usage(error, "name a certificate file (PEM)"))
}

/// Returns the digest by which people compare an authority's certificate (DER).
pub(crate) fn authority_digest(der: &[u8]) -> Digest {
    Domain::Certificate.hash(der)
}

/// Completes the authority certificates (DER) in `named`. If `named` has no main authority, or no enrolment
/// authority, the actor's current authorities of that kind are added. The result lists the main authorities
/// first.
pub(super) fn with_other_kind(mut named: Vec<Vec<u8>>, actor: &str, config: &InForce) -> Vec<Vec<u8>> {
    let kinds = Vec::from_iter(named.iter().map(|der| is_enrolment_authority(der)));
    let present = config
        .actor(actor)
        .into_iter()
        .flat_map(|actor| actor.authorities.iter());
    named.extend(
        present
            .filter(|der| !kinds.contains(&is_enrolment_authority(der)))
            .cloned(),
    );
    named.sort_by_key(|der| is_enrolment_authority(der));
    named
}

/// Formats an actor's proposed authorities as lines: the new ones, those kept from `before`, and those
/// removed.
pub(super) fn lines(actor: &str, authorities: &[Vec<u8>], before: Option<&InForce>) -> Vec<String> {
    let known = before.and_then(|config| config.actor(actor));
    let (kept, new): (Vec<_>, Vec<_>) = authorities
        .iter()
        .partition(|der| known.is_some_and(|known| known.authorities.contains(der)));
    let present = known.iter().flat_map(|known| known.authorities.iter());
    let lost = present.filter(|der| !authorities.contains(der)).collect();
    let mut lines = Vec::new();
    for (heading, group) in [
        (format!("authority to compare with what {actor} tells you:"), new),
        (format!("authority that {actor} keeps:"), kept),
        (
            format!("authority that {actor} LOSES (its certificates stop working):"),
            lost,
        ),
    ] {
        for der in group {
            let kind = if is_enrolment_authority(der) {
                "enrolment "
            } else {
                ""
            };
            lines.extend([format!("{kind}{heading}"), authority_digest(der).to_string()]);
        }
    }
    lines
}

/// Shows the proposer the digests of an actor's new authorities, because the approvers will ask for these
/// digests. Warns if the actor loses an authority.
pub(super) fn note_changes(session: &Session, actor: &str, authorities: &[Vec<u8>], config: &InForce) {
    let known = config.actor(actor).map_or(&[][..], |actor| &actor.authorities);
    for der in authorities.iter().filter(|der| !known.contains(der)) {
        session.note(&format!(
            "{actor} itself must tell the other actors this digest of its new authority:"
        ));
        session.note(&authority_digest(der).to_string());
    }
    if known.iter().any(|der| !authorities.contains(der)) {
        session.note(&format!(
            "{actor} loses an authority, and all certificates from it stop working. Renew them before this is approved"
        ));
    }
}

/// Checks that new authorities are few and small, because peers check each of an actor's certificates against
/// all of that actor's authorities.
///
/// # Errors
/// The authorities are too many or too large, or no peer answers.
pub(super) async fn check_cost(session: &Session, change: &Change) -> CliResult<()> {
    let (actor, proposed) = match change {
        Change::Authorities { actor, authorities } => (actor, authorities),
        // A returning actor is exempt, because it must return with the authorities that it had.
        Change::AddActor(new) if !returns(session, &new.name).await? => (&new.name, &new.authorities),
        _ => return Ok(()),
    };
    let config = session.current_config().await?;
    let known = config.actor(actor).map_or(&[][..], |actor| &actor.authorities);
    let new = proposed.iter().filter(|der| !known.contains(der));
    match new.map(Vec::len).max() {
        Some(bytes) if bytes > MAX_APPROVED_BYTES => Err(CliError::refused(
            format!(
                "a new authority of `{actor}` has {bytes} bytes, which would slow down every peer; nothing was approved"
            ),
            format!("have `{actor}` make one of at most {MAX_APPROVED_BYTES} bytes"),
        )),
        // The genesis may give an actor more than `MAX_APPROVED` authorities. Such a list may only shrink.
        // Duplicates count too, because they cost peers as much as new authorities.
        new if proposed.len() > MAX_APPROVED && (new.is_some() || proposed.len() >= known.len()) => {
            Err(CliError::refused(
                format!(
                    "`{actor}` would have {} authorities, which would slow down every peer; nothing was approved",
                    proposed.len()
                ),
                format!("have `{actor}` retire old ones, so that it has at most {MAX_APPROVED}"),
            ))
        }
        _ => Ok(()),
    }
}

/// Checks that a new actor gets only one main authority, and one enrolment authority if it has a peer.
///
/// An extra authority could belong to the proposer, and the new actor would not notice. A former actor may
/// return with several authorities, but its peer needs a new name.
///
/// # Errors
/// A new actor gets more authorities, the peer's name was used before, or no peer answers.
pub(super) async fn check_newcomer(session: &Session, change: &Change) -> CliResult<()> {
    let Change::AddActor(newcomer) = change else {
        return Ok(());
    };
    // Skip this check if the actor has already joined, because an approval may be repeated after that.
    if let Some(peer) = &newcomer.peer
        && session.current_config().await?.actor(&newcomer.name).is_none()
    {
        check_peer_name(session, &Member::peer(&newcomer.name, &peer.name))
            .map_err(|error| error.and_next("Then put that name into the actor's file"))?;
    }
    let enrolling = newcomer
        .authorities
        .iter()
        .filter(|der| is_enrolment_authority(der))
        .count();
    let is_usual =
        enrolling <= usize::from(newcomer.peer.is_some()) && newcomer.authorities.len() <= enrolling + 1;
    if is_usual || returns(session, &newcomer.name).await? {
        return Ok(());
    }
    let name = &newcomer.name;
    Err(CliError::refused(
        format!(
            "the new actor `{name}` would get more than one certificate authority of a kind, so somebody else could sign in its name; \
             nothing was approved"
        ),
        format!(
            "get the file from `{name}` itself, and propose it unchanged: e2l peer join {name}.actor.json"
        ),
    ))
}

/// If the change gives the caller's actor new authorities, checks that the caller has named each of them.
/// `named` holds the certificates (DER) that the caller has named.
///
/// # Errors
/// The change gives the actor a new authority that is not in `named`.
pub(super) async fn check_own(session: &Session, change: &Change, named: &[Vec<u8>]) -> CliResult<()> {
    let own = session.actor();
    let proposed = match change {
        Change::Authorities { actor, authorities } if actor == own => authorities,
        _ => return Ok(()),
    };
    let config = session.current_config().await?;
    let known = config.actor(own).map_or(&[][..], |actor| &actor.authorities);
    match proposed
        .iter()
        .find(|der| !known.contains(der) && !named.contains(der))
    {
        None => Ok(()),
        Some(der) => Err(CliError::refused(
            format!(
                "the proposal gives `{own}` a new certificate authority, {}, whose holder could sign in your name; nothing \
                 was approved",
                authority_digest(der)
            ),
            "if it is yours, name your own copy of its certificate: e2l proposal approve PROPOSAL --authority FILE",
        )),
    }
}

/// Returns whether the network has ever had an actor of this name. The ledger lets a former actor return only
/// with its former authorities.
async fn returns(session: &Session, name: &str) -> CliResult<bool> {
    session.current_config().await?;
    Ok(session.actors().contains(name))
}
