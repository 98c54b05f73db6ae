//! A contract whose preparation never ends. Each step writes 100 new keys.

use event2ledger::ledger::state;

wit_bindgen::generate!({ path: "../../../wit", world: "preparing-contract" });

const VERSION: &str = env!("CARGO_PKG_VERSION");

struct Endless;

impl Guest for Endless {
    fn describe() -> Description {
        Description {
            name: "endless".to_owned(),
            version: VERSION.to_owned(),
            functions: Vec::new(),
        }
    }

    fn invoke(_context: CallContext, _function: String, _argument: Vec<u8>) -> Result<Vec<u8>, Rejection> {
        Ok(Vec::new())
    }

    fn query(_context: CallContext, _function: String, _argument: Vec<u8>) -> Result<Vec<u8>, Rejection> {
        Ok(Vec::new())
    }

    fn prepare(context: CallContext, _from: String) -> Result<bool, Rejection> {
        for number in 0..100 {
            state::put(format!("{VERSION}/{}/{number}", context.height).as_bytes(), b"value");
        }
        Ok(false)
    }
}

export!(Endless);
