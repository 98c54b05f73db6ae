//! `e2l reconcile`: a bill of another system, compared with what the ledger gives.

use super::StatementName;
use super::file::write_file;
use super::issue::{file_of, reader};
use super::show::event_objects;
use crate::commands::billing::Wanted;
use crate::commands::events::moment;
use crate::commands::usage::month;
use crate::error::{CliError, CliResult};
use crate::output::{
    Cell, Column, Format, Listing, Style, Table, parse_moment, quoted, sanitise, short_id, stamp,
};
use crate::session::Session;
use crate::unix_now_nano;
use bytes::Bytes;
use e2l_billing::{
    BilledRow, Biller, Difference, Draft, Exact, Statement, Until, exact, parse_exact, reconcile, shortened,
};
use e2l_reader::{EVENTS_CONTRACT, Interval, rfc3339};
use parquet::basic::Repetition;
use parquet::errors::ParquetError;
use parquet::file::reader::{FileReader, SerializedFileReader};
use parquet::record::Field;
use parquet::schema::types::Type;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::io::Write;
use std::path::{Path, PathBuf};

/// What a bill says, with the columns of FOCUS that say it.
const COLUMNS: [(&str, &str); 8] = [
    ("container", "ResourceId"),
    ("line", "ChargeDescription"),
    ("started", "ChargePeriodStart"),
    ("ended", "ChargePeriodEnd"),
    ("quantity", "PricingQuantity"),
    ("price", "ListUnitPrice"),
    ("amount", "BilledCost"),
    ("currency", "BillingCurrency"),
];
/// How a Parquet file begins.
const PARQUET: &[u8] = b"PAR1";
/// A Parquet bill may take this many bytes of memory, or [`MOST_PACKED`] times its size. Any number of rows can share one large value.
const UNPACKED_BYTES: usize = 256 << 20;
const MOST_PACKED: usize = 200;
/// Decimals that people see.
const DECIMALS: u8 = 6;

/// What is compared.
#[derive(Debug, Clone, clap::Args)]
pub struct ReconcileArgs {
    /// The bill, as CSV or Parquet with a row for each run; one without a container is a correction
    #[arg(value_name = "BILL")]
    bill: PathBuf,
    #[command(flatten)]
    tariff: Wanted,
    /// Compare with this statement, as ISSUER/TARIFF/NUMBER [default: with the next one, which is not issued yet]
    #[arg(long, value_name = "STATEMENT", conflicts_with_all = ["tariff", "tariff_option", "month", "until"])]
    statement: Option<StatementName>,
    /// Of the next statement: up to the end of this month, such as 2026-11
    #[arg(long, value_name = "YEAR-MONTH", value_parser = month)]
    month: Option<i64>,
    /// Of the next statement: up to this moment, as for `e2l events`
    #[arg(long, value_name = "MOMENT", value_parser = moment, conflicts_with = "month")]
    until: Option<i64>,
    /// Which column says what [default: those of FOCUS: container=ResourceId, line=ChargeDescription, started=ChargePeriodStart,
    /// ended=ChargePeriodEnd, quantity=PricingQuantity, price=ListUnitPrice, amount=BilledCost, currency=BillingCurrency]
    #[arg(long, value_name = "WHAT=COLUMN", value_delimiter = ',', value_parser = column)]
    columns: Vec<(String, String)>,
    /// Write the bill, the statement and its proofs to this file: its receiver sees the same differences with `e2l verify`, without a peer
    #[arg(long, value_name = "FILE.json")]
    out: Option<PathBuf>,
}

fn column(text: &str) -> Result<(String, String), String> {
    let (what, column) = text
        .split_once('=')
        .ok_or("write WHAT=COLUMN, such as container=Resource")?;
    match COLUMNS.iter().any(|(known, _)| *known == what) {
        true => Ok((what.to_owned(), column.to_owned())),
        false => Err(format!(
            "`{what}` is not one of {}",
            COLUMNS.map(|(known, _)| known).join(", ")
        )),
    }
}

/// Runs the command.
///
/// # Errors
/// The bill cannot be read, or it differs.
pub async fn run(session: &Session, args: &ReconcileArgs) -> CliResult<()> {
    let (bill, currencies) = read(&args.bill, &args.columns)?;
    let name = match &args.statement {
        Some(statement) => statement.tariff.clone(),
        None => args.tariff.find(session).await?,
    };
    let verifier = reader(session)?;
    let biller = Biller::new(&verifier, EVENTS_CONTRACT, name);
    let record = biller.record().await?;
    let statement = match &args.statement {
        Some(statement) => biller.again(&record, statement.number).await?,
        None => {
            let draft = Draft {
                until: args.month.or(args.until).map_or(Until::Reported, Until::Moment),
                height: record.height,
                extras: Vec::new(),
            };
            biller.draft(&record, &draft).await?
        }
    };
    let awaited = record.not_waited_for(&statement);
    if let Some(awaited) = awaited.or_else(|| statement.awaited_at(unix_now_nano()).next()) {
        return Err(CliError::refused(
            format!(
                "{awaited} has not reported up to {} so far: what is missing would look like a difference",
                statement.until
            ),
            "wait for its next heartbeat, or leave --month and --until out",
        ));
    }
    if let Some(other) = currencies
        .iter()
        .find(|currency| !currency.eq_ignore_ascii_case(&statement.currency))
    {
        return Err(CliError::refused(
            format!(
                "{} has amounts in `{}`, but the tariff is in {}",
                args.bill.display(),
                quoted(other),
                statement.currency
            ),
            "ask for a bill in the tariff's currency",
        ));
    }
    let runs = biller.runs_of(&record, &statement).await?;
    let found = reconcile(&statement, &runs, &bill);
    if let Some(path) = &args.out {
        write_file(&file_of(&statement, &verifier)?.with_bill(bill.clone()), path)?;
        session.note(&format!(
            "{} has the differences with their proofs",
            path.display()
        ));
    }
    show(&found, &statement.currency, session.format())?;
    if record.cancelled(statement.number).is_some() {
        session.note("this statement was cancelled by its issuer");
    }
    if let Some(note) = extras_note(&statement) {
        session.note(&note);
    }
    if !found.is_empty() {
        let sum: Exact = found.iter().map(|one| &one.amount).sum();
        session.note(&format!(
            "too much in all: {} {}",
            shortened(&exact(&sum), DECIMALS),
            statement.currency
        ));
    }
    match found.len() {
        0 => {
            session.note(&format!(
                "{} rows agree with the ledger as of height {}",
                bill.len(),
                statement.height
            ));
            Ok(())
        }
        1 => Err(differs("1 difference", args)),
        count => Err(differs(&format!("{count} differences"), args)),
    }
}

/// Says how much of a statement no event backs. A bill that repeats these amounts has no difference.
fn extras_note(statement: &Statement) -> Option<String> {
    let amounts = statement
        .extras
        .iter()
        .filter_map(|extra| parse_exact(&extra.amount));
    let (sum, currency) = (
        exact(&amounts.reduce(|sum, amount| sum + amount)?),
        &statement.currency,
    );
    Some(format!(
        "the issuer has added {sum} {currency} that are NOT from the ledger, and were not checked: see `e2l statement show`"
    ))
}

fn differs(count: &str, args: &ReconcileArgs) -> CliError {
    let next = match &args.out {
        Some(path) => format!(
            "send {} to whoever wrote the bill: `e2l verify` shows the same",
            path.display()
        ),
        None => {
            "`--out FILE.json` writes the differences with their proofs, to send to the issuer of the bill"
                .to_owned()
        }
    };
    CliError::refused(
        format!("{} has {count} from what the ledger gives", args.bill.display()),
        next,
    )
}

/// Differences as objects, for programs.
pub fn objects(found: &[Difference], currency: &str) -> Vec<Value> {
    let object = |one: &Difference| {
        json!({
            "rows": one.rows, "what": one.what.as_str(), "container": one.container, "line": one.line,
            "amount": exact(&one.amount), "currency": currency, "explained": one.explained,
            "events": event_objects(&one.events),
        })
    };
    found.iter().map(object).collect()
}

/// Prints differences.
///
/// # Errors
/// Nobody reads the output.
pub fn show(found: &[Difference], currency: &str, format: Format) -> CliResult<()> {
    let mut table = Table::new([
        Column::new("ROW").right(),
        Column::new("WHAT"),
        Column::new("CONTAINER").shrink(12),
        Column::new("LINE").shrink(8),
        Column::new("TOO MUCH").right(),
    ]);
    for one in found {
        let rows: Vec<String> = one.rows.iter().map(u64::to_string).collect();
        let amount = exact(&one.amount);
        table.push(vec![
            rows.join(", ").into(),
            Cell::new(one.what.as_str(), Style::Bad),
            Cell::new(short_id(&one.container), Style::Accent),
            sanitise(&one.line).into(),
            format!("{} {currency}", shortened(&amount, DECIMALS)).into(),
        ]);
    }
    let listing = Listing {
        columns: &[
            "rows",
            "what",
            "container",
            "line",
            "amount",
            "currency",
            "explained",
            "events",
        ],
        items: &objects(found, currency),
        table,
    };
    listing.print(format)?;
    match format {
        Format::Table => found.iter().try_for_each(explain),
        _ => Ok(()),
    }
}

/// Prints the reason for a difference, and the events that show it.
fn explain(one: &Difference) -> CliResult<()> {
    let mut out = std::io::stdout().lock();
    let about = match (one.rows.first(), one.container.as_str()) {
        (Some(row), _) => format!("Row {row}"),
        (None, "") => one.line.clone(),
        (None, container) => format!("{}, {}", short_id(container), one.line),
    };
    writeln!(out, "\n{}: {}", sanitise(&about), sanitise(&one.explained))?;
    for event in &one.events {
        let (time, id) = (stamp(event.time_nano), event.transaction.to_string());
        writeln!(
            out,
            "  {time} UTC  {:<7}  transaction {}",
            event.action,
            short_id(&id)
        )?;
    }
    Ok(())
}

/// Reads a bill's rows, and the currencies that they name.
fn read(path: &Path, named: &[(String, String)]) -> CliResult<(Vec<BilledRow>, BTreeSet<String>)> {
    let content = std::fs::read(path).map_err(|error| CliError::file("read", path, &error))?;
    let wrong = |row: u64, why: String| {
        let place = if row == 0 {
            String::new()
        } else {
            format!(", row {row}")
        };
        CliError::usage(
            format!("{}{place}: {}", path.display(), quoted(why)),
            "a bill needs one row for each run; --columns says which column has what",
        )
    };
    let lines = match content.starts_with(PARQUET) {
        true => parquet_records(content, UNPACKED_BYTES).map_err(|error| wrong(0, error.to_string()))?,
        false => csv_records(&content).map_err(|error| wrong(0, error.to_string()))?,
    };
    let mut lines = lines.into_iter();
    let header = lines.next().unwrap_or_default();
    let mut places: BTreeMap<&str, usize> = BTreeMap::new();
    for (what, usual) in COLUMNS {
        let column = named
            .iter()
            .rfind(|(name, _)| name == what)
            .map_or(usual, |(_, column)| column);
        if let Some(place) = header.iter().position(|name| name == column) {
            // Another program may read the other column.
            if header
                .iter()
                .filter(|name| name.trim().eq_ignore_ascii_case(column.trim()))
                .count()
                > 1
            {
                return Err(wrong(0, format!("several columns are called `{column}`")));
            }
            places.insert(what, place);
        } else if ["container", "amount"].contains(&what) || column != usual {
            return Err(wrong(0, format!("there is no column `{column}` for the {what}")));
        }
    }
    let (mut rows, mut currencies) = (Vec::new(), BTreeSet::new());
    for (row, fields) in (1..).zip(lines) {
        let field = |what: &str| {
            let place = places.get(what)?;
            fields
                .get(*place)
                .map(String::as_str)
                .filter(|text| !text.is_empty())
        };
        let number = |what: &str| -> CliResult<Option<Exact>> {
            let read = |text: &str| {
                parse_exact(text).ok_or_else(|| wrong(row, format!("`{text}` is not a decimal number")))
            };
            field(what).map(read).transpose()
        };
        let moment = |what: &str| -> CliResult<Option<i64>> {
            let read = |text: &str| parse_moment(text, unix_now_nano()).map_err(|error| wrong(row, error));
            field(what).map(read).transpose()
        };
        let time = moment("started")?.zip(moment("ended")?);
        currencies.extend(field("currency").map(str::to_owned));
        rows.push(BilledRow {
            row,
            container: field("container").unwrap_or_default().to_owned(),
            line: field("line").map(str::to_owned),
            time: time.map(|(from, to)| Interval::new(from, to)),
            quantity: number("quantity")?,
            price: number("price")?,
            amount: number("amount")?.ok_or_else(|| wrong(row, "there is no amount".to_owned()))?,
        });
    }
    Ok((rows, currencies))
}

/// Rows of a Parquet file, after the names of its columns. They may take `allowed` bytes of memory, or more if the file is large.
fn parquet_records(content: Vec<u8>, allowed: usize) -> Result<Vec<Vec<String>>, ParquetError> {
    // The library panics on some damaged files. The user gets an error instead of a report of that panic.
    let report = std::panic::take_hook();
    std::panic::set_hook(Box::new(|_| {}));
    let rows = std::panic::catch_unwind(|| decode_parquet(content, allowed));
    std::panic::set_hook(report);
    rows.unwrap_or_else(|_| {
        Err(ParquetError::General(
            "the file is damaged: ask for a new copy".to_owned(),
        ))
    })
}

fn decode_parquet(content: Vec<u8>, allowed: usize) -> Result<Vec<Vec<String>>, ParquetError> {
    let mut room = allowed.max(content.len().saturating_mul(MOST_PACKED));
    let file = SerializedFileReader::new(Bytes::from(content))?;
    let root = file.metadata().file_metadata().schema_descr().root_schema();
    // Lists and maps are not read. No field of a bill is one, and a single one can unpack to any size.
    let columns = root.get_fields().iter();
    let columns = columns.filter(|column| {
        column.is_primitive() && column.get_basic_info().repetition() != Repetition::REPEATED
    });
    let mut rows = vec![columns.clone().map(|column| column.name().to_owned()).collect()];
    let projection = Type::group_type_builder(root.name()).with_fields(columns.cloned().collect());
    for row in file.get_row_iter(Some(projection.build()?))? {
        let row: Vec<String> = row?.get_column_iter().map(|(_, field)| text_of(field)).collect();
        let size = row.iter().fold(size_of::<BilledRow>(), |size, text| {
            size + size_of_val(text) + text.len()
        });
        room = room.checked_sub(size).ok_or_else(|| {
            ParquetError::General(format!(
                "it unpacks to more than {MOST_PACKED} times its size: ask for CSV"
            ))
        })?;
        rows.push(row);
    }
    Ok(rows)
}

/// A value as a CSV would have it.
fn text_of(field: &Field) -> String {
    match field {
        Field::Null => String::new(),
        Field::Str(text) => text.clone(),
        Field::TimestampMillis(milliseconds) => rfc3339(milliseconds.saturating_mul(1_000_000)),
        Field::TimestampMicros(microseconds) => rfc3339(microseconds.saturating_mul(1000)),
        Field::Double(number) => number.to_string(),
        Field::Float(number) => number.to_string(),
        other => other.to_string(),
    }
}

/// Rows of CSV. Each has as many fields as the first, or it is not read: nothing in a row may hide another.
fn csv_records(content: &[u8]) -> Result<Vec<Vec<String>>, csv::Error> {
    let content = content.strip_prefix(b"\xef\xbb\xbf").unwrap_or(content);
    let mut reader = csv::ReaderBuilder::new().has_headers(false).from_reader(content);
    let rows = reader.byte_records().map(|row| {
        let text = |field: &[u8]| String::from_utf8_lossy(field).into_owned();
        row.map(|row| row.iter().map(text).collect())
    });
    rows.collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use parquet::data_type::{ByteArray, ByteArrayType};
    use parquet::file::writer::SerializedFileWriter;
    use parquet::schema::parser::parse_message_type;

    /// A file whose only column has 2,000 equal values. A repeated column has them all in one row.
    fn packed(repetition: &str) -> Vec<u8> {
        let schema =
            parse_message_type(&format!("message bill {{ {repetition} binary text (UTF8); }}")).unwrap();
        let mut writer = SerializedFileWriter::new(Vec::new(), schema.into(), Default::default()).unwrap();
        let mut group = writer.next_row_group().unwrap();
        let mut column = group.next_column().unwrap().unwrap();
        let values = vec![ByteArray::from(vec![b'a'; 1000]); 2000];
        let repeats: Vec<i16> = (0..2000).map(|number| number.min(1)).collect();
        column
            .typed::<ByteArrayType>()
            .write_batch(&values, Some(&[1; 2000]), Some(&repeats))
            .unwrap();
        column.close().unwrap();
        group.close().unwrap();
        writer.into_inner().unwrap()
    }

    #[test]
    fn a_small_parquet_file_cannot_fill_the_memory() {
        assert!(parquet_records(packed("required"), 1 << 20).is_err());
        assert_eq!(parquet_records(packed("required"), 4 << 20).unwrap().len(), 2001);
        assert!(
            parquet_records(packed("repeated"), 4 << 20)
                .unwrap()
                .concat()
                .is_empty()
        );
    }

    #[test]
    fn a_parquet_file_that_makes_the_library_panic_is_called_damaged() {
        let file = packed("optional");
        let mut errors = (0..file.len()).rev().filter_map(|at| {
            let mut file = file.clone();
            file[at] ^= 1;
            parquet_records(file, 0).err()
        });
        assert!(errors.any(|error| error.to_string().contains("the file is damaged")));
    }

    #[test]
    fn csv_of_others_is_read_and_no_row_hides_another() {
        let rows = |text: &str| csv_records(text.as_bytes());
        let read = rows("\u{feff}a,\"b \"\"x\"\"\",c\r\n1,\"2,\n3\",\r\n\n4,5,6").unwrap();
        assert_eq!(
            read,
            [
                vec!["a", "b \"x\"", "c"],
                vec!["1", "2,\n3", ""],
                vec!["4", "5", "6"]
            ]
        );
        // A mark within a field is no quotation, and an old Mac's line end is one.
        let read = rows("a,b\n1,Disk 3.5\" included\r2,fee").unwrap();
        assert_eq!(read[1..], [["1", "Disk 3.5\" included"], ["2", "fee"]]);
        assert!(rows("a,b\n1,2,3").is_err(), "another number of fields");
    }
}
