//! Aligned columns that fit the terminal.

use crate::output::style::{Style, Terminal};
use e2l_text::{display_width, fit, fit_name, sanitise};
use std::collections::HashSet;

/// The number of spaces between two columns.
const GAP: usize = 2;
/// Before names are truncated below this width, optional columns are dropped.
const READABLE_NAME: usize = 22;
/// Names are never cut below this width.
const SHORTEST_NAME: usize = 8;

/// One column of a table.
#[derive(Debug, Clone)]
pub struct Column {
    title: &'static str,
    right: bool,
    is_name: bool,
    /// The width down to which the column may be truncated. `None` means never.
    least: Option<usize>,
    /// The rank for dropping the column on a narrow terminal. The lowest rank is dropped first.
    optional: Option<u8>,
    /// The minimum width, which leaves room for rows that are streamed later.
    reserve: usize,
}

impl Column {
    /// Creates a left-aligned column that is never truncated or dropped.
    pub fn new(title: &'static str) -> Self {
        Self {
            title,
            right: false,
            is_name: false,
            least: None,
            optional: None,
            reserve: 0,
        }
    }

    /// Marks a column of names. Names are truncated in the middle, and never so much that two different names
    /// look the same. [`shrink`](Self::shrink) sets the width below which optional columns are dropped first.
    pub fn names(mut self) -> Self {
        self.is_name = true;
        self
    }

    /// Aligns the column to the right.
    pub fn right(mut self) -> Self {
        self.right = true;
        self
    }

    /// Allows truncating the column down to `least` characters.
    pub fn shrink(mut self, least: usize) -> Self {
        self.least = Some(least);
        self
    }

    /// Allows dropping the column on a narrow terminal. The column with the lowest rank is dropped first.
    pub fn optional(mut self, rank: u8) -> Self {
        self.optional = Some(rank);
        self
    }

    /// Sets a minimum width, to leave room for rows that are streamed later.
    pub fn reserve(mut self, width: usize) -> Self {
        self.reserve = width;
        self
    }
}

/// The text and style of a table cell.
#[derive(Debug, Clone, Default)]
pub struct Cell {
    text: String,
    style: Style,
}

impl Cell {
    /// Creates a cell. Control characters in `text` are escaped.
    pub fn new(text: impl AsRef<str>, style: Style) -> Self {
        Self {
            text: sanitise(text.as_ref()).into_owned(),
            style,
        }
    }
}

impl<T: AsRef<str>> From<T> for Cell {
    fn from(text: T) -> Self {
        Self::new(text, Style::Plain)
    }
}

/// A table whose rows are all known before it is printed.
#[derive(Debug, Clone)]
pub struct Table {
    columns: Vec<Column>,
    rows: Vec<Vec<Cell>>,
}

impl Table {
    /// Creates a table without rows.
    pub fn new(columns: impl Into<Vec<Column>>) -> Self {
        Self {
            columns: columns.into(),
            rows: Vec::new(),
        }
    }

    /// Adds a row: one cell per column.
    pub fn push(&mut self, row: Vec<Cell>) {
        self.rows.push(row);
    }

    /// Number of rows.
    pub fn len(&self) -> usize {
        self.rows.len()
    }

    /// Whether there is no row.
    pub fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }

    /// Returns the title line and all rows, each ended by a newline.
    pub fn render(&self, terminal: Terminal) -> String {
        self.lines(terminal).collect()
    }

    /// Returns the title line and then each row, so that a large table is never one string. Each line ends with a newline.
    pub fn lines(&self, terminal: Terminal) -> impl Iterator<Item = String> {
        let layout = Layout::new(&self.columns, &self.rows, terminal);
        std::iter::once(layout.title()).chain(self.rows.iter().map(move |row| layout.line(row)))
    }
}

/// A column is padded to at most this many characters. Otherwise one very long text from the ledger would
/// inflate every row.
const WIDEST: usize = 256;

/// The column widths of a table. They are computed from the first rows, so that streamed rows stay aligned.
#[derive(Debug, Clone)]
pub struct Layout {
    columns: Vec<Column>,
    /// The width of each column; 0 for a dropped column.
    widths: Vec<usize>,
    terminal: Terminal,
}

/// Returns the least width, up to [`WIDEST`], at which different names still look different.
fn distinct_width<'a>(cells: impl Iterator<Item = &'a Cell>) -> usize {
    let names: HashSet<&str> = cells.map(|cell| cell.text.as_str()).collect();
    let looks = |width: usize| HashSet::<_>::from_iter(names.iter().map(|name| fit_name(name, width))).len();
    Vec::from_iter(0..WIDEST).partition_point(|width| looks(*width) < names.len())
}

impl Layout {
    /// Fits `columns` to the rows known so far and to the terminal.
    pub fn new(columns: &[Column], rows: &[Vec<Cell>], terminal: Terminal) -> Self {
        let widths = columns.iter().enumerate().map(|(i, column)| {
            let cells = rows
                .iter()
                .filter_map(|row| row.get(i))
                .map(|cell| display_width(&cell.text));
            cells
                .max()
                .unwrap_or(0)
                .min(WIDEST.max(terminal.width.unwrap_or(0)))
                .max(column.reserve)
                .max(display_width(column.title))
        });
        let mut layout = Self {
            columns: columns.to_vec(),
            widths: widths.collect(),
            terminal,
        };
        if let Some(width) = terminal.width.filter(|width| layout.total() > *width) {
            let names = (0..columns.len()).filter(|i| columns[*i].is_name);
            let distinct =
                Vec::from_iter(names.map(|i| (i, distinct_width(rows.iter().filter_map(|row| row.get(i))))));
            for is_last_resort in [false, true] {
                for (i, distinct) in &distinct {
                    let least = match is_last_resort {
                        false => columns[*i].least.unwrap_or(READABLE_NAME),
                        true => SHORTEST_NAME,
                    };
                    layout.columns[*i].least = Some(least.max(*distinct));
                }
                layout.squeeze(width);
            }
        }
        layout
    }

    fn total(&self) -> usize {
        let shown = self.widths.iter().filter(|width| **width > 0);
        shown.map(|width| width + GAP).sum::<usize>().saturating_sub(GAP)
    }

    fn squeeze(&mut self, width: usize) {
        let wanted = self.widths.clone();
        loop {
            while self.total() > width && self.shrink_widest() {}
            if self.total() <= width {
                break;
            }
            let shown = (0..self.columns.len()).filter(|i| self.widths[*i] > 0);
            let ranked = shown.filter_map(|i| self.columns[i].optional.map(|rank| (rank, i)));
            let Some((_, last)) = ranked.min() else {
                break;
            };
            // Dropping a column frees room, so reset the remaining columns to their full widths and shrink
            // again.
            let gone: Vec<bool> = self.widths.iter().map(|width| *width == 0).collect();
            for (i, gone) in gone.into_iter().enumerate() {
                self.widths[i] = if gone || i == last { 0 } else { wanted[i] };
            }
        }
    }

    fn shrink_widest(&mut self) -> bool {
        let shrinkable = (0..self.columns.len())
            .filter(|i| {
                self.columns[*i]
                    .least
                    .is_some_and(|least| self.widths[*i] > least)
            })
            .max_by_key(|i| self.widths[*i]);
        let Some(i) = shrinkable else { return false };
        self.widths[i] -= 1;
        true
    }

    /// Returns the line of column titles.
    pub fn title(&self) -> String {
        let titles: Vec<Cell> = self
            .columns
            .iter()
            .map(|column| Cell::new(column.title, Style::Bold))
            .collect();
        self.line(&titles)
    }

    /// Returns one row, ended by a newline. Cells are truncated only if the terminal has a width.
    pub fn line(&self, row: &[Cell]) -> String {
        let mut line = String::new();
        let mut padding = 0;
        for ((cell, column), &width) in row.iter().zip(&self.columns).zip(&self.widths) {
            if width == 0 {
                continue;
            }
            let text = match self.terminal.width {
                Some(_) if column.is_name => fit_name(&cell.text, width),
                Some(_) => fit(&cell.text, width),
                None => cell.text.as_str().into(),
            };
            let blank = width.saturating_sub(display_width(&text));
            let (before, after) = if column.right { (blank, 0) } else { (0, blank) };
            // Padding is deferred until the next text, so that no line ends in blanks.
            if !text.is_empty() {
                line.push_str(&" ".repeat(padding + before));
                line.push_str(&self.terminal.paint(cell.style, &text));
                padding = after + GAP;
            } else {
                padding += width + GAP;
            }
        }
        line.push('\n');
        line
    }
}
