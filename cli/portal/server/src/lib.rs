//! The portal: the one service that a provider runs for its accounts. It adds no rules of its own.
//!
//! ```text
//!                   ┌─ page      the customer's page and its files, for anybody
//! request ─► guard ─┼─ account   one account's answers with their proofs, for its link
//!                   └─ api       all accounts, for the provider's keys
//!
//! background ─► month-end ─► backup ─► mails and webhooks
//! ```
//!
//! The ledger is reached through the caller's [`Backend`]. Keys, links and unsent messages are in the customers' file. A
//! bill leaves the portal only once a backup has it.
//!
//! ```no_run
//! use e2l_portal::{Backend, Portal, Settings};
//!
//! async fn run(backend: impl Backend, settings: Settings) -> Result<(), String> {
//!     let (portal, listener) = Portal::open(backend, settings).await?;
//!     portal.serve(listener, std::future::pending()).await;
//!     Ok(())
//! }
//! ```

#![cfg_attr(test, allow(clippy::unwrap_used, clippy::expect_used, clippy::panic))]
#![warn(clippy::print_stderr, clippy::print_stdout)]

mod account;
mod api;
mod authority;
mod backend;
mod background;
mod bills;
mod costs;
mod guard;
mod http_client;
mod page;
mod preferences;
mod problem;
mod rate;
mod server;
mod settings;
mod state;
mod texts;

pub use authority::Authority;
pub use backend::{
    Attention, Backend, BillFile, BillFormat, Change, Changed, MonthEnd, MonthEndBill, NewCreditNote,
    NewReading, Origin, Proofs, ProvenAnswer, Recorded, Reply, Schedule, Wanted,
};
pub use background::{check_from_outside, newest_backup};
pub use problem::{BadRow, Code, Problem};
pub use settings::{Settings, check_url};
pub use state::Portal;
