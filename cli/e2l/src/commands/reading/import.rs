//! `e2l customer reading import`.

use super::{record, show};
use crate::commands::bad_rows;
use crate::error::{CliError, CliResult};
use crate::files::csv::Import;
use crate::output::quoted;
use crate::session::Session;
use crate::unix_now_nano;
use e2l_portal::NewReading;
use std::path::Path;

pub async fn run(session: &Session, path: &Path) -> CliResult<()> {
    let (name, content) = match path == Path::new("-") {
        true => (
            "standard input".to_owned(),
            e2l_input::read_from(std::io::stdin(), Import::LIMITS.bytes),
        ),
        false => (
            path.display().to_string(),
            e2l_input::read(path, Import::LIMITS.bytes),
        ),
    };
    let content = content.map_err(|error| CliError::file("read", path, &error))?;
    let rows = rows(&content).map_err(|error| error.within(&name))?;
    let done = record(session, rows, unix_now_nano()).await?.map_err(|faults| {
        bad_rows::print(&faults);
        CliError::refused(
            format!("{name} has bad rows ({}), so nothing was recorded", faults.len()),
            "correct them, and import it again",
        )
    })?;
    show::imported(session, &done)
}

/// Returns a file's readings, each with its row's number.
fn rows(content: &[u8]) -> CliResult<Vec<(usize, NewReading)>> {
    let malformed = |why: String| {
        let next = "save it as CSV with the columns project, name and value, and optionally resource, kind, time and holds";
        CliError::usage(quoted(why), next)
    };
    let import = Import::read(
        content,
        &["project", "name", "value"],
        &["resource", "kind", "time", "holds"],
    );
    let import = import.map_err(malformed)?;
    // Passing over `timestamp` or `unit` would record wrong readings, which cannot be taken back.
    if let Some(title) = import.ignored.first() {
        return Err(malformed(format!("its column `{title}` is unknown")));
    }
    let rows = import.rows.into_iter().map(|row| {
        let cell = |name| row.cell(name).filter(|text| !text.is_empty()).map(str::to_owned);
        let reading = NewReading {
            project: cell("project").unwrap_or_default(),
            name: cell("name").unwrap_or_default(),
            value: cell("value").unwrap_or_default(),
            resource: cell("resource"),
            kind: cell("kind"),
            time: cell("time"),
            holds: cell("holds"),
        };
        (row.number, reading)
    });
    Ok(rows.collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_spreadsheets_file_gives_the_rows_of_a_clean_one() {
        let clean = rows("project,name,value,resource\nshop,volume,2GB,bücher\n".as_bytes()).unwrap();
        let saved = b"Resource;Project; Name ;Value;Kind;\r\nb\xfccher;shop ;volume;2GB;;\r\n;;;;;\r\n";
        assert_eq!(rows(saved).unwrap(), clean);
        assert_eq!(clean[0].1.resource.as_deref(), Some("bücher"));
    }

    #[test]
    fn an_unknown_column_is_refused() {
        let error = rows(b"project,name,value,Unit\n").unwrap_err();
        assert_eq!(error.to_string(), "its column `Unit` is unknown");
    }
}
