//! Measures, truncates and sanitises text. Text from the ledger is untrusted, and must be sanitised before a
//! terminal sees it.

use std::borrow::Cow;
use std::ffi::OsStr;
use std::fmt::{Display, Write};
use unicode_width::{UnicodeWidthChar, UnicodeWidthStr};

/// Returns the number of terminal columns that `text` takes.
pub fn display_width(text: &str) -> usize {
    match is_printable_ascii(text) {
        true => text.len(),
        false => UnicodeWidthStr::width(text),
    }
}

/// The fast path for most text. This loop has no early exit, so that it is vectorised.
fn is_printable_ascii(text: &str) -> bool {
    text.bytes()
        .fold(true, |all, byte| all & matches!(byte, b' '..=b'~'))
}

/// Escapes control characters, invisible characters and bidirectional overrides, which could move the cursor,
/// change colours or reorder the line. A container's label may hold any of them.
pub fn sanitise(text: &str) -> Cow<'_, str> {
    if is_printable_ascii(text) || !text.chars().any(is_harmful) {
        return Cow::Borrowed(text);
    }
    let mut clean = String::with_capacity(text.len() + 8);
    for c in text.chars() {
        match c {
            '\n' => clean.push_str("\\n"),
            '\t' => clean.push_str("\\t"),
            c if is_harmful(c) => {
                // Writing to a String cannot fail.
                let _ = write!(clean, "\\u{{{:x}}}", u32::from(c));
            }
            c => clean.push(c),
        }
    }
    Cow::Owned(clean)
}

fn is_harmful(c: char) -> bool {
    c.is_control()
        || matches!(
            c,
            '\u{ad}'
                | '\u{61c}'
                | '\u{180e}'
                | '\u{200b}'..='\u{200f}'
                | '\u{2028}'..='\u{202e}'
                | '\u{2060}'..='\u{206f}'
                | '\u{feff}'
                | '\u{fff9}'..='\u{fffb}'
                | '\u{e0000}'..='\u{e007f}'
        )
}

/// The indentation of a message's continuation lines. It is as wide as `error: `.
pub const INDENT: &str = "       ";

/// Sanitises a message that may contain untrusted text. Line breaks stay, but continuation lines are
/// indented, so that none can pass for a separate message.
pub fn sanitise_message(text: &str) -> String {
    let lines: Vec<String> = text
        .lines()
        .map(|line| sanitise(&line.replace('\t', "    ")).into_owned())
        .collect();
    let is_indented = lines.iter().skip(1).all(|line| line.starts_with(INDENT));
    let separator = if is_indented {
        "\n".to_owned()
    } else {
        format!("\n{INDENT}")
    };
    lines.join(&separator)
}

/// The maximum width of untrusted text that is quoted in a message.
const MAX_QUOTED: usize = 1000;

/// Prepares untrusted text, such as a parser's error, for a message: sanitised, on one line, and at most 1000
/// columns wide.
pub fn quoted(error: impl Display) -> String {
    fit(&sanitise(&error.to_string()), MAX_QUOTED).into_owned()
}

/// Replaces harmful characters in JSON by equivalent `\u` escapes, so that it is safe to print to a terminal.
pub fn sanitise_json(json: &str) -> Cow<'_, str> {
    // ASCII control characters need no escaping here: the serialiser has escaped those inside strings, and
    // the rest are whitespace between values.
    let is_harmful = |c: char| c >= '\u{7f}' && is_harmful(c);
    if is_printable_ascii(json) || !json.chars().any(is_harmful) {
        return Cow::Borrowed(json);
    }
    let mut clean = String::with_capacity(json.len() + 16);
    for c in json.chars() {
        if is_harmful(c) {
            for unit in c.encode_utf16(&mut [0; 2]) {
                let _ = write!(clean, "\\u{unit:04x}");
            }
        } else {
            clean.push(c);
        }
    }
    Cow::Owned(clean)
}

/// Truncates `text` to `width` columns, and ends it with an ellipsis if anything was removed.
pub fn fit(text: &str, width: usize) -> Cow<'_, str> {
    if display_width(text) <= width {
        return Cow::Borrowed(text);
    }
    let mut cut = String::new();
    let mut used = 0;
    for c in text.chars() {
        let wide = c.width().unwrap_or(0);
        if used + wide + 1 > width {
            break;
        }
        used += wide;
        cut.push(c);
    }
    if width > 0 {
        cut.push('…');
    }
    Cow::Owned(cut)
}

/// Shortens a name to `width` columns by removing its middle. The end is kept, because that is where the
/// names of one service's containers differ.
pub fn fit_name(name: &str, width: usize) -> Cow<'_, str> {
    if display_width(name) <= width {
        return Cow::Borrowed(name);
    }
    let mut room = width.saturating_sub(1) * 2 / 3;
    let start = fit(name, width - room).into_owned();
    let fits = |c: &char| {
        room.checked_sub(c.width().unwrap_or(0).max(1))
            .map(|left| room = left)
            .is_some()
    };
    let end = Vec::from_iter(name.chars().rev().take_while(fits));
    Cow::Owned(start.chars().chain(end.into_iter().rev()).collect())
}

/// Quotes a word, such as a path, for a shell command that is printed to be copied.
pub fn shell_quote(word: impl AsRef<OsStr>) -> String {
    let word = word.as_ref().to_string_lossy();
    let is_plain = |c: char| c.is_alphanumeric() || "_@%+=:,./-".contains(c);
    if !word.is_empty() && word.chars().all(is_plain) {
        return word.into_owned();
    }
    format!("'{}'", word.replace('\'', r"'\''"))
}

/// Returns the first twelve characters of a container's or service's id, as Docker shows it. An id with a
/// slash (a collector's, or from containerd) is not shortened, because its prefix could be another valid id.
pub fn short_id(id: &str) -> &str {
    if id.contains('/') {
        return id;
    }
    id.char_indices().nth(12).map_or(id, |(end, _)| &id[..end])
}

/// Formats a size in decimal units, as in `9.0 GB` and `180 MB`.
pub fn bytes(bytes: u64) -> String {
    let mut value = bytes as f64;
    for unit in ["B", "kB", "MB", "GB"] {
        if value < 999.5 {
            let decimals = usize::from(unit != "B" && value < 99.95);
            return format!("{value:.decimals$} {unit}");
        }
        value /= 1000.0;
    }
    format!("{value:.1} TB")
}

/// Breaks lines between words so that they fit `width` columns. A continued line begins with `indent`.
pub fn wrapped(text: &str, width: usize, indent: &str) -> String {
    let (mut wrapped, mut column) = (String::new(), 0);
    for word in text.split_inclusive([' ', '\n']) {
        if column > indent.len() && column + display_width(word.trim_end()) >= width {
            wrapped.truncate(wrapped.trim_end_matches(' ').len());
            wrapped.extend(["\n", indent]);
            column = indent.len();
        }
        wrapped += word;
        column = if word.ends_with('\n') {
            0
        } else {
            column + display_width(word)
        };
    }
    wrapped
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_lines_break_between_words() {
        assert_eq!(
            wrapped("one two three\nfour five", 10, "  "),
            "one two\n  three\nfour five"
        );
    }

    #[test]
    fn json_for_a_terminal_means_the_same() {
        let value = serde_json::json!({ "\u{9b}2J": "\u{1b}[H \u{202e}x\u{e0041}\u{7f} é 日本\n" });
        for json in [value.to_string(), format!("{value:#}")] {
            let clean = sanitise_json(&json);
            assert!(!clean.chars().any(|c| c != '\n' && is_harmful(c)), "{clean}");
            assert!(clean.contains("é 日本"), "{clean}");
            assert_eq!(serde_json::from_str::<serde_json::Value>(&clean).unwrap(), value);
        }
    }

    #[test]
    fn what_is_quoted_is_one_short_line() {
        assert_eq!(quoted("a\nb\u{2028}c"), "a\\nb\\u{2028}c");
        assert_eq!(display_width(&quoted("x ".repeat(1 << 20))), MAX_QUOTED);
    }
}
