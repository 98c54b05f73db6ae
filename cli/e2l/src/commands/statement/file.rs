//! The files that a statement is written to.

use crate::commands::billing::caller;
use crate::error::{CliError, CliResult};
use crate::files::replace::replace_file;
use crate::output::{csv_header, csv_row};
use crate::session::Session;
use e2l_billing::focus::{self, Status};
use e2l_billing::{Record, Statement, StatementFile};
use e2l_reader::{RecordingSource, Verifier};
use std::path::{Path, PathBuf};
use std::str::FromStr;

/// A client that keeps every proof that it receives, for the statement's file.
pub(super) type Source = RecordingSource<e2l_client::LedgerClient>;

/// Creates a verifier that keeps the proofs it receives. It knows only the genesis at first, like the person
/// who will verify the statement's file.
pub(super) fn reader(session: &Session) -> CliResult<Verifier<Source>> {
    let anchor = session.fresh_anchor();
    session.since_checkpoint(Verifier::new(
        RecordingSource::new(session.client().clone()),
        anchor,
    ))
}

/// The file that `--out` names for a statement. Its extension selects the format.
#[derive(Debug, Clone)]
pub enum OutFile {
    /// The statement with its proofs.
    Json(PathBuf),
    /// A bill: the invoice with its proofs.
    Html(PathBuf),
    /// The statement as rows in the FOCUS format.
    Csv(PathBuf),
}

impl FromStr for OutFile {
    type Err = &'static str;

    fn from_str(name: &str) -> Result<Self, Self::Err> {
        match Path::new(&name.to_ascii_lowercase())
            .extension()
            .and_then(|ending| ending.to_str())
        {
            Some("json") => Ok(Self::Json(name.into())),
            Some("html") => Ok(Self::Html(name.into())),
            Some("csv") => Ok(Self::Csv(name.into())),
            _ => Err("the name must end in .json, .html or .csv; for a PDF, print the .html page"),
        }
    }
}

impl OutFile {
    /// Writes a statement, with the proofs that `verifier` has kept while the statement was computed. Returns
    /// a message for the user.
    ///
    /// # Errors
    /// The file cannot be written, or the proofs are too large for a file.
    pub(super) async fn write(
        &self,
        session: &Session,
        verifier: &Verifier<Source>,
        (record, statement): (&Record, &Statement),
    ) -> CliResult<String> {
        let (path, bytes) = match self {
            Self::Json(path) => (
                path,
                write_json(&with_proofs(verifier, (record, statement)).await?, path)?,
            ),
            Self::Html(path) => {
                let html = with_proofs(verifier, (record, statement)).await?.to_html(record);
                replace_file(path, html.as_bytes())?;
                (path, html.len())
            }
            Self::Csv(path) => {
                let status = match record.state(statement.number) {
                    None => Status::Draft,
                    Some(state) if state.is_cancelled => Status::Cancelled,
                    Some(_) => Status::Issued,
                };
                let rows = focus::rows(statement, status, statement.issuer == caller(session));
                let rows = String::from_iter(rows.iter().map(|row| csv_row(&focus::COLUMNS, row)));
                replace_file(path, (csv_header(&focus::COLUMNS) + &rows).as_bytes())?;
                return Ok(format!("the statement is in {}", path.display()));
            }
        };
        Ok(format!(
            "{} has the statement with its proofs, {} KB: `e2l verify` checks it",
            path.display(),
            bytes / 1000
        ))
    }
}

/// Bundles a statement with all the proofs that it was computed from.
///
/// # Errors
/// The proofs are too large for a file, or no peer proves an agreement.
pub(super) async fn with_proofs(
    verifier: &Verifier<Source>,
    (record, statement): (&Record, &Statement),
) -> CliResult<StatementFile> {
    let mut receipts = Vec::new();
    for agreement in record.agreements(statement.number) {
        receipts.push(verifier.receipt(&agreement.transaction).await?.0);
    }
    let file = StatementFile::new(
        statement.clone(),
        &verifier.source().answers(verifier.anchor()),
        &receipts,
    );
    file.map_err(|bytes| {
        CliError::refused(
            format!("the proofs of this statement have {} MB, more than a file may have", bytes >> 20),
            "bill a shorter period, or omit --out: the customer checks it at its own peer with `e2l statement show`",
        )
    })
}

/// Writes a statement with its proofs as JSON. Returns the file's size in bytes.
///
/// # Errors
/// The file cannot be written.
pub(super) fn write_json(file: &StatementFile, path: &Path) -> CliResult<usize> {
    let json = serde_json::to_vec_pretty(file).map_err(|error| {
        CliError::usage(
            format!("cannot be written as JSON: {error}"),
            "report this as a defect",
        )
    })?;
    replace_file(path, &json)?;
    Ok(json.len())
}
