//! Dates on the command line mean the same in every command.

use super::terms::november;
use super::{hourly, words};
use e2l_tests::said;
use serde_json::json;

#[test]
fn a_date_is_the_start_of_that_day_in_the_tariffs_zone() {
    let office = november();
    office.agree_to(&hourly("shop", json!({ "time_zone": "Europe/Tallinn" })));
    for end in [
        "--month=2026-11",
        "--month=11/2026",
        "--until=2026-12-01",
        "--until=2026-12-01T00:00",
    ] {
        assert_eq!(
            office.statement(&format!("draft {end}"))["total"],
            "720.00",
            "{end}"
        );
    }
    assert_eq!(
        office.statement("draft --until=2026-12-01T00:00Z")["total"],
        "722.00"
    );

    let used = office.says("usage --since 2026-11-01 --until 2026-11-03 --of project=shop");
    assert!(used.contains(" 48:00:00"), "{used}");
    assert_eq!(office.statement("draft --until 2026-11-03")["total"], "48.00");

    let changed = office.file(
        "changed.toml",
        &super::TARIFF
            .replace("late_days", "time_zone = \"America/Mexico_City\"\nlate_days")
            .replace("2026-01-01", "2022-01-01"),
    );
    office.is_refused(
        "provider",
        &["tariff", "propose", changed.to_str().unwrap()],
        "on 2022-10-01, America/Mexico_City",
    );

    for typed in ["2026", "202611", "1.11", "7"] {
        office.is_refused("user", &["usage", "--since", typed], "is not a moment");
    }

    // A machine's own database does not count: this one says that Tallinn's time is that of UTC.
    let zones = office.0.network.root().join("zones");
    std::fs::create_dir_all(zones.join("Europe")).unwrap();
    let counts = [0_u32, 0, 0, 0, 1, 4].map(u32::to_be_bytes).concat();
    let utc = [b"TZif".as_slice(), &[0; 16], &counts, &[0; 6], b"UTC\0"].concat();
    std::fs::write(zones.join("Europe/Tallinn"), utc).unwrap();
    let arguments = ["usage", "--month", "2026-11", "--time-zone", "Europe/Tallinn"];
    let output = office
        .0
        .network
        .e2l_command("user", &arguments)
        .env("TZDIR", zones)
        .output()
        .unwrap();
    assert!(
        words(&said(&output)).contains("2026-10-31 22:00"),
        "{}",
        said(&output)
    );
}
