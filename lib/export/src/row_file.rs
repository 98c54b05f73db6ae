//! Writes rows as JSON lines, CSV or Parquet.

use crate::columns::{Column, ColumnType, FileFormat};
use crate::error::{ExportError, Result};
use e2l_text::{csv_header, csv_line, sanitise_json};
use parquet::basic::Compression;
use parquet::data_type::{
    BoolType, ByteArray, ByteArrayType, DataType, FixedLenByteArray, FixedLenByteArrayType, Int64Type,
};
use parquet::errors::{ParquetError, Result as ParquetResult};
use parquet::file::properties::WriterProperties;
use parquet::file::writer::{SerializedColumnWriter, SerializedFileWriter};
use parquet::schema::parser::parse_message_type;
use serde::Serializer;
use serde_json::Value;
use std::fs::File;
use std::io::{BufWriter, Write};
use std::sync::Arc;

/// The most rows in a Parquet row group, which is buffered in memory.
const GROUP: usize = 10_000;
/// A row group also ends when its rows take about this many bytes of memory. A typical event takes a few
/// thousand.
const GROUP_BYTES: usize = 256 << 20;
/// The [`weight`] of a value without its content.
const VALUE_WEIGHT: usize = 64;
/// The writer whose bytes every Parquet file has. A verifier writes the file again, so this is part of the format.
const CREATED_BY: &str = "parquet-rs version 60.2.0";

/// One value for each column.
type Row = Vec<Value>;

/// A file to which rows are added one by one.
pub struct RowFile<'a> {
    columns: &'a [Column],
    out: Out,
    /// The number of rows added so far.
    pub rows: u64,
}

enum Out {
    /// With the columns' positions in the order of their names.
    Jsonl(BufWriter<File>, Vec<usize>),
    Csv(BufWriter<File>),
    Parquet {
        writer: Box<SerializedFileWriter<File>>,
        waiting: Vec<Row>,
        /// The total [`weight`] of the buffered rows.
        bytes: usize,
    },
}

impl<'a> RowFile<'a> {
    /// Begins a table in `file`.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn new(file: File, format: FileFormat, columns: &'a [Column]) -> Result<Self> {
        let out = match format {
            FileFormat::Jsonl => {
                let mut order = Vec::from_iter(0..columns.len());
                order.sort_by_key(|place| columns[*place].name);
                Out::Jsonl(BufWriter::new(file), order)
            }
            FileFormat::Csv => {
                let mut out = BufWriter::new(file);
                out.write_all(csv_header(&names(columns)).as_bytes())?;
                Out::Csv(out)
            }
            FileFormat::Parquet => Out::Parquet {
                writer: Box::new(parquet_file(file, columns).map_err(unwritable)?),
                waiting: Vec::new(),
                bytes: 0,
            },
        };
        Ok(Self {
            columns,
            out,
            rows: 0,
        })
    }

    /// Adds a row, given as names and values. Columns without a field are null, and fields without a column are left out.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn push(&mut self, fields: impl IntoIterator<Item = (&'static str, Value)>) -> Result<()> {
        let (mut row, mut row_weight, mut next) = (vec![Value::Null; self.columns.len()], VALUE_WEIGHT, 0);
        for (name, value) in fields {
            row_weight += name.len() + weight(&value);
            // Most fields come in the order of the columns.
            if let Some(place) = (next..row.len())
                .chain(0..next)
                .find(|place| self.columns[*place].name == name)
            {
                (row[place], next) = (value, place + 1);
            }
        }
        self.rows += 1;
        match &mut self.out {
            Out::Jsonl(out, order) => {
                let fields = order
                    .iter()
                    .map(|place| (self.columns[*place].name, &row[*place]));
                let mut line = Vec::with_capacity(row_weight);
                let written = serde_json::Serializer::new(&mut line).collect_map(fields);
                written.map_err(std::io::Error::from)?;
                writeln!(
                    out,
                    "{}",
                    sanitise_json(str::from_utf8(&line).map_err(std::io::Error::other)?)
                )?;
            }
            Out::Csv(out) => out.write_all(csv_line(&Vec::from_iter(&row)).as_bytes())?,
            Out::Parquet {
                writer,
                waiting,
                bytes,
            } => {
                *bytes += row_weight;
                waiting.push(row);
                if waiting.len() >= GROUP || *bytes >= GROUP_BYTES {
                    *bytes = 0;
                    write_group(writer, self.columns, waiting).map_err(unwritable)?;
                }
            }
        }
        Ok(())
    }

    /// Writes the buffered rows, and syncs the file to disk.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn finish(self) -> Result<()> {
        match self.out {
            Out::Jsonl(out, _) | Out::Csv(out) => {
                let file = out.into_inner().map_err(|error| error.into_error())?;
                file.sync_all()?;
            }
            Out::Parquet {
                mut writer,
                mut waiting,
                ..
            } => {
                let finish = || {
                    write_group(&mut writer, self.columns, &mut waiting)?;
                    writer.into_inner()
                };
                finish().map_err(unwritable)?.sync_all()?;
            }
        }
        Ok(())
    }
}

/// Estimates a value's memory in bytes. The estimate is the same on every machine, because row group
/// boundaries affect the file's digest.
fn weight(value: &Value) -> usize {
    VALUE_WEIGHT
        + match value {
            Value::String(text) => text.len(),
            Value::Array(items) => items.iter().map(weight).sum(),
            Value::Object(fields) => fields
                .iter()
                .map(|(name, field)| name.len() + weight(field))
                .sum(),
            Value::Null | Value::Bool(_) | Value::Number(_) => 0,
        }
}

fn names(columns: &[Column]) -> Vec<&'static str> {
    columns.iter().map(|column| column.name).collect()
}

fn unwritable(error: ParquetError) -> ExportError {
    ExportError::unusable(
        format!("cannot write Parquet: {error}"),
        "check the room on the disk of --out",
    )
}

fn parquet_file(file: File, columns: &[Column]) -> ParquetResult<SerializedFileWriter<File>> {
    let columns = columns.iter().map(|column| {
        let name = column.name;
        match column.kind {
            ColumnType::Text => format!("optional byte_array {name} (string);"),
            ColumnType::Json => format!("optional byte_array {name} (json);"),
            ColumnType::Integer => format!("optional int64 {name};"),
            ColumnType::Flag => format!("optional boolean {name};"),
            ColumnType::Moment => format!("optional int64 {name} (timestamp(nanos,true));"),
            ColumnType::Decimal(scale) => {
                format!("optional fixed_len_byte_array(16) {name} (decimal(38,{scale}));")
            }
        }
    });
    let schema = format!("message row {{ {} }}", columns.collect::<String>());
    let properties = WriterProperties::builder()
        .set_compression(Compression::SNAPPY)
        .set_created_by(CREATED_BY.to_owned())
        .build();
    SerializedFileWriter::new(file, Arc::new(parse_message_type(&schema)?), Arc::new(properties))
}

/// Writes the buffered rows as one row group.
fn write_group(
    writer: &mut SerializedFileWriter<File>,
    columns: &[Column],
    waiting: &mut Vec<Row>,
) -> ParquetResult<()> {
    if waiting.is_empty() {
        return Ok(());
    }
    let mut group = writer.next_row_group()?;
    for column in columns {
        let missing = || ParquetError::General(format!("no column for {}", column.name));
        let mut next = group.next_column()?.ok_or_else(missing)?;
        let name = match column.kind {
            ColumnType::Moment => &format!("{}_nano", column.name),
            _ => column.name,
        };
        let place = columns
            .iter()
            .position(|one| one.name == name)
            .ok_or_else(missing)?;
        write_column(&mut next, column.kind, waiting.iter().map(|row| &row[place]))?;
        next.close()?;
    }
    group.close()?;
    waiting.clear();
    Ok(())
}

fn write_column<'a>(
    out: &mut SerializedColumnWriter<'_>,
    kind: ColumnType,
    values: impl Iterator<Item = &'a Value>,
) -> ParquetResult<()> {
    match kind {
        ColumnType::Text => {
            write_values::<ByteArrayType>(out, values.map(|value| value.as_str().map(ByteArray::from)))
        }
        ColumnType::Json => {
            let json = |value: &Value| serde_json::to_vec(value).ok().filter(|_| !value.is_null());
            write_values::<ByteArrayType>(out, values.map(|value| json(value).map(ByteArray::from)))
        }
        ColumnType::Integer | ColumnType::Moment => write_values::<Int64Type>(out, values.map(Value::as_i64)),
        ColumnType::Flag => write_values::<BoolType>(out, values.map(Value::as_bool)),
        ColumnType::Decimal(scale) => {
            let bytes = |value: &Value| Some(unscaled(value.as_str()?, scale)?.to_be_bytes().to_vec());
            write_values::<FixedLenByteArrayType>(
                out,
                values.map(|value| bytes(value).map(FixedLenByteArray::from)),
            )
        }
    }
}

/// Writes a column's values. Nulls appear only in Parquet's definition levels.
fn write_values<T: DataType>(
    out: &mut SerializedColumnWriter<'_>,
    values: impl Iterator<Item = Option<T::T>>,
) -> ParquetResult<()> {
    let mut levels = Vec::new();
    let values = Vec::from_iter(
        values
            .inspect(|value| levels.push(i16::from(value.is_some())))
            .flatten(),
    );
    out.typed::<T>().write_batch(&values, Some(&levels), None)?;
    Ok(())
}

/// Converts a decimal such as `12.5` to an integer in units of 10^-`scale`.
fn unscaled(text: &str, scale: u8) -> Option<i128> {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    let missing = usize::from(scale).checked_sub(fraction.len())?;
    let digits: i128 = [whole, fraction].concat().parse().ok()?;
    digits.checked_mul(10_i128.pow(missing as u32))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::columns::Table;
    use parquet::file::reader::{FileReader, SerializedFileReader};
    use serde_json::json;

    #[test]
    fn a_decimal_keeps_every_digit() {
        assert_eq!(unscaled("12.5", 9), Some(12_500_000_000));
        assert_eq!(unscaled("86400", 9), Some(86_400_000_000_000));
        assert_eq!(unscaled("0.000000000000000001", 18), Some(1));
        assert_eq!((unscaled("0.55", 1), unscaled("x", 9)), (None, None));
    }

    #[test]
    fn rows_are_in_parquet_as_they_were_given() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("x.parquet");
        let columns = Table::Runs.columns(1);
        let mut file = RowFile::new(File::create(&path).unwrap(), FileFormat::Parquet, &columns).unwrap();
        let count = GROUP + 1;
        for number in 0..count {
            let row = [
                ("container", json!(format!("c{number}"))),
                ("started_nano", json!(1_797_750_000_000_000_007_i64)),
                ("service", Value::Null),
                ("out_of_memory", json!(false)),
                ("exit_code", json!(3)),
                ("seconds", json!("1.000000001")),
            ];
            file.push(row).unwrap();
        }
        file.finish().unwrap();
        let reader = SerializedFileReader::new(File::open(&path).unwrap()).unwrap();
        assert_eq!(reader.metadata().num_row_groups(), 2);
        let rows: Vec<_> = reader
            .get_row_iter(None)
            .unwrap()
            .map(ParquetResult::unwrap)
            .collect();
        assert_eq!(rows.len(), count);
        let last = rows[count - 1].to_string();
        for part in [
            "container: \"c10000\"",
            "service: null",
            "exit_code: 3",
            "seconds: 1.000000001",
        ] {
            assert!(last.contains(part), "no {part} in {last}");
        }
    }
}
