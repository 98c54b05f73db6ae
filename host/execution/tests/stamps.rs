//! A provider who holds every key cannot raise an old day, and still have time stamps vouch for it.
#![allow(clippy::disallowed_methods)]

use crate::common::deep;
use crate::common::hosting::{HOUR, Host, Hosting, as_plan, life, month, price_list, reader};
use crate::random_bills::{RandomHost, any_plan, python};
use e2l_billing::contract::{Extra, Tariff, TariffAction};
use e2l_billing::{Draft, Leaf, Pricing, Stamp, Until};
use e2l_customers::{CustomerFile, TokenFacts};
use e2l_ledger::proof::Anchor;
use e2l_query::{Outcome, ReasonKind, Trust, VerifiedBill, verify_bill};
use e2l_timestamp::{Error, Roots, Token};
use e2l_usage::DAY;
use futures::executor::block_on;
use serde_json::json;
use std::io::Write;
use std::path::PathBuf;
use std::process::Stdio;
use std::sync::Arc;

const SECOND: i64 = 1_000_000_000;

/// `openssl ts` with a root of its own, and the file in which a provider keeps its stamps.
struct Authority {
    directory: tempfile::TempDir,
    kind: &'static str,
}

impl Authority {
    fn of(kind: &'static str) -> Self {
        let directory = tempfile::tempdir().unwrap();
        Self { directory, kind }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    fn token(&self, message: &[u8], time: i64) -> Vec<u8> {
        let mut command = python("authority.py");
        command
            .arg(self.directory.path())
            .args([self.kind, &(time / SECOND).to_string()]);
        let mut child = command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        child
            .stdin
            .take()
            .unwrap()
            .write_all(&e2l_timestamp::request(message))
            .unwrap();
        e2l_timestamp::token_of(&child.wait_with_output().unwrap().stdout).unwrap()
    }

    fn roots(&self) -> Roots {
        let mut roots = Roots::default();
        roots.add(&std::fs::read(self.path("root.pem")).unwrap()).unwrap();
        roots
    }

    fn trust(&self) -> Trust {
        Trust {
            roots: self.roots(),
            knows_network: true,
            ..Trust::default()
        }
    }

    /// Stamps the account's next statement up to a moment now, among a thousand others.
    fn stamp_until(&self, hosting: &Hosting, until: i64) -> Stamp {
        let (record, verifier) = (hosting.record(), hosting.verifier(hosting));
        let draft = Draft::new(&record, Until::Moment(until), Vec::new());
        let evidence = block_on(reader(&verifier).fetcher(&record.name).draft(&record, &draft)).unwrap();
        let mut random = fastrand::Rng::with_seed(hosting.now.unsigned_abs());
        let amounts = vec![Pricing::of(&evidence).recent_amounts(hosting.now); 1000];
        let (root, mut leaves) = Leaf::tree(amounts, || random.u128(..).to_le_bytes());
        Stamp {
            leaf: leaves.swap_remove(random.usize(..1000)),
            token: self.token(root.as_bytes(), hosting.now),
        }
    }

    fn keep(&self, hosting: &Hosting, until: i64) {
        let Stamp { leaf, token } = self.stamp_until(hosting, until);
        let mut file = CustomerFile::open(&self.path("customers.db")).unwrap();
        let facts = TokenFacts {
            time: hosting.now,
            is_daily: true,
            is_public: true,
        };
        file.add_stamp(&token, facts, [("a", &leaf)]).unwrap();
    }

    /// Lets days pass, and stamps after each.
    fn keep_daily(&self, hosting: &mut Hosting, until: i64) {
        while hosting.now < until {
            hosting.wait_until(until.min(hosting.now + DAY));
            self.keep(hosting, hosting.now);
        }
    }

    /// Issues the next statement as the month-end does. Returns its number and its stamps.
    fn issue(&self, hosting: &mut Hosting, until: i64) -> (u32, Vec<Stamp>) {
        hosting.wait_until(until + HOUR);
        self.keep(hosting, until);
        let (statement, file) = (
            hosting.issue(until),
            CustomerFile::open(&self.path("customers.db")),
        );
        let stamps = file
            .unwrap()
            .stamps("a", statement.time().unwrap().from..until)
            .unwrap();
        (
            statement.number,
            stamps.into_iter().map(|(_, stamp)| stamp).collect(),
        )
    }

    /// Returns the bill of a statement with these stamps, as a reader who trusts this authority sees it. The second verifier
    /// finds the same unstamped amount.
    #[track_caller]
    fn judge(&self, hosting: &Hosting, number: u32, stamps: &[Stamp]) -> VerifiedBill {
        let (page, genesis) = (page(hosting, number, stamps), self.path("genesis.json"));
        std::fs::write(self.path("bill.html"), &page).unwrap();
        std::fs::write(&genesis, json!(hosting.genesis_file()).to_string()).unwrap();
        let mut second = python("bill.py");
        second
            .arg(genesis)
            .arg("--trust")
            .args(["root.pem", "bill.html"].map(|name| self.path(name)));
        let (bill, said) = (weighed(&page, &self.trust()), second.output().unwrap());
        let expected = match (&bill.vouchers.unstamped, bill.vouchers.authorities.is_empty()) {
            (_, true) => "no time stamp counts\n".to_owned(),
            (amount, _) => format!("unstamped: {}\n", amount.as_deref().unwrap_or("0.00")),
        };
        assert!(said.stdout.ends_with(expected.as_bytes()), "{expected}{said:?}");
        bill
    }
}

fn page(hosting: &Hosting, number: u32, stamps: &[Stamp]) -> String {
    let (mut file, _) = hosting.bill(number);
    file.set_stamps(stamps);
    hosting.page(&file)
}

/// Verifies a bill from its page alone.
fn weighed(page: &str, trust: &Trust) -> VerifiedBill {
    let received = e2l_billing::Received::read(page.into()).unwrap().unwrap();
    let anchor = Arc::new(Anchor::checked(&received.file.genesis().unwrap()));
    let mut bill = block_on(verify_bill(&received, anchor, None)).unwrap();
    bill.weigh(trust);
    bill
}

fn reasons(bill: &VerifiedBill) -> Vec<ReasonKind> {
    let mut codes = Vec::from_iter(bill.verdict.reasons.iter().map(|reason| reason.code));
    codes.dedup();
    codes
}

#[derive(Debug, Clone, Copy, PartialEq)]
enum Fraud {
    None,
    LongerRun,
    InventedContainer,
    HigherPrice,
    HigherTax,
    CutBack,
    PretendedOutage,
    LargerLateDays,
}

/// A fee of 5.00, and 1.00 for each hour beyond 48, with a tax of 25%.
fn plan(fraud: Fraud) -> Tariff {
    let mut plan = as_plan("basic", price_list());
    plan.lines.truncate(2);
    let hours = &mut plan.lines[1];
    (hours.free, hours.tiers) = (Some("48".to_owned()), Vec::new());
    hours.price = if fraud == Fraud::HigherPrice { "1.5" } else { "1" }.to_owned();
    plan.taxes[0].percent = if fraud == Fraud::HigherTax { "75" } else { "25" }.to_owned();
    plan.late_days = if fraud == Fraud::LargerLateDays { 30 } else { 7 };
    plan
}

fn day(number: i64) -> i64 {
    month(0) + (number - 1) * DAY
}

/// The account `a` has a server from 1 February on.
fn open(hosting: &mut Hosting) {
    hosting.wait_until(month(0));
    hosting.start("web");
    let terms = json!({ "plan": "basic", "add": ["project=shop"] });
    hosting.about("a").change("2027-02-01", terms).unwrap();
}

/// Records February as it was, or as a fraud has it. `each_day` is called at six in the morning.
fn february(hosting: &mut Hosting, fraud: Fraud, mut each_day: impl FnMut(&Hosting, i64)) {
    open(hosting);
    for number in 1..=28 {
        if fraud == Fraud::PretendedOutage && (10..16).contains(&number) {
            continue;
        }
        let (from, now) = (day(number), day(number) + 6 * HOUR);
        if (fraud, number) == (Fraud::PretendedOutage, 16) {
            hosting.now = now - 1;
        }
        hosting.wait_until(now);
        let events = match (number, fraud) {
            (5, Fraud::LongerRun) => life("job", from, from + 5 * HOUR),
            // The log ends with the job's start, as it once did.
            (5, Fraud::CutBack) => life("job", from, from)[..2].to_vec(),
            (5, _) => life("job", from, from + 3 * HOUR),
            (7, Fraud::InventedContainer) => life("invented", from, from + 4 * HOUR),
            (14, _) => life("late", day(4), day(4) + 6 * HOUR),
            (16, Fraud::PretendedOutage) => life("unseen", day(11), day(11) + 7 * HOUR),
            _ => Vec::new(),
        };
        events
            .chunks(500)
            .for_each(|events| hosting.submit(Host::First, events));
        each_day(hosting, number);
    }
}

#[test]
fn an_honest_month_is_valid_and_no_rebuilt_one_is() {
    deep(|| {
        let (authority, mut hosting) = (Authority::of("rsa"), Hosting::with_plans([plan(Fraud::None)]));
        february(&mut hosting, Fraud::None, |hosting, day| {
            if !(11..14).contains(&day) {
                authority.keep(hosting, hosting.now);
            }
        });
        let (_, old) = authority.issue(&mut hosting, month(1));
        let honest = authority.judge(&hosting, 1, &old);
        assert_eq!((&*honest.statement.net, reasons(&honest)), ("632.00", Vec::new()));
        let added = page(&hosting, 1, &old).len() - page(&hosting, 1, &[]).len();
        assert!(
            old.len() <= 7 && added < 15_000,
            "{} stamps, {added} bytes",
            old.len()
        );

        for (fraud, raised) in [
            (Fraud::LongerRun, "2.50"),
            (Fraud::InventedContainer, "5.00"),
            (Fraud::HigherPrice, "286.88"),
            (Fraud::HigherTax, "231.37"),
            (Fraud::CutBack, "506.25"),
            (Fraud::PretendedOutage, "8.75"),
            (Fraud::LargerLateDays, "7.50"),
        ] {
            hosting = hosting.rebuilt([plan(fraud)]);
            february(&mut hosting, fraud, |_, _| {});
            hosting.wait_until(month(1) + HOUR);
            let fresh = vec![authority.stamp_until(&hosting, month(1))];
            hosting.issue(month(1));
            let bill = authority.judge(&hosting, 1, &[&old[..], &fresh].concat());
            assert_eq!(bill.vouchers.unstamped.as_deref(), Some(raised), "{fraud:?}");
            for stamps in [&old, &fresh] {
                let bill = weighed(&page(&hosting, 1, stamps), &authority.trust());
                assert_eq!(bill.verdict.outcome(), Outcome::Undecided, "{fraud:?}");
                assert_eq!(reasons(&bill)[0], ReasonKind::Unstamped, "{fraud:?}");
            }
        }
    });
}

#[test]
fn only_a_trusted_authority_and_a_known_network_make_a_bill_valid() {
    deep(|| {
        let ([public, own], mut hosting) = (
            ["p384", "p256"].map(Authority::of),
            Hosting::with_plans([plan(Fraud::None)]),
        );
        open(&mut hosting);
        let (_, stamps) = public.issue(&mut hosting, day(5));
        let (page, trust) = (page(&hosting, 1, &stamps), public.trust());
        assert_eq!(reasons(&weighed(&page, &trust)), []);
        own.token(b"", 0);
        assert_eq!(
            reasons(&own.judge(&hosting, 1, &stamps)),
            [ReasonKind::IssuerOnly]
        );

        let mut stranger = Hosting::with_plans([plan(Fraud::None)]);
        open(&mut stranger);
        stranger.wait_until(day(5) + HOUR);
        let own_stamps = [public.stamp_until(&stranger, day(5))];
        stranger.issue(day(5));
        assert_eq!(
            reasons(&public.judge(&stranger, 1, &stamps)),
            [ReasonKind::IssuerOnly]
        );
        let unknown = Trust {
            knows_network: false,
            ..trust.clone()
        };
        let (mut forged, true_bill) = (
            weighed(&self::page(&stranger, 1, &own_stamps), &unknown),
            weighed(&page, &trust),
        );
        assert_eq!(reasons(&forged), [ReasonKind::UnknownNetwork]);
        assert_ne!(forged.sender_id(), true_bill.sender_id());
        forged.follow(&true_bill).unwrap();
        assert_eq!(forged.verdict.outcome(), Outcome::Invalid);

        // Two of three voters are a quorum, so the provider and one actor of its own could sign alone.
        for (named, expected) in [
            (&["user"][..], Outcome::Undecided),
            (&["provider", "user"], Outcome::Undecided),
            (&["developer", "user"], Outcome::Valid),
        ] {
            let independent = Vec::from_iter(named.iter().map(|actor| (*actor).to_owned()));
            let bill = weighed(
                &hosting.bill(1).1,
                &Trust {
                    independent,
                    ..trust.clone()
                },
            );
            assert_eq!(bill.verdict.outcome(), expected, "{named:?}");
        }
    });
}

#[test]
fn signatures_count_only_for_a_reader_who_knows_the_actors() {
    deep(|| {
        let mut hosting = Hosting::with(price_list());
        hosting.issue(day(2));
        let page = hosting.bill(1).1;
        let trust = Trust {
            knows_network: true,
            ..Trust::default()
        };
        assert_eq!(reasons(&weighed(&page, &trust)), [ReasonKind::IssuerOnly]);
        let independent = ["developer", "user"].map(str::to_owned).to_vec();
        for trust in [
            Trust {
                has_genesis: true,
                ..Trust::default()
            },
            Trust { independent, ..trust },
        ] {
            assert_eq!(reasons(&weighed(&page, &trust)), []);
        }
    });
}

#[test]
fn a_period_that_begins_in_a_repeated_hour_has_its_days() {
    deep(|| {
        // On 3 February at 00:30, clocks go back to the day before.
        let plan = Tariff {
            time_zone_rule: Some("GMT0BST,M10.5.0,J34/0:30".to_owned()),
            ..plan(Fraud::None)
        };
        let (authority, mut hosting) = (Authority::of("p256"), Hosting::with_plans([plan]));
        open(&mut hosting);
        let (_, stamps) = authority.issue(&mut hosting, day(3) + 3 * HOUR / 4);
        hosting.issue(day(6));
        let bill = authority.judge(&hosting, 2, &stamps);
        let text = &bill.verdict.reasons[0].text;
        assert!(
            text.contains("NO TIME STAMP from within seven days: 2027-02-0"),
            "{text}"
        );
    });
}

#[test]
fn private_stamps_replace_no_public_ones() {
    deep(|| {
        let (authority, mut hosting) = (Authority::of("p256"), Hosting::with_plans([plan(Fraud::None)]));
        open(&mut hosting);
        let mut file = CustomerFile::open(&authority.path("customers.db")).unwrap();
        for number in 2..6 {
            hosting.wait_until(day(number) + HOUR);
            let Stamp { leaf, token } = authority.stamp_until(&hosting, hosting.now);
            let facts = TokenFacts {
                time: number,
                is_daily: true,
                is_public: number < 4,
            };
            file.add_stamp(&token, facts, [("a", &leaf)]).unwrap();
        }
        let kept = file.stamps("a", day(1)..day(6)).unwrap();
        assert_eq!(
            Vec::from_iter(kept.iter().map(|(facts, _)| facts.time)),
            [2, 3, 4, 5]
        );
    });
}

#[test]
fn late_events_a_shrinking_allowance_and_corrections_are_stamped_in_time() {
    deep(|| {
        let (authority, mut hosting) = (
            Authority::of("p256"),
            Hosting::with_plans([
                plan(Fraud::None),
                Tariff {
                    name: "other".to_owned(),
                    ..plan(Fraud::None)
                },
            ]),
        );
        open(&mut hosting);
        hosting.wait_until(day(1) + 6 * HOUR);
        authority.keep_daily(&mut hosting, day(9) + 6 * HOUR);
        hosting.submit(Host::First, &life("late", day(4), day(4) + HOUR));
        hosting.change("2027-02-12", json!({ "plan": "other" })).unwrap();
        authority.keep_daily(&mut hosting, day(14) + 6 * HOUR);
        let (_, stamps) = authority.issue(&mut hosting, day(15));
        let first = authority.judge(&hosting, 1, &stamps);
        assert_eq!(reasons(&first), []);

        hosting.submit(Host::First, &life("later", day(13), day(13) + 2 * HOUR));
        authority.keep_daily(&mut hosting, day(25) + HOUR);
        // Lowering a day needs no stamp.
        hosting.change("2027-02-16", json!({ "discount": "50" })).unwrap();
        let (_, stamps) = authority.issue(&mut hosting, day(26));
        let mut second = authority.judge(&hosting, 2, &stamps);
        assert_eq!(
            (reasons(&second), second.verdict.outcome()),
            (vec![ReasonKind::Lowered], Outcome::Valid)
        );
        second.follow(&first).unwrap();
        assert_eq!(
            second.continuity.unwrap(),
            "it continues provider/a/1, and CORRECTS it: Run time by 2.00 EUR"
        );

        // One statement replaces both. Its corrected day has a stamp too.
        for statement in [2, 1] {
            hosting
                .say("provider", TariffAction::Cancel { statement })
                .unwrap();
        }
        let (_, all) = authority.issue(&mut hosting, day(27));
        let third = authority.judge(&hosting, 3, &all);
        assert_eq!(third.vouchers.unstamped, None);
        let replaced = third
            .summary()
            .into_iter()
            .filter(|(label, _)| *label == "replaces");
        assert_eq!(replaced.count(), 2);

        // A rebuilt ledger has the first bill lack a day's job, and the second bill it again as a correction.
        let mut hosting = hosting.rebuilt([plan(Fraud::None)]);
        open(&mut hosting);
        hosting.issue(day(15));
        hosting.submit(Host::First, &life("late", day(12), day(12) + 3 * HOUR));
        // A credit does not hide that.
        let credit = Extra {
            text: "Goodwill".to_owned(),
            amount: "-2.00".to_owned(),
        };
        hosting.say("provider", TariffAction::Charge(credit)).unwrap();
        hosting.issue(day(16));
        let mut forged = authority.judge(&hosting, 2, &stamps);
        assert_eq!(forged.vouchers.unstamped.as_deref(), Some("3.75"));
        forged.follow(&first).unwrap();
        assert_eq!(reasons(&forged)[0], ReasonKind::Rewritten);
    });
}

#[test]
fn the_second_verifier_agrees_on_the_days_of_random_plans() {
    deep(|| {
        for mut random in (0..3).map(fastrand::Rng::with_seed) {
            let (authority, mut hosting) = (
                Authority::of("p256"),
                Hosting::with_plans(any_plan(&mut random, "basic")),
            );
            let terms = json!({ "plan": "basic", "add": ["project=shop", "project=blog"] });
            hosting.about("a").change("2027-02-03", terms).unwrap();
            hosting.now = day(-3);
            let mut host = RandomHost::new(random);
            // No stamp is in time for the days from the 10th to the 16th.
            for until in [day(10), day(24), day(30)] {
                host.run_until(&mut hosting, until + HOUR);
                authority.keep(&hosting, until);
            }
            let (number, stamps) = authority.issue(&mut hosting, day(35));
            assert!(
                authority
                    .judge(&hosting, number, &stamps)
                    .vouchers
                    .unstamped
                    .is_some()
            );
        }
    });
}

#[test]
fn the_next_bill_shows_a_cancellation_and_a_log_that_was_changed() {
    deep(|| {
        let record = |hosting: &mut Hosting, name: &str| {
            open(hosting);
            hosting.issue(day(3));
            // After the first statement, and in its file.
            hosting.submit(Host::First, &life(name, day(3), day(3) + HOUR));
            weighed(&hosting.bill(1).1, &Trust::default())
        };
        let mut hosting = Hosting::with_plans([plan(Fraud::None)]);
        let first = record(&mut hosting, "job");
        hosting
            .say("provider", TariffAction::Cancel { statement: 1 })
            .unwrap();
        hosting.issue(day(4));
        let mut second = weighed(&hosting.bill(2).1, &Trust::default());
        assert!(
            first
                .clone()
                .follow(&second)
                .unwrap_err()
                .contains("was not issued before")
        );
        second.follow(&first).unwrap();
        assert!(
            second
                .continuity
                .unwrap()
                .starts_with("provider/a/1 is CANCELLED")
        );

        let mut hosting = hosting.rebuilt([plan(Fraud::None)]);
        record(&mut hosting, "another job");
        hosting.issue(day(4));
        let mut second = weighed(&hosting.bill(2).1, &Trust::default());
        second.follow(&first).unwrap();
        assert!(
            second.verdict.reasons[0]
                .text
                .contains("the log eventdb:owner/provider/project=shop differs"),
            "{:?}",
            second.verdict
        );
    });
}

#[test]
fn a_token_counts_only_unchanged_and_within_its_certificates_time() {
    let (authority, founded) = (Authority::of("brief"), 1_600_000_000 * SECOND);
    let check = |token: &[u8], message: &[u8]| {
        let token = Token::verify(token, message)?;
        token
            .check_chain(&authority.roots())
            .map(|()| token.time_nano() / (60 * SECOND))
    };
    let (token, minute) = (
        authority.token(b"root", founded + DAY),
        (founded + DAY) / (60 * SECOND),
    );
    assert_eq!(check(&token, b"root"), Ok(minute));
    assert_eq!(check(&token, b"another"), Err(Error::OtherMessage));
    for time in [founded - DAY, founded + 11 * DAY] {
        assert!(matches!(
            check(&authority.token(b"root", time), b"root"),
            Err(Error::Untrusted(_))
        ));
    }
    // No changed byte moves its time, or stops the verifier. Some bytes, such as version numbers, mean nothing.
    let changed = (0..token.len()).filter_map(|at| {
        let mut token = token.clone();
        token[at] ^= 1;
        check(&token, b"root").ok()
    });
    let accepted = Vec::from_iter(changed);
    assert!(
        accepted.len() < 100 && accepted.iter().all(|time| *time == minute),
        "{accepted:?}"
    );
}
