//! A bill is refused if anything in it does not follow from its proofs, even if no computation reads it.

use crate::kept;
use e2l_billing::{StatementFile, UnreadableFile};
use e2l_query::InvalidBill;
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// The decoded `proofs` of a file: its pages, and its configuration changes.
type Proofs = (
    BTreeMap<(String, Vec<u8>, u64), Vec<u8>>,
    BTreeMap<u64, Vec<Vec<u8>>>,
);

fn verify(text: &str) -> Result<(), InvalidBill> {
    kept::verify(text, "bill").map(drop)
}

fn html() -> String {
    kept::read("bill/bill.html")
}

/// Returns the kept bill's statement file after a change.
fn changed(change: impl FnOnce(&mut Value, &mut Proofs)) -> String {
    let file = kept::parse(&html());
    let mut proofs = borsh::from_slice(&borsh::to_vec(&file.answers().unwrap()).unwrap()).unwrap();
    let mut file = json!(file);
    change(&mut file, &mut proofs);
    file["proofs"] = hex::encode(lz4_flex::block::compress_prepend_size(
        &borsh::to_vec(&proofs).unwrap(),
    ))
    .into();
    file.to_string()
}

#[test]
fn bill_with_unread_garbage_is_refused() {
    verify(&changed(|_, _| {})).unwrap();
    let unread = || ("eventdb".to_owned(), b"unread".to_vec(), 0);
    let cases = [
        (
            "a page",
            changed(|_, (pages, _)| drop(pages.insert(unread(), b"garbage".to_vec()))),
        ),
        (
            "a true page under another name",
            changed(|_, (pages, _)| {
                let page = pages.values().next().unwrap().clone();
                pages.insert(unread(), page);
            }),
        ),
        (
            "a configuration",
            changed(|_, (_, changes)| drop(changes.insert(99, vec![b"garbage".to_vec()]))),
        ),
        (
            "a true configuration twice",
            changed(|_, (_, changes)| {
                let known = changes.get_mut(&0).unwrap();
                known.push(known[0].clone());
            }),
        ),
        (
            "an agreement",
            changed(|file, _| file["agreements"].as_array_mut().unwrap().push("00".into())),
        ),
        (
            "a true agreement twice",
            changed(|file, _| {
                let agreements = file["agreements"].as_array_mut().unwrap();
                agreements.push(agreements[0].clone());
            }),
        ),
    ];
    for (what, text) in cases {
        assert!(matches!(verify(&text), Err(InvalidBill::Unproven(_))), "{what}");
    }
}

#[test]
fn bill_of_a_later_version_asks_for_an_upgrade() {
    let later = changed(|file, _| (file["version"], file["new_field"]) = (99.into(), true.into()));
    assert!(matches!(
        StatementFile::parse(&later),
        Err(UnreadableFile::Version(99))
    ));
}

/// Customers keep their bills, so a change of the page needs a new version of the file.
#[test]
fn the_kept_bill_is_valid_with_any_line_ends() {
    verify(&html()).unwrap();
    verify(&html().replace('\n', "\r\n")).unwrap();
    verify(&format!("\u{feff}{}", html())).unwrap();
    verify(&(html() + "\n \n")).unwrap();
}

#[test]
fn a_bill_that_a_browser_has_saved_says_so() {
    for (original, saved) in [
        ("<html ", "<!-- saved from url=(0014)about:internet -->\n<html "),
        ("<html lang=\"en\">\n", "<html lang=\"en\"><head>"),
    ] {
        let verified = verify(&html().replacen(original, saved, 1));
        assert!(
            matches!(verified, Err(InvalidBill::SavedByBrowser)),
            "{verified:?}"
        );
    }
}

#[test]
fn every_change_outside_the_data_is_found() {
    let html = html();
    let mut changed = vec![
        html.clone() + "<p>Pay to another account",
        html.replace("</style>", ".amount { display: none }</style>"),
        html.replace("</template>", "</template><script>alert(1)</script>"),
        html.replace("\"proofs\":", "\n\"proofs\":"),
    ];
    let visible = html.find("<h1>").unwrap()..html.find("<footer>").unwrap();
    for at in visible.filter(|at| html.as_bytes()[*at].is_ascii_digit()) {
        let other = if &html[at..=at] == "7" { "8" } else { "7" };
        changed.push([&html[..at], other, &html[at + 1..]].concat());
    }
    for html in changed {
        assert!(matches!(verify(&html), Err(InvalidBill::Page { .. })), "{html}");
    }
}
