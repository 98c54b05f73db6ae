//! Embeds a statement file in a bill's HTML, and compares two bills.

/// The markup before and after the JSON of the statement file.
const DATA: (&str, &str) = ("<template id=\"e2l-proofs\">", "</template>");

/// Extracts the JSON of the statement file from a bill; `None` if the text is not a bill.
pub fn data_of(html: &str) -> Option<&str> {
    let (_, rest) = html.split_once(DATA.0)?;
    Some(rest.split_once(DATA.1)?.0)
}

/// Writes a bill: its visible `page`, followed by the `json` of its statement file.
pub fn write(page: &str, json: &str) -> String {
    // `<` and `&` occur only within JSON strings, where these escapes do not change the value.
    let json = json.replace('<', "\\u003c").replace('&', "\\u0026");
    format!("{page}{}{json}{}\n</html>\n", DATA.0, DATA.1)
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
