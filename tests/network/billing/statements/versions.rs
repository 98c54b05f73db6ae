//! A statement whose period has several versions of its tariff, or a container with several names.

use super::{Office, PROJECT, ago, column, hourly, on_the_second, with};
use serde_json::{Value, json};

/// The projects `shop` and `blog` have one container each, from October 2026 to the end of the year. The first is
/// called `pool-1` until 11 November, and then `acme`.
fn two_projects() -> Office {
    let scenario = on_the_second();
    let [from, renamed, to] = ["2026-10-20", "2026-11-11", "2027-01-01"].map(|day| ago(&scenario, day));
    let mut shop = scenario.life("pool-1", from, to, &[PROJECT]);
    shop.insert(2, scenario.at("pool-1", "rename", renamed, (from, None)));
    for event in &mut shop[2..] {
        event.attributes.insert("name".to_owned(), "acme".to_owned());
    }
    let blog = scenario.life("blog", from, to, &[(PROJECT.0, "blog")]);
    Office::set(&[shop, blog], scenario)
}

fn vat(percent: &str) -> Value {
    json!([{ "name": "VAT", "percent": percent }])
}

#[test]
fn each_amount_has_the_tax_of_its_time_and_each_invoice_its_buyer() {
    let mut office = two_projects();
    let invoice = |buyer: &str, payment: &str| {
        let party = |name: &str| json!({ "name": name, "address": [] });
        json!({ "due_days": 14, "payment": payment, "seller": party("Hoster"), "buyer": party(buyer) })
    };
    let first = hourly(
        "shop",
        json!({ "taxes": vat("20"), "invoice": invoice("Shop", "old account") }),
    );
    office.agree_to(&first);
    let second = with(
        &first,
        json!({ "version": 2, "from": "2026-12-01", "taxes": vat("22") }),
    );
    office.propose(&second);
    let said = office.says("statement draft --month 2026-12");
    assert!(
        said.contains("warning: version 2 has other taxes from 2026-12-01 on"),
        "{said}"
    );
    office.does("user", &["tariff", "agree", "provider/shop", "--version", "2"]);
    let said = office.says("statement draft --month 2026-12");
    for part in [
        "VAT (20% of 720.00) 144.00",
        "VAT (22% of 744.00) 163.68",
        "Total, EUR 1771.68",
    ] {
        assert!(
            said.contains(part) && !said.contains("other taxes"),
            "no `{part}` in {said}"
        );
    }

    let third = json!({ "version": 3, "from": "2026-12-31", "invoice": invoice("Successor", "new account") });
    office.agree_to(&with(&second, third));
    let issue = ["statement", "issue", "--month", "2026-12"];
    office.is_refused(
        "provider",
        &issue,
        "its buyer changes from Shop to Successor on 2026-12-31",
    );
    let november = office.statement("issue --month 2026-11");
    assert_eq!(
        (&november["total"], &november["invoice"]),
        (&json!("864.00"), &invoice("Shop", "new account"))
    );

    let [from, to] = ["2026-11-05", "2026-11-06"].map(|day| ago(&office.0, day));
    let late = office.0.life("late", from, to, &[PROJECT]);
    office.record(late);
    let december = office.statement("issue --until 2026-12-31 --add Credit=-20");
    assert_eq!(column(&december["corrections"], "amount"), ["24.00"]);
    assert_eq!(column(&december["taxes"], "of"), ["700.00", "24.00"]);
    assert_eq!(column(&december["taxes"], "amount"), ["154.00", "4.80"]);
    office.does("user", &["statement", "accept", "provider/shop/2"]);
    assert_eq!(
        office.statement("draft --month 2026-12")["invoice"]["buyer"]["name"],
        "Successor"
    );
    let later = office.0.life("later", from, to, &[PROJECT]);
    office.record(later);
    let said = office.says("statement draft --month 2026-12");
    assert!(
        said.contains("24.00 EUR, is for the time of another buyer, Shop"),
        "{said}"
    );
}

#[test]
fn allowances_count_what_was_billed_and_a_price_is_rounded_once() {
    let office = two_projects();
    let (one, both) = (json!(["project=shop"]), json!(["project=shop", "project=blog"]));
    let free = |name: &str, per: &str, free: &str, price: &str| json!([{ "name": name, "per": per, "price": price, "free": free }]);
    let hours = |amount| free("Run time", "hour", amount, "1");
    let fee = json!([{ "name": "Fee", "per": "month", "price": "999" }]);
    let cases = [
        (
            "more",
            json!({ "containers": one, "lines": hours("1080") }),
            json!({ "containers": both }),
            "0.00",
        ),
        (
            "fewer",
            json!({ "containers": both, "lines": hours("720") }),
            json!({ "containers": one }),
            "360.00",
        ),
        // The line gets another name, or another unit: 360 of its 540 free hours are used up.
        (
            "renamed",
            json!({ "lines": hours("540") }),
            json!({ "lines": free("Time", "hour", "540", "1") }),
            "180.00",
        ),
        (
            "seconds",
            json!({ "lines": hours("540") }),
            json!({ "lines": free("Run time", "second", "1944000", "0.001") }),
            "648.00",
        ),
        // A new line has billed nothing yet.
        (
            "new",
            json!({ "lines": hours("720") }),
            json!({ "lines": free("CPU", "cpu-hour", "180", "1") }),
            "0.00",
        ),
        (
            "yen",
            json!({ "currency": "JPY", "lines": fee }),
            json!({}),
            "999",
        ),
    ];
    for (name, first, second, total) in cases {
        let first = hourly(name, first);
        office.agree_to(&first);
        office.agree_to(&with(
            &with(&first, json!({ "version": 2, "from": "2026-11-16" })),
            second,
        ));
        let draft = office.statement(&format!("draft provider/{name} --month 2026-11"));
        assert_eq!(draft["total"], total, "{draft}");
    }
    let credit = ["statement", "draft", "provider/yen", "--add", "Credit=-0.5"];
    office.is_refused("provider", &credit, "amounts in JPY have 0 decimals");
}

#[test]
fn a_name_selects_while_the_container_has_it_and_idle_selectors_are_named() {
    let office = two_projects();
    let lines = json!([
        { "name": "All", "per": "hour", "price": "1" },
        { "name": "Spare", "per": "hour", "price": "1", "of": "container=pool-1" },
    ]);
    let proposed = office.agree_to(&hourly(
        "acme",
        json!({ "containers": ["container=acme", "project=Blog"] }),
    ));
    office.agree_to(&hourly("shop", json!({ "lines": lines })));
    for said in [
        proposed,
        office.says("statement draft provider/acme --month 2026-11"),
    ] {
        assert!(
            said.contains("warning: `project=Blog` matches no container"),
            "{said}"
        );
        assert!(
            said.contains("lower case") && !said.contains("`container=acme` matches"),
            "{said}"
        );
    }
    assert_eq!(
        office.statement("draft provider/acme --month 2026-11")["total"],
        "480.00"
    );
    let shop = office.statement("draft provider/shop --month 2026-11");
    assert_eq!(column(&shop["lines"], "quantity"), ["720", "240"]);
}

#[test]
fn a_new_line_has_its_own_free_units() {
    let office = two_projects();
    let first = hourly(
        "shop",
        json!({ "lines": [{ "name": "Trial", "per": "hour", "price": "0" }] }),
    );
    office.agree_to(&first);
    let lines = json!([{ "name": "Standard", "per": "hour", "price": "1", "free": "360" }]);
    office.agree_to(&with(
        &first,
        json!({ "version": 2, "from": "2026-11-16", "lines": lines }),
    ));
    assert_eq!(office.statement("draft --month 2026-11")["total"], "0.00");
}

#[test]
fn a_name_counts_that_a_replacing_collector_has_recorded() {
    let mut scenario = on_the_second();
    let now = scenario.now;
    let [from, replaced, renamed, to] =
        ["2026-11-01", "2026-11-03", "2026-11-05", "2026-11-11"].map(|day| ago(&scenario, day));
    let mut life = scenario.life("pool-1", from, to, &[PROJECT]);
    life.insert(2, scenario.at("pool-1", "rename", renamed, (from, None)));
    for event in &mut life[2..] {
        event.attributes.insert("name".to_owned(), "acme".to_owned());
    }
    scenario.now -= replaced * 1_000_000_000;
    let mut office = Office::set(&[life[..2].to_vec()], scenario);
    office.0.now = now;
    office.0.provider = e2l_tests::Members::of(&office.0.network)
        .unwrap()
        .collector(2, "provider")
        .unwrap();
    office.record(life[1..].to_vec());
    let line =
        |name: &str| json!({ "name": name, "per": "hour", "price": "1", "of": format!("container={name}") });
    office.agree_to(&hourly(
        "shop",
        json!({ "lines": [line("pool-1"), line("acme")] }),
    ));
    assert_eq!(
        column(&office.statement("draft --month 2026-11")["lines"], "quantity"),
        ["96", "144"]
    );
}
