//! Splits a file of recorded events into its JSON objects, however a shell or an editor has saved it.
//!
//! The file may be UTF-8 or UTF-16, with any line endings. Objects may be on one line or indented. They may
//! be in a list, or in the single quotes that `cmd.exe` leaves in the output.

use crate::source::engine_event::LineError;
use encoding_rs::{Decoder, UTF_8, UTF_16BE, UTF_16LE};
use std::collections::VecDeque;

/// Longest object, bytes.
const MAX_OBJECT: usize = 64 << 20;
/// Characters of a line that an error shows.
const EXCERPT: usize = 60;

/// One JSON object of a recording, or the invalid text found in its place.
#[derive(Debug)]
pub struct Object {
    /// The line on which it begins, from 1.
    pub line: u64,
    /// The object's text. For invalid input, the text of the offending line.
    pub text: String,
    /// Why the text is not a JSON object, if it is not.
    pub error: Option<LineError>,
}

impl Object {
    /// The beginning of its text, for an error message.
    pub fn excerpt(&self) -> String {
        let text = self.text.chars().filter(|character| !character.is_control());
        let cut = if text.clone().count() > EXCERPT { "…" } else { "" };
        text.take(EXCERPT).collect::<String>() + cut
    }
}

/// An incremental splitter of a file's bytes into JSON objects. Invalid input yields an [`Object`] with an
/// error.
#[derive(Default)]
pub struct Objects {
    decoder: Option<Decoder>,
    /// The current line, until its newline arrives.
    rest: String,
    lines: u64,
    /// The object that has begun, and how many of its braces are open.
    open: Option<(Object, usize)>,
    /// The complete objects, in order.
    pub ready: VecDeque<Object>,
}

impl Objects {
    /// Takes the next bytes. An empty slice is the end of the file.
    pub fn push(&mut self, bytes: &[u8]) {
        // Guess the encoding: JSON begins with an ASCII character, which has a zero byte in UTF-16. A byte
        // order mark overrides this guess.
        let decoder = self.decoder.get_or_insert_with(|| match bytes {
            [0, ..] => UTF_16BE.new_decoder(),
            [_, 0, ..] => UTF_16LE.new_decoder(),
            _ => UTF_8.new_decoder(),
        });
        let mut text = String::with_capacity(decoder.max_utf8_buffer_length(bytes.len()).unwrap_or_default());
        // The reserved capacity is enough for the whole input.
        let _ = decoder.decode_to_string(bytes, &mut text, bytes.is_empty());
        for piece in text.split_inclusive('\n').chain(bytes.is_empty().then_some("\n")) {
            self.rest.push_str(piece);
            if piece.ends_with('\n') || self.rest.len() > MAX_OBJECT {
                let line = std::mem::take(&mut self.rest);
                self.take_line(&line);
            }
        }
        if bytes.is_empty()
            || self
                .open
                .as_ref()
                .is_some_and(|(open, _)| open.text.len() > MAX_OBJECT)
        {
            self.close(Some(LineError::Unfinished));
        }
    }

    fn take_line(&mut self, line: &str) {
        self.lines += 1;
        if line.starts_with('{') {
            // An unindented brace begins a new object, so the open one was never closed.
            self.close(Some(LineError::Unfinished));
        }
        let (mut is_in_string, mut is_escaped) = (false, false);
        for character in line.chars() {
            if self.open.is_none() && (character.is_whitespace() || "[],'\u{feff}".contains(character)) {
                continue;
            }
            let (object, depth) = self.open.get_or_insert_with(|| {
                (
                    Object {
                        line: self.lines,
                        text: String::new(),
                        error: None,
                    },
                    0,
                )
            });
            if *depth == 0 && character != '{' {
                line.clone_into(&mut object.text);
                return self.close(Some(LineError::NotAnObject));
            }
            object.text.push(character);
            match character {
                _ if is_escaped => is_escaped = false,
                '\\' => is_escaped = true,
                '"' => is_in_string = !is_in_string,
                '{' if !is_in_string => *depth += 1,
                '}' if !is_in_string => *depth -= 1,
                _ => {}
            }
            if *depth == 0 {
                self.close(None);
            }
        }
        if is_in_string {
            self.close(Some(LineError::Unfinished));
        }
    }

    fn close(&mut self, error: Option<LineError>) {
        self.ready
            .extend(self.open.take().map(|(object, _)| Object { error, ..object }));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TWO: &str = "{\"a\": \"é}\\\"\"}\r\n\r\n{\"b\": {}}";

    /// Each piece's line, with its text or its error.
    fn read(file: &[u8]) -> Vec<(u64, String)> {
        let mut objects = Objects::default();
        file.chunks(3)
            .chain([&[][..]])
            .for_each(|bytes| objects.push(bytes));
        let pieces = objects.ready.into_iter();
        pieces
            .map(|one| (one.line, one.error.map_or(one.text, |error| error.to_string())))
            .collect()
    }

    #[test]
    fn every_encoding_gives_the_same_objects() {
        let expected = [
            (1, "{\"a\": \"é}\\\"\"}".to_owned()),
            (3, "{\"b\": {}}".to_owned()),
        ];
        for text in [TWO.to_owned(), format!("\u{feff}{TWO}")] {
            let utf16 = |bytes: fn(u16) -> [u8; 2]| Vec::from_iter(text.encode_utf16().flat_map(bytes));
            for file in [
                text.clone().into_bytes(),
                utf16(u16::to_le_bytes),
                utf16(u16::to_be_bytes),
            ] {
                assert_eq!(read(&file), expected);
            }
        }
    }

    #[test]
    fn objects_may_be_indented_listed_or_quoted() {
        assert_eq!(
            read(b"[\n  {\n  \"a\": 1\n  },\n  {}\n]"),
            [(2, "{\n  \"a\": 1\n  }".to_owned()), (5, "{}".to_owned())]
        );
        assert_eq!(
            read(b"'{}'\r\n'{}'\r\n"),
            [(1, "{}".to_owned()), (2, "{}".to_owned())]
        );
    }

    #[test]
    fn an_error_names_the_line_on_which_the_piece_begins() {
        let unfinished = LineError::Unfinished.to_string();
        assert_eq!(read(b"{}\n{\"a\": {\n{}\n")[1], (2, unfinished.clone()));
        assert_eq!(read(b"{}\n{\"a\": \"b")[1], (2, unfinished));
        assert_eq!(
            read(b"\n2026-11-01T10:00:00Z container start")[0],
            (2, LineError::NotAnObject.to_string())
        );
    }
}
