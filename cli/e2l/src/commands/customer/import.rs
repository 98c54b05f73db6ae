//! `e2l customer import`.

use super::apply::{apply, check, editor, print};
use super::sheet::Sheet;
use crate::commands::bad_rows;
use crate::commands::tariff::some_of;
use crate::error::{CliError, CliResult};
use crate::files::csv::Import;
use crate::output::quoted;
use crate::session::Session;
use e2l_customers::Edit;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// Imports the `content` of a CSV file called `name`. Returns what has changed, or else what is wrong with each bad row.
///
/// # Errors
/// It is no list of customers, or no peer answers.
pub async fn import(
    session: &Session,
    name: &str,
    content: Vec<u8>,
    dry_run: bool,
) -> CliResult<Result<Vec<Edit>, BTreeMap<usize, String>>> {
    let sheet = Sheet::read(&content[..]);
    let Sheet {
        rows,
        mut faults,
        ignored,
    } = sheet.map_err(|why| {
        CliError::usage(
            format!("{name}: {}", quoted(why)),
            "save it as CSV with the columns customer, plan, projects and from",
        )
    })?;
    if !ignored.is_empty() {
        session.warn(&quoted(format!(
            "these columns are not read: {}",
            ignored.join(", ")
        )));
    }
    let (mut editor, file) = (editor(session).await?, session.customers()?);
    let mut erased = BTreeSet::new();
    for row in &rows {
        erased.extend(file.is_erased(&row.handle)?.then_some(&row.handle));
    }
    if !erased.is_empty() {
        session.warn(&format!(
            "erased customers are passed over; delete their rows: {}",
            some_of(erased.iter().copied())
        ));
    }
    faults.extend(
        editor.import(
            rows.iter()
                .filter(|row| !erased.contains(&row.handle))
                .cloned()
                .collect(),
        ),
    );
    for (handle, why) in check(session, &editor.batch).await? {
        if let Some(row) = rows.iter().find(|row| row.handle == handle) {
            faults.entry(row.number).or_insert(why);
        }
    }
    if !faults.is_empty() {
        return Ok(Err(faults));
    }
    if !dry_run {
        apply(session, &mut editor).await?;
    }
    Ok(Ok(editor.edits))
}

pub(super) async fn run(session: &Session, path: &Path, dry_run: bool) -> CliResult<()> {
    let content =
        e2l_input::read(path, Import::LIMITS.bytes).map_err(|error| CliError::file("read", path, &error))?;
    let name = path.display().to_string();
    let edits = import(session, &name, content, dry_run)
        .await?
        .map_err(|faults| {
            bad_rows::print(&faults);
            CliError::refused(
                format!("{name} has bad rows ({}), so nothing was imported", faults.len()),
                "correct them, and import the file again",
            )
        })?;
    print(session, &edits)?;
    let all = BTreeSet::from_iter(edits.iter().map(|edit| &edit.customer)).len();
    let new = edits.iter().filter(|edit| edit.is_new).count();
    if all > 0 {
        let end = if dry_run { "; nothing was sent" } else { "" };
        session.note(&format!("customers: {new} new, {} changed{end}", all - new));
    }
    Ok(())
}
