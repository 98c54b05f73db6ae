//! Reads another system's bill, as spreadsheets and cloud providers write it. If a file is ambiguous, the
//! error names the option that decides.

mod numbers;
mod parquet;

use crate::error::{CliError, CliResult};
use crate::files::csv::{self, UNPACKED_BYTES};
use crate::output::{parse_moment, quoted};
use crate::unix_now_nano;
use e2l_billing::{Bill, BilledRow, Precision};
use e2l_usage::Interval;
use numbers::{DecimalMark, Number};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// Each field of a bill's row, with the name of its column in the FOCUS format.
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
/// Cell texts that mean "no value", in lower case.
const EMPTY: [&str; 8] = ["", "null", "none", "nan", "n/a", "#n/a", "-", "\\n"];

/// Options that describe the format of another system's bill.
#[derive(Debug, Clone, Default, clap::Args)]
pub struct FormatArgs {
    /// The column that has a field (container, line, started, ended, quantity, price, amount or currency);
    /// `WHAT=` ignores the field [default: the FOCUS column, or one named WHAT]
    #[arg(long, value_name = "WHAT=COLUMN", value_delimiter = ',', value_parser = column)]
    columns: Vec<(String, String)>,
    /// The bill's decimal mark [default: detected from its numbers]
    #[arg(long, value_enum, value_name = "MARK")]
    decimal: Option<DecimalMark>,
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

/// A parse error: the message, and the next step for the user.
type Unreadable = (String, &'static str);

/// Another system's bill, parsed from a file.
pub struct BillFile {
    /// The bill's rows and their precision.
    pub bill: Bill,
    /// The currency codes and signs that occur in the bill's cells.
    pub currencies: BTreeSet<String>,
}

impl BillFile {
    /// Reads a bill from a CSV or Parquet file.
    ///
    /// # Errors
    /// The file cannot be read, lacks a column, or has a cell that is malformed or ambiguous.
    pub fn read(path: &Path, format: &FormatArgs) -> CliResult<Self> {
        let content = std::fs::read(path).map_err(|error| CliError::file("read", path, &error))?;
        Self::parse(content, format)
            .map_err(|(why, next)| CliError::usage(format!("{}: {}", path.display(), quoted(why)), next))
    }

    fn parse(content: Vec<u8>, format: &FormatArgs) -> Result<Self, Unreadable> {
        let is_parquet = content.starts_with(b"PAR1");
        let records = match is_parquet {
            true => parquet::parquet_records(content, UNPACKED_BYTES).map_err(|error| error.to_string()),
            false => csv::records(content),
        };
        let records =
            records.map_err(|why| (why, "name a file in CSV or Parquet with a row of column names"))?;
        let (header, records) = records
            .split_first()
            .ok_or(("it is empty".to_owned(), "ask for a new copy"))?;
        let places = places(header, &format.columns)?;
        let rows = Vec::from_iter((2..).zip(records).map(|(number, cells)| Cells {
            number,
            cells,
            places: &places,
        }));
        let numbers = rows
            .iter()
            .flat_map(|row| ["quantity", "price", "amount"].map(|what| row.text(what)))
            .flatten();
        let mark = format.decimal.or(is_parquet.then_some(DecimalMark::Point));
        let mark = mark.map_or_else(|| DecimalMark::of(numbers), Ok);
        let mark = mark.map_err(|text| {
            (
                format!("`{text}` may have a decimal mark or a separator of thousands"),
                "add --decimal point or --decimal comma",
            )
        })?;
        let precision = Precision {
            amount: 0,
            quantity: 0,
            whole_seconds: true,
        };
        let mut file = Self {
            bill: Bill {
                rows: Vec::new(),
                precision,
            },
            currencies: BTreeSet::new(),
        };
        for row in rows
            .iter()
            .filter(|row| row.cells.iter().any(|cell| !cell.is_empty()))
        {
            file.push(row, mark)?;
        }
        Ok(file)
    }

    fn push(&mut self, row: &Cells<'_>, mark: DecimalMark) -> Result<(), Unreadable> {
        let (quantity, price) = (row.number("quantity", mark)?, row.number("price", mark)?);
        let amount = row.number("amount", mark)?.ok_or_else(|| {
            (
                format!("row {} has no amount", row.number),
                "correct it, or remove it",
            )
        })?;
        let time = row.moment("started")?.zip(row.moment("ended")?);
        let signs = [price.as_ref(), Some(&amount)]
            .into_iter()
            .flatten()
            .filter_map(|number| number.currency.clone());
        self.currencies
            .extend(signs.chain(row.text("currency").map(str::to_owned)));
        let precision = &mut self.bill.precision;
        precision.amount = precision.amount.max(amount.decimals);
        precision.quantity = precision
            .quantity
            .max(quantity.as_ref().map_or(0, |quantity| quantity.decimals));
        precision.whole_seconds &=
            time.is_none_or(|(from, to)| from % 1_000_000_000 == 0 && to % 1_000_000_000 == 0);
        self.bill.rows.push(BilledRow {
            row: row.number,
            container: row.text("container").unwrap_or_default().to_owned(),
            line: row.text("line").map(str::to_owned),
            time: time.map(|(from, to)| Interval::new(from, to)),
            quantity: quantity.map(|number| number.value),
            price: price.map(|number| number.value),
            amount: amount.value,
        });
        Ok(())
    }

    /// Returns a currency sign or code in the bill that cannot stand for the currency `code`, if there is
    /// one.
    pub fn other_currency(&self, code: &str) -> Option<&String> {
        self.currencies
            .iter()
            .find(|written| !numbers::is_currency(written, code))
    }
}

/// Finds the column index of each field. Column names are compared without case, spaces and punctuation.
fn places(
    header: &[String],
    named: &[(String, String)],
) -> Result<BTreeMap<&'static str, usize>, Unreadable> {
    let plain = |name: &str| {
        String::from_iter(
            name.chars()
                .filter(|one| one.is_alphanumeric())
                .flat_map(char::to_lowercase),
        )
    };
    let header = Vec::from_iter(header.iter().map(|name| plain(name)));
    let find = |is_it: &dyn Fn(&str) -> bool| {
        Vec::from_iter((0..header.len()).filter(|place| is_it(&header[*place])))
    };
    let (mut places, next) = (
        BTreeMap::new(),
        "name the column with --columns WHAT=COLUMN, such as amount=Total",
    );
    for (what, usual) in COLUMNS {
        let named = named
            .iter()
            .rfind(|(name, _)| name == what)
            .map(|(_, column)| column.as_str());
        let names = named.map_or(vec![usual, what], |named| vec![named]);
        let mut found = Vec::from_iter(
            names
                .iter()
                .filter(|name| !name.is_empty())
                .map(|wanted| find(&|name| name == plain(wanted))),
        );
        found.extend((named.is_none() && what == "currency").then(|| find(&|name| name.contains(what))));
        match found.iter().find(|found| !found.is_empty()).map(Vec::as_slice) {
            Some([place]) => drop(places.insert(what, *place)),
            Some(_) => return Err((format!("several columns could hold the {what}"), next)),
            None if what == "amount" || named.is_some_and(|name| !name.is_empty()) => {
                return Err((format!("there is no column `{}` for the {what}", names[0]), next));
            }
            None => {}
        }
    }
    Ok(places)
}

/// One row of a file.
struct Cells<'a> {
    /// The row's number, where the header is row 1.
    number: u64,
    cells: &'a [String],
    places: &'a BTreeMap<&'static str, usize>,
}

impl Cells<'_> {
    fn text(&self, what: &str) -> Option<&str> {
        let text = self.cells.get(*self.places.get(what)?)?.trim();
        (!EMPTY.iter().any(|empty| empty.eq_ignore_ascii_case(text))).then_some(text)
    }

    fn number(&self, what: &str, mark: DecimalMark) -> Result<Option<Number>, Unreadable> {
        let wrong = |text| {
            (
                format!("row {}: the {what} `{text}` is not a number", self.number),
                "correct it, or see --columns and --decimal",
            )
        };
        self.text(what)
            .map(|text| Number::parse(text, mark).ok_or_else(|| wrong(text)))
            .transpose()
    }

    fn moment(&self, what: &str) -> Result<Option<i64>, Unreadable> {
        let wrong = |text| {
            let why = format!(
                "row {}: `{text}` is not a time such as 2026-11-01 10:00:00",
                self.number
            );
            (
                why,
                "write the year first, or compare without times: --columns started=,ended=",
            )
        };
        self.text(what)
            .map(|text| parse_moment(text, unix_now_nano()).map_err(|_| wrong(text)))
            .transpose()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::Write;

    const PLAIN: &str = "ResourceId,PricingQuantity,ListUnitPrice,BilledCost\nwéb,1720,0.01,17.20\n";

    fn read(content: impl Into<Vec<u8>>) -> Result<BillFile, Unreadable> {
        BillFile::parse(content.into(), &FormatArgs::default())
    }

    #[test]
    fn separators_encodings_and_compression_change_nothing() {
        let german = "sep=;\r\nresource id;Quantity;Price;Amount\r\nwéb;1.720;1E-2;17,20 €\r\n;;;\r\n";
        let mut gzip = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
        gzip.write_all(PLAIN.as_bytes()).unwrap();
        let mut zip = zip::ZipWriter::new(std::io::Cursor::new(Vec::new()));
        zip.start_file("bill.csv", zip::write::SimpleFileOptions::default())
            .unwrap();
        zip.write_all(PLAIN.as_bytes()).unwrap();
        for content in [
            encoding_rs::WINDOWS_1252.encode(german).0.into_owned(),
            Vec::from_iter(
                format!("\u{feff}{}", PLAIN.replace(',', "\t"))
                    .encode_utf16()
                    .flat_map(u16::to_le_bytes),
            ),
            PLAIN
                .replace("1720", "\"1,720\"")
                .replace("17.20", "$17.20")
                .into_bytes(),
            gzip.finish().unwrap(),
            zip.finish().unwrap().into_inner(),
            zstd::encode_all(PLAIN.as_bytes(), 1).unwrap(),
        ] {
            assert_eq!(read(content).unwrap().bill, read(PLAIN).unwrap().bill);
        }
        assert_eq!(
            read(PLAIN.replace("0.01", "NULL")).unwrap().bill.rows[0].price,
            None
        );
    }

    #[test]
    fn a_currency_is_read_from_a_column_or_a_sign() {
        for content in [
            "container,amount,lineItem/CurrencyCode\nweb,1,USD",
            "container,amount\nweb,$1",
        ] {
            let file = read(content).unwrap();
            assert!(file.other_currency("EUR").is_some() && file.other_currency("USD").is_none());
        }
    }

    #[test]
    fn what_has_two_readings_needs_an_option() {
        for (content, option) in [
            ("container;amount\nweb;1,234", "--decimal"),
            ("container,amount,Amount\nweb,1,2", "--columns"),
            (
                "container,amount,started,ended\nweb,1,01/11/2026,02/11/2026",
                "started=,ended=",
            ),
        ] {
            assert!(read(content).err().unwrap().1.contains(option), "{content}");
        }
    }
}
