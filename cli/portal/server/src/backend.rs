//! The interface through which the portal reaches the ledger.

use crate::problem::Result;
use e2l_billing::Accounts;
use e2l_billing::contract::Extra;
use e2l_customers::{CustomerFile, Edit, Request};
use e2l_ledger::event::reading::Outcome;
use e2l_ledger::{Digest, GenesisFile};
use e2l_query::{AccountAnswer, AccountCost, AccountQuestion, Time};
use e2l_reader::proof_file::ProofFile;
use serde::{Deserialize, Serialize};
use std::path::Path;
use std::sync::Arc;
use utoipa::{IntoParams, ToSchema};

/// A change of accounts, as `e2l customer` makes it.
#[derive(Debug)]
#[expect(missing_docs, reason = "the fields are the commands' arguments")]
pub enum Change {
    /// `is_repeated` accepts an account that has exactly this already.
    Add {
        handle: String,
        request: Request,
        is_repeated: bool,
    },
    /// Without handles, all accounts change.
    Change {
        handles: Vec<String>,
        request: Request,
    },
    Import {
        csv: Vec<u8>,
        dry_run: bool,
    },
    /// The day may be `never`.
    End {
        handle: String,
        day: String,
    },
    Erase {
        handle: String,
    },
}

/// The result of a [`Change`].
#[derive(Debug)]
pub struct Changed {
    /// The applied edits.
    pub edits: Vec<Edit>,
    /// Warnings for the operator.
    pub warnings: Vec<String>,
}

/// A message about a bill, as `e2l statement` sends it.
#[derive(Debug, Clone)]
#[expect(missing_docs, reason = "the fields are the commands' arguments")]
pub enum Reply {
    /// The customer has seen the bill, so only what speaks against it refuses this.
    Accept,
    Cancel,
    Credit(NewCreditNote),
    Dispute {
        line: u32,
        reason: String,
    },
    Answer {
        line: u32,
        text: String,
    },
    Withdraw {
        line: u32,
    },
}

/// A credit note for a part of a bill.
#[derive(Debug, Clone, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewCreditNote {
    /// The amount before tax.
    #[schema(example = "5.00")]
    pub amount: String,
    /// It is on the ledger for ever, so name no person.
    #[schema(min_length = 1, max_length = 256)]
    pub text: String,
    /// The line whose taxes it has, if the lines have different ones.
    #[schema(minimum = 1, maximum = 100_000)]
    #[serde(default, deserialize_with = "crate::bills::optional_integer")]
    pub line: Option<u32>,
}

/// A reading, written as in a row of `e2l customer reading import`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewReading {
    /// Its owner: a project, or `e2l.owner=VALUE`.
    #[schema(example = "shop")]
    pub project: String,
    /// The name by which a plan's line bills it.
    #[schema(example = "volume")]
    pub name: String,
    /// Bytes with a unit from `B` to `TB` or `TiB`, or a whole number of items.
    #[schema(example = "12.5GB")]
    pub value: String,
    /// The thing that was read, if the owner has several. It is on the ledger for ever, so name no person.
    #[schema(example = "db-data")]
    pub resource: Option<String>,
    /// `level`, the default, or `counter`.
    #[schema(example = "level")]
    pub kind: Option<String>,
    /// When it was read, in RFC 3339 or Unix seconds. By default, when the request has first arrived.
    #[schema(example = "2026-12-01T06:00:00Z")]
    pub time: Option<String>,
    /// How long a level holds unless it is renewed: `2d` by default, and at most `32d`.
    #[schema(example = "2d")]
    pub holds: Option<String>,
}

/// The result of handing in readings.
#[derive(Debug, Serialize, ToSchema)]
pub struct Recorded {
    /// For each reading: `recorded`, `repeated` if the ledger had it, `inserted` for a level from before the newest, or
    /// `superseded` for such a counter, which is dropped.
    #[schema(value_type = Vec<String>)]
    pub outcomes: Vec<Outcome>,
    /// Which readings no bill will have, and why.
    pub warnings: Vec<String>,
}

/// The format of a bill's file. PDF is Factur-X, and XML is UBL without proofs.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
#[expect(missing_docs, reason = "the names say it")]
pub enum BillFormat {
    #[default]
    Html,
    Pdf,
    Xml,
}

/// Which file of a bill is wanted.
#[derive(Debug, Clone, Copy, Default, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct Wanted {
    /// `html` by default.
    #[serde(default)]
    #[param(inline)]
    pub format: BillFormat,
    /// The `place` of one of its credit notes, in place of the bill.
    #[param(minimum = 1, maximum = 100)]
    pub credit_note: Option<u32>,
}

/// The values that determine a transaction's id. Sent again with the same origin, a message is on the ledger once.
#[derive(Debug, Clone, Copy)]
pub struct Origin {
    /// The request's nonce.
    pub nonce: [u8; 16],
    /// The height at which it was first signed.
    pub height: u64,
    /// The secret salt of its personal text.
    pub salt: [u8; 16],
}

/// The proofs of an answer. Its JSON is the text, or the reason why there is none.
#[derive(Debug, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Proofs {
    /// The packed proofs.
    Packed(String),
    /// They have other customers' data.
    NotPrivate,
    /// They are too large for a browser.
    TooLarge,
}

/// An answer, with the proofs from which a browser computes it again.
#[derive(Debug, Serialize)]
pub struct ProvenAnswer {
    /// The answer.
    pub answer: AccountAnswer,
    /// Its proofs.
    pub proofs: Proofs,
}

/// A bill with its proofs.
#[derive(Debug)]
pub struct BillFile {
    /// The file.
    pub bytes: Vec<u8>,
    /// What a mail has besides a PDF: XRechnung if its buyer takes that, and the page if the PDF cannot print it.
    pub companions: Vec<(BillFormat, Vec<u8>)>,
    /// How to pay it.
    pub payment: Vec<String>,
    /// Whether it has nothing of other customers.
    pub is_private: bool,
}

/// The bills that a month-end leaves out when no person has asked for it.
#[derive(Debug, Default)]
pub struct Schedule {
    /// The accounts whose last bill is cancelled. Their next one is held back.
    pub cancelled: Vec<String>,
    /// The time by which an account's month must have ended, if that is before now.
    pub ended_by: Option<i64>,
}

/// The review of a month-end, or its result.
#[derive(Debug, Serialize, ToSchema)]
pub struct MonthEnd {
    /// The items that need attention. Only the review lists usage that is nobody's.
    pub attention: Vec<Attention>,
    /// Each customer's bill.
    pub bills: Vec<MonthEndBill>,
}

/// Something that needs a person.
#[derive(Debug, Serialize, ToSchema)]
pub struct Attention {
    /// A few words for its kind, such as `unconfirmed runs`.
    pub kind: &'static str,
    /// The customer or the owner that it is about.
    pub subject: String,
    /// Its description.
    pub text: String,
    /// Its worth before tax.
    pub worth: Option<String>,
    /// The currency of that amount.
    pub currency: String,
    /// The remedy, if it holds a bill back.
    pub next: Option<String>,
}

/// One customer's bill of a month-end, beside the bill before it.
#[derive(Debug, Serialize, ToSchema)]
#[expect(missing_docs, reason = "the names say it")]
pub struct MonthEndBill {
    pub customer: String,
    /// The bill's full name, `ISSUER/CUSTOMER/NUMBER`.
    pub statement: Option<String>,
    /// `ready`, `held` or `issued`.
    pub state: &'static str,
    pub currency: String,
    pub net: Option<String>,
    pub tax: Option<String>,
    pub total: Option<String>,
    pub last_net: Option<String>,
    pub last_tax: Option<String>,
    pub last_total: Option<String>,
    /// Why it is held.
    pub reasons: Vec<String>,
}

/// The portal's access to the ledger. `e2l` implements it with its commands, so that the API and the command line follow
/// the same rules. The methods that return a [`Result`] block, and their errors may name any customer.
pub trait Backend: Send + Sync + 'static {
    /// Returns the network's genesis.
    fn genesis(&self) -> &GenesisFile;

    /// Returns the system time in nanoseconds since the Unix epoch.
    fn now(&self) -> i64;

    /// Returns when the portal's certificate for the ledger ends, in seconds since the Unix epoch.
    fn certificate_ends(&self) -> i64;

    /// Opens the customers' file.
    fn file(&self) -> Result<CustomerFile>;

    /// Returns the provider's current plans and accounts. While they do not change, it returns the same value.
    fn accounts(&self) -> Result<Arc<Accounts>>;

    /// Returns the height of the newest final block.
    fn height(&self) -> Result<u64>;

    /// Returns what an account costs.
    fn cost(&self, handle: &str, now: Time) -> Result<AccountCost>;

    /// Answers a customer's question.
    fn answer(&self, question: &AccountQuestion) -> Result<ProvenAnswer>;

    /// Writes a bill or a credit note.
    fn bill(&self, handle: &str, number: u32, wanted: Wanted) -> Result<BillFile>;

    /// Returns the proof that a transaction is on the ledger.
    fn receipt(&self, transaction: &Digest) -> Result<ProofFile>;

    /// Changes accounts.
    fn change(&self, change: Change) -> Result<Changed>;

    /// Notes a charge or a credit for an account's next bill.
    fn charge(&self, handle: &str, charge: Extra, origin: Option<Origin>) -> Result<()>;

    /// Records readings. Their times count from `now`, so a repetition with the same `now` adds nothing.
    fn record_readings(&self, readings: Vec<NewReading>, now: i64) -> Result<Recorded>;

    /// Sends a message about a bill.
    fn reply(&self, handle: &str, number: u32, reply: Reply, origin: Option<Origin>) -> Result<()>;

    /// Reviews the end of a month such as `2026-12`. With a directory, it issues the bills and writes them there.
    fn month_end(&self, month: &str, directory: Option<&Path>, schedule: &Schedule) -> Result<MonthEnd>;

    /// Returns whether the settings name a time-stamping authority.
    fn has_authority(&self) -> bool;

    /// Has all accounts' last days stamped.
    fn stamp(&self) -> Result<()>;

    /// Writes a backup of the ledger and the customers' file into a new directory. Returns its height.
    fn back_up(&self, directory: &Path) -> Result<u64>;
}
