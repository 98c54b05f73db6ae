//! Other systems write the same bill in many ways. None of them is a difference, and none hides one.

use crate::kept;
use e2l_billing::{BilledRow, Biller, Exact, RunPart, Statement, What, reconcile};
use e2l_reader::{EVENTS_CONTRACT, Interval};
use futures::executor::block_on;

/// Writes a row in another way.
type Way<'a> = &'a dyn Fn(&mut BilledRow);

fn exact(number: i64) -> Exact {
    Exact::from_integer(number.into())
}

/// The bill of a provider that is right to the nanosecond.
fn honest(statement: &Statement, parts: &[Vec<RunPart>]) -> Vec<BilledRow> {
    let lines = statement.lines.iter().zip(parts);
    let runs = lines.flat_map(|(line, parts)| parts.iter().map(move |part| (line, part)));
    let rows = runs.zip(1..).map(|((line, part), row)| BilledRow {
        row,
        container: part.container.clone(),
        line: Some(line.name.clone()),
        time: part.run.as_ref().map(|run| run.time),
        quantity: Some(part.exact.clone()),
        price: Some(part.price.clone()),
        amount: &part.exact * &part.price,
    });
    rows.collect()
}

fn in_units_of(nano: i64) -> impl Fn(&mut BilledRow) {
    move |row| {
        let whole = |at: i64| at - at.rem_euclid(nano);
        row.time = row
            .time
            .map(|time| Interval::new(whole(time.from), whole(time.to)));
    }
}

/// The kept statement without its credit, and the runs behind its lines.
fn issued() -> (Statement, Vec<Vec<RunPart>>) {
    let file = kept::file();
    let verifier = kept::verifier(&file);
    let biller = Biller::new(&verifier, EVENTS_CONTRACT, kept::tariff(&file));
    let record = block_on(biller.record()).unwrap();
    let parts = block_on(biller.runs_of(&record, &file.statement)).unwrap();
    (
        Statement {
            extras: Vec::new(),
            ..file.statement
        },
        parts,
    )
}

#[test]
fn an_honest_bill_has_no_difference_however_it_is_written() {
    let (statement, parts) = issued();
    let compare = |change: Way<'_>| {
        let mut bill = honest(&statement, &parts);
        assert!(bill.len() >= 4, "two runs in two lines");
        bill.iter_mut().for_each(change);
        reconcile(&statement, &parts, &bill)
    };
    let ways: [(&str, Way<'_>); 7] = [
        ("as it is", &|_| {}),
        ("no line is named", &|row| row.line = None),
        ("no times", &|row| row.time = None),
        ("whole seconds", &in_units_of(1_000_000_000)),
        ("microseconds", &in_units_of(1000)),
        ("only amounts", &|row| (row.quantity, row.price) = (None, None)),
        ("by name", &|row| {
            let parts = parts.iter().flatten();
            let mut parts = parts.filter(|part| part.container == row.container);
            row.container = parts.next().unwrap().name.clone();
        }),
    ];
    for (way, change) in ways {
        assert_eq!(compare(change), [], "{way}");
    }

    // What is too much for one run and too little for another is not right because the sum is.
    let found = compare(&|row| {
        (row.quantity, row.price) = (None, None);
        let off = [exact(0), exact(30), exact(-30)];
        row.amount += off.get(row.row as usize).unwrap_or(&off[0]);
    });
    let found: Vec<What> = found.iter().map(|one| one.what).collect();
    assert_eq!(found, [What::Amount, What::Amount]);
    // Two errors in one row are two differences.
    let found = compare(&|row| {
        if row.row == 1 {
            let more = exact(1000);
            row.time = row
                .time
                .map(|time| Interval::new(time.from, time.to + 1_000_000_000_000));
            row.quantity = row.quantity.as_ref().map(|quantity| quantity + more);
            row.price = Some(exact(1));
            row.amount = row.quantity.clone().unwrap();
        }
    });
    let found: Vec<What> = found.iter().map(|one| one.what).collect();
    assert_eq!(found, [What::Longer, What::Price]);
}

#[test]
fn rounded_up_seconds_and_a_time_zone_among_several_runs_are_named() {
    const SECOND: i64 = 1_000_000_000;
    let (statement, mut parts) = issued();
    let shift = |time: Interval, by: i64| Interval::new(time.from + by * SECOND, time.to + by * SECOND);
    // The first container runs again, 55 minutes after its first start.
    let mut again = parts[0][0].clone();
    again.time = again.time.map(|time| shift(time, 3300));
    again.run.as_mut().unwrap().time = again.time.unwrap();
    parts[0].push(again);
    let compare = |change: Way<'_>| {
        let mut bill = honest(&statement, &parts);
        change(&mut bill[0]);
        let found = reconcile(&statement, &parts, &bill);
        let events: Vec<&str> = found[0]
            .events
            .iter()
            .map(|event| event.action.as_str())
            .collect();
        assert_eq!(events, ["start", "die"]);
        found.iter().map(|one| one.what).collect::<Vec<_>>()
    };
    assert_eq!(
        compare(&|row| row.time = row.time.map(|time| shift(time, 3600))),
        [What::TimeZone]
    );
    let rounded_up = compare(&|row| {
        in_units_of(SECOND)(row);
        row.quantity = row.quantity.take().map(|quantity| quantity + exact(1) / exact(2));
        row.amount = row.quantity.as_ref().unwrap() * row.price.as_ref().unwrap();
    });
    assert_eq!(rounded_up, [What::Longer]);
}

#[test]
fn a_lost_credit_is_named_and_a_gap_hides_no_doubled_row() {
    let (statement, mut parts) = issued();
    let mut bill = honest(&statement, &parts);
    bill.push(BilledRow {
        time: None,
        ..bill[0].clone()
    });
    let gap = RunPart {
        run: None,
        time: None,
        exact: exact(0),
        ..parts[0][0].clone()
    };
    parts[0].push(gap);
    // The bill has six decimals of this.
    parts[0][1].exact += exact(1) / exact(10_000_000);
    let found = reconcile(&kept::file().statement, &parts, &bill);
    assert_eq!(
        Vec::from_iter(found.iter().map(|one| one.what)),
        [What::Doubled, What::Missing]
    );
}

/// Comparing each row with each run takes many minutes.
#[test]
fn a_container_in_a_crash_loop() {
    let (statement, mut parts) = issued();
    let restarted = |minute: i64| {
        let mut part = parts[0][0].clone();
        let time = Interval::new(minute * 60_000_000_000, minute * 60_000_000_000 + 1);
        (part.time, part.run.as_mut().unwrap().time) = (Some(time), time);
        part
    };
    parts[0] = (0..100_000).map(restarted).collect();
    let mut bill = honest(&statement, &parts);
    bill[50_000..].iter_mut().for_each(|row| row.time = None);
    assert_eq!(reconcile(&statement, &parts, &bill), []);
}
