//! A statement in a file, with all proofs that it rests on.

use crate::{Bill, Biller, BillingError, Comparison, Record, Said, Statement, TariffName, bill, reconcile};
use billing_terms::Message;
use e2l_ledger::proof::{Anchor, Receipt};
use e2l_ledger::{Canonical, Certificate, Header};
use e2l_reader::{Answers, Unproven, Verifier};
use e2l_usage::EVENTS_CONTRACT;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// Version of the form.
const VERSION: u32 = 1;
/// Largest size of the proofs, uncompressed, bytes: enough for about three million events.
const MAX_PROOFS: usize = 1 << 30;
/// Largest size of the compressed proofs, bytes. They take twice as much in the file, and `e2l verify` reads 256 MiB.
const MAX_PACKED: usize = 120 << 20;
/// No LZ4 block unpacks to more than this many times its size. A file that claims more is refused before memory is taken. A lower bound
/// would let a member make statement files impossible, by recording texts that compress well.
const MOST_PACKED: usize = 255;

/// Says that a file is a statement.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum StatementKind {
    /// It is.
    Statement,
}

/// See the module.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct StatementFile {
    kind: StatementKind,
    version: u32,
    /// The statement.
    pub statement: Statement,
    /// Another system's bill that was compared with it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    bill: Option<Bill>,
    /// The receipt of each of the customer's agreements, in hexadecimal digits. It has the customer's signature.
    agreements: Vec<String>,
    /// Pages of the ledger's lists, compressed, in hexadecimal digits.
    proofs: String,
}

/// What a file proves.
#[derive(Debug, Clone)]
pub struct Verified {
    /// Who has issued the statement, and when; `None` for a draft.
    pub issued: Option<Said>,
    /// The oldest block that the proofs rest on. The file shows the ledger up to it.
    pub block: Header,
    /// The actors whose peers have signed that block.
    pub signed_by: Vec<String>,
    /// The customer's agreements to the tariff, each with the certificate that has signed it.
    pub agreements: Vec<(Said, Certificate)>,
    /// In what the bill that the file brings differs from the ledger; `None` if it brings none.
    pub comparison: Option<Comparison>,
    /// The tariff's record up to that block.
    pub record: Record,
}

impl Verified {
    /// What a valid statement is, for people.
    pub const VALID: &str = "every charge follows from the signed events and the agreed tariff";

    /// The reasons not to pay the verified statement as it is, each a clause that can follow "but".
    pub fn reservations(&self, statement: &Statement) -> Vec<String> {
        let all = [
            self.issued
                .is_none()
                .then(|| "it is a DRAFT that nobody has issued".to_owned()),
            (statement.issuer == statement.customer).then(|| {
                format!(
                    "NO CUSTOMER has agreed to its tariff: {} bills itself",
                    statement.issuer
                )
            }),
            (!statement.contradictions.is_empty()).then(|| "CONTRADICTED by a witness".to_owned()),
            statement
                .added_charges()
                .map(|sum| format!("{sum} before tax are NOT PROVEN: its issuer has added them")),
        ];
        all.into_iter().flatten().collect()
    }

    /// Whether only the issuer's own peer has signed the ledger. One actor can make up such a ledger, so the statement is not proven.
    pub fn rests_on_issuer(&self) -> bool {
        let issuer = &self.record.name.issuer;
        self.record.exchange.customer != *issuer && self.signed_by.iter().all(|actor| actor == issuer)
    }
}

/// Why a statement in a file is not to be believed.
#[derive(Debug, thiserror::Error)]
pub enum NotValid {
    /// The file is of another release.
    #[error("the file has version {0}, and this release reads version {VERSION}")]
    Version(u32),
    /// The statement in the file differs from this one, which follows from the proofs.
    #[error("its data were changed: they do not follow from its proofs")]
    Other(Box<Statement>),
    /// The visible page of a bill differs from the one that follows from its proofs.
    #[error("its page was changed{}", match (shown.as_str(), proven.as_str()) {
        _ if shown == proven => String::new(),
        (_, "") => format!(": “{shown}” was added"),
        ("", _) => format!(": “{proven}” is missing"),
        _ => format!(": it shows “{shown}” in place of “{proven}”"),
    })]
    Page {
        /// The text of the first line that differs.
        shown: String,
        /// The text that belongs there.
        proven: String,
    },
    /// Anything else.
    #[error("{0}")]
    Unproven(String),
}

impl StatementFile {
    /// A statement that was computed from these answers. `agreements` are the receipts of [`Record::agreements`].
    ///
    /// # Errors
    /// The proofs are too large for a file. The error is their size, bytes.
    pub fn new(statement: Statement, answers: &Answers, agreements: &[Receipt]) -> Result<Self, usize> {
        let proofs = answers.write();
        let packed = lz4_flex::compress_prepend_size(&proofs);
        if !is_readable(proofs.len(), packed.len()) {
            return Err(proofs.len());
        }
        Ok(Self {
            kind: StatementKind::Statement,
            version: VERSION,
            statement,
            bill: None,
            agreements: agreements
                .iter()
                .map(|receipt| hex::encode(receipt.encode()))
                .collect(),
            proofs: hex::encode(packed),
        })
    }

    /// Attaches another system's bill for comparison.
    pub fn with_bill(self, bill: Bill) -> Self {
        let bill = Some(bill);
        Self { bill, ..self }
    }

    /// Writes it as a bill: an HTML page that carries the file. `record` must be the one that its proofs have.
    pub fn to_html(&self, record: &Record) -> String {
        bill::write(self, record)
    }

    /// Reads the file that a bill carries; `None` if the text is no bill. Check the bill with [`verify_html`](Self::verify_html).
    ///
    /// # Errors
    /// The bill's data are malformed.
    pub fn from_html(html: &str) -> Option<Result<Self, serde_json::Error>> {
        bill::data_of(html).map(serde_json::from_str)
    }

    /// Like [`verify`](Self::verify), and checks that `html` is exactly the bill that follows from the proofs.
    ///
    /// # Errors
    /// As for `verify`; the page was changed.
    pub async fn verify_html(&self, html: &str, anchor: Arc<Anchor>) -> Result<Verified, NotValid> {
        let verified = self.verify(anchor).await?;
        match bill::difference(html, &self.to_html(&verified.record)) {
            None => Ok(verified),
            Some((shown, proven)) => Err(NotValid::Page { shown, proven }),
        }
    }

    /// Whether a text is such a file, whatever is in it.
    pub fn is_one(text: &str) -> bool {
        #[derive(Deserialize)]
        struct Kind {
            #[serde(rename = "kind")]
            _kind: StatementKind,
        }
        serde_json::from_str::<Kind>(text).is_ok()
    }

    /// The pages of lists that it rests on, each with its proof; `None` if they cannot be read.
    pub fn answers(&self) -> Option<Answers> {
        let packed = hex::decode(&self.proofs).ok()?;
        let size = u32::from_le_bytes(*packed.first_chunk()?) as usize;
        is_readable(size, packed.len()).then_some(())?;
        Answers::read(&lz4_flex::decompress_size_prepended(&packed).ok()?)
    }

    /// Computes the statement anew from the proofs, with no peer, and compares the bill with it again if there is one.
    ///
    /// # Errors
    /// The ledger gives another statement, or the file does not prove what it gives.
    pub async fn verify(&self, anchor: Arc<Anchor>) -> Result<Verified, NotValid> {
        let shown = &self.statement;
        let wrong = |why: &str| NotValid::Unproven(why.to_owned());
        if self.version != VERSION {
            return Err(NotValid::Version(self.version));
        }
        if shown.network != *anchor.network() {
            return Err(wrong("it is of another network than the genesis"));
        }
        let answers = self.answers();
        let answers = answers.ok_or_else(|| wrong("its proofs cannot be read"))?;
        let verifier = Verifier::new(answers, anchor);
        let name = TariffName {
            issuer: shown.issuer.clone(),
            name: shown.tariff.clone(),
        };
        let biller = Biller::new(&verifier, EVENTS_CONTRACT, name);
        let failed = |error: BillingError<Unproven>| NotValid::Unproven(error.to_string());
        let record = biller.record().await.map_err(failed)?;
        let issued = confirm(&biller, &record, shown).await?.cloned();
        let comparison = match &self.bill {
            Some(bill) => {
                let runs = biller.runs_of(&record, shown).await.map_err(failed)?;
                Some(reconcile(shown, &runs, bill))
            }
            None => None,
        };
        let anchor = verifier.anchor();
        let oldest = verifier
            .oldest_answer()
            .and_then(|proof| proof.verify(anchor).ok());
        let oldest = oldest.ok_or_else(|| wrong("it proves no block"))?;
        let agreements = record
            .agreements(shown.number)
            .enumerate()
            .map(|(at, said)| Some((said.clone(), self.signer(at, said, anchor)?)))
            .collect::<Option<_>>();
        Ok(Verified {
            issued,
            block: oldest.header,
            signed_by: oldest.endorsed_by,
            agreements: agreements.ok_or_else(|| wrong("it lacks the customer's signature of the tariff"))?,
            comparison,
            record,
        })
    }

    /// The certificate that has signed an agreement, by the agreement's number from 0. `None` if the file does not prove that.
    fn signer(&self, number: usize, agreement: &Said, anchor: &Anchor) -> Option<Certificate> {
        let receipt = Receipt::decode(&hex::decode(self.agreements.get(number)?).ok()?).ok()?;
        let proven = receipt.verify(anchor).ok()?;
        let message: Message = serde_json::from_slice(&proven.call?.argument).ok()?;
        let is_it = (proven.result.id, &proven.sender, &message.deed)
            == (agreement.transaction, &agreement.by, &agreement.deed);
        Certificate::parse(&receipt.certificate).ok().filter(|_| is_it)
    }
}

fn is_readable(proofs: usize, packed: usize) -> bool {
    proofs <= MAX_PROOFS && packed <= MAX_PACKED && proofs / MOST_PACKED <= packed
}

/// Computes a statement anew and compares. Returns who has issued it, and when; `None` for a draft.
///
/// # Errors
/// The ledger gives another statement, does not prove what it gives, or its issuer has put something else on the ledger.
pub async fn confirm<'r>(
    biller: &Biller<'_, Answers>,
    record: &'r Record,
    shown: &Statement,
) -> Result<Option<&'r Said>, NotValid> {
    let computed = biller.check(record, shown).await;
    let computed = computed.map_err(|error| NotValid::Unproven(error.to_string()))?;
    if computed != *shown {
        return Err(NotValid::Other(Box::new(computed)));
    }
    let Some((issued, said)) = record.issued(shown.number) else {
        return Ok(None);
    };
    if let Some(cancelled) = record.cancelled(shown.number) {
        let why = format!(
            "{} has cancelled it, at height {}",
            cancelled.by, cancelled.height
        );
        return Err(NotValid::Unproven(why));
    }
    if let Some(awaited) = record.not_waited_for(&computed) {
        let why = format!("it was issued before {awaited} had reported up to its end");
        return Err(NotValid::Unproven(why));
    }
    if Some(issued) != computed.issued().as_ref() {
        let why = "its issuer has put something else on the ledger";
        return Err(NotValid::Unproven(why.to_owned()));
    }
    Ok(Some(said))
}
