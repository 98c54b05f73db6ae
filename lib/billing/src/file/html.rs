//! Embeds a statement file in a bill's HTML, and compares two bills.

/// The markup before and after the JSON of the statement file.
const DATA: (&str, &str) = ("<template id=\"e2l-proofs\">", "</template>");

/// The longest line of a bill's data, in bytes. Mail servers break lines of more than 998.
pub const MAIL_WIDTH: usize = 900;

/// Extracts the JSON of the statement file from a bill; `None` if the text is not a bill.
pub fn data_of(html: &str) -> Option<String> {
    let (_, rest) = html.split_once(DATA.0)?;
    Some(rest.split_once(DATA.1)?.0.lines().collect())
}

/// Writes a bill: its visible `page`, followed by the `json` of its statement file in lines of up to `width` bytes.
pub fn write(page: &str, mut json: String, width: usize) -> String {
    // `<` and `&` occur only within JSON strings, where these escapes do not change the value.
    json = json.replace('<', "\\u003c");
    json = json.replace('&', "\\u0026");
    let (mut bill, mut rest) = (format!("{page}{}", DATA.0), json.as_str());
    bill.reserve_exact(rest.len() + rest.len() / 100 + 100);
    while rest.len() > width {
        let line = &rest[..rest.floor_char_boundary(width)];
        // Mail programs and editors drop spaces at the end of a line.
        let line = Some(line.trim_end_matches(' '))
            .filter(|line| !line.is_empty())
            .unwrap_or(line);
        bill.extend([line, "\n"]);
        rest = &rest[line.len()..];
    }
    bill + rest + DATA.1 + "\n</html>\n"
}

/// Returns whether a bill has markup that browsers add when they save a page.
pub fn is_saved_by_browser(html: &str) -> bool {
    let beginning = &html[..html.floor_char_boundary(1000)];
    ["<head>", "<!-- saved from url="]
        .iter()
        .any(|added| beginning.contains(added))
}

/// Compares the bill `shown` with the correct one, `written`. Returns the first line that differs, as text
/// from each bill; `None` if the bills are equal.
///
/// Line ends, blank lines at the end and a byte order mark are ignored: mail programs and editors change
/// them, and browsers do not show them.
pub fn difference(shown: &str, written: &str) -> Option<(String, String)> {
    let shown = shown.strip_prefix('\u{feff}').unwrap_or(shown);
    let [shown, written] = [shown, written].map(str::trim_ascii_end);
    let mut pairs = shown
        .lines()
        .map(Some)
        .chain([None])
        .zip(written.lines().map(Some).chain([None]));
    let (shown, written) = pairs.find(|(shown, written)| shown != written)?;
    let text = |line: Option<&str>| {
        let pieces = line
            .unwrap_or_default()
            .split('<')
            .map(|piece| piece.split_once('>').map_or(piece, |(_, text)| text));
        let words = Vec::from_iter(pieces.flat_map(str::split_whitespace).take(40)).join(" ");
        words.chars().take(200).collect()
    };
    Some((text(shown), text(written)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn data_survives_being_cut_into_lines() {
        let json = r#"{"name":"Müller  und Söhne 株式会社"}"#;
        for width in 4..50 {
            let bill = write("", json.to_owned(), width);
            let mailed = Vec::from_iter(bill.lines().map(str::trim_end)).join("\r\n");
            assert_eq!(data_of(&mailed).unwrap(), json);
            assert!(
                bill.lines()
                    .all(|line| line.len() <= width + DATA.0.len() + DATA.1.len())
            );
        }
    }
}
