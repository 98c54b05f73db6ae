//! The visible page of a bill is the one that follows from its proofs.

use crate::kept;
use e2l_billing::{InvalidStatement, StatementFile};
use std::sync::Arc;

fn verify(html: &str) -> Result<(), InvalidStatement> {
    let file = StatementFile::from_html(html).unwrap().unwrap();
    futures::executor::block_on(file.verify_html(html, Arc::new(kept::anchor()))).map(drop)
}

/// Customers keep their bills, so a change of the page needs a new version of the file.
#[test]
fn the_kept_bill_is_valid_with_any_line_ends() {
    verify(&kept::html()).unwrap();
    verify(&kept::html().replace('\n', "\r\n")).unwrap();
    verify(&format!("\u{feff}{}", kept::html())).unwrap();
}

#[test]
fn every_change_outside_the_data_is_found() {
    let html = kept::html();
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
        assert!(
            matches!(verify(&html), Err(InvalidStatement::Page { .. })),
            "{html}"
        );
    }
}
