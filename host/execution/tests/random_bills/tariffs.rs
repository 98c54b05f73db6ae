//! Random tariffs by project.

use crate::common::hosting::price_list;
use e2l_billing::contract::Tariff;
use fastrand::Rng;
use serde_json::{Value, json};

/// Each unit, with about what a month has of it.
const UNITS: [(&str, f64); 7] = [
    ("hour", 1e3),
    ("second", 3e6),
    ("cpu-hour", 1e3),
    ("gb-second", 3e6),
    ("gib-hour", 1e3),
    ("start", 12.0),
    ("container", 4.0),
];

fn any_line(random: &mut Rng, name: usize) -> Value {
    let price = |random: &mut Rng| format!("0.{:05}", random.u32(1..99_999));
    let (per, usual) = random.choice(UNITS).unwrap();
    let mut line = json!({
        "name": format!("Line {name}"), "per": per, "price": price(random), "paused": random.choice(["0", "0.5", "1", "1.25"]),
        "minimum_seconds": random.choice([0, 60, 7200]),
        "of": random.choice([None, None, Some("service=web"), Some("image=alpine"), Some("label:team=red"), Some("host=host-1")]).unwrap(),
    });
    if per.contains('-') {
        match random.u8(0..4) {
            0 => line["basis"] = "requests".into(),
            1 => {}
            _ => line["default_limit"] = random.choice(["host", "0.5", "3"]).into(),
        }
    }
    if random.bool() {
        line["free"] = (usual / 4.0).to_string().into();
        line["tiers"] = json!([{ "above": usual.to_string(), "price": price(random) }]);
    }
    line
}

/// Three versions. Each keeps about half of the fields and lines before it.
pub fn any_versions(random: &mut Rng) -> Vec<Tariff> {
    let mut tariff = serde_json::to_value(price_list()).unwrap();
    tariff["lines"] = json!([tariff["lines"][0], 0, 0, 0, 0, 0]);
    let each = (1..)
        .zip(["2027-02-01", "2027-02-11", "2027-03-20"])
        .map(|(version, from)| {
            (tariff["version"], tariff["from"]) = (version.into(), from.into());
            let fields = [
                ("bills", json!(random.choice(["lowest", "highest"]))),
                ("rounding", json!(random.choice(["half-up", "half-even", "down"]))),
                ("late_days", json!(random.choice([2, 7]))),
                (
                    "taxes",
                    json!([{ "name": "VAT", "percent": random.choice(["19", "7.7"]) }]),
                ),
                (
                    "containers",
                    random
                        .choice([
                            json!(["project=shop"]),
                            json!(["project=blog", "service=shop/web"]),
                        ])
                        .unwrap(),
                ),
            ];
            for (field, value) in fields.into_iter().filter(|_| version == 1 || random.bool()) {
                tariff[field] = value;
            }
            for line in 1..6 {
                if version == 1 || random.bool() {
                    tariff["lines"][line] = any_line(random, line);
                }
            }
            serde_json::from_value(tariff.clone()).unwrap()
        });
    each.collect()
}
