//! Splits an event stream into lines, and parses each line as one JSON event.

use super::bounded_json::{BoundedJson, KEPT};
use super::dialect::Dialect;
use super::endpoint::Endpoint;
use super::error::{EngineError, Fault};
use super::http;
use crate::source::engine_event::EngineEvent;
use bytes::BytesMut;
use hyper::body::Incoming;
use std::io;

/// Longest line after trimming, in bytes. A trimmed event is much shorter, whatever its labels.
const MAX_LINE: usize = 16 << 20;

/// Splits bytes that arrive in arbitrary pieces into lines.
#[derive(Default)]
pub struct Lines {
    rest: BytesMut,
    /// Length of the prefix of `rest` that is known to hold no newline.
    seen: usize,
    /// The trimmed beginning of an overlong line, which continues in `rest`.
    long: Option<BoundedJson>,
}

impl Lines {
    /// Appends bytes.
    pub fn push(&mut self, bytes: &[u8]) {
        self.rest.extend_from_slice(bytes);
    }

    /// Returns the next complete line, trimmed if it is long.
    ///
    /// # Errors
    /// The line exceeds [`MAX_LINE`] even after trimming.
    pub fn next(&mut self) -> Result<Option<BytesMut>, Fault> {
        let unseen = &self.rest[self.seen..];
        if let Some(end) = unseen.iter().position(|byte| *byte == b'\n') {
            let end = std::mem::take(&mut self.seen) + end + 1;
            let line = self.rest.split_to(end);
            return Ok(Some(self.whole(line)));
        }
        if self.long.is_none() && self.rest.len() <= KEPT {
            self.seen = self.rest.len();
            return Ok(None);
        }
        self.seen = 0;
        let long = self.long.get_or_insert_default();
        long.push(&self.rest.split());
        match long.len() > MAX_LINE {
            true => Err(io::Error::other("an event from the container engine is too long").into()),
            false => Ok(None),
        }
    }

    /// Completes the current line with its last bytes.
    fn whole(&mut self, end: BytesMut) -> BytesMut {
        match self.long.take() {
            None if end.len() <= KEPT => end,
            long => {
                let mut long = long.unwrap_or_default();
                long.push(&end);
                long.take()
            }
        }
    }

    /// Returns the unterminated last line at the end of the stream, if any.
    pub fn last(&mut self) -> Option<BytesMut> {
        self.seen = 0;
        let end = self.rest.split();
        let last = self.whole(end);
        (!last.is_empty()).then_some(last)
    }

    /// Returns the buffered bytes that were not yet returned as a line.
    pub fn rest(&self) -> &[u8] {
        &self.rest
    }
}

/// Parses a line as an event with Docker's action names. Returns `None` for an empty line.
///
/// # Errors
/// The line is not an event.
pub fn event(dialect: Dialect, line: &[u8]) -> Result<Option<EngineEvent>, Fault> {
    let text = String::from_utf8_lossy(line);
    if text.trim().is_empty() {
        return Ok(None);
    }
    Ok(Some(dialect.translate(EngineEvent::parse(&text)?)))
}

/// Extracts a line's `Action` without parsing the JSON. Returns an empty slice if there is no action.
pub fn action(line: &[u8]) -> &[u8] {
    let mut texts = line.split(|byte| *byte == b'"');
    // Split at quotes, `"Action":"start"` gives the key, the colon and then the value.
    match texts.any(|text| text == b"Action") {
        true => texts.nth(1).unwrap_or_default(),
        false => &[],
    }
}

/// An async reader of the events in one response to `/events`.
pub struct EventResponse {
    dialect: Dialect,
    path: String,
    body: Incoming,
    lines: Lines,
}

impl EventResponse {
    /// Sends the request, and waits for the response's head.
    ///
    /// # Errors
    /// The request fails, times out or is refused.
    pub async fn open(endpoint: &Endpoint, dialect: Dialect, path: &str) -> Result<Self, EngineError> {
        let opened = http::within(http::open(endpoint, path)).await;
        Ok(Self {
            dialect,
            path: path.to_owned(),
            body: opened.map_err(|fault| fault.of(path))?,
            lines: Lines::default(),
        })
    }

    /// Returns the next event, or `None` at the end. It is safe to cancel this.
    ///
    /// # Errors
    /// The response breaks off, or holds something other than events.
    pub async fn next(&mut self) -> Result<Option<EngineEvent>, EngineError> {
        let next = self.read().await;
        next.map_err(|fault| fault.of(&self.path))
    }

    async fn read(&mut self) -> Result<Option<EngineEvent>, Fault> {
        loop {
            while let Some(line) = self.lines.next()? {
                if let Some(event) = event(self.dialect, &line)? {
                    return Ok(Some(event));
                }
            }
            match http::within(http::next(&mut self.body)).await? {
                Some(data) => self.lines.push(&data),
                None => {
                    let last = self.lines.last().unwrap_or_default();
                    return event(self.dialect, &last);
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LINE: &str = r#"{"Type":"container","Action":"start","Actor":{"ID":"a"},"timeNano":1}"#;

    #[test]
    fn events_are_the_same_in_whatever_pieces_they_come() {
        let text = format!("{LINE}\n\r\n{LINE}\n{LINE}");
        for size in [1, 7, 1000] {
            let mut lines = Lines::default();
            let mut found = Vec::new();
            for piece in text.as_bytes().chunks(size) {
                lines.push(piece);
                while let Some(line) = lines.next().unwrap() {
                    found.extend(event(Dialect::Docker, &line).unwrap());
                }
            }
            assert_eq!(found, vec![EngineEvent::parse(LINE).unwrap(); 2]);
            assert_eq!(lines.last().unwrap(), LINE);
            assert_eq!(lines.last(), None);
        }
    }

    #[test]
    fn an_event_with_labels_of_any_length_is_read_and_those_behind_it_too() {
        let long = LINE.replace(
            "{\"ID\":\"a\"}",
            &format!(r#"{{"ID":"b","Attributes":{{"x":"{}"}}}}"#, "y".repeat(20 << 20)),
        );
        let text = format!("{LINE}\n{long}\n{LINE}\n");
        let mut found = Vec::new();
        for size in [16 << 10, text.len()] {
            let mut lines = Lines::default();
            for piece in text.as_bytes().chunks(size) {
                lines.push(piece);
                while let Some(line) = lines.next().unwrap() {
                    found.extend(event(Dialect::Docker, &line).unwrap());
                }
            }
            assert_eq!(lines.last(), None);
        }
        let ids: Vec<&str> = found.iter().map(|event| event.actor.id.as_str()).collect();
        assert_eq!(ids, ["a", "b", "a", "a", "b", "a"]);
        assert_eq!(
            found[1], found[4],
            "it is known as a repeat, in whatever pieces it comes"
        );
    }

    #[test]
    fn what_is_no_event_or_has_no_end_is_refused() {
        let error = event(Dialect::Docker, b"[1]\n").unwrap_err();
        assert!(error.to_string().contains("JSON object"), "{error}");
        let mut lines = Lines::default();
        lines.push(&vec![b'{'; MAX_LINE + 1]);
        assert!(lines.next().unwrap_err().to_string().contains("too long"));
    }

    #[test]
    fn what_happened_is_seen_without_reading_the_whole() {
        let older =
            r#"{"status":"die","id":"a","from":"busybox","Type":"container","Action":"die","Actor":{}}"#;
        for (line, expected) in [
            (LINE, "start"),
            (older, "die"),
            (r#"{ "Type": "container", "Action" : "died" }"#, "died"),
            (r#"{"Action":"health_status: healthy"}"#, "health_status: healthy"),
            (r#"{"Type":"container"}"#, ""),
            (r#"{"Action"#, ""),
            ("", ""),
        ] {
            assert_eq!(action(line.as_bytes()), expected.as_bytes(), "{line}");
        }
    }
}
