//! `e2l reconcile`, and rows of FOCUS. One container runs through November 2026 at 0.01 EUR an hour.

use super::terms::{november, of_november};
use e2l_tests::{made_up_id, run_python, said};
use std::path::Path;

const HEADER: &str =
    "ResourceId,ChargePeriodStart,ChargePeriodEnd,PricingQuantity,ListUnitPrice,BilledCost,BillingCurrency\n";

/// A right row for each day.
fn daily_rows() -> String {
    let day = |number: u32| {
        if number > 30 {
            "2026-12-01".to_owned()
        } else {
            format!("2026-11-{number:02}")
        }
    };
    let rows = (1..=30).map(|number| {
        format!(
            "{},{}T00:00:00Z,{} 00:00:00,24,0.01,0.24,EUR\n",
            made_up_id("job"),
            day(number),
            day(number + 1)
        )
    });
    HEADER.to_owned() + &String::from_iter(rows)
}

#[test]
fn a_bill_is_compared_by_what_its_rows_add_up_to() {
    let office = november();
    office.agree_on(&of_november("", "per = \"hour\"\nprice = \"0.01\""));
    let reconcile = |text: &str, more: &[&str]| {
        let bill = office.file("bill.csv", text);
        let output = office.0.network.e2l(
            "user",
            &[&["reconcile", "--month", "2026-11", bill.to_str().unwrap()], more].concat(),
        );
        (
            output.status.code().unwrap(),
            Vec::from_iter(said(&output).split_whitespace()).join(" "),
        )
    };
    let one_row = |cells: &str| format!("{HEADER}job,2026-11-01T00:00:00Z,2026-12-01T00:00:00Z,{cells}\n");
    let in_dollars = "resourceId,quantity,cost,billingCurrency\njob,720,7.20,USD\n";
    let in_tokyo = format!("{HEADER}job,2026-11-01 09:00,2026-12-01 09:00,720,0.01,7.20,EUR");
    let of_opencost = |days| {
        let rows = (1..=days).map(|day| format!("2026-11-{day:02},,,job,0.24\n"));
        format!(
            "Date,Namespace,Pod,Container,TotalCost\n{}",
            String::from_iter(rows)
        )
    };
    let columns = ["--columns", "amount=cost"];
    for (text, more, code, words) in [
        (daily_rows(), &[][..], 0, "30 rows agree"),
        (
            daily_rows().replacen(",24,0.01,0.24", ",25,0.01,0.25", 1),
            &[],
            1,
            "its quantity is 721, and the ledger gives 720",
        ),
        (
            daily_rows()
                .replace("2026-12-01", "2026-11-01")
                .replace("2026-11-", "2026-10-"),
            &[],
            2,
            "row 31: it ends at `2026-10-01 00:00:00`, before it starts",
        ),
        (
            format!("{HEADER}job,2026-10-02,2026-11-01,720,0.01,7.20,EUR"),
            &[],
            1,
            "it is for another time than",
        ),
        (
            format!("{HEADER}job,1.11.2026,30.11.2026,720,0.01,7.20,EUR"),
            &[],
            0,
            "1 row agrees",
        ),
        (
            format!("{HEADER}job,11/1/2026,12/1/2026,720,0.01,7.20,EUR"),
            &[],
            2,
            "add --dates dmy or --dates mdy",
        ),
        (
            format!("{HEADER}job,11/1/2026,12/1/2026,720,0.01,7.20,EUR"),
            &["--dates", "mdy"],
            0,
            "1 row agrees",
        ),
        (in_tokyo.clone(), &[], 1, "add --time-zone"),
        (in_tokyo, &["--time-zone", "Asia/Tokyo"], 0, "1 row agrees"),
        (of_opencost(30), &[], 0, "30 rows agree"),
        (of_opencost(29), &[], 1, "the ledger gives 7.2"),
        (one_row("7.2E2,1E-2,7.2,EUR"), &[], 0, "1 row agrees"),
        (
            one_row("720,NULL,7.20,EUR"),
            &[],
            0,
            "NOT compared, because no column was found for: price",
        ),
        (in_dollars.to_owned(), &columns, 1, "has amounts in `USD`"),
        (
            in_dollars.replace("billingCurrency", "note"),
            &columns,
            0,
            "was found for: currency",
        ),
        (one_row("720.9,0.01,7.21,EUR"), &[], 1, "longer"),
        (
            one_row("720.0004,0.01,7.21,EUR"),
            &[],
            0,
            "rounding adds 0.01 EUR",
        ),
        (
            one_row("720.0004,0.01,7.21,EUR"),
            &["--exact"],
            1,
            "2 differences",
        ),
        (
            one_row("720,0.01,7.20,EUR"),
            &["--out", "found.pdf"],
            2,
            "must end in .json",
        ),
    ] {
        let (found, said) = reconcile(&text, more);
        assert!(
            found == code && said.contains(words),
            "{text}: exit code {found}, {said}"
        );
    }
    let (rows, second) = (daily_rows(), daily_rows().find("2026-11-16T").unwrap() - 65);
    let part = office.file("part.csv", &format!("{HEADER}{}", &rows[second..]));
    let (code, said) = reconcile(&rows[..second], &[part.to_str().unwrap(), "provider/shop"]);
    assert!(
        code == 0 && said.contains("counts as row 17") && said.contains("30 rows agree"),
        "{said}"
    );
    let path = |name: &str| office.0.network.root().join(name).display().to_string();
    assert_eq!(
        reconcile(&one_row("720,0.02,14.40,EUR"), &["--out", &path("found.json")]).0,
        1
    );
    // The file has a draft, which nobody may pay.
    let mut verify = office
        .0
        .network
        .e2l_command("provider", &["verify", &path("found.json")]);
    super::validity::expect(&mut verify, 3, "the price is 0.01, and not 0.02");
}

#[test]
fn all_focus_rows_of_a_month_add_up_to_what_is_owed() {
    let office = november();
    let lines = "per = \"hour\"\nprice = \"0.01\"\nfree = \"20\"\n[[lines]]\nname = \"Fee\"\nper = \"month\"\nprice = \"3\"";
    office.agree_on(&of_november(
        "taxes = [{ name = \"VAT\", percent = \"20\" }]",
        lines,
    ));
    let file = office.0.network.root().join("rows.csv");
    let write = |command: &[&str], total: &str, status: &str| {
        office.does(
            "provider",
            &[&["statement"], command, &["--out", file.to_str().unwrap()]].concat(),
        );
        let (code, found) = run_python("focus.py", &[&file, Path::new(total)]);
        let rows = std::fs::read_to_string(&file).unwrap();
        assert!(
            code == Some(0)
                && rows.lines().skip(1).all(|row| row.ends_with(status))
                && rows.contains(",Tax,"),
            "{found}{rows}"
        );
    };
    write(&["draft", "--month", "2026-11"], "0", "draft");
    write(&["issue", "--month", "2026-11"], "12", "issued");
    office.does(
        "provider",
        &[
            "reconcile",
            file.to_str().unwrap(),
            "--statement",
            "provider/shop/1",
        ],
    );
    office.does("provider", &["statement", "cancel", "provider/shop/1"]);
    write(&["show", "provider/shop/1"], "-12", "cancelled");
    write(&["issue", "--month", "2026-11", "--by-container"], "12", "issued");
    assert_eq!(
        std::fs::read_to_string(&file)
            .unwrap()
            .matches(",job,Container,")
            .count(),
        2
    );
    // Prices for each container and the statement's rounded amounts agree.
    office.does(
        "provider",
        &[
            "reconcile",
            file.to_str().unwrap(),
            "--statement",
            "provider/shop/2",
        ],
    );
    office.is_refused(
        "provider",
        &["statement", "draft", "--out", "bill.docx"],
        "must end in .pdf, .html, .xml, .json or .csv",
    );
}

#[test]
fn csv_is_never_json_and_no_file_is_read_for_ever() {
    let office = november();
    let tariff = of_november("", "per = \"hour\"\nprice = \"0.01\"");
    office.agree_on(&tariff);
    let path = |name: &str| office.0.network.root().join(name).display().to_string();
    let (bill, marked, ansi) = (path("bill.json"), path("wide.json"), path("ansi.toml"));
    office.does(
        "provider",
        &["statement", "issue", "--month", "2026-11", "--out", &bill],
    );
    let wide = format!("\u{feff}{}", std::fs::read_to_string(&bill).unwrap());
    std::fs::write(
        &marked,
        Vec::from_iter(wide.encode_utf16().flat_map(u16::to_le_bytes)),
    )
    .unwrap();
    std::fs::write(&ansi, [tariff.as_bytes(), b"# M\xfcller"].concat()).unwrap();
    for (command, code, expected) in [
        (
            &["statement", "show", "provider/shop/1"][..],
            0,
            "number,text,quantity,per,price,amount\r\n1,Run time,720,hour",
        ),
        (
            &["tariff", "show", "provider/shop"],
            0,
            "\r\nversions.0.lines.0.price,0.01\r\n",
        ),
        (&["verify", &marked], 0, "\r\nvalid,true\r\n"),
        (
            &["tariff", "propose", &ansi],
            2,
            "line 14 is not UTF-8, so save the file as UTF-8",
        ),
        (&["tariff", "propose", "/dev/zero"], 2, "it has more than 4 MB"),
        (
            &["verify", &bill, "--genesis", "/dev/zero"],
            2,
            "it has more than 4 MB",
        ),
        (&["verify", "/dev/zero"], 2, "it has more than 256 MB"),
        (&["reconcile", "/dev/zero"], 2, "row 1 has more than 1 MB"),
        (
            &["customer", "reading", "import", "/dev/zero"],
            2,
            "it has more than 64 MB",
        ),
    ] {
        let output = office.0.network.e2l("user", &[command, &["-o", "csv"]].concat());
        let said = said(&output);
        let on_one_line = Vec::from_iter(said.split_whitespace()).join(" ");
        assert!(
            output.status.code() == Some(code)
                && (said.contains(expected) || on_one_line.contains(expected))
                && !said.contains('{'),
            "{command:?}: {said}"
        );
    }
}
