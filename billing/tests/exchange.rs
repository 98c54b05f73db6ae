//! Rules of the contract, which every reader applies again.

use e2l_billing::contract::{Deed, Exchange, Issued, Message, Place, VersionState};

fn issue(number: u32, height: u64) -> Message {
    let issued = Issued {
        number,
        since_nano: i64::from(number),
        until_nano: i64::from(number) + 1,
        height,
        rules: 2,
        version: 1,
        lines: 1,
        total: "0".to_owned(),
        extras: Vec::new(),
        digest: "0".repeat(64),
    };
    Message {
        issuer: "provider".to_owned(),
        tariff: "shop".to_owned(),
        deed: Deed::Issue(issued),
    }
}

#[test]
fn an_issuer_cannot_go_back_to_a_height_before_what_it_has_billed() {
    let agreed = VersionState {
        from: "1970-01-01".to_owned(),
        is_agreed: true,
    };
    let mut exchange = Exchange {
        customer: "user".to_owned(),
        versions: vec![agreed],
        ..Exchange::default()
    };
    let place = Place {
        height: 100,
        time_nano: 100,
    };
    exchange.apply("provider", &issue(1, 50), place).unwrap();
    let why = exchange.apply("provider", &issue(2, 49), place).unwrap_err();
    assert!(why.contains("height"), "{why}");
    exchange.apply("provider", &issue(2, 50), place).unwrap();
}
