//! Importing customers, reviewing their month, and keeping their details.

use super::Provider;
use e2l_event::attributes::RESTATED;
use e2l_tests::Scenario;
use std::os::unix::fs::PermissionsExt;

const HEADER: &str = "customer,plan,projects,from,name,address";

impl Provider {
    /// Returns the command that imports these rows, in which `FIRST` and `LATER` are the first days of two months.
    fn import(&self, rows: &[&str]) -> String {
        let text = format!("{HEADER}\n{}\n", rows.join("\n"));
        let text = text
            .replace("FIRST", &self.first.to_string())
            .replace("LATER", &self.day(1, 1).to_string());
        format!("customer import {}", self.file("customers.csv", text))
    }

    fn height(&self) -> u64 {
        self.network.view("provider").unwrap().final_height
    }
}

#[test]
fn an_import_names_each_bad_row_and_applies_all_or_nothing() {
    let provider = Provider::start(1);
    let good = [
        "a,basic,shop blog,FIRST,Müller & Söhne,\"Hof 1\nHaus B\"",
        "b,pro,wiki,FIRST,,",
    ];
    let bad = [
        "c,gold,x,FIRST,,",
        "d,basic,shop,FIRST,,",
        "e,basic,y,01/02/2026,,",
        "B B,basic,z,FIRST,,",
        "b,pro,,FIRST,,",
        "f,gold,w,FIRST,,",
    ];
    let (height, said) = (
        provider.height(),
        provider.is_refused(&provider.import(&[&good[..], &bad].concat()), "bad rows (6)"),
    );
    for part in [
        "rows 4, 9: there is no plan `gold`",
        "row 5: project=shop belongs to a",
        "row 6:",
        "row 7:",
        "row 8: row 3 has",
    ] {
        assert!(said.contains(part), "no `{part}` in {said}");
    }
    assert!(
        provider
            .says(&format!("{} --dry-run", provider.import(&good)))
            .contains("2 new")
    );
    assert_eq!(
        (provider.height(), provider.customers_file().exists()),
        (height, false)
    );

    provider.says(&provider.import(&good));
    assert_eq!(
        provider.customers_file().metadata().unwrap().permissions().mode() & 0o777,
        0o600
    );
    let (height, listed) = (provider.height(), provider.json("customer list"));
    assert_eq!(
        (&listed[0]["name"], &listed[0]["address"][1]),
        (&"Müller & Söhne".into(), &"Haus B".into())
    );
    assert!(provider.says(&provider.import(&good)).contains("nothing changes"));
    // As Excel saves it in Germany.
    let saved = format!(
        "Customer;Plan;Projects;From;Name\r\na;basic;shop, blog;{};Müller & Söhne\r\n;;;;\r\n",
        provider.first.strftime("%d.%m.%Y")
    );
    let saved = provider.file(
        "saved.csv",
        Vec::from_iter(saved.chars().map(|character| character as u8)),
    );
    assert!(
        provider
            .says(&format!("customer import {saved}"))
            .contains("nothing changes")
    );
    assert_eq!(provider.height(), height);

    let swapped = provider.import(&[
        "a,basic,wiki,LATER,Müller & Söhne,Hof 2",
        "b,pro,shop blog,LATER,,",
    ]);
    assert!(provider.says(&swapped).contains("0 new, 2 changed"));
    assert_eq!(provider.json("customer list")[0]["owners"][0], "project=wiki");
    assert!(provider.says(&swapped).contains("nothing changes"));
}

#[test]
fn the_review_prices_what_nobody_pays_for() {
    let Provider { network, first } = Provider::start(3);
    let mut scenario = Scenario::on(network);
    let of = |project| [("com.docker.compose.project", project), (RESTATED, "daily")];
    let lives = [
        scenario.life("paid", 30, 20, &of("shop")),
        scenario.life("forgotten", 30, 10, &of("blog")),
        scenario.life("stray", 30, 0, &of("")[1..]),
        vec![scenario.report("heartbeat", 0, &[])],
    ];
    scenario.record(&lives.concat());
    let provider = Provider {
        network: scenario.network,
        first,
    };
    provider.says(&provider.import(&["a,basic,shop,FIRST,Example,"]));
    let review = provider.json(&format!(
        "statement draft --all --until {}",
        jiff::Timestamp::now()
    ));
    let attention = review["attention"]
        .as_array()
        .unwrap()
        .iter()
        .filter(|one| one["next"].is_null() && one["kind"] != "no invoice");
    let attention = Vec::from_iter(attention.map(|one| format!("{} {}", one["subject"], one["worth"])));
    assert_eq!(attention, [r#""no project" "0.03""#, r#""project=blog" "0.02""#]);
}

#[test]
fn a_backup_has_the_details_and_a_bill_waits_for_them() {
    let provider = Provider::start(1);
    provider.says(&provider.import(&["a,basic,shop,FIRST,Erika Example,Hof 1", "b,basic,blog,FIRST,,"]));
    let (backup, bills) = (provider.path("backup"), provider.path("bills"));
    assert!(
        provider
            .says(&format!("peer backup {}", backup.display()))
            .contains("customers' details")
    );
    std::fs::remove_file(provider.customers_file()).unwrap();
    provider.is_refused(
        &format!("peer backup {}", provider.path("second").display()),
        "NOT your customers' details",
    );

    provider.says("customer add c --plan basic --name Newcomer");
    provider.is_refused(
        &format!("peer backup {}", provider.path("third").display()),
        "those of 1 are not",
    );

    let month_end = format!("statement issue --all --out {}", bills.display());
    assert!(
        provider
            .is_refused(&month_end, "no buyer")
            .contains("1 issued now")
    );
    std::fs::rename(backup.join("customers.db"), provider.customers_file()).unwrap();
    assert!(provider.says(&month_end).contains("1 issued now, 1 before"));
    assert!(
        std::fs::read_to_string(bills.join("a-1.html"))
            .unwrap()
            .contains("Erika Example")
    );

    provider.says("statement dispute provider/a/1 --line 1 --reason Erika-objects");
    assert!(
        provider
            .tries("statement show provider/a/1")
            .1
            .contains("Erika-objects")
    );
    let found = std::process::Command::new("grep")
        .args(["-rl", "Erika"])
        .arg(provider.path("actors"))
        .output()
        .unwrap();
    assert_eq!(
        String::from_utf8_lossy(&found.stdout).trim(),
        provider.customers_file().to_str().unwrap()
    );
}

#[test]
fn a_change_touches_only_what_was_meant() {
    let provider = Provider::start(1);
    let rows = [
        "a,basic,shop,LATER,Erika,",
        "b,basic,blog,FIRST,Max,",
        "b,pro,blog,LATER,,",
        "exempt,basic,wiki,FIRST,Ida,",
    ];
    provider.says(&provider.import(&rows));
    provider.says(&format!(
        "customer change exempt --tax none --from {}",
        provider.first
    ));
    assert!(
        provider
            .says("customer change --all --tax VAT=20")
            .contains("keep them: exempt")
    );
    provider.says(&format!(
        "customer change a --discount 10 --from {}",
        provider.first
    ));
    let listed = provider.json("customer list");
    assert_eq!(listed[0]["from"], provider.day(1, 1).to_string());
    assert_eq!(
        (&listed[1]["name"], &listed[1]["taxes"][0]["percent"]),
        (&"Max".into(), &"20".into())
    );
    assert_eq!(listed[2]["taxes"], serde_json::json!([]));
}

#[test]
fn a_repeated_month_end_writes_what_is_missing_or_only_a_draft() {
    let provider = Provider::start(1);
    provider.says(&provider.import(&["gone,basic,shop,FIRST,Erika,", "stays,basic,blog,FIRST,,"]));
    provider.says(&format!("customer end gone {}", provider.day(0, 20)));
    let [gone, stays] = ["gone-1.html", "stays-1.html"].map(|name| provider.path(name));
    provider.says(&format!(
        "statement draft --customer stays --month last --out {}",
        stays.display()
    ));
    let (draft, month_end) = (
        std::fs::read(&stays).unwrap(),
        format!("statement issue --all --out {}", provider.path("").display()),
    );
    provider.says("customer charge stays 40.00 Migration");
    assert!(provider.says(&month_end).contains("Look at no invoice (2)"));
    std::fs::remove_file(&gone).unwrap();
    std::fs::write(&stays, draft).unwrap();
    assert!(provider.says(&month_end).contains("0 issued now, 2 before"));
    assert!(gone.exists() && std::fs::read_to_string(stays).unwrap().contains("Migration"));
}

#[test]
fn the_journal_reverses_a_cancelled_bill_and_a_refund_asks_for_no_payment() {
    let provider = Provider::start(1);
    provider.says(&provider.import(&["a,basic,shop,LATER,Erika,"]));
    let month_end = format!("statement issue --all --out {}", provider.path("").display());
    provider.says(&month_end);
    provider.says("statement cancel provider/a/1");
    provider.says("customer credit a 15.00 Goodwill");
    assert!(provider.says(&month_end).contains("a credit of 11.90 EUR"));
    let read = |name| std::fs::read_to_string(provider.path(name)).unwrap();
    let journal = read("journal.csv");
    let sums = journal
        .lines()
        .map(|row| Vec::from_iter(row.split(',').skip(14)).join(" "));
    assert_eq!(
        Vec::from_iter(sums),
        [
            "net tax VAT 19% total",
            "5.00 0.95 5.95",
            "-5.00 -0.95 -5.95",
            "-10.00 -1.90 -11.90"
        ]
    );
    assert!(read("a-1.html").contains(" due on ") && !read("a-2.html").contains(" due on "));
}
