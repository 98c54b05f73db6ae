//! `e2l console` in a real browser: what it shows it has verified itself.

use e2l_event::Event;
use e2l_ledger::Canonical;
use e2l_ledger::proof::LogPageProof;
use e2l_tests::Scenario;
use e2l_tests::{
    CollectorProcess, Lie, LyingPeer, Members, Network, PrivateEngine, TIMEOUT, made_up_id, run_python,
    wait_until,
};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use std::collections::BTreeMap;
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::{Arc, Mutex};

/// A running console; dropping it ends it.
pub(crate) struct Console {
    process: Child,
    /// The address that gives a browser its key.
    entrance: String,
}

impl Console {
    pub(crate) fn open(network: &Network, arguments: &[&str]) -> Self {
        Self::of(network, "user", arguments)
    }

    pub(crate) fn of(network: &Network, actor: &str, arguments: &[&str]) -> Self {
        let mut command = network.e2l_command(
            actor,
            &[&["console", "--listen", "127.0.0.1:0"], arguments].concat(),
        );
        let mut process = command.stderr(Stdio::piped()).spawn().unwrap();
        let mut said = BufReader::new(process.stderr.take().unwrap()).lines();
        let entrance = said.find_map(|line| {
            let line = line.unwrap();
            line.split_whitespace()
                .find(|word| word.starts_with("http://"))
                .map(str::to_owned)
        });
        // What it says later is read too, or it would wait.
        std::thread::spawn(move || said.for_each(drop));
        Self {
            process,
            entrance: entrance.expect("it says where it is"),
        }
    }
}

impl Drop for Console {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// Where screenshots are kept.
pub(crate) fn screenshots() -> PathBuf {
    let binary = e2l_tests::binary("e2l");
    let directory = binary.ancestors().nth(2).unwrap().join("screenshots");
    std::fs::create_dir_all(&directory).unwrap();
    directory
}

/// Records a week of a small shop, and a statement that the customer disputes.
fn shop() -> Scenario {
    let mut scenario = Scenario::start();
    let labels = |service| {
        [
            ("com.docker.compose.service", service),
            ("com.docker.compose.project", "shop"),
        ]
    };
    let mut events = vec![scenario.report("heartbeat", 700_000, &[])];
    for number in 0..70_i64 {
        let to = 60 + number * 7000;
        events.extend(scenario.life(
            &format!("shop-{number}"),
            to + 7000 + number % 7 * 2500,
            to,
            &labels("shop"),
        ));
        let mut report = scenario.life(
            &format!("report-{number}"),
            to + 1500,
            to + 30,
            &labels("reports"),
        );
        report[2].facts.as_mut().unwrap().exit_code = Some(i64::from(number % 5 == 0));
        events.extend(report);
    }
    let lasting = [("database", 500_000), ("cache", 200_000), ("search", 30_000)];
    for (name, since) in lasting {
        events.extend(scenario.life(name, since, 0, &labels(name)).into_iter().take(2));
    }
    let named =
        lasting.map(|(name, since)| format!("{}@{}", made_up_id(name), scenario.now - since * 1_000_000_000));
    events.push(scenario.report("inventory", 0, &[("containers", &named.join(" "))]));
    events.push(scenario.report("heartbeat", 0, &[]));
    events.sort_by_key(|event| event.time_nano);
    scenario.record(&events);
    let network = &scenario.network;
    network.decide(&["chaincode", "propose", "billing"]);
    let tariff = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../../docs/tutorials/tariffs/demo.toml"
    );
    network.run("provider", &["tariff", "propose", tariff]);
    network.run("user", &["tariff", "agree", "provider/demo"]);
    network.run("provider", &["statement", "issue", "--add", "Support=5.00"]);
    network.run(
        "user",
        &[
            "statement",
            "dispute",
            "provider/demo/1",
            "--line",
            "2",
            "--reason",
            "14 reports failed",
        ],
    );
    scenario
}

pub(crate) fn use_console(console: &Console, arguments: &[&str]) {
    use_browser(&console.entrance, arguments);
}

/// Runs `console.py` on the console that gives its key at this address.
pub(crate) fn use_browser(entrance: &str, arguments: &[&str]) {
    let directory = screenshots();
    let mut all = vec![Path::new(entrance), &directory];
    all.extend(arguments.iter().map(Path::new));
    let (code, said) = run_python("console.py", &all);
    assert_eq!(code, Some(0), "{said}");
}

#[test]
fn a_browser_verifies_what_ran_and_shows_it() {
    let Some(engine) = PrivateEngine::start("a_browser_verifies_what_ran_and_shows_it") else {
        return;
    };
    let mut scenario = shop();
    // No engine accepts such an image, but a collector can report it.
    let image = format!(
        "<img src=x onerror=alert(1)> \u{202e}שלום 🦀{}",
        "w".repeat(20_000)
    );
    scenario.record(&scenario.life("strange", 20 * 86_400, 20 * 86_400 - 60, &[("image", &image)]));
    scenario
        .network
        .configure_collector(2, |text| format!("heartbeat_every_s = 2\n{text}"));
    let _collector = CollectorProcess::of_engine(&scenario.network, 2, &engine.socket());
    let console = Console::open(&scenario.network, &[]);
    use_console(
        &console,
        &["use", engine.socket().to_str().unwrap(), engine.image()],
    );
    let (proof, genesis) = (
        screenshots().join("proof.json"),
        scenario.network.root().join("genesis.json"),
    );
    scenario.network.run(
        "user",
        &[
            "verify",
            proof.to_str().unwrap(),
            "--genesis",
            genesis.to_str().unwrap(),
        ],
    );
    is_closed_to_others(&console.entrance);
    ends_while_a_page_listens(console);
}

/// A request without the key, or with another host name, is refused.
fn is_closed_to_others(entrance: &str) {
    let (address, key) = entrance.split_once("/#key=").unwrap();
    let status = |arguments: &[&str]| {
        let output = Command::new("curl")
            .args(["-s", "-o", "/dev/null", "-w", "%{http_code}"])
            .args(arguments)
            .output()
            .unwrap();
        String::from_utf8(output.stdout).unwrap()
    };
    let (api, bearer) = (
        format!("{address}/api/v1/events"),
        format!("Authorization: Bearer {key}"),
    );
    assert_eq!(status(&[&api, "-H", &bearer]), "200");
    assert_eq!(status(&[&api]), "403");
    assert_eq!(status(&[&api, "-H", "Authorization: Bearer 0"]), "403");
    assert_eq!(status(&[&api, "-H", &bearer, "-H", "Host: evil.example"]), "421");
    assert_eq!(status(&[&api, "-H", &bearer, "-X", "POST"]), "405");
    for path in [
        "trusted.json",
        "genesis.json",
        &format!("key/{key}/api/v1/events"),
    ] {
        assert_eq!(status(&[&format!("{address}/{path}")]), "403", "{path}");
    }
    assert_eq!(status(&[&api, "-H", &bearer, "-H", "Cookie: n=Müller"]), "200");
}

fn ends_while_a_page_listens(mut console: Console) {
    let (address, key) = console.entrance.split_once("/#key=").unwrap();
    let (live, bearer) = (
        format!("{address}/api/v1/live"),
        format!("Authorization: Bearer {key}"),
    );
    let mut page = Command::new("curl")
        .args(["-sN", &live, "-H", &bearer])
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let mut heard = BufReader::new(page.stdout.take().unwrap()).lines();
    assert_eq!(heard.next().unwrap().unwrap(), "event: height");
    kill(Pid::from_raw(console.process.id().cast_signed()), Signal::SIGINT).unwrap();
    wait_until("Ctrl-C ends the console", TIMEOUT, || {
        console.process.try_wait().unwrap()
    });
    page.wait().unwrap();
}

/// Checks in a browser that a console with this checkpoint shows a text in its overview.
pub fn overview_says(network: &Network, checkpoint: &str, text: &str) {
    use_console(
        &Console::open(network, &["--checkpoint", checkpoint]),
        &["overview", text],
    );
}

/// Tells a lie of this kind in a page of a log. The page stays well formed.
fn falsify(kind: &str, page: &mut LogPageProof) {
    let is_end = |value: &[u8]| Event::decode(value).is_ok_and(|event| event.action == "die");
    let end = page.entries.iter().position(|entry| is_end(&entry.value));
    let is_list = page.log.starts_with(b"of/") && !page.entries.is_empty();
    match (kind, end) {
        ("longer-run", Some(at)) => {
            let mut event = Event::decode(&page.entries[at].value).unwrap();
            event.facts.as_mut().unwrap().finished_nano = Some(event.time_nano + 1);
            page.entries[at].value = event.encode();
        }
        ("hidden-event", Some(at)) => drop(page.entries.remove(at)),
        ("invented-event", Some(at)) => page.entries.insert(at, page.entries[at].clone()),
        ("hidden-container", _) if is_list => {
            page.entries.pop();
            page.head.length -= 1;
        }
        ("invented-container", _) if is_list => page.entries[0].value = made_up_id("ghost").into_bytes(),
        ("other-total", _) if page.chaincode == "billing" => {
            for entry in &mut page.entries {
                entry.value = String::from_utf8_lossy(&entry.value)
                    .replace(r#""total":""#, r#""total":"1"#)
                    .into_bytes();
            }
        }
        _ => {}
    }
}

/// Lies as a file says: the browser's script writes it.
fn lie_as_told(file: PathBuf) -> Lie {
    let first_answers = Mutex::new(BTreeMap::new());
    Arc::new(move |bytes| {
        let kind = std::fs::read_to_string(&file).unwrap_or_default();
        if kind == "garbled" {
            let middle = bytes.len() / 2;
            bytes[middle] ^= 1;
        } else if let Ok(mut page) = LogPageProof::decode(bytes) {
            let mut first_answers = first_answers.lock().unwrap();
            let first = first_answers
                .entry((page.log.clone(), page.from))
                .or_insert_with(|| bytes.clone());
            falsify(&kind, &mut page);
            *bytes = if kind == "old-answers" {
                first.clone()
            } else {
                page.encode()
            };
        }
    })
}

#[test]
#[ignore = "long"]
fn what_a_lying_peer_says_gets_no_green_mark() {
    let mut scenario = shop();
    let members = Members::of(&scenario.network).unwrap();
    scenario.network.stop_peer("user");
    let told = scenario.network.root().join("lie");
    let _liar = LyingPeer::start(&members, "user", "provider", lie_as_told(told.clone())).unwrap();
    // The liar keeps these true answers, and repeats them when the ledger has gone on.
    scenario
        .network
        .run("user", &["usage", "--since", "7d", "--of", "service=reports"]);
    let service = ("com.docker.swarm.service.name", "reports");
    scenario.record(&scenario.life("withheld", 20, 10, &[service]));
    let console = Console::open(&scenario.network, &[]);
    use_console(
        &console,
        &["lies", told.to_str().unwrap(), &made_up_id("report-0")],
    );
}
