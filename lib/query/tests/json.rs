//! The JSON that the console's page relies on, and what a server needs of the questions.

use e2l_query::{
    ListedTariff, QueryError, Question, Reader, Span, Tariffs, Time, Unread, UnreadTariff, UsageLine,
};
use e2l_reader::Source;
use e2l_usage::{Interval, Key, Line, Measured, line_object};
use serde_json::json;

#[test]
fn time_is_milliseconds_in_json() {
    assert_eq!(json!([Time(1_500_000), Time(2_000_000)]).to_string(), "[1.5,2.0]");
    assert_eq!(json!(Span(1_000_000 << 64)), json!(2_f64.powi(64)));
    let read: Vec<Time> = serde_json::from_str("[2, 2.9, 1e300]").unwrap();
    assert_eq!(read, [Time(2_000_000), Time(2_000_000), Time(i64::MAX)]);
}

#[test]
fn question_takes_times_in_milliseconds() {
    let question = serde_json::from_str(r#"{"ask": "runs", "since": 1, "until": 2.5}"#).unwrap();
    assert!(matches!(
        question,
        Question::Runs {
            since: Time(1_000_000),
            until: Time(2_000_000),
            of: None
        }
    ));
}

#[test]
fn tariffs_omit_what_was_not_read() {
    let tariff = ListedTariff::Unread(UnreadTariff {
        tariff: "provider/own".parse().unwrap(),
        issuer: "provider".to_owned(),
        customer: None,
        unread: Unread::SelfBilled {},
    });
    assert_eq!(
        json!(tariff),
        json!({ "tariff": "provider/own", "issuer": "provider", "unread": {} })
    );
    let none = Tariffs {
        tariffs: Vec::new(),
        is_deployed: false,
        viewer: None,
    };
    assert_eq!(json!(none), json!({ "tariffs": [], "is_deployed": false }));
}

#[test]
fn usage_line_adds_times_to_the_fields_of_its_line() {
    let line = Line {
        group: "web".to_owned(),
        measured: Measured::default(),
        containers: 1,
        recorded_by: [("provider".to_owned(), 1)].into(),
        most_at_once: 1,
        reasons: Vec::new(),
    };
    let mut expected = line_object(&line);
    expected["times"] = json!([3.0]);
    let times = vec![Span(3_000_000)];
    assert_eq!(json!(UsageLine { line, times }), expected);
}

#[test]
fn billing_error_keeps_its_text_and_has_a_next_step() {
    let error = || e2l_billing::BillingError::<std::fmt::Error>::Label("team".to_owned());
    let converted: QueryError<std::fmt::Error> = error().into();
    assert_eq!(converted.to_string(), error().to_string());
    assert!(
        converted
            .next_step()
            .unwrap()
            .contains("e2l proposal create labels")
    );
}

/// Compiles only if a server can answer questions on any thread.
fn _questions_are_send<S: Source>(reader: &Reader<'_, S>, question: Question, period: Interval) -> impl Send {
    (
        question.answer(reader),
        reader.run_rows(period, None),
        reader.usage_lines(period, &Key::Service, None),
    )
}
