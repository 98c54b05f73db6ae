//! An account's overview during the month, and its verification from the proofs alone.

use crate::common::deep;
use crate::common::hosting::{HOUR, Host, Hosting, as_plan, life, midnight, month, price_list, reader};
use crate::private_bills::one_euro;
use e2l_billing::contract::{Extra, Tariff, TariffAction, Unit};
use e2l_billing::{pack_proofs, unpack_proofs};
use e2l_ledger::proof::Anchor;
use e2l_query::{AccountAnswer, AccountQuestion, Overview, Reader, Time};
use e2l_reader::RecordingSource;
use e2l_usage::DAY;
use futures::executor::block_on;
use serde_json::json;
use std::sync::Arc;

/// The account `a` has the project `shop` on this plan, and it is the start of February.
fn account(plan: Tariff) -> Hosting {
    let mut hosting = Hosting::with_plans([as_plan("plan", plan)]);
    hosting
        .about("a")
        .change("2027-02-01", json!({ "plan": "plan", "add": ["project=shop"] }))
        .unwrap();
    hosting.wait_until(month(0));
    hosting
}

/// Returns an account's overview, which must follow from its proofs alone, and the text of those.
fn overview(hosting: &Hosting, handle: &str) -> (Box<Overview>, String) {
    let question = AccountQuestion::Overview {
        account: format!("provider/{handle}"),
        now: Time(hosting.now),
    };
    let verifier = hosting.verifier(RecordingSource::new(hosting));
    let answer = block_on(question.answer(&Reader {
        viewer: "",
        ..reader(&verifier)
    }))
    .unwrap();
    let proofs = pack_proofs(&verifier.source().answers(verifier.anchor())).unwrap();
    let anchor = Arc::new(Anchor::new(&hosting.genesis_file()).unwrap());
    assert_eq!(
        json!(block_on(question.verify(&proofs, anchor)).unwrap().0),
        json!(answer)
    );
    let mut bytes = Vec::new();
    unpack_proofs(&proofs).unwrap().write_pieces(&mut bytes).unwrap();
    let text = String::from_utf8_lossy(&bytes).into_owned() + &json!(answer).to_string();
    let AccountAnswer::Overview(overview) = answer else {
        panic!("another answer")
    };
    (overview, text)
}

/// Runs one container for an hour on each day up to a moment.
fn jobs_until(hosting: &mut Hosting, name: &str, until: i64) {
    while hosting.now < until {
        let from = hosting.now;
        hosting.wait_until(from + DAY);
        hosting.submit(
            Host::First,
            &life(&format!("{name}-{}", from / DAY), from + HOUR, from + 2 * HOUR),
        );
    }
}

#[test]
fn what_is_owed_is_the_draft_and_the_forecast_of_steady_usage_is_the_bill() {
    deep(|| {
        let mut hosting = account(price_list());
        ["a", "b", "c"].into_iter().for_each(|name| hosting.start(name));
        hosting.change("2027-02-20", json!({ "discount": "10" })).unwrap();
        hosting.wait_until(midnight("2027-02-13"));
        let (before, _) = overview(&hosting, "a");
        // Three times 0.01 for the run time, and 0.002 for 1 GiB.
        assert_eq!((before.running_count, &*before.per_hour), (3, "0.036000"));
        assert_eq!(
            Vec::from_iter(before.prices.iter().map(|one| (&*one.from, one.is_coming))),
            [("2027-02-01", false), ("2027-02-20", true)]
        );
        assert_eq!(before.days.len(), 28);
        assert_eq!(before.cost.forecast.total, hosting.issue(month(1)).total);

        let credit = Extra {
            text: "Goodwill".to_owned(),
            amount: "-1.00".to_owned(),
        };
        hosting.say("provider", TariffAction::Charge(credit)).unwrap();
        hosting.wait_until(month(2) + 2 * DAY);
        let (cost, draft) = (
            overview(&hosting, "a").0.cost,
            hosting.draft_at(hosting.now, hosting.height()),
        );
        assert_eq!(
            (cost.unbilled.total, &*cost.unbilled_since, &*cost.month),
            (draft.total, "2027-03-01", "2027-04")
        );
    });
}

#[test]
fn the_forecast_keeps_the_pace_of_jobs_and_drops_what_has_stopped() {
    deep(|| {
        let mut hosting = account(one_euro(&[Unit::Hour, Unit::Start]));
        hosting.wait_until(month(0) + DAY);
        hosting.submit(Host::First, &life("once", month(0), month(0) + 20 * HOUR));
        jobs_until(&mut hosting, "job", midnight("2027-02-11"));
        let (overview, _) = overview(&hosting, "a");
        // 21 for the first day, and then 2 on each of 9 days. 18 days remain.
        let cost = overview.cost;
        assert_eq!(
            (&*cost.month_so_far.total, &*cost.forecast.total),
            ("39.00", "75.00")
        );
        assert_eq!(overview.running_count, 0);
    });
}

#[test]
fn after_a_hand_over_neither_account_is_shown_the_others_containers() {
    deep(|| {
        let mut hosting = account(one_euro(&[Unit::Hour]));
        hosting
            .change("2027-02-05", json!({ "remove": ["project=shop"] }))
            .unwrap();
        hosting
            .about("b")
            .change("2027-02-05", json!({ "plan": "plan", "add": ["project=shop"] }))
            .unwrap();
        jobs_until(&mut hosting, "sellers", midnight("2027-02-05"));
        jobs_until(&mut hosting, "buyers", midnight("2027-02-08"));
        for (handle, total, own, other) in [
            ("a", "4.00", "sellers", "buyers"),
            ("b", "3.00", "buyers", "sellers"),
        ] {
            let (overview, text) = overview(&hosting, handle);
            assert_eq!(overview.cost.unbilled.total, total);
            assert!(text.contains(own) && !text.contains(other), "{handle}");
        }
    });
}

#[test]
fn evidence_is_read_again_exactly_if_something_has_happened_since() {
    deep(|| {
        let mut hosting = account(one_euro(&[Unit::Hour]));
        hosting.start("web");
        hosting.issue(month(1));
        let holds = |hosting: &Hosting| hosting.check(1).evidence.holds_at(hosting.height());
        assert!(holds(&hosting));
        hosting
            .about("b")
            .change("2027-03-01", json!({ "plan": "plan" }))
            .unwrap();
        assert!(holds(hosting.about("a")));
        hosting.start("db");
        assert!(!holds(&hosting));
    });
}
