//! Statement files and bills (docs/spec/billing.md, "Files").
//!
//! A [`StatementFile`] holds a statement and the proven log pages that it was computed from. Verifying it
//! means running the same [`Biller`] on those pages, and comparing the result. A [`bill`] is that file
//! embedded in HTML.

mod bill;

use crate::biller::Biller;
use crate::error::BillingError;
use crate::reconcile::{Bill, Comparison, reconcile};
use crate::statement::Statement;
use crate::tariff::record::{Record, TariffMessage, TariffName};
use billing_terms::Message;
use e2l_ledger::proof::{Anchor, Receipt};
use e2l_ledger::{Canonical, Certificate, Header};
use e2l_reader::{Answers, Unproven, Verifier};
use e2l_usage::EVENTS_CONTRACT;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// Version of the file format.
const VERSION: u32 = 1;
/// Maximum size of the uncompressed proofs, in bytes: enough for about three million events.
const MAX_PROOFS: usize = 1 << 30;
/// Maximum size of the compressed proofs, in bytes. They are stored in hexadecimal, which doubles their size,
/// and `e2l verify` reads files of up to 256 MiB.
const MAX_PACKED: usize = 120 << 20;
/// The highest compression ratio that LZ4 can reach. A file that claims a higher ratio is refused before
/// memory is allocated. If this bound were lower, a member could get honest files refused by recording texts
/// that compress well.
const MAX_COMPRESSION_RATIO: usize = 255;

/// The `kind` field that marks a JSON file as a statement file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum StatementKind {
    /// The only value, written as `statement`.
    Statement,
}

/// A statement with the proofs from which anybody can recompute it, without a peer.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct StatementFile {
    kind: StatementKind,
    version: u32,
    /// The statement.
    pub statement: Statement,
    /// Another system's bill that was compared with the statement.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    bill: Option<Bill>,
    /// The receipt of each of the customer's agreements, in hexadecimal. A receipt contains the customer's
    /// signature.
    agreements: Vec<String>,
    /// The proven log pages: an encoded [`Answers`], compressed with LZ4, in hexadecimal.
    proofs: String,
}

/// The facts that a verified statement file proves.
#[derive(Debug, Clone)]
pub struct Verified {
    /// The message that issued the statement; `None` for a draft.
    pub issued: Option<TariffMessage>,
    /// The oldest block that any of the proofs refers to. The file shows the ledger up to this block.
    pub block: Header,
    /// The actors whose peers have endorsed `block`.
    pub signed_by: Vec<String>,
    /// The customer's agreements to the tariff, each with the certificate that has signed it.
    pub agreements: Vec<(TariffMessage, Certificate)>,
    /// How the attached bill of another system differs from the statement; `None` if no bill is attached.
    pub comparison: Option<Comparison>,
    /// The tariff's messages up to `block`.
    pub record: Record,
}

impl Verified {
    /// The sentence that explains the verdict "valid" to people.
    pub const VALID: &str = "every charge follows from the signed events and the agreed tariff";

    /// Returns the reasons why the customer should not simply pay the statement, although it has passed
    /// verification. Each reason is a clause that can follow "valid, but".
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

    /// Returns whether only the issuer's own peer has endorsed the ledger. The issuer could have forged such
    /// a ledger alone, so the statement is then not proven.
    pub fn rests_on_issuer(&self) -> bool {
        let issuer = &self.record.name.issuer;
        self.record.exchange.customer != *issuer && self.signed_by.iter().all(|actor| actor == issuer)
    }
}

/// Why a statement file or a bill fails verification.
#[derive(Debug, thiserror::Error)]
pub enum InvalidStatement {
    /// The file has a format version that this release cannot read.
    #[error("the file has version {0}, and this release reads version {VERSION}")]
    Version(u32),
    /// The statement in the file differs from the one that its proofs yield. The variant holds the recomputed
    /// statement.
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
        /// The text that this line should have.
        proven: String,
    },
    /// Any other failure, with its description.
    #[error("{0}")]
    Unproven(String),
}

impl StatementFile {
    /// Packs a statement with the proven log pages that it was computed from, `answers`. `agreements` are the
    /// receipts of [`Record::agreements`].
    ///
    /// # Errors
    /// The proofs are too large for a file. The error is their uncompressed size in bytes.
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

    /// Writes the bill: an HTML page that embeds this file. `record` must be the tariff record that the
    /// file's proofs contain.
    pub fn to_html(&self, record: &Record) -> String {
        // Serialising strings, numbers and lists cannot fail.
        let json = serde_json::to_string(self).unwrap_or_default();
        bill::write(&self.statement, &json, record)
    }

    /// Extracts the statement file from a bill; `None` if the text is not a bill. Verify the bill with
    /// [`verify_html`](Self::verify_html).
    ///
    /// # Errors
    /// The embedded JSON is malformed.
    pub fn from_html(html: &str) -> Option<Result<Self, serde_json::Error>> {
        bill::data_of(html).map(serde_json::from_str)
    }

    /// Verifies the file like [`verify`](Self::verify), and checks that `html` is exactly the bill that
    /// follows from the proofs.
    ///
    /// # Errors
    /// As for `verify`, and [`InvalidStatement::Page`] if the HTML was changed.
    pub async fn verify_html(&self, html: &str, anchor: Arc<Anchor>) -> Result<Verified, InvalidStatement> {
        let verified = self.verify(anchor).await?;
        match bill::difference(html, &self.to_html(&verified.record)) {
            None => Ok(verified),
            Some((shown, proven)) => Err(InvalidStatement::Page { shown, proven }),
        }
    }

    /// Returns whether a text is JSON with the `kind` of a statement file. The other fields are not checked.
    pub fn is_statement_file(text: &str) -> bool {
        #[derive(Deserialize)]
        struct Kind {
            #[serde(rename = "kind")]
            _kind: StatementKind,
        }
        serde_json::from_str::<Kind>(text).is_ok()
    }

    /// Decompresses the file's proven log pages; `None` if they are malformed or too large.
    pub fn answers(&self) -> Option<Answers> {
        let packed = hex::decode(&self.proofs).ok()?;
        let size = u32::from_le_bytes(*packed.first_chunk()?) as usize;
        is_readable(size, packed.len()).then_some(())?;
        Answers::read(&lz4_flex::decompress_size_prepended(&packed).ok()?)
    }

    /// Recomputes the statement from the file's proofs, without a peer. An attached bill is compared with the
    /// statement again.
    ///
    /// # Errors
    /// The proofs are invalid or incomplete, or they yield a different statement.
    pub async fn verify(&self, anchor: Arc<Anchor>) -> Result<Verified, InvalidStatement> {
        let shown = &self.statement;
        let wrong = |why: &str| InvalidStatement::Unproven(why.to_owned());
        if self.version != VERSION {
            return Err(InvalidStatement::Version(self.version));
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
        let failed = |error: BillingError<Unproven>| InvalidStatement::Unproven(error.to_string());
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

    /// Returns the certificate that has signed `agreement`, from the file's receipt at index `number`. `None`
    /// if that receipt does not prove the agreement.
    fn signer(&self, number: usize, agreement: &TariffMessage, anchor: &Anchor) -> Option<Certificate> {
        let receipt = Receipt::decode(&hex::decode(self.agreements.get(number)?).ok()?).ok()?;
        let proven = receipt.verify(anchor).ok()?;
        let message: Message = serde_json::from_slice(&proven.call?.argument).ok()?;
        let is_it = (proven.result.id, &proven.sender, &message.deed)
            == (agreement.transaction, &agreement.by, &agreement.deed);
        Certificate::parse(&receipt.certificate).ok().filter(|_| is_it)
    }
}

fn is_readable(proofs: usize, packed: usize) -> bool {
    proofs <= MAX_PROOFS && packed <= MAX_PACKED && proofs / MAX_COMPRESSION_RATIO <= packed
}

/// Recomputes a statement and checks that it equals `shown`. Returns the message that issued it; `None` for a
/// draft.
///
/// # Errors
/// The proofs are invalid or yield a different statement. Or the issuer has cancelled the statement, has
/// issued it too early, or has put a different one on the ledger.
pub async fn confirm<'r>(
    biller: &Biller<'_, Answers>,
    record: &'r Record,
    shown: &Statement,
) -> Result<Option<&'r TariffMessage>, InvalidStatement> {
    let computed = biller.check(record, shown).await;
    let computed = computed.map_err(|error| InvalidStatement::Unproven(error.to_string()))?;
    if computed != *shown {
        return Err(InvalidStatement::Other(Box::new(computed)));
    }
    let Some((issued, said)) = record.issued(shown.number) else {
        return Ok(None);
    };
    if let Some(cancelled) = record.cancelled(shown.number) {
        let why = format!(
            "{} has cancelled it, at height {}",
            cancelled.by, cancelled.height
        );
        return Err(InvalidStatement::Unproven(why));
    }
    if let Some(awaited) = record.unawaited_collector(&computed) {
        let why = format!("it was issued before {awaited} had reported up to its end");
        return Err(InvalidStatement::Unproven(why));
    }
    if Some(issued) != computed.issued().as_ref() {
        let why = "its issuer has put a different statement on the ledger";
        return Err(InvalidStatement::Unproven(why.to_owned()));
    }
    Ok(Some(said))
}
