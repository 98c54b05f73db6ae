//! A proof as a file: what it proves in words, and the bytes that prove it. Only the bytes count; the words must
//! be exactly what they prove.

mod entry_value;

use crate::{Endorsers, EventRecord, Place, lateness};
use e2l_ledger::event::logs::{Recording, recorded};
use e2l_ledger::event::{Event, Subject};
use e2l_ledger::proof::{
    Anchor, ConfigChange, Evidence, FinalHeader, FinalHeaderProof, Guilt, LogPageProof, ProofError, Receipt,
    VerifiedTransaction,
};
use e2l_ledger::{COLLECTOR, Canonical, DecodeError, Digest, LogEntry, LogHead};
use entry_value::entry_value;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// What a file proves.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ProofKind {
    /// That a transaction is on the ledger, and what became of it.
    Receipt,
    /// That a list of events is all that somebody has recorded of one container, service or collector.
    History,
    /// Who has recorded anything of a container or service; nobody, if it is not on the ledger.
    Recordings,
    /// That a member signed two statements that contradict each other.
    Evidence,
    /// That a block is final.
    Checkpoint,
}

/// The file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ProofFile {
    /// What it proves.
    pub kind: ProofKind,
    /// Version of this file's form.
    pub version: u32,
    /// Hash of the network's genesis.
    pub network: Digest,
    /// What is proven, in words.
    #[serde(deserialize_with = "crate::strict_json::value")]
    pub claim: Value,
    /// Canonical encodings, hexadecimal: one receipt, piece of evidence or final header, or the pages of a history.
    pub proofs: Vec<String>,
    /// Canonical encodings of the changes of the configuration since the genesis that they rest on, in order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub configurations: Vec<String>,
}

/// Why a file proves nothing.
#[derive(Debug, thiserror::Error)]
pub enum FileError {
    /// Not hexadecimal.
    #[error("its proof is not hexadecimal")]
    Hex,
    /// Not one proof where there must be one.
    #[error("it holds {0} proofs")]
    Count(usize),
    /// Not a proof.
    #[error(transparent)]
    Decode(#[from] DecodeError),
    /// A proof that does not hold.
    #[error(transparent)]
    Proof(#[from] ProofError),
    /// Pages that do not make one list.
    #[error("its pages do not make one whole list: {0}")]
    Pages(String),
    /// A list that nobody would ever have filled.
    #[error("it proves nothing: {0}")]
    Nothing(String),
    /// Words that are not what is proven.
    #[error(
        "it claims that `{}` is {}, and proves that it is {}",
        short(.field), short(.claimed), short(.proven)
    )]
    Claim {
        /// The first field that differs.
        field: String,
        /// What the file says.
        claimed: Value,
        /// What its proof says.
        proven: Value,
    },
    /// Another version.
    #[error("version {0} of proof files is unknown to this release")]
    Version(u32),
    /// Another network.
    #[error("it says it is from network {found}, the genesis is that of {expected}")]
    OtherNetwork {
        /// In the file.
        found: Digest,
        /// Of the genesis.
        expected: Digest,
    },
}

const VERSION: u32 = 1;
/// Most characters of a claim's part in an error.
const MAX_SHOWN: usize = 200;

/// The beginning of what a file says, where it is long.
fn short(what: &impl ToString) -> String {
    let text = what.to_string();
    match text.char_indices().nth(MAX_SHOWN) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text,
    }
}

impl ProofFile {
    /// The file of a receipt.
    pub fn of_receipt(network: Digest, receipt: &Receipt, proven: &VerifiedTransaction) -> Self {
        Self::new(ProofKind::Receipt, network, receipt_claim(proven), [receipt])
    }

    /// The file of a history.
    ///
    /// # Errors
    /// The pages are not a whole history.
    pub fn of_history(network: Digest, pages: &[LogPageProof], anchor: &Anchor) -> Result<Self, FileError> {
        let claim = history_claim(pages, anchor)?;
        Ok(Self::new(ProofKind::History, network, claim, pages))
    }

    /// The file of the list of those who have recorded an id.
    ///
    /// # Errors
    /// The pages are not such a list as a whole.
    pub fn of_recordings(
        network: Digest,
        pages: &[LogPageProof],
        anchor: &Anchor,
    ) -> Result<Self, FileError> {
        let claim = recordings_claim(pages, anchor)?;
        Ok(Self::new(ProofKind::Recordings, network, claim, pages))
    }

    /// The file of a piece of evidence.
    pub fn of_evidence(network: Digest, evidence: &Evidence, guilt: &Guilt) -> Self {
        Self::new(ProofKind::Evidence, network, evidence_claim(guilt), [evidence])
    }

    /// The file of a checkpoint.
    pub fn of_checkpoint(network: Digest, proof: &FinalHeaderProof, block: &FinalHeader) -> Self {
        Self::new(ProofKind::Checkpoint, network, checkpoint_claim(block), [proof])
    }

    /// Verifies that a header is final, and returns its checkpoint with the changes of the configuration that it rests on.
    ///
    /// # Errors
    /// The proof does not hold.
    pub fn of_final_header(proof: &FinalHeaderProof, anchor: &Anchor) -> Result<Self, FileError> {
        let block = proof.verify(anchor)?;
        Ok(Self::of_checkpoint(*anchor.network(), proof, &block).resting_on(anchor))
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

    /// The same, with the changes of the configuration that its proofs need, as far as they were proven to whoever has this anchor.
    pub fn resting_on(self, anchor: &Anchor) -> Self {
        let changes = anchor.changes_up_to(self.height(anchor).unwrap_or_default());
        Self {
            configurations: changes
                .iter()
                .map(|change| hex::encode(change.encode()))
                .collect(),
            ..self
        }
    }

    /// The height up to which a verifier must know the configurations.
    fn height(&self, anchor: &Anchor) -> Result<u64, FileError> {
        // A resume is certified under the configuration that begins above it.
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

    /// Checks that the file proves what it claims to whoever has the genesis of this anchor, and nothing else. Returns that
    /// genesis with the changes that the file rests on.
    ///
    /// # Errors
    /// The first check that fails.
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

    /// The events that the file shows, where it shows any. `anchor` is what [`ProofFile::verify`] returned.
    ///
    /// # Errors
    /// A proof does not hold.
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

    /// The only proof in the file.
    ///
    /// # Errors
    /// It is none of this kind, or there are others.
    pub fn only<P: Canonical>(&self) -> Result<P, FileError> {
        let mut all = self.all()?;
        match (all.pop(), all.len()) {
            (Some(proof), 0) => Ok(proof),
            _ => Err(FileError::Count(self.proofs.len())),
        }
    }
}

/// The event that a transaction brought, if it brought one.
fn event_of(proven: &VerifiedTransaction, anchor: &Anchor) -> Option<EventRecord> {
    let event = Event::decode(&proven.call.as_ref()?.argument).ok()?;
    let header = &proven.block.header;
    let place = Place {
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

/// The words must be those of the proof, no more and no fewer.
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

/// The first part in which two values differ, such as `events.3.action`; `None` only if they are equal.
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
    // One is longer, or they are no lists.
    part.or_else(|| Some((String::new(), claimed, proven)))
}

/// What a receipt proves, in words. Whom a refused statement names as its sender is not proven.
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

/// What a history proves, in words. Only that of a whole id is one, and an empty one only where somebody could have filled it.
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

/// What the list of those who have recorded an id proves, in words.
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

/// Adds as of which block it holds, and who says so.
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

/// All entries of a log, and the block as of which they are all.
struct WholeLog<'a> {
    chaincode: &'a str,
    log: &'a [u8],
    entries: Vec<LogEntry>,
    block: FinalHeader,
}

impl<'a> WholeLog<'a> {
    /// What the proofs of its pages prove together.
    fn of(pages: &'a [LogPageProof], anchor: &Anchor) -> Result<Self, FileError> {
        let (Some(first), Some(last)) = (pages.first(), pages.last()) else {
            return Err(FileError::Count(0));
        };
        let (mut entries, mut found) = (Vec::new(), LogHead::default());
        let mut block = None;
        for page in pages {
            if (&page.chaincode, &page.log, page.from) != (&first.chaincode, &first.log, found.length) {
                return Err(unfit("one does not go on where the one before ended"));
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
            return Err(unfit("they are not the entries of the last one's list"));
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

fn evidence_claim(guilt: &Guilt) -> Value {
    json!({
        "guilty": guilt.member.to_string(),
        "what": guilt.what,
        "statements": [guilt.statements.0, guilt.statements.1],
    })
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
