//! What something costs.

use e2l_event::Day;
use serde::{Deserialize, Serialize};

/// Longest name of a tariff, bytes.
const MAX_NAME: usize = 64;
/// Longest text that people read, bytes.
const MAX_TEXT: usize = 256;
/// Most lines of a tariff, and most selectors.
const MAX_ITEMS: usize = 100;
/// Most digits before and after a decimal point.
const MAX_DIGITS: usize = 18;
/// Most decimals of an amount of money.
const MAX_DECIMALS: u8 = 6;

/// Prices, and for which containers they hold.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Tariff {
    /// Its name: `a-z`, `0-9` and `-`. An issuer's tariffs have different names.
    pub name: String,
    /// 1, 2, 3 and so on. A version is never changed: the next one takes its place.
    pub version: u32,
    /// The actor who pays.
    pub customer: String,
    /// Three capital letters, such as `EUR`.
    pub currency: String,
    /// The first day for which this version holds, UTC, such as `2026-12-01`.
    pub from: String,
    /// Whose recordings count: `ACTOR` or `ACTOR/COLLECTOR`.
    pub recorded_by: String,
    /// Which containers are the customer's: all that one of these selects, such as `service=shop` or `project=shop`.
    pub containers: Vec<String>,
    /// What is billed where the record gives a lowest and a highest quantity.
    #[serde(default)]
    pub bills: Bills,
    /// Decimals of the amounts.
    #[serde(default = "cents")]
    pub decimals: u8,
    /// How the amount of a line is rounded.
    #[serde(default)]
    pub rounding: Rounding,
    /// What is billed. Each line counts for itself.
    pub lines: Vec<Rate>,
}

fn cents() -> u8 {
    2
}

/// What is billed where the record gives a lowest and a highest quantity.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Bills {
    /// The lowest: what is not proven is not paid.
    #[default]
    Lowest,
    /// The highest.
    Highest,
}

/// How an amount is rounded.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Rounding {
    /// To the nearest; a half away from zero.
    #[default]
    HalfUp,
    /// To the nearest; a half to the even neighbour.
    HalfEven,
    /// Towards zero.
    Down,
}

/// What one unit of something costs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Rate {
    /// What the line is called.
    pub name: String,
    /// Only containers that this selects too, such as `image=postgres`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub of: Option<String>,
    /// What is counted.
    pub per: Unit,
    /// Price of one unit, a decimal number.
    pub price: String,
    /// What paused time counts, a decimal number: 1 like other time, 0 nothing.
    #[serde(default = "fully")]
    pub paused: String,
    /// A run that is shorter counts as if it had lasted so many seconds.
    #[serde(default)]
    pub minimum_seconds: u32,
}

fn fully() -> String {
    "1".to_owned()
}

/// What is counted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Unit {
    /// Seconds that containers ran.
    Second,
    /// Hours that containers ran.
    Hour,
    /// CPUs that containers might use, times seconds.
    CpuSecond,
    /// CPUs that containers might use, times hours.
    CpuHour,
    /// Memory that containers might use, in 10^9 bytes, times seconds.
    GbSecond,
    /// Memory that containers might use, in 2^30 bytes, times hours.
    GibHour,
    /// Runs that began.
    Start,
    /// Containers whose first run began.
    Container,
}

/// An amount that is not computed from the ledger: a credit, a discount, a tax.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Extra {
    /// What it is for.
    pub text: String,
    /// A decimal number; below zero for a credit.
    pub amount: String,
}

impl Tariff {
    /// Checks what can be checked without the ledger.
    ///
    /// # Errors
    /// Says what is wrong.
    pub fn check(&self) -> Result<(), String> {
        let say = |is_good: bool, what: &str| if is_good { Ok(()) } else { Err(what.to_owned()) };
        say(is_name(&self.name), "`name` must have 1 to 64 of a-z, 0-9 and -")?;
        say(is_name(&self.customer), "`customer` is not the name of an actor")?;
        check_recorded_by(&self.recorded_by)?;
        say(self.version > 0, "`version` begins with 1")?;
        say(
            self.currency.len() == 3 && self.currency.bytes().all(|byte| byte.is_ascii_uppercase()),
            "`currency` must be three capital letters, such as EUR",
        )?;
        say(
            Day::parse(&self.from).is_some(),
            "`from` must be a day, such as 2026-12-01",
        )?;
        say(self.decimals <= MAX_DECIMALS, "`decimals` may be at most 6")?;
        let has_some = |count: usize| (1..=MAX_ITEMS).contains(&count);
        say(
            has_some(self.containers.len()),
            "`containers` must have 1 to 100 selectors",
        )?;
        say(has_some(self.lines.len()), "there must be 1 to 100 `lines`")?;
        for selector in self
            .containers
            .iter()
            .chain(self.lines.iter().flat_map(|line| &line.of))
        {
            say(is_text(selector), "a selector has 1 to 256 visible characters")?;
        }
        self.lines.iter().try_for_each(Rate::check)
    }
}

impl Rate {
    fn check(&self) -> Result<(), String> {
        let of_line = |what: &str| format!("line `{}`: {what}", self.name.escape_debug());
        if !is_text(&self.name) {
            return Err("a line's `name` has 1 to 256 visible characters".to_owned());
        }
        for (name, text) in [("price", &self.price), ("paused", &self.paused)] {
            if !is_decimal(text) {
                return Err(of_line(&format!(
                    "`{name}` must be a decimal number in quotation marks, such as \"0.05\""
                )));
            }
        }
        Ok(())
    }
}

impl Extra {
    /// Checks it.
    ///
    /// # Errors
    /// Says what is wrong.
    pub fn check(&self) -> Result<(), String> {
        let amount = self.amount.strip_prefix('-').unwrap_or(&self.amount);
        if is_text(&self.text) && is_decimal(amount) {
            return Ok(());
        }
        Err(format!(
            "`{}` is not a text with a decimal amount",
            self.text.escape_debug()
        ))
    }
}

/// Checks that a text names an actor, or one of its collectors.
pub(crate) fn check_recorded_by(text: &str) -> Result<(), String> {
    match text.splitn(2, '/').all(is_name) {
        true => Ok(()),
        false => Err("`recorded_by` must be ACTOR or ACTOR/COLLECTOR".to_owned()),
    }
}

fn is_name(text: &str) -> bool {
    let is_allowed = |byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-');
    (1..=MAX_NAME).contains(&text.len()) && text.bytes().all(is_allowed)
}

/// Whether people can read it on one line.
pub(crate) fn is_text(text: &str) -> bool {
    (1..=MAX_TEXT).contains(&text.len()) && !text.contains(char::is_control)
}

/// Whether it is digits, or digits with a point between them.
fn is_decimal(text: &str) -> bool {
    let is_part =
        |part: &str| (1..=MAX_DIGITS).contains(&part.len()) && part.bytes().all(|byte| byte.is_ascii_digit());
    match text.split_once('.') {
        None => is_part(text),
        Some((whole, fraction)) => is_part(whole) && is_part(fraction),
    }
}
