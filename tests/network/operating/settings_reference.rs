//! Generates the tables of settings in `docs/reference` from the fields' comments and defaults. `E2L_BLESS=1` writes them anew.

use serde_json::{Value, json};

/// The files that declare settings.
const SOURCES: [&str; 5] = [
    include_str!("../../../host/peer/src/base/options.rs"),
    include_str!("../../../collector/src/options.rs"),
    include_str!("../../../collector/src/source/containerd/selection.rs"),
    include_str!("../../../lib/daemon/src/monitoring.rs"),
    include_str!("../../../lib/identity/src/rotation/workload.rs"),
];

/// The lines between the braces of a struct; `None` for any other type.
fn fields_of(name: &str) -> Option<&'static str> {
    let start = format!("pub struct {name} {{\n");
    let (_, rest) = SOURCES.iter().find_map(|source| source.split_once(&start))?;
    Some(rest.split_once("\n}")?.0)
}

/// One row for each setting, with those of sections in their place.
fn rows(prefix: &str, fields: &str, defaults: &Value) -> String {
    let (mut table, mut comment, mut is_skipped) = (String::new(), Vec::new(), false);
    for line in fields.lines().map(str::trim) {
        comment.extend(line.strip_prefix("/// "));
        is_skipped |= line == "#[serde(skip)]";
        let Some((name, kind)) = line.strip_prefix("pub ").and_then(|field| field.split_once(": ")) else {
            continue;
        };
        let meaning = std::mem::take(&mut comment).join(" ");
        if std::mem::take(&mut is_skipped) || name == "testing" {
            continue;
        }
        let section = fields_of(kind.trim_start_matches("Option<").trim_end_matches(['>', ',']));
        table += &match (section, &defaults[name]) {
            (Some(fields), defaults) => rows(&format!("{prefix}{name}."), fields, defaults),
            (None, Value::Null) => format!("| `{prefix}{name}` | | {meaning} |\n"),
            (None, Value::String(text)) => format!("| `{prefix}{name}` | `{text}` | {meaning} |\n"),
            (None, default) => format!("| `{prefix}{name}` | `{default}` | {meaning} |\n"),
        };
    }
    table
}

#[test]
fn the_reference_is_generated_from_the_settings() {
    for (page, options, defaults) in [
        ("peer", "PeerOptions", json!(e2l_peer::PeerOptions::default())),
        (
            "collector",
            "CollectorOptions",
            json!(e2l_collector::CollectorOptions::default()),
        ),
    ] {
        let rows = rows("", fields_of(options).unwrap(), &defaults);
        let generated = format!("\n| setting | default | meaning |\n|---|---|---|\n{rows}\n");
        let path = format!("{}/../../docs/reference/{page}.md", env!("CARGO_MANIFEST_DIR"));
        let text = std::fs::read_to_string(&path).unwrap();
        let (before, rest) = text.split_once("<!-- generated -->\n").unwrap();
        let (kept, after) = rest.split_once("<!-- /generated -->").unwrap();
        if std::env::var_os("E2L_BLESS").is_some() {
            let text = format!("{before}<!-- generated -->\n{generated}<!-- /generated -->{after}");
            std::fs::write(path, text).unwrap();
        } else {
            assert_eq!(kept, generated, "run this test with E2L_BLESS=1");
        }
    }
}
