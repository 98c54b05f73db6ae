//! Reads a bill in Parquet as rows of text.

use crate::files::csv::MOST_PACKED;
use bytes::Bytes;
use e2l_billing::BilledRow;
use e2l_reader::rfc3339;
use parquet::basic::Repetition;
use parquet::errors::ParquetError;
use parquet::file::reader::{FileReader, SerializedFileReader};
use parquet::record::Field;
use parquet::schema::types::Type;

/// Returns all rows, beginning with the column names. They may take `allowed` bytes of memory, or
/// [`MOST_PACKED`] times the file's size if that is more.
pub fn parquet_records(content: Vec<u8>, allowed: usize) -> Result<Vec<Vec<String>>, ParquetError> {
    // The `parquet` crate panics on some damaged files. Silence and catch the panic, so that the user gets an
    // ordinary error.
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
    // Skip columns of lists and maps. No field of a bill has such a type, and a single such value can unpack
    // to any size.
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

/// Formats a Parquet value as the text of a CSV cell.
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
        let mut errors = (0..file.len() * 8).rev().filter_map(|bit| {
            let mut file = file.clone();
            file[bit / 8] ^= 1 << (bit % 8);
            parquet_records(file, 0).err()
        });
        assert!(errors.any(|error| error.to_string().contains("the file is damaged")));
    }
}
