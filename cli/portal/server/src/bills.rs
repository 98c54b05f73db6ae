//! Blocking operations on bills, shared by the page, the API and the mails.

use crate::backend::{BillFile, BillFormat, Origin, Reply, Wanted};
use crate::problem::{Code, Problem, Result};
use crate::state::Shared;
use axum::http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use axum::response::{IntoResponse, Response};
use e2l_billing::Record;
use e2l_billing::contract::is_text;
use e2l_query::BillSummary;
use serde::de::Error;
use serde::de::IntoDeserializer;
use serde::{Deserialize, Deserializer};
use utoipa::ToSchema;

/// A customer's objection to one line of a bill.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewDispute {
    /// The line's number.
    #[schema(minimum = 1, maximum = 100_000)]
    #[serde(deserialize_with = "integer")]
    pub line: u32,
    /// One line of at most 256 bytes. It stays off the ledger.
    #[schema(min_length = 1, max_length = 256)]
    pub reason: String,
}

/// Reads an integer as JSON Schema defines it, which includes `2.0`.
fn integer<'de, D: Deserializer<'de>>(deserializer: D) -> std::result::Result<u32, D::Error> {
    f64::deserialize(deserializer)?
        .to_string()
        .parse()
        .map_err(D::Error::custom)
}

/// Like [`integer`], or `null`.
pub fn optional_integer<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> std::result::Result<Option<u32>, D::Error> {
    let number = Option::<f64>::deserialize(deserializer)?;
    number
        .map(|number| integer(number.into_deserializer()))
        .transpose()
}

impl From<NewDispute> for Reply {
    fn from(NewDispute { line, reason }: NewDispute) -> Self {
        Self::Dispute { line, reason }
    }
}

/// Returns the name of a bill's file, as the month-end writes it, and its media type.
pub fn file_name(handle: &str, number: u32, wanted: Wanted) -> (String, &'static str) {
    let (extension, media_type) = match wanted.format {
        BillFormat::Html => ("html", "text/html; charset=utf-8"),
        BillFormat::Pdf => ("pdf", "application/pdf"),
        BillFormat::Xml => ("xml", "application/xml"),
    };
    let credit = String::from_iter(wanted.credit_note.map(|place| format!("-C{place}")));
    (format!("{handle}-{number}{credit}.{extension}"), media_type)
}

/// Returns the height that a backup must have before a bill leaves the portal. Its files name its credit notes.
pub fn last_height(summary: &BillSummary) -> u64 {
    summary
        .credit_notes
        .last()
        .map_or(summary.height, |note| note.height)
}

pub fn summary(record: &Record, number: u32) -> Result<BillSummary> {
    BillSummary::of(record, number).ok_or_else(|| Problem::not_found("bill"))
}

impl Shared {
    pub(crate) fn bill(&self, handle: &str, number: u32) -> Result<(Record, BillSummary)> {
        let record = self.record(handle)?;
        let summary = summary(&record, number)?;
        Ok((record, summary))
    }

    /// Like [`bill`](Self::bill), for one that leaves the portal. A restore must not lose it, so a backup must have it.
    pub(crate) fn released(&self, handle: &str, number: u32) -> Result<(Record, BillSummary)> {
        let (record, summary) = self.bill(handle, number)?;
        if last_height(&summary) > self.background.backed_up() {
            self.background.look_now();
            return Err(Problem::new(
                Code::NotBackedUp,
                "this bill is in no backup yet",
                "ask again in a minute",
            ));
        }
        Ok((record, summary))
    }

    /// Writes a bill for its customer.
    pub(crate) fn bill_file(&self, handle: &str, number: u32, wanted: Wanted) -> Result<BillFile> {
        let (record, _) = self.released(handle, number)?;
        if wanted
            .credit_note
            .is_some_and(|place| record.credit_note(number, place).is_err())
        {
            return Err(Problem::not_found("credit note"));
        }
        let file = self.backend.bill(handle, number, wanted)?;
        match file.is_private || wanted.format == BillFormat::Xml {
            true => Ok(file),
            false => Err(Problem::new(
                Code::NotPrivate,
                "this bill's proofs show other customers' containers",
                "print it from the bills' directory, and send that",
            )),
        }
    }

    pub(crate) fn download(&self, handle: &str, number: u32, wanted: Wanted) -> Result<Response> {
        let (name, media_type) = file_name(handle, number, wanted);
        let disposition = format!("attachment; filename=\"{name}\"");
        let headers = [(CONTENT_TYPE, media_type), (CONTENT_DISPOSITION, &disposition)];
        Ok((headers, self.bill_file(handle, number, wanted)?.bytes).into_response())
    }

    pub(crate) fn reply(
        &self,
        handle: &str,
        number: u32,
        reply: Reply,
        origin: Option<Origin>,
    ) -> Result<()> {
        self.bill(handle, number)?;
        if let Reply::Dispute { reason: text, .. } | Reply::Answer { text, .. } = &reply
            && !is_text(text)
        {
            return Err(Problem::new(
                Code::Refused,
                "a text is one line of 1 to 256 bytes",
                "shorten it, or remove its line breaks",
            ));
        }
        let sent = self.backend.reply(handle, number, reply, origin);
        self.changed(Some(handle));
        sent
    }
}
