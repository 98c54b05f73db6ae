//! Colours, for terminals only.

use std::io::IsTerminal;

/// The colour or emphasis of a text.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Style {
    /// No style.
    #[default]
    Plain,
    /// Bold, for titles.
    Bold,
    /// Dim, for secondary information.
    Dim,
    /// Green, for starts and successes.
    Good,
    /// Yellow, for changes and warnings.
    Warn,
    /// Red, for ends and failures.
    Bad,
    /// Cyan, for ids and commands that the user may copy.
    Accent,
}

impl Style {
    fn code(self) -> &'static str {
        match self {
            Self::Plain => "",
            Self::Bold => "1",
            Self::Dim => "2",
            Self::Good => "32",
            Self::Warn => "33",
            Self::Bad => "31",
            Self::Accent => "36",
        }
    }

    /// Wraps `text` in this style's ANSI escape codes, if `colour` is set.
    pub fn paint(self, text: &str, colour: bool) -> String {
        if !colour || self == Self::Plain || text.is_empty() {
            return text.to_owned();
        }
        format!("\x1b[{}m{text}\x1b[0m", self.code())
    }
}

/// The width and colour support of standard output or standard error.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Terminal {
    /// The width in columns. It is `None`, and nothing is truncated, if the stream is not a terminal and
    /// `COLUMNS` is unset.
    pub width: Option<usize>,
    /// Whether colours are shown: on a terminal, unless `NO_COLOR` is set or `TERM` is `dumb`.
    pub colour: bool,
}

impl Terminal {
    /// Detects the properties of standard output.
    pub fn stdout() -> Self {
        let is = std::io::stdout().is_terminal();
        Self::of(is, terminal_size::terminal_size_of(std::io::stdout()))
    }

    /// Breaks text between words to fit the width. Each added line starts with `indent`.
    pub fn wrap(self, text: &str, indent: &str) -> String {
        e2l_text::wrapped(text, self.width.unwrap_or(usize::MAX), indent)
    }

    /// Detects the properties of standard error.
    pub fn stderr() -> Self {
        let is = std::io::stderr().is_terminal();
        Self::of(is, terminal_size::terminal_size_of(std::io::stderr()))
    }

    fn of(is: bool, size: Option<(terminal_size::Width, terminal_size::Height)>) -> Self {
        if !is {
            let width = std::env::var("COLUMNS").ok().and_then(|text| text.parse().ok());
            return Self {
                width: width.map(|width: usize| width.max(40)),
                colour: false,
            };
        }
        let plain = std::env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty())
            || std::env::var_os("TERM").is_some_and(|term| term == "dumb");
        let width = size.map_or(80, |(width, _)| usize::from(width.0)).max(40);
        Self {
            width: Some(width),
            colour: !plain,
        }
    }

    /// Applies `style` to `text`, if this terminal shows colours.
    pub fn paint(&self, style: Style, text: &str) -> String {
        style.paint(text, self.colour)
    }
}
