//! Writes events as they come, in any format.

use crate::error::CliResult;
use crate::output::{Cell, Format, Layout, Terminal, csv_header, sanitise_json};
use crate::reading::event_view::EventView;
use e2l_reader::{EVENT_FIELDS, EventRecord};
use e2l_text::csv_line;
use std::io::Write;

/// The number of rows that are buffered before a table's column widths are fixed.
const LOOK_AHEAD: usize = 1000;
/// The column widths are fixed earlier if the attributes of the buffered events reach this many bytes.
const LOOK_AHEAD_BYTES: usize = 16 << 20;

/// A writer that streams events in one output format.
pub struct EventSink<W> {
    out: W,
    format: Format,
    view: EventView,
    terminal: Terminal,
    waiting: Vec<Vec<Cell>>,
    waiting_bytes: usize,
    layout: Option<Layout>,
    written: u64,
}

impl<W: Write> EventSink<W> {
    /// Creates a sink. With `endless`, JSON is written as JSON lines, because an array that never ends is not
    /// valid JSON.
    pub fn new(out: W, format: Format, view: EventView, terminal: Terminal, endless: bool) -> Self {
        let format = if endless && format == Format::Json {
            Format::Jsonl
        } else {
            format
        };
        Self {
            out,
            format,
            view,
            terminal,
            waiting: Vec::new(),
            waiting_bytes: 0,
            layout: None,
            written: 0,
        }
    }

    /// Writes or buffers one event.
    ///
    /// # Errors
    /// The output cannot be written.
    pub fn push(&mut self, event: &EventRecord) -> CliResult<()> {
        match self.format {
            Format::Table => self.push_row(event)?,
            Format::Jsonl => writeln!(self.out, "{}", sanitise_json(&event.to_json()))?,
            Format::Json => {
                let before = if self.written == 0 { "[\n  " } else { ",\n  " };
                write!(self.out, "{before}{}", sanitise_json(&event.to_json()))?;
            }
            Format::Csv => {
                if self.written == 0 {
                    self.out.write_all(csv_header(EVENT_FIELDS).as_bytes())?;
                }
                self.out
                    .write_all(csv_line(&event.values().each_ref()).as_bytes())?;
            }
        }
        self.written += 1;
        Ok(())
    }

    fn push_row(&mut self, event: &EventRecord) -> CliResult<()> {
        let row = self.view.row(event);
        match &self.layout {
            Some(layout) => self.out.write_all(layout.line(&row).as_bytes())?,
            None => {
                self.waiting.push(row);
                self.waiting_bytes += event.attributes.values().map(String::len).sum::<usize>();
                if self.waiting.len() >= LOOK_AHEAD || self.waiting_bytes >= LOOK_AHEAD_BYTES {
                    self.settle()?;
                }
            }
        }
        Ok(())
    }

    /// Fixes the table's column widths and writes the buffered rows.
    fn settle(&mut self) -> CliResult<()> {
        let layout = Layout::new(&self.view.columns(), &self.waiting, self.terminal);
        self.out.write_all(layout.title().as_bytes())?;
        for row in self.waiting.drain(..) {
            self.out.write_all(layout.line(&row).as_bytes())?;
        }
        self.layout = Some(layout);
        Ok(())
    }

    /// Writes all buffered events. Later rows keep the column widths of the first rows that were written.
    ///
    /// # Errors
    /// The output cannot be written.
    pub fn flush(&mut self) -> CliResult<()> {
        if self.format == Format::Table && self.layout.is_none() {
            self.settle()?;
        }
        Ok(self.out.flush()?)
    }

    /// Ends the output, and returns the number of events written.
    ///
    /// # Errors
    /// The output cannot be written.
    pub fn finish(mut self) -> CliResult<u64> {
        match self.format {
            Format::Json if self.written == 0 => self.out.write_all(b"[]\n")?,
            Format::Json => self.out.write_all(b"\n]\n")?,
            Format::Csv if self.written == 0 => self.out.write_all(csv_header(EVENT_FIELDS).as_bytes())?,
            _ => {}
        }
        self.flush()?;
        Ok(self.written)
    }
}
