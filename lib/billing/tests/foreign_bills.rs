//! Other systems write the same bill in many ways. None of them is a difference, and none hides one.

use crate::kept;
use e2l_billing::{
    Bill, BilledRow, Comparison, DifferenceKind, Exact, Fetcher, Precision, Pricing, RunPart, Statement,
    TaxAmount, TierPart, exact, parse_exact, reconcile, shortened,
};
use e2l_usage::Interval;
use futures::executor::block_on;

/// Changes a bill's rows.
type Way<'a> = &'a dyn Fn(&mut Vec<BilledRow>);

const SECOND: i64 = 1_000_000_000;
const CENTS: Precision = Precision {
    amount: 2,
    quantity: 0,
    whole_seconds: true,
};

fn number(text: &str) -> Exact {
    parse_exact(text).unwrap()
}

/// The kept statement without its credit, and the runs behind its lines: 1,800 s and 60 s at 0.01, and two starts at 0.105.
struct Issued(Statement, Vec<Vec<RunPart>>);

impl Issued {
    fn new() -> Self {
        let file = kept::file();
        let verifier = kept::verifier(&file);
        let fetcher = Fetcher::new(&verifier, kept::tariff(&file), None);
        let record = block_on(fetcher.record()).unwrap();
        let parts = Pricing::of(&block_on(fetcher.issued(&record, 1)).unwrap()).runs();
        Self(
            Statement {
                extras: Vec::new(),
                ..file.statement
            },
            parts,
        )
    }

    /// Compares a bill with one exact row for each run, after a change.
    fn compare(&self, precision: Precision, change: Way<'_>) -> Comparison {
        let runs = self
            .0
            .lines
            .iter()
            .zip(&self.1)
            .flat_map(|(line, parts)| parts.iter().map(move |part| (line, part)));
        let mut rows = Vec::from_iter(runs.map(|(line, part)| BilledRow {
            row: 0,
            container: part.container.clone(),
            line: Some(line.name.clone()),
            time: part.run.as_ref().map(|run| run.time),
            quantity: Some(part.exact.clone()),
            price: Some(part.price.clone()),
            amount: &part.exact * &part.price,
            is_tax: None,
        }));
        change(&mut rows);
        (1..).zip(&mut rows).for_each(|(number, row)| row.row = number);
        reconcile(&self.0, &self.1, &Bill { rows, precision })
    }

    /// The kind and the amount of each difference.
    fn differences(&self, precision: Precision, change: Way<'_>) -> Vec<(DifferenceKind, String)> {
        let found = self.compare(precision, change).differences;
        found.iter().map(|one| (one.what, exact(&one.amount))).collect()
    }
}

/// Gives a row another quantity, with the amount that follows from it.
fn set_quantity(row: &mut BilledRow, quantity: &str) {
    row.amount = number(quantity) * row.price.as_ref().unwrap();
    row.quantity = Some(number(quantity));
}

/// Adds rows that have only a title and an amount.
fn add(rows: &mut Vec<BilledRow>, titled: &[(&str, &str)]) {
    rows.extend(titled.iter().map(|(title, amount)| BilledRow {
        row: 0,
        container: String::new(),
        line: Some((*title).to_owned()).filter(|title| !title.is_empty()),
        time: None,
        quantity: None,
        price: None,
        amount: number(amount),
        is_tax: None,
    }));
}

fn shift(row: &mut BilledRow, seconds: i64) {
    row.time = row
        .time
        .map(|time| Interval::new(time.from + seconds * SECOND, time.to + seconds * SECOND));
}

fn vat(amount: &str, included: bool) -> Vec<TaxAmount> {
    vec![TaxAmount {
        name: "VAT".to_owned(),
        percent: "10".to_owned(),
        amount: amount.to_owned(),
        included,
        ..TaxAmount::default()
    }]
}

/// Cuts the first row into one for each minute.
fn by_minute(rows: &mut Vec<BilledRow>) {
    let mut minute = rows.remove(0);
    set_quantity(&mut minute, "60");
    let from = minute.time.unwrap().from;
    let time = |number: i64| {
        Some(Interval::new(
            from + number * 60 * SECOND,
            from + (number + 1) * 60 * SECOND,
        ))
    };
    rows.splice(
        ..0,
        (0..30).map(|number| BilledRow {
            time: time(number),
            ..minute.clone()
        }),
    );
}

#[test]
fn an_honest_bill_has_no_difference_however_it_is_written() {
    let issued = Issued::new();
    let ways: [(&str, Way<'_>); 8] = [
        ("only totals", &|rows| {
            rows.iter_mut()
                .for_each(|row| (row.container, row.line) = (String::new(), None))
        }),
        ("as it is", &|_| {}),
        ("a row for each minute", &by_minute),
        ("other names of lines", &|rows| {
            rows.iter_mut()
                .for_each(|row| row.line = Some("Compute".to_owned()))
        }),
        ("no times", &|rows| {
            rows.iter_mut().for_each(|row| row.time = None)
        }),
        ("only amounts", &|rows| {
            rows.iter_mut()
                .for_each(|row| (row.quantity, row.price) = (None, None))
        }),
        ("by name", &|rows| {
            rows.iter_mut()
                .zip(issued.1.iter().flatten())
                .for_each(|(row, part)| row.container.clone_from(&part.name))
        }),
        ("only the lines' sums", &|rows| {
            rows.iter_mut().for_each(|row| row.container.clear())
        }),
    ];
    for (way, change) in ways {
        let found = issued.compare(Precision::EXACT, change);
        assert_eq!(
            (found.differences, found.rounding),
            (vec![], number("0")),
            "{way}"
        );
    }
}

#[test]
fn whole_seconds_and_cents_are_one_sum_and_hide_no_mistake() {
    let issued = Issued::new();
    let rounded = |rows: &mut Vec<BilledRow>| {
        set_quantity(&mut rows[0], "1801");
        rows[2..].iter_mut().for_each(|row| row.amount = number("0.11"));
    };
    let found = issued.compare(CENTS, &rounded);
    assert_eq!((found.differences, found.rounding), (vec![], number("0.02")));
    assert_eq!(issued.differences(Precision::EXACT, &rounded).len(), 3);
    let mistaken = |rows: &mut Vec<BilledRow>| {
        rounded(rows);
        set_quantity(&mut rows[0], "1810");
        rows[3].amount = number("0.21");
    };
    assert_eq!(
        issued.differences(CENTS, &mistaken),
        [
            (DifferenceKind::Longer, "0.1".to_owned()),
            (DifferenceKind::Amount, "0.105".to_owned())
        ]
    );
}

#[test]
fn each_mistake_is_one_difference_with_its_amount() {
    let issued = Issued::new();
    let mistakes: [(DifferenceKind, &str, Way<'_>); 8] = [
        (DifferenceKind::Missing, "-18", &|rows| drop(rows.remove(0))),
        (DifferenceKind::Invented, "18", &|rows| {
            rows.push(BilledRow {
                container: "ghost".to_owned(),
                ..rows[0].clone()
            })
        }),
        (DifferenceKind::Doubled, "0.6", &|rows| {
            by_minute(rows);
            rows.push(rows[7].clone());
        }),
        (DifferenceKind::Shorter, "-0.6", &|rows| {
            by_minute(rows);
            rows.remove(7);
        }),
        (DifferenceKind::Outside, "18", &|rows| {
            rows.push(BilledRow {
                time: Some(Interval::new(0, 1800 * SECOND)),
                ..rows[0].clone()
            })
        }),
        (DifferenceKind::Price, "18", &|rows| {
            (rows[0].price, rows[0].amount) = (Some(number("0.02")), number("36"))
        }),
        (DifferenceKind::Amount, "1", &|rows| {
            (rows[0].quantity, rows[0].amount) = (None, number("19"))
        }),
        (DifferenceKind::Extra, "18", &|rows| {
            rows.push(BilledRow {
                container: String::new(),
                line: None,
                ..rows[0].clone()
            })
        }),
    ];
    for (what, amount, change) in mistakes {
        assert_eq!(issued.differences(CENTS, change), [(what, amount.to_owned())]);
    }
    let with_credit = Issued(kept::file().statement, issued.1);
    assert_eq!(
        with_credit.differences(CENTS, &|_| {}),
        [(DifferenceKind::Missing, "1".to_owned())]
    );
}

#[test]
fn neither_a_minimum_nor_many_rows_nor_floats_change_what_is_rounding() {
    let mut issued = Issued::new();
    let short = &mut issued.1[0][1];
    short.time = short
        .time
        .map(|time| Interval::new(time.from, time.from + SECOND / 10));
    assert_eq!(
        issued.differences(CENTS, &|rows| set_quantity(&mut rows[1], "600")),
        [(DifferenceKind::Longer, "5.4".to_owned())]
    );
    let one_more_minute = |rows: &mut Vec<BilledRow>| {
        by_minute(rows);
        rows.iter_mut().for_each(|row| row.time = None);
        rows.extend(vec![rows[0].clone(); 2]);
        set_quantity(rows.last_mut().unwrap(), "-50");
    };
    assert_eq!(
        issued.differences(CENTS, &one_more_minute),
        [(DifferenceKind::Longer, "0.1".to_owned())]
    );
    let floats = Precision { amount: 17, ..CENTS };
    assert_eq!(
        issued.differences(floats, &|rows| rows[0].amount += number("0.00000000000000003")),
        []
    );
}

#[test]
fn totals_and_taxes_are_known_by_their_titles_and_not_by_their_amounts() {
    use DifferenceKind::{Amount, Extra, Total};
    let mut issued = Issued::new();
    issued.0.taxes = vat("1.88", false);
    [issued.0.net, issued.0.total] = ["18.81", "20.69"].map(str::to_owned);
    assert_eq!(issued.compare(CENTS, &|_| {}).missing_taxes, ["VAT"]);
    let expect = |titled: &[(&str, &str)], expected: &[(DifferenceKind, &str)]| {
        let expected = Vec::from_iter(
            expected
                .iter()
                .map(|(what, amount)| (*what, (*amount).to_owned())),
        );
        assert_eq!(
            issued.differences(CENTS, &|rows| add(rows, titled)),
            expected,
            "{titled:?}"
        );
    };
    expect(
        &[
            ("Net", "18.81"),
            ("VAT, 10%", "1.88"),
            ("Total incl. VAT", "20.69"),
        ],
        &[],
    );
    expect(
        &[
            ("Tax", "1"),
            ("Tax", "0.88"),
            ("Total tax", "1.88"),
            ("Amount due", "20.69"),
        ],
        &[],
    );
    expect(&[("Total VAT", "1.88"), ("Total", "20.69")], &[]);
    expect(&[("", "18.81")], &[]);
    expect(&[("", "18.81"), ("", "18.81")], &[(Extra, "18.81")]);
    expect(&[("VAT", "1.98"), ("Total", "20.79")], &[(Amount, "0.1")]);
    expect(&[("VAT", "1.88"), ("Total", "21.69")], &[(Total, "1")]);
    expect(&[("Management fee", "18.81")], &[(Extra, "18.81")]);
    expect(&[("Previous balance due", "18.81")], &[(Extra, "18.81")]);
    expect(
        &[("Subtotal", "18.81"), ("VAT", "1.88"), ("Total", "1.88")],
        &[(Total, "-18.81")],
    );
    let two_bills = |rows: &mut Vec<BilledRow>| {
        let second = rows.split_off(1);
        add(rows, &[("Subtotal", "18"), ("VAT", "1.80"), ("Total", "19.80")]);
        rows.extend(second);
        add(
            rows,
            &[("Subtotal", "0.81"), ("VAT", "0.08"), ("Total EUR", "0.89")],
        );
    };
    assert_eq!(issued.differences(CENTS, &two_bills), []);
    expect(
        &[("VAT", "1.88"), ("Balance due", "20.69"), ("Net", "18.81")],
        &[],
    );
    expect(&[("VAT", "1.88"), ("Amount due", "18.81")], &[(Total, "-1.88")]);
    let one_wrong_subtotal = |rows: &mut Vec<BilledRow>| {
        let second = rows.split_off(1);
        add(rows, &[("Subtotal", "17")]);
        rows.extend(second);
        add(rows, &[("Subtotal", "0.81")]);
    };
    assert_eq!(
        issued.differences(CENTS, &one_wrong_subtotal),
        [(Total, "-1".to_owned())]
    );
    expect(&[("Late fee", "1.88")], &[(Extra, "1.88")]);
    let by_category = |rows: &mut Vec<BilledRow>| {
        add(rows, &[("Levy", "1.88"), ("Total", "20.69")]);
        (rows[4].is_tax, rows[5].is_tax) = (Some(true), Some(false));
    };
    assert_eq!(
        issued.differences(CENTS, &by_category),
        [(Extra, "20.69".to_owned())]
    );
}

#[test]
fn prices_with_tax_may_be_billed_either_way_but_the_tax_only_once() {
    let mut issued = Issued::new();
    issued.0.taxes = vat("1.71", true);
    let net = |rows: &mut Vec<BilledRow>| {
        for row in &mut *rows {
            (row.amount, row.price) = (&row.amount / number("1.1"), None);
        }
        add(rows, &[("VAT", "1.71"), ("Total", "18.81")]);
    };
    let ways: [Way<'_>; 3] = [&|_| {}, &net, &|rows| {
        add(rows, &[("Total", "18.81"), ("of which VAT", "1.71")])
    }];
    for way in ways {
        let found = issued.compare(CENTS, way);
        assert_eq!((found.differences, found.missing_taxes), (vec![], vec![]));
    }
    assert_eq!(
        issued.differences(CENTS, &|rows| add(rows, &[("VAT", "1.71"), ("Total", "20.52")])),
        [(DifferenceKind::Amount, "1.71".to_owned())]
    );
}

#[test]
fn a_share_of_a_line_that_was_rounded_up_is_not_billed_for_another_time() {
    let mut issued = Issued::new();
    issued.0.lines[0].amount = "20".to_owned();
    let shares = |rows: &mut Vec<BilledRow>| {
        for row in &mut rows[..2] {
            row.amount *= number("20") / number("18.6");
        }
    };
    let found = issued.differences(Precision::EXACT, &shares);
    assert!(
        found.iter().all(|(what, _)| *what != DifferenceKind::Longer),
        "{found:?}"
    );
}

#[test]
fn mistakes_in_time_do_not_cancel_out() {
    use DifferenceKind::{Doubled, Invented, Longer, Missing, Outside, Shorter};
    let mut issued = Issued::new();
    // Neither steps nor a pause let a part of a run cost as much as the whole.
    (issued.0.lines[0].step_seconds, issued.1[0][0].paused) = (Some(60), 1);
    let period = i64::try_from(issued.0.time().unwrap().length()).unwrap() / SECOND;
    let kinds = |change: Way<'_>| {
        Vec::from_iter(
            issued
                .differences(CENTS, change)
                .into_iter()
                .map(|(what, _)| what),
        )
    };
    let in_halves = |rows: &mut Vec<BilledRow>, quantities: [&str; 2]| {
        let from = rows[0].time.unwrap().from;
        rows.push(rows[0].clone());
        for ((place, start), quantity) in [(0, from), (4, from + 900 * SECOND)].into_iter().zip(quantities) {
            rows[place].time = Some(Interval::new(start, start + 900 * SECOND));
            set_quantity(&mut rows[place], quantity);
        }
    };
    assert_eq!(kinds(&|rows| in_halves(rows, ["900", "900"])), []);
    assert_eq!(kinds(&|rows| in_halves(rows, ["1300", "500"])), [Longer, Missing]);
    let second_half_at = |seconds| {
        kinds(&|rows| {
            in_halves(rows, ["900", "900"]);
            shift(&mut rows[4], seconds);
        })
    };
    assert_eq!(second_half_at(-900), [Shorter, Doubled]);
    assert_eq!(second_half_at(-3600), [Shorter, Invented]);
    for container in ["", &issued.1[0][0].container] {
        let last_period = kinds(&|rows| {
            for row in rows {
                row.container.truncate(container.len());
                row.time = issued.0.time();
                shift(row, -period - 1);
            }
        });
        assert_eq!(last_period[0], Outside);
    }
}

#[test]
fn rounding_has_a_bound_however_many_rows_there_are() {
    let issued = Issued::new();
    for (amount, expected) in [("0", "-18"), ("0.01", "27")] {
        let tiny = |rows: &mut Vec<BilledRow>| {
            let row = BilledRow {
                time: None,
                quantity: Some(number("0.4")),
                amount: number(amount),
                ..rows.remove(0)
            };
            rows.extend(vec![row; 4500]);
        };
        assert_eq!(
            issued.differences(CENTS, &tiny),
            [(DifferenceKind::Rounding, expected.to_owned())]
        );
    }
}

#[test]
fn the_statements_rounded_amount_is_right_beside_finer_ones() {
    let mut issued = Issued::new();
    issued.0.lines[1].exact = "0.2149".to_owned();
    let own = |rows: &mut Vec<BilledRow>| rows.iter_mut().for_each(|row| row.container.clear());
    assert_eq!(issued.differences(Precision::EXACT, &own), []);
}

#[test]
fn free_units_belong_to_the_whole_line() {
    let mut issued = Issued::new();
    let tier = |above: &str, quantity: &str, price: &str| TierPart {
        above: above.to_owned(),
        quantity: quantity.to_owned(),
        price: price.to_owned(),
    };
    let line = &mut issued.0.lines[0];
    (line.tiers, line.exact, line.amount) = (
        vec![tier("0", "1000", "0"), tier("1000", "860", "0.01")],
        "8.6".to_owned(),
        "8.60".to_owned(),
    );
    assert_eq!(
        issued.differences(CENTS, &|_| {}),
        [(DifferenceKind::Amount, "10".to_owned())]
    );
    let credited = |rows: &mut Vec<BilledRow>| {
        rows.push(BilledRow {
            container: String::new(),
            amount: number("-10"),
            ..rows[0].clone()
        })
    };
    assert_eq!(issued.differences(CENTS, &credited), []);
    assert_eq!(
        issued.differences(CENTS, &|rows| set_quantity(&mut rows[0], "800")),
        []
    );
}

/// Comparing each row with each run takes many minutes.
#[test]
fn a_container_in_a_crash_loop() {
    let mut issued = Issued::new();
    issued.1[0] = vec![issued.1[0][0].clone(); 50_000];
    let line = &mut issued.0.lines[0];
    [line.quantity, line.exact, line.amount] = ["90000000", "900000", "900000.00"].map(str::to_owned);
    let found = issued.compare(CENTS, &|rows| set_quantity(&mut rows[0], "1801"));
    assert_eq!(
        (found.differences, shortened(&exact(&found.rounding), 2)),
        (vec![], "0.01".to_owned())
    );
}
