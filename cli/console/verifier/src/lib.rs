//! Verifies in a browser what the console shows. The page fetches what peers send and hands it over; nothing of it is believed that does not follow
//! from the genesis. The same code verifies for `e2l`.

mod bill;
mod cost;
mod find;
mod ledger;
mod money;
mod page_source;
mod question;
mod reading;
mod usage;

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

    fn check_bill(bill: String, genesis: String) -> String {
        bill::check(&bill, &genesis).to_string()
    }
}

export!(Verifier);
