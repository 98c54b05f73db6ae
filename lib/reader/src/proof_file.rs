//! Proof files: JSON with a readable *claim* and the encoded proofs behind it.
//!
//! Only the proofs are trusted. Verification derives the claim from them, and requires the file's claim to be
//! equal.

use crate::event_record::{Endorsers, EventOrigin, EventRecord, lateness};
use e2l_ledger::event::logs::{Recording, recorded};
use e2l_ledger::event::{Event, Subject};
use e2l_ledger::proof::{
    Anchor, ConfigChange, Equivocation, Evidence, FinalHeader, FinalHeaderProof, LogPageProof, ProofError,
    Receipt, VerifiedTransaction,
};
use e2l_ledger::{COLLECTOR, Canonical, DecodeError, Digest, LogEntry, LogHead};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// The kind of fact that a proof file proves.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ProofKind {
    /// A transaction is on the ledger, with a given result.
    Receipt,
    /// A list of events is the complete history of a container, service or collector, as one collector or
    /// actor has recorded it.
    History,
    /// A list names all collectors that have recorded a container or service. The list is empty if that id is
    /// not on the ledger.
    Recordings,
    /// A member has signed two contradictory messages.
    Evidence,
    /// A block is final.
    Checkpoint,
}

/// A self-contained proof of one fact about the ledger, verifiable with only the genesis.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ProofFile {
    /// The kind of fact that is proven.
    pub kind: ProofKind,
    /// Version of the file format.
    pub version: u32,
    /// Hash of the network's genesis.
    pub network: Digest,
    /// The proven facts as readable JSON.
    #[serde(deserialize_with = "crate::strict_json::value")]
    pub claim: Value,
    /// The canonical encodings of the proofs, in hexadecimal: one receipt, piece of evidence or final header,
    /// or the pages of a log.
    pub proofs: Vec<String>,
    /// The configuration changes since the genesis that the proofs depend on, in order, as hexadecimal
    /// canonical encodings.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub configurations: Vec<String>,
}

/// Why a proof file fails verification.
#[derive(Debug, thiserror::Error)]
pub enum FileError {
    /// A proof is not hexadecimal.
    #[error("its proof is not hexadecimal")]
    Hex,
    /// The file holds this number of proofs, which is wrong for its kind.
    #[error("it holds {0} proofs")]
    Count(usize),
    /// A proof cannot be decoded.
    #[error(transparent)]
    Decode(#[from] DecodeError),
    /// A proof is invalid.
    #[error(transparent)]
    Proof(#[from] ProofError),
    /// The proven ranges of entries (pages) do not form one complete log of the expected kind.
    #[error("its pages do not make one whole list: {0}")]
    Pages(String),
    /// The log could never have had entries, so proving it empty means nothing.
    #[error("it proves nothing: {0}")]
    Nothing(String),
    /// The claim differs from what the proofs show.
    #[error(
        "it claims that `{}` is {}, and proves that it is {}",
        short(.field), short(.claimed), short(.proven)
    )]
    Claim {
        /// The first field that differs.
        field: String,
        /// The field's value in the file's claim.
        claimed: Value,
        /// The field's value according to the proofs.
        proven: Value,
    },
    /// The file has a format version that this release cannot read.
    #[error("version {0} of proof files is unknown to this release")]
    Version(u32),
    /// The file belongs to a different network than the genesis.
    #[error("it says it is from network {found}, the genesis is that of {expected}")]
    OtherNetwork {
        /// The genesis hash in the file.
        found: Digest,
        /// The hash of the trusted genesis.
        expected: Digest,
    },
}

const VERSION: u32 = 1;
/// Maximum number of characters of a claimed value that an error message shows.
const MAX_SHOWN: usize = 200;

/// Truncates a value from the file to [`MAX_SHOWN`] characters, for an error message.
fn short(what: &impl ToString) -> String {
    let text = what.to_string();
    match text.char_indices().nth(MAX_SHOWN) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text,
    }
}

impl ProofFile {
    /// Creates the proof file of a transaction's receipt.
    pub fn of_receipt(network: Digest, receipt: &Receipt, proven: &VerifiedTransaction) -> Self {
        Self::new(ProofKind::Receipt, network, receipt_claim(proven), [receipt])
    }

    /// Creates the proof file of a history. `pages` must prove all entries of the history's log.
    ///
    /// # Errors
    /// A proof is invalid, or the pages are not a complete history.
    pub fn of_history(network: Digest, pages: &[LogPageProof], anchor: &Anchor) -> Result<Self, FileError> {
        let claim = history_claim(pages, anchor)?;
        Ok(Self::new(ProofKind::History, network, claim, pages))
    }

    /// Creates the proof file that lists who has recorded a container or service. `pages` must prove all
    /// entries of that list.
    ///
    /// # Errors
    /// A proof is invalid, or the pages are incomplete or belong to another kind of log.
    pub fn of_recordings(
        network: Digest,
        pages: &[LogPageProof],
        anchor: &Anchor,
    ) -> Result<Self, FileError> {
        let claim = recordings_claim(pages, anchor)?;
        Ok(Self::new(ProofKind::Recordings, network, claim, pages))
    }

    /// Creates the proof file of a piece of evidence.
    pub fn of_evidence(network: Digest, evidence: &Evidence, guilt: &Equivocation) -> Self {
        Self::new(ProofKind::Evidence, network, evidence_claim(guilt), [evidence])
    }

    /// Creates the proof file of a checkpoint.
    pub fn of_checkpoint(network: Digest, proof: &FinalHeaderProof, block: &FinalHeader) -> Self {
        Self::new(ProofKind::Checkpoint, network, checkpoint_claim(block), [proof])
    }

    /// Verifies that a header is final, and returns its checkpoint file with the configuration changes that
    /// it depends on.
    ///
    /// # Errors
    /// The proof is invalid.
    pub fn of_final_header(proof: &FinalHeaderProof, anchor: &Anchor) -> Result<Self, FileError> {
        let block = proof.verify(anchor)?;
        Ok(Self::of_checkpoint(*anchor.network(), proof, &block).with_config_changes(anchor))
    }

    fn new<'a, P: Canonical + 'a>(
        kind: ProofKind,
        network: Digest,
        claim: Value,
        proofs: impl IntoIterator<Item = &'a P>,
    ) -> Self {
        Self {
            kind,
            version: VERSION,
            network,
            claim,
            proofs: proofs
                .into_iter()
                .map(|proof| hex::encode(proof.encode()))
                .collect(),
            configurations: Vec::new(),
        }
    }

    /// Adds the configuration changes that the file's proofs depend on, as far as `anchor` knows them.
    pub fn with_config_changes(self, anchor: &Anchor) -> Self {
        let changes = anchor.changes_up_to(self.height(anchor).unwrap_or_default());
        Self {
            configurations: changes
                .iter()
                .map(|change| hex::encode(change.encode()))
                .collect(),
            ..self
        }
    }

    /// Returns the height up to which a verifier must know the configurations.
    fn height(&self, anchor: &Anchor) -> Result<u64, FileError> {
        // A resume's block is endorsed by the voters of the configuration that begins at the next height.
        let needed = |proof: &FinalHeaderProof| {
            let certified = proof.certified_header().height;
            certified.saturating_add(u64::from(anchor.resumes_at(certified)))
        };
        Ok(match self.kind {
            ProofKind::Receipt => needed(&self.only::<Receipt>()?.finality),
            ProofKind::Evidence => self.only::<Evidence>()?.height(anchor),
            ProofKind::Checkpoint => needed(&self.only::<FinalHeaderProof>()?),
            ProofKind::History | ProofKind::Recordings => {
                let pages: Vec<LogPageProof> = self.all()?;
                let heights = pages.iter().map(|page| needed(&page.finality));
                heights.max().unwrap_or_default()
            }
        })
    }

    /// Verifies that the proofs show exactly the file's claim. Only the genesis is taken from the anchor
    /// `genesis`. Returns a new anchor with that genesis and the file's configuration changes.
    ///
    /// # Errors
    /// The first check that fails: version, network, configuration changes, proofs, and then the claim.
    pub fn verify(&self, genesis: &Anchor) -> Result<Anchor, FileError> {
        let anchor = genesis.afresh();
        self.verify_after(&anchor)?;
        Ok(anchor)
    }

    fn verify_after(&self, anchor: &Anchor) -> Result<(), FileError> {
        if self.version != VERSION {
            return Err(FileError::Version(self.version));
        }
        if self.network != *anchor.network() {
            return Err(FileError::OtherNetwork {
                found: self.network,
                expected: *anchor.network(),
            });
        }
        for change in decode_all::<ConfigChange>(&self.configurations)? {
            anchor.learn(&change)?;
        }
        let proven = match self.kind {
            ProofKind::Receipt => receipt_claim(&self.only::<Receipt>()?.verify(anchor)?),
            ProofKind::History => history_claim(&self.all()?, anchor)?,
            ProofKind::Recordings => recordings_claim(&self.all()?, anchor)?,
            ProofKind::Evidence => evidence_claim(&self.only::<Evidence>()?.verify(anchor)?),
            ProofKind::Checkpoint => checkpoint_claim(&self.only::<FinalHeaderProof>()?.verify(anchor)?),
        };
        compare(&self.claim, &proven)
    }

    /// Returns the events that a history or a receipt contains; other kinds have none. `anchor` is the result
    /// of [`ProofFile::verify`].
    ///
    /// # Errors
    /// A proof is invalid.
    pub fn events(&self, anchor: &Anchor) -> Result<Vec<EventRecord>, FileError> {
        match self.kind {
            ProofKind::History => {
                let pages: Vec<LogPageProof> = self.all()?;
                let whole = WholeLog::of(&pages, anchor)?;
                let endorsers = Endorsers::from(&whole.block);
                let record = |entry: &LogEntry| {
                    let limits = &anchor.config_at(entry.provenance.height).limits;
                    EventRecord::of_entry(entry, limits, endorsers.clone())
                        .map_err(|error| FileError::Pages(error.to_string()))
                };
                whole.entries.iter().map(record).collect()
            }
            ProofKind::Receipt => {
                let proven = self.only::<Receipt>()?.verify(anchor)?;
                Ok(event_of(&proven, anchor).into_iter().collect())
            }
            _ => Ok(Vec::new()),
        }
    }

    fn all<P: Canonical>(&self) -> Result<Vec<P>, FileError> {
        decode_all(&self.proofs)
    }

    /// Decodes the file's single proof.
    ///
    /// # Errors
    /// The file does not hold exactly one proof of type `P`.
    pub fn only<P: Canonical>(&self) -> Result<P, FileError> {
        let mut all = self.all()?;
        match (all.pop(), all.len()) {
            (Some(proof), 0) => Ok(proof),
            _ => Err(FileError::Count(self.proofs.len())),
        }
    }
}

/// Returns the event in a transaction's call; `None` if the call's argument is not an event.
fn event_of(proven: &VerifiedTransaction, anchor: &Anchor) -> Option<EventRecord> {
    let event = Event::decode(&proven.call.as_ref()?.argument).ok()?;
    let header = &proven.block.header;
    let place = EventOrigin {
        transaction: proven.result.id,
        code: proven.result.code,
        height: header.height,
        index: proven.index,
        block_time_nano: header.time_nano,
        sender: &proven.sender,
    };
    let lateness = lateness(
        event.time_nano,
        header.time_nano,
        &anchor.config_at(header.height).limits,
    );
    Some(EventRecord::new(
        event,
        &place,
        lateness,
        Endorsers::from(&proven.block),
    ))
}

fn decode_all<P: Canonical>(texts: &[String]) -> Result<Vec<P>, FileError> {
    let decode = |text: &String| {
        let bytes = hex::decode(text).map_err(|_| FileError::Hex)?;
        Ok(P::decode(&bytes)?)
    };
    texts.iter().map(decode).collect()
}

/// Checks that the file's claim equals the claim that the proofs yield.
fn compare(claim: &Value, proven: &Value) -> Result<(), FileError> {
    let Some((field, claimed, proven)) = difference(claim, proven) else {
        return Ok(());
    };
    Err(FileError::Claim {
        field: if field.is_empty() {
            "claim".to_owned()
        } else {
            field
        },
        claimed: claimed.clone(),
        proven: proven.clone(),
    })
}

/// Finds the first difference between two JSON values. Returns its path, such as `events.3.action`, and the
/// two values there. `None` only if they are equal.
pub fn difference<'a>(claimed: &'a Value, proven: &'a Value) -> Option<(String, &'a Value, &'a Value)> {
    if claimed == proven {
        return None;
    }
    let within = |name: String, claimed: &'a Value, proven: &'a Value| {
        let (rest, claimed, proven) = difference(claimed, proven)?;
        let dot = if rest.is_empty() { "" } else { "." };
        Some((format!("{name}{dot}{rest}"), claimed, proven))
    };
    let part = match (claimed, proven) {
        (Value::Object(said), Value::Object(shown)) => {
            let mut names = said.keys().chain(shown.keys());
            names.find_map(|name| match (said.get(name), shown.get(name)) {
                (Some(claimed), Some(proven)) => within(name.clone(), claimed, proven),
                (claimed, proven) => {
                    let missing = &Value::Null;
                    Some((
                        name.clone(),
                        claimed.unwrap_or(missing),
                        proven.unwrap_or(missing),
                    ))
                }
            })
        }
        (Value::Array(said), Value::Array(shown)) => {
            let mut pairs = said.iter().zip(shown).enumerate();
            pairs.find_map(|(number, (claimed, proven))| within(number.to_string(), claimed, proven))
        }
        _ => None,
    };
    // The values differ as a whole: they are scalars, have different types, or are arrays of different
    // lengths.
    part.or_else(|| Some((String::new(), claimed, proven)))
}

/// Returns the JSON that describes what a receipt proves. If the envelope was refused, its sender is not
/// proven, and the field is named `claimed_sender`.
pub fn receipt_claim(proven: &VerifiedTransaction) -> Value {
    let block = &proven.block;
    let call = proven.call.as_ref().map(|call| {
        let event = Event::decode(&call.argument).ok().map(|event| {
            json!({
                "type": event.kind.as_str(),
                "action": event.action,
                "actor_id": event.actor_id,
                "time_nano": event.time_nano,
                "observed": event.observation.as_str(),
                "attributes": event.attributes,
            })
        });
        json!({
            "chaincode": call.chaincode,
            "function": call.function,
            "argument": hex::encode(&call.argument),
            "event": event,
        })
    });
    let sender = match proven.call {
        Some(_) => "sender",
        None => "claimed_sender",
    };
    json!({
        "tx_id": proven.result.id,
        "height": block.header.height,
        "index": proven.index,
        "block": block.header.digest(),
        "block_time_nano": block.header.time_nano,
        "validation_code": proven.result.code,
        sender: proven.sender.to_string(),
        "call": call,
        "endorsed_by": block.endorsed_by,
        "voters": block.voters,
    })
}

/// Verifies the pages of a history, and returns the JSON that describes what they prove. The log's name must
/// contain a complete id, not a prefix. An empty history is accepted only if the recording actor belongs to
/// the network.
fn history_claim(pages: &[LogPageProof], anchor: &Anchor) -> Result<Value, FileError> {
    let whole = WholeLog::of(pages, anchor)?;
    let history = Recording::of_log(whole.log)
        .ok_or_else(|| unfit("it is not the list of a container, service or collector with a whole id"))?;
    let config = anchor.config_at(whole.block.header.height);
    if whole.entries.is_empty() && config.actor(history.actor()).is_none() {
        let why = format!(
            "{} is no actor of the network, and has no collectors",
            history.actor()
        );
        return Err(FileError::Nothing(why));
    }
    let events: Result<Vec<Value>, String> = whole.entries.iter().map(entry_value).collect();
    let mut claim = json!({
        "chaincode": whole.chaincode,
        "collector": history.recorder(),
        "kind": history.kind(),
        "id": history.id(),
        "events": events.map_err(FileError::Pages)?,
    });
    add_block(&mut claim, &whole.block);
    Ok(claim)
}

/// Verifies the pages of the list of who has recorded an id, and returns their claim.
fn recordings_claim(pages: &[LogPageProof], anchor: &Anchor) -> Result<Value, FileError> {
    let whole = WholeLog::of(pages, anchor)?;
    let id = whole.log.strip_prefix(recorded("").as_slice());
    let id = id.and_then(|id| std::str::from_utf8(id).ok()).unwrap_or_default();
    let subject = Subject::of(id).filter(|subject| !matches!(subject, Subject::Collector { .. }));
    let subject = subject.ok_or_else(|| unfit("it is not the list of who has recorded a whole id"))?;
    let by = whole.entries.iter().map(|entry| {
        let sender = &entry.provenance.sender;
        Recording::by(&sender.actor, &sender.name, subject).recorder()
    });
    let mut claim = json!({
        "chaincode": whole.chaincode,
        "kind": subject.kind(),
        "id": id,
        "collectors": by.collect::<Vec<_>>(),
    });
    add_block(&mut claim, &whole.block);
    Ok(claim)
}

/// Adds to a claim the block at which it was proven, and that block's endorsers.
fn add_block(claim: &mut Value, block: &FinalHeader) {
    claim["as_of_height"] = json!(block.header.height);
    claim["as_of_time_nano"] = json!(block.header.time_nano);
    claim["block"] = json!(block.header.digest());
    claim["endorsed_by"] = json!(block.endorsed_by);
    claim["voters"] = json!(block.voters);
}

fn unfit(why: &str) -> FileError {
    FileError::Pages(why.to_owned())
}

/// All entries that a log has at `block`.
struct WholeLog<'a> {
    chaincode: &'a str,
    log: &'a [u8],
    entries: Vec<LogEntry>,
    block: FinalHeader,
}

impl<'a> WholeLog<'a> {
    /// Verifies each page, and that together they form one complete log.
    fn of(pages: &'a [LogPageProof], anchor: &Anchor) -> Result<Self, FileError> {
        let (Some(first), Some(last)) = (pages.first(), pages.last()) else {
            return Err(FileError::Count(0));
        };
        let (mut entries, mut found) = (Vec::new(), LogHead::default());
        let mut block = None;
        for page in pages {
            if (&page.chaincode, &page.log, page.from) != (&first.chaincode, &first.log, found.length) {
                return Err(unfit("a page does not begin where the previous page ends"));
            }
            let proven = page.verify(anchor)?;
            for digest in proven.digests {
                found.append(digest);
            }
            entries.extend(page.log_entries());
            block = Some(proven.block);
        }
        if found.length < last.head.length {
            return Err(unfit("entries are missing at its end"));
        }
        if found != last.head {
            return Err(unfit("the entries do not match the last page's log head"));
        }
        if first.chaincode == COLLECTOR {
            let why = format!("chaincode {COLLECTOR} is what collectors run, and keeps no events");
            return Err(FileError::Nothing(why));
        }
        Ok(Self {
            chaincode: &first.chaincode,
            log: &first.log,
            entries,
            block: block.ok_or(FileError::Count(0))?,
        })
    }
}

fn checkpoint_claim(block: &FinalHeader) -> Value {
    json!({
        "height": block.header.height,
        "block": block.header.digest(),
        "block_time_nano": block.header.time_nano,
        "state_root": block.header.state_root,
        "endorsed_by": block.endorsed_by,
        "voters": block.voters,
    })
}

fn evidence_claim(guilt: &Equivocation) -> Value {
    json!({
        "guilty": guilt.member.to_string(),
        "what": guilt.what,
        "statements": [guilt.statements.0, guilt.statements.1],
    })
}

/// Converts a log entry to the JSON object that the query `getHistory` returns for it.
///
/// # Errors
/// The entry's value is not an event.
fn entry_value(entry: &LogEntry) -> Result<Value, String> {
    let event = Event::decode(&entry.value).map_err(|error| error.to_string())?;
    let place = &entry.provenance;
    Ok(json!({
        "tx_id": place.transaction,
        "height": place.height,
        "index": place.index,
        "position": entry.position,
        "type": event.kind.as_str(),
        "action": event.action,
        "actor_id": event.actor_id,
        "attributes": event.attributes,
        "scope": event.scope,
        "time": event.time,
        "time_nano": event.time_nano,
        "received_nano": event.received_nano,
        "block_time_nano": place.block_time_nano,
        "sequence": event.sequence,
        "observed": event.observation.as_str(),
        "facts": event.facts,
        "sender": place.sender.name,
        "actor": place.sender.actor,
        "role": place.sender.role.as_str(),
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_part_that_was_changed_is_named() {
        let claimed = json!({ "id": "x", "events": [{ "action": "start" }, { "action": "oom" }] });
        let proven = json!({ "id": "x", "events": [{ "action": "start" }, { "action": "die" }] });
        let error = compare(&claimed, &proven).unwrap_err().to_string();
        assert_eq!(
            error,
            "it claims that `events.1.action` is \"oom\", and proves that it is \"die\""
        );
        let more = json!({ "id": "x", "events": [], "note": null });
        assert!(
            compare(&more, &json!({ "id": "x", "events": [] })).is_err(),
            "a name that is there without a value"
        );
        assert!(compare(&proven, &proven).is_ok());
    }
}
