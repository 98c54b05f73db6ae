//! What price lists say: allowances, fees, time zones, currencies and taxes.

use super::{DAY, Office, PROJECT, ago, on_the_second};
use e2l_tests::Scenario;
use serde_json::Value;

/// One container has run from October to December 2026.
pub fn november() -> Office {
    let scenario = on_the_second();
    let ago = |day| ago(&scenario, day);
    // The id that is made from this name has a letter. The FOCUS validator reads one of digits alone as a number, and crashes.
    Office::set(
        &[scenario.life("job", ago("2026-10-20"), ago("2026-12-10"), &[PROJECT])],
        scenario,
    )
}

/// A tariff from November 2026 on, with further fields and those of its first line.
pub fn of_november(fields: &str, line: &str) -> String {
    format!(
        "name = \"shop\"\nversion = 1\ncustomer = \"user\"\ncurrency = \"EUR\"\nfrom = \"2026-11-01\"\nrecorded_by = \"provider\"\n\
         containers = [\"project=shop\"]\nlate_days = 36500\n{fields}\n[[lines]]\nname = \"Run time\"\n{line}\n"
    )
}

#[test]
fn november_costs_what_each_price_list_says() {
    let office = november();
    let hourly = |price: &str| format!("per = \"hour\"\nprice = \"{price}\"");
    let taxes = "taxes = [{ name = \"GST\", percent = \"5\" }, { name = \"QST\", percent = \"9.975\" }]";
    let cases = [
        ("EUR", "", hourly("0.01") + "\nfree = \"100\"", "6.20"),
        ("EUR", "", "per = \"month\"\nprice = \"10\"".to_owned(), "10.00"),
        ("EUR", "time_zone = \"Asia/Tokyo\"", hourly("0.01"), "7.20"),
        // Clocks are put back.
        ("EUR", "time_zone = \"America/New_York\"", hourly("0.01"), "7.21"),
        ("JPY", "", hourly("4.701"), "3385"),
        ("KWD", "", hourly("0.0311"), "22.392"),
        ("CAD", taxes, hourly("0.25"), "206.96"),
    ];
    let draft = |name: &str, more: &[&str]| -> Value {
        let arguments = [
            "statement",
            "draft",
            &format!("provider/{name}"),
            "--month",
            "2026-11",
        ];
        office.0.network.json("user", &[&arguments[..], more].concat())["statement"].take()
    };
    for (number, (currency, fields, line, total)) in cases.into_iter().enumerate() {
        let name = format!("case-{number}");
        let text = of_november(fields, &line)
            .replace("EUR", currency)
            .replace("\"shop\"", &format!("\"{name}\""));
        office.does(
            "provider",
            &[
                "tariff",
                "propose",
                office.file("tariff.toml", &text).to_str().unwrap(),
            ],
        );
        office.does("user", &["tariff", "agree", &format!("provider/{name}")]);
        assert_eq!(draft(&name, &[])["total"], total, "{text}");
    }
    assert_eq!(draft("case-2", &[])["since"], "2026-10-31T15:00:00.000000000Z");
    let credited = draft("case-6", &["--add", "Credit=-80"]);
    assert_eq!(
        [
            &credited["net"],
            &credited["taxes"][0]["amount"],
            &credited["taxes"][1]["amount"]
        ],
        ["100.00", "5.00", "9.98"]
    );
    office.is_refused(
        "provider",
        &["statement", "draft", "--add", "VAT=19%"],
        "taxes belong in the tariff",
    );

    let day = e2l_event::Day::of(office.0.now + 2 * DAY).to_string();
    office.is_refused(
        "user",
        &["tariff", "end", "provider/case-0", "2026-12-01"],
        "only end in the future",
    );
    office.does("user", &["tariff", "end", "provider/case-0", &day]);
    assert!(
        office
            .does("provider", &["tariff", "show", "provider/case-0"])
            .contains(&format!("ended it from {day}"))
    );
}

#[test]
fn services_share_a_line_to_the_last_cent_and_an_invoice_shows_that() {
    let scenario = Scenario::start();
    let hostile = "</template><script>alert(1)</script>";
    let life = |name| scenario.life(name, 7200, 3600, &[PROJECT, ("com.docker.compose.service", name)]);
    let office = Office::set(
        &[
            life("web"),
            life(hostile),
            scenario.life("job", 7200, 3600, &[PROJECT]),
        ],
        scenario,
    );
    let parties = ["seller", "buyer"].map(|side| {
        format!("invoice.{side} = {{ name = '{side} & Co', address = ['Street 1'], tax_number = '1' }}\n")
    });
    let fields = format!(
        "taxes = [{{ name = 'VAT', percent = 19 }}]\ninvoice.due_days = 30\n{}",
        parties.concat()
    );
    let tariff = of_november(
        &fields,
        "per = 'hour'\nprice = 0.50\ntiers = [{ above = 2.5, price = 0.00 }]\nfree = 0.5",
    );
    office.does(
        "provider",
        &[
            "tariff",
            "propose",
            office.file("tariff.toml", &tariff).to_str().unwrap(),
        ],
    );
    office.does("user", &["tariff", "agree", "provider/shop"]);
    let bill = office.0.network.root().join("bill.html");
    office.does(
        "provider",
        &["statement", "issue", "--out", bill.to_str().unwrap()],
    );
    office.does("user", &["verify", bill.to_str().unwrap()]);
    let statement = office
        .0
        .network
        .json("user", &["statement", "show", "provider/shop/1"])["statement"]
        .take();
    let cents = |amount: &Value| amount.as_str().unwrap().replace('.', "").parse::<i64>().unwrap();
    let shares = Vec::from_iter(
        statement["services"]
            .as_array()
            .unwrap()
            .iter()
            .map(|one| cents(&one["amount"])),
    );
    assert!(shares.len() == 3 && shares[0] - shares[2] <= 1, "{statement}");
    assert_eq!(shares.iter().sum::<i64>(), cents(&statement["net"]));
    let html = std::fs::read_to_string(&bill).unwrap();
    for part in [
        "<h1>Invoice",
        "seller &amp; Co",
        "<dt>Due date",
        "shop/&lt;/template&gt;",
        "Containers without a service",
    ] {
        assert!(html.contains(part), "no `{part}`");
    }
    assert!(!html.contains("<script"));
    let accepted = office.does("user", &["statement", "accept", "provider/shop/1"]);
    assert!(
        accepted.contains("including") && accepted.contains("EUR VAT (19%)"),
        "{accepted}"
    );
}
