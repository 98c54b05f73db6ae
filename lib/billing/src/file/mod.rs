//! Statement files and bills (docs/spec/billing.md, "Files").
//!
//! A [`StatementFile`] holds a statement and the proven log pages that it was computed from. A bill is that
//! file embedded in an HTML page. Each version of the file has its own page: [`v1`], and [`bill`] for the
//! newest.

mod bill;
mod html;
mod v1;

pub use html::difference;

use crate::reconcile::Bill;
use crate::statement::{RULES, Statement};
use crate::tariff::record::Record;
use e2l_ledger::Canonical;
use e2l_ledger::proof::Receipt;
use e2l_reader::{Answers, strict_json};
use serde::{Deserialize, Serialize};

/// Version of new files. All earlier versions are read too.
const VERSION: u32 = 2;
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
enum StatementKind {
    /// The only value, written as `statement`.
    Statement,
}

/// A statement with the proofs from which anybody can recompute it, without a peer.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct StatementFile {
    kind: StatementKind,
    /// The version of the file format.
    pub version: u32,
    /// The statement.
    pub statement: Statement,
    /// Another system's bill that was compared with the statement.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bill: Option<Bill>,
    /// The receipt of each of the customer's agreements, in hexadecimal. A receipt contains the customer's
    /// signature.
    agreements: Vec<String>,
    /// The proven log pages: an encoded [`Answers`], compressed with LZ4, in hexadecimal.
    proofs: String,
}

/// Why a text is no statement file that this release can read.
#[derive(Debug, thiserror::Error)]
pub enum UnreadableFile {
    /// The file has a format version that this release does not know.
    #[error("the file has version {0}, and the newest that this release reads is {VERSION}")]
    Version(u32),
    /// The file is damaged or incomplete.
    #[error("{0}")]
    Malformed(String),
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

    /// Parses a bill, or a statement file in JSON. Returns `None` if the text is another kind of file.
    ///
    /// # Errors
    /// The file has an unknown version, or is malformed.
    pub fn parse(text: &str) -> Result<Option<Self>, UnreadableFile> {
        #[derive(Deserialize)]
        struct Head {
            #[serde(rename = "kind")]
            _kind: StatementKind,
            version: Option<u32>,
        }
        let json = match Self::is_html(text) {
            true => html::data_of(text)
                .ok_or_else(|| UnreadableFile::Malformed("it carries no proofs".to_owned()))?,
            false => text,
        };
        // Check the version first: a later version may have unknown fields, which would give a misleading
        // error.
        match serde_json::from_str(json) {
            Ok(Head {
                version: Some(version),
                ..
            }) if !(1..=VERSION).contains(&version) => {
                return Err(UnreadableFile::Version(version));
            }
            Err(_) if !Self::is_html(text) => return Ok(None),
            _ => {}
        }
        let file: Self =
            strict_json::read(json).map_err(|error| UnreadableFile::Malformed(error.to_string()))?;
        // The page of version 1 would hide what only later rules say.
        match (file.version, file.statement.rules) {
            (1, 2..=RULES) => Err(UnreadableFile::Malformed(
                "its statement is newer than its version".to_owned(),
            )),
            _ => Ok(Some(file)),
        }
    }

    /// Returns whether a text is HTML, and so can only be a bill.
    pub fn is_html(text: &str) -> bool {
        text.trim_start_matches('\u{feff}').trim_start().starts_with('<')
    }

    /// Writes the bill: an HTML page that embeds this file. `record` must be the tariff record that the
    /// file's proofs contain, and `revised_total` the lower total that they give, if any.
    pub fn to_html(&self, record: &Record, revised_total: Option<&str>) -> String {
        let page = match self.version {
            1 => v1::page(&self.statement, record),
            _ => bill::page(&self.statement, record, revised_total),
        };
        // Serialising strings, numbers and lists cannot fail.
        html::write(&page, &serde_json::to_string(self).unwrap_or_default())
    }

    /// Decodes the receipts of the customer's agreements; `None` if one is malformed.
    pub fn agreements(&self) -> Option<Vec<Receipt>> {
        let decode = |text: &String| Receipt::decode(&hex::decode(text).ok()?).ok();
        self.agreements.iter().map(decode).collect()
    }

    /// Decompresses the file's proven log pages; `None` if they are malformed or too large.
    pub fn answers(&self) -> Option<Answers> {
        let packed = hex::decode(&self.proofs).ok()?;
        let size = u32::from_le_bytes(*packed.first_chunk()?) as usize;
        is_readable(size, packed.len()).then_some(())?;
        Answers::read(&lz4_flex::decompress_size_prepended(&packed).ok()?)
    }
}

fn is_readable(proofs: usize, packed: usize) -> bool {
    proofs <= MAX_PROOFS && packed <= MAX_PACKED && proofs / MAX_COMPRESSION_RATIO <= packed
}
