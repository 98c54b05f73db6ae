//! The console's verifier: `e2l-query` as WebAssembly, for browsers.
//!
//! It trusts only the genesis, and runs the same verification as `e2l`. It has no network access, so the page
//! fetches for it:
//!
//! ```text
//! page ── begin(question) ──► Readings ─► Question ──────────────┐
//!      ◄─ go-on: requests ─── PageSource ◄─ Verifier ◄─ Reader ◄─┘
//!      ── answer, fail ─────►
//! ```
//!
//! The page calls `go-on` repeatedly, until the call returns the verified answer as JSON. [`account`] serves
//! the portal, and needs no requests.

mod account;
mod cache;
mod page_source;
mod reading;

use reading::Readings;
use std::cell::RefCell;

wit_bindgen::generate!({ path: "wit", world: "verifier" });

thread_local! {
    static READINGS: RefCell<Readings> = RefCell::default();
}

struct Verifier;

impl Guest for Verifier {
    fn trust(trusted: String) -> String {
        READINGS.with_borrow_mut(|readings| readings.trust(&trusted).err().unwrap_or_default())
    }

    fn begin(question: String) -> u32 {
        READINGS.with_borrow_mut(|readings| readings.begin(&question))
    }

    fn go_on(reading: u32) -> String {
        READINGS.with_borrow_mut(|readings| readings.go_on(reading).to_string())
    }

    fn answer(reading: u32, id: u32, content: Vec<u8>) {
        READINGS.with_borrow_mut(|readings| readings.answer(reading, id, Ok(content)));
    }

    fn fail(reading: u32, id: u32, why: String) {
        READINGS.with_borrow_mut(|readings| readings.answer(reading, id, Err(why)));
    }

    fn check_account(question: String, proofs: String, genesis: String, seen: String) -> String {
        account::check(&question, &proofs, &genesis, &seen).to_string()
    }
}

export!(Verifier);
