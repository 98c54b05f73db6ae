//! Handing in readings: by `e2l customer reading`, by the portal's API, and by the script that reads Docker's volumes.

use super::Provider;
use e2l_reader::nano_of;
use e2l_tests::{Background, Network, PrivateEngine, binary, free_ports, repository, said, succeed};
use jiff::{Timestamp, tz::TimeZone};
use serde_json::{Value, json};
use std::process::Command;

impl Provider {
    /// The customer `c1` has the project `shop` since month 0, and a plan that bills volumes at this price.
    fn with_readings(price: &str) -> Self {
        let provider = Self::start(1);
        let plan = json!({
            "name": "metered", "version": 1, "currency": "EUR", "from": provider.first.to_string(),
            "recorded_by": "provider", "late_days": 100,
            "lines": [
                { "name": "Storage", "reading": "volume", "per": "gb-month", "price": price },
                { "name": "Traffic", "reading": "traffic", "per": "gb", "price": "0.02" },
            ],
        });
        let plan = provider.file("plan.toml", toml::to_string(&plan).unwrap());
        provider.says(&format!("tariff publish {plan}"));
        provider.says(&format!(
            "customer add c1 --plan metered --project shop --from {}",
            provider.first
        ));
        provider
    }

    /// Returns the command that imports these rows, in which `MONTH` is month 0.
    fn import_readings(&self, rows: &[impl AsRef<str>]) -> String {
        let rows = String::from_iter(rows.iter().map(|row| format!("{}\n", row.as_ref())));
        let rows = rows.replace("MONTH", &self.first.strftime("%Y-%m").to_string());
        let file = self.file(
            "readings.csv",
            format!("project,name,value,resource,kind,time,holds\n{rows}"),
        );
        format!("customer reading import {file}")
    }

    /// Returns the amounts of the lines of `c1`'s first bill.
    fn amounts(&self, until: impl std::fmt::Display) -> Vec<String> {
        let draft = self.json(&format!("statement draft --customer c1 --until {until}"));
        texts(&draft["statement"]["lines"], "amount")
    }

    fn final_height(&self) -> u64 {
        self.network.view("provider").unwrap().final_height
    }
}

fn texts(list: &Value, field: &str) -> Vec<String> {
    let items = list
        .as_array()
        .unwrap_or_else(|| panic!("no list: {list}"))
        .iter();
    items
        .map(|item| item[field].as_str().unwrap().to_owned())
        .collect()
}

#[test]
fn readings_that_are_imported_twice_are_billed_once() {
    let provider = Provider::with_readings("0.10");
    // The counter grows by 1 GB a minute, in more readings than one call takes. It is then reset, and reaches 21 GB.
    let grown = (0..180).rev().map(|minute| {
        format!(
            "shop,traffic,{}GB,,counter,MONTH-02 {:02}:{:02},",
            500 + minute,
            minute / 60,
            minute % 60
        )
    });
    let others = [
        "shop,traffic,21GB,,counter,MONTH-03,",
        "shop,volume,12.5GB,db,,MONTH-01,32d",
        "shop,volume,37500MB,files,level,MONTH-01,32d",
    ];
    let import = provider.import_readings(&Vec::from_iter(grown.chain(others.map(str::to_owned))));
    assert_eq!(provider.says(&import).trim(), "STATE READINGS recorded 183");
    let height = provider.final_height();
    assert_eq!(texts(&provider.json(&import), "state"), ["repeated"; 183]);
    assert_eq!(provider.final_height(), height);

    let late = format!(
        "customer reading add traffic 600GB --project shop --counter --at {}T12:00Z",
        provider.day(0, 2)
    );
    assert!(provider.says(&late).contains("are dropped: shop"));
    assert_eq!(provider.json(&late)["state"], "superseded");
    assert_eq!(provider.amounts(provider.day(1, 1)), ["5.00", "4.00"]);
}

#[test]
fn a_bad_row_or_a_clients_key_records_nothing() {
    let provider = Provider::with_readings("0.10");
    provider
        .says(&provider.import_readings(&["shop,volume,1GB,db,,MONTH-01,", "shop,volume,2GB,db,,MONTH-02,"]));
    let height = provider.final_height();
    let import = provider.import_readings(&[
        "shop,volume,1GB,files,,,",
        "shop,volume,2GB,files,,,",
        "shop,volume,\"1,5GB\",,,,",
        "shop,volume,3GB,db,,MONTH-01,",
        "shop,traffic,1GB,,counter,,2d",
        "shop,volume,1GB,,,2200-01-01,",
        ",volume,1GB,,,,",
        ",volume,2GB,,,,",
    ]);
    let text = provider.is_refused(&import, "bad rows (7)");
    for part in [
        "row 3: row 2 has another value",
        "row 4: `1,5GB` is not a value",
        "row 5: the ledger has 1000000000B",
        "row 6: a level holds",
        "row 7: its time is more than ten minutes ahead",
        "rows 8, 9: `project` is empty",
    ] {
        assert!(text.contains(part), "no `{part}` in {text}");
    }
    provider.is_refused(
        &provider.import_readings(&vec!["shop,volume,1B,,,,"; 50_001]),
        "may have 50000",
    );
    provider.is_refused("customer reading add volume 12G --project shop", "no clear unit");

    let as_client = |arguments: &[&str]| {
        let mut command = Command::new(binary("e2l"));
        command
            .arg("--profile")
            .arg(provider.path("actors/provider/client/profile.toml"));
        let output = command
            .args(arguments)
            .env("XDG_CACHE_HOME", provider.path("cache"))
            .output()
            .unwrap();
        (output.status.code(), said(&output))
    };
    let (code, text) = as_client(&["customer", "reading", "add", "volume", "1GB", "--project", "shop"]);
    assert!(
        code == Some(2) && text.contains("only admins and finance"),
        "{text}"
    );
    let (code, text) = as_client(&["customer", "reading", "list", "--since", "100d"]);
    assert!(
        code == Some(0) && text.contains("2.0 GB") && text.contains("lapsed"),
        "{text}"
    );
    assert_eq!(provider.final_height(), height);
}

#[test]
fn readings_are_listed_and_those_that_nobody_pays_are_warned_of() {
    let provider = Provider::with_readings("0.10");
    for (reading, warning) in [
        (
            "volume 1GB --project shop --resource a-volume-whose-name-is-as-long-as-compose-makes-them",
            None,
        ),
        (
            "volume 0 --project shop",
            Some("no line bills `volume` as a level of items"),
        ),
        (
            "traffic 1GB --label c2 --counter",
            Some("has these owners at that time: e2l.owner=c2"),
        ),
        ("volume 1GB --project shop --resource old --at 3d", None),
    ] {
        let text = provider.says(&format!("customer reading add {reading}"));
        assert!(
            warning.map_or(!text.contains("warning"), |warning| text.contains(warning)),
            "{text}"
        );
    }
    assert_eq!(
        texts(&provider.json("customer reading list"), "state"),
        ["counter", "ended", "holds", "lapsed"]
    );
    assert_eq!(
        texts(&provider.json("customer reading list --label c2"), "name"),
        ["traffic"]
    );
    assert_eq!(
        texts(
            &provider.json("customer reading list --project shop --since 1d"),
            "state"
        ),
        ["ended", "holds"]
    );
    let table = succeed(
        provider
            .network
            .e2l_command("provider", &["customer", "reading", "list"])
            .env("COLUMNS", "80"),
    );
    assert!(
        table.contains("until ") && table.lines().all(|line| line.chars().count() <= 80),
        "{table}"
    );
}

#[test]
fn the_events_contract_of_0_1_0_asks_for_its_upgrade() {
    let old = "tests/releases/0.1.0/network/actors/provider/peer/chaincode/51e8bc215c2f23207a2076f10b61311100f637bea8255841d6a4f6c88dbadf7f.wasm";
    let network = Network::builder()
        .founders(1)
        .contract(&repository().join(old))
        .start();
    let add = ["customer", "reading", "add", "volume", "1GB", "--project", "shop"];
    let text = said(&network.e2l("provider", &add));
    assert!(text.contains("`e2l chaincode propose eventdb`"), "{text}");
    network.run("provider", &["chaincode", "propose", "eventdb"]);
    assert_eq!(network.json("provider", &add)["state"], "recorded");
}

#[test]
fn the_api_records_a_list_once_and_names_its_bad_readings() {
    let provider = Provider::with_readings("0.10");
    let address = format!("127.0.0.1:{}", free_ports::<1>()[0]);
    let settings = provider.file(
        "portal.toml",
        format!("name = \"Example\"\nlisten = \"{address}\"\n"),
    );
    let key = provider
        .network
        .run("provider", &["portal", "key", "create", "panel"]);
    let mut portal = Background::start(
        &mut provider
            .network
            .e2l_command("provider", &["portal", "--config", &settings]),
    );
    portal.wait_for("ready");
    let post = |once: &str, readings: Value| -> Value {
        let headers = [
            format!("Authorization: Bearer {key}"),
            format!("Idempotency-Key: {once}"),
        ];
        let (body, url) = (
            json!({ "readings": readings }).to_string(),
            format!("http://{address}/api/v1/readings"),
        );
        let answer = succeed(Command::new("curl").args([
            "-s",
            "-H",
            &headers[0],
            "-H",
            &headers[1],
            "-d",
            &body,
            &url,
        ]));
        serde_json::from_str(&answer).unwrap()
    };
    let traffic =
        |value: &str| json!({ "project": "shop", "name": "traffic", "value": value, "kind": "counter" });

    let refused = post("first", json!([traffic("10GB"), traffic("12G")]));
    assert_eq!(
        (&refused["code"], &refused["rows"][0]["row"]),
        (&json!("refused"), &json!(2))
    );
    let malformed = post(
        "first",
        json!([{ "project": "shop", "name": "traffic", "value": 1 }]),
    );
    assert!(
        malformed["error"].as_str().unwrap().contains("readings[0].value"),
        "{malformed}"
    );
    assert_eq!(provider.json("customer reading list"), json!([]));

    for (once, value) in [("first", "10GB"), ("second", "60GB"), ("first", "10GB")] {
        assert_eq!(
            post(once, json!([traffic(value)])),
            json!({ "outcomes": ["recorded"], "warnings": [] })
        );
    }
    // A portal that is killed before it has stored a response gets the request again. That must be no reset.
    let forget = "import sqlite3, sys; sqlite3.connect(sys.argv[1], isolation_level=None).execute('UPDATE requests SET response = NULL')";
    succeed(
        Command::new("python3")
            .args(["-c", forget])
            .arg(provider.customers_file()),
    );
    assert_eq!(
        post("first", json!([traffic("10GB")]))["outcomes"],
        json!(["superseded"])
    );
    assert_eq!(provider.amounts(Timestamp::now()), ["0.00", "1.00"]);
}

#[test]
fn dockers_volumes_are_billed_until_they_are_deleted() {
    let test = "dockers_volumes_are_billed_until_they_are_deleted";
    let (Some(one), Some(other)) = (PrivateEngine::start(test), PrivateEngine::start(test)) else {
        return;
    };
    // At this price, a megabyte costs about 0.40 a second.
    let provider = Provider::with_readings("1000000000");
    let create = |engine: &PrivateEngine, name: &str, labels: &[&str], bytes: u32| {
        let labels = labels.iter().flat_map(|label| ["--label", label]);
        engine.run(&Vec::from_iter(
            ["volume", "create", name].into_iter().chain(labels),
        ));
        let (mount, fill) = (
            format!("{name}:/v"),
            format!("busybox head -c {bytes} /dev/zero >/v/file"),
        );
        engine.run(&[
            "run",
            "--rm",
            "--network",
            "none",
            "-v",
            &mount,
            engine.image(),
            "/bin/sh",
            "-c",
            &fill,
        ]);
    };
    let shop = "com.docker.compose.project=shop";
    create(&one, "shop_db", &[shop], 1_234_567);
    create(&one, &"long".repeat(63), &[shop, "e2l.owner=c2"], 7);
    create(&one, "odd", &["e2l.owner=two\nlines"], 1);
    create(&one, "nobodys", &[], 1);
    create(&other, "shop_db", &[shop], 2_000_000);

    let read = |engine: &PrivateEngine| {
        let mut script = Command::new(repository().join("deploy/provider/docker-volumes.py"));
        script
            .arg(binary("e2l"))
            .arg("--network")
            .arg(provider.network.root())
            .args(["-o", "json"]);
        script.envs(["XDG_STATE_HOME", "XDG_CACHE_HOME"].map(|name| (name, provider.path(name))));
        script.env("DOCKER_HOST", format!("unix://{}", engine.socket().display()));
        let rows: Vec<Value> = serde_json::from_str(&succeed(&mut script)).unwrap();
        let each = rows.iter().map(|row| {
            let (owner, time) = (row["owner"].as_str().unwrap(), row["time"].as_str().unwrap());
            (format!("{owner} {}", row["value"]), nano_of(time).unwrap())
        });
        let mut all = Vec::from_iter(each);
        all.sort();
        all.into_iter().unzip::<_, _, Vec<_>, Vec<_>>()
    };
    let (first, second) = (read(&one), read(&other));
    assert_eq!(first.0, ["label:e2l.owner=c2 7", "project=shop 1234567"]);
    assert_eq!(second.0, ["project=shop 2000000"]);
    one.run(&["volume", "rm", "shop_db"]);
    let deleted = read(&one);
    assert_eq!(deleted.0, ["label:e2l.owner=c2 7", "project=shop 0"]);
    assert_eq!(read(&one).0, ["label:e2l.owner=c2 7"]);

    let end = Timestamp::now();
    let byte_nanos = 1_234_567 * i128::from(deleted.1[0] - first.1[0])
        + 2_000_000 * (end.as_nanosecond() - i128::from(second.1[0]));
    let month = i128::from(TimeZone::UTC.to_datetime(end).days_in_month()) * 86_400_000_000_000;
    let cents = (byte_nanos * 100 + month / 2) / month;
    assert_eq!(
        provider.amounts(end)[0],
        format!("{}.{:02}", cents / 100, cents % 100)
    );
}
