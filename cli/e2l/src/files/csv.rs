//! Reads CSV as other programs save it, and detects its compression, encoding and separator.

use encoding_rs::{Encoding, UTF_8, WINDOWS_1252};
use std::io::{Cursor, Read};

/// A compressed file may unpack to this many bytes, or to [`MOST_PACKED`] times its size if that is more.
pub const UNPACKED_BYTES: usize = 256 << 20;
pub const MOST_PACKED: usize = 200;

/// Returns all rows, beginning with the header. Each must have as many cells as the header, so that a
/// malformed row cannot hide another.
///
/// # Errors
/// The file is damaged, too large, or not CSV.
pub fn records(content: Vec<u8>) -> Result<Vec<Vec<String>>, String> {
    let content = unpacked(content).map_err(|error| error.to_string())?;
    // Without a byte order mark, assume that text other than UTF-8 comes from a spreadsheet on Windows.
    let usual: &Encoding = if std::str::from_utf8(&content).is_ok() {
        UTF_8
    } else {
        WINDOWS_1252
    };
    let (text, ..) = usual.decode(&content);
    // Skip Excel's `sep=` line, because the separator is detected from the header.
    let text = text
        .strip_prefix("sep=")
        .and_then(|rest| rest.split_once('\n'))
        .map_or(&*text, |(_, rest)| rest);
    let reader = |separator| {
        csv::ReaderBuilder::new()
            .has_headers(false)
            .delimiter(separator)
            .from_reader(text.as_bytes())
    };
    let columns = |separator: &u8| {
        reader(*separator)
            .records()
            .next()
            .and_then(Result::ok)
            .map_or(0, |names| names.len())
    };
    let separator = b"|\t;,".iter().copied().max_by_key(columns).unwrap_or(b',');
    let rows = reader(separator)
        .into_records()
        .map(|row| Ok(row?.iter().map(str::to_owned).collect()));
    rows.collect::<Result<_, csv::Error>>()
        .map_err(|error| error.to_string())
}

/// Decompresses gzip, Zstandard or ZIP. Returns any other content unchanged.
fn unpacked(content: Vec<u8>) -> std::io::Result<Vec<u8>> {
    let limit = UNPACKED_BYTES.max(content.len().saturating_mul(MOST_PACKED));
    let read = |reader: &mut dyn Read| {
        let mut bytes = Vec::new();
        match reader.take(limit as u64).read_to_end(&mut bytes)? < limit {
            true => Ok(bytes),
            false => Err(std::io::Error::other(format!(
                "it unpacks to more than {MOST_PACKED} times its size"
            ))),
        }
    };
    match content.as_slice() {
        [0x1f, 0x8b, ..] => read(&mut flate2::read::MultiGzDecoder::new(content.as_slice())),
        [0x28, 0xb5, 0x2f, 0xfd, ..] => read(&mut zstd::Decoder::new(content.as_slice())?),
        [b'P', b'K', 3, 4, ..] => match zip::ZipArchive::new(Cursor::new(&content))? {
            mut archive if archive.len() == 1 => read(&mut archive.by_index(0)?),
            _ => Err(std::io::Error::other(
                "it is a workbook, or an archive of several files",
            )),
        },
        _ => Ok(content),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn csv_of_others_is_read_and_no_row_hides_another() {
        let rows = |text: &str| records(text.into());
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
