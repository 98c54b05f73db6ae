//! `e2l customer import`.

use super::apply::{apply, check, editor, print};
use super::sheet::Sheet;
use crate::commands::tariff::some_of;
use crate::error::{CliError, CliResult};
use crate::files::csv;
use crate::output::{Style, quoted};
use crate::session::{Session, say_wrapped};
use std::collections::BTreeSet;
use std::path::Path;

pub(super) async fn run(session: &Session, path: &Path, dry_run: bool) -> CliResult<()> {
    let content = std::fs::read(path).map_err(|error| CliError::file("read", path, &error))?;
    let sheet = csv::records(content).and_then(|records| Sheet::of(&records));
    let Sheet {
        rows,
        mut faults,
        ignored,
    } = sheet.map_err(|why| {
        CliError::usage(
            format!("{}: {}", path.display(), quoted(why)),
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
        for (number, why) in &faults {
            say_wrapped(Style::Bad, &format!("row {number}: {}", quoted(why)));
        }
        return Err(CliError::refused(
            format!(
                "{} has bad rows ({}), so nothing was imported",
                path.display(),
                faults.len()
            ),
            "correct them, and import the file again",
        ));
    }
    // Send first, because a closed pipe ends the command with exit code 0.
    if !dry_run {
        apply(session, &mut editor).await?;
    }
    print(session, &editor.edits)?;
    let all = BTreeSet::from_iter(editor.edits.iter().map(|edit| &edit.customer)).len();
    let new = editor.edits.iter().filter(|edit| edit.is_new).count();
    if all > 0 {
        let end = if dry_run { "; nothing was sent" } else { "" };
        session.note(&format!("customers: {new} new, {} changed{end}", all - new));
    }
    Ok(())
}
