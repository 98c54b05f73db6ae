//! Copies the source of `host/core` into one module, and plants bugs in the copy. Each is active only while a
//! test selects it.

use std::path::Path;

/// The planted bugs: each with its name, its file, the correct expression, and the wrong one.
const BUGS: [(&str, &str, &str, &str); 5] = [
    ("SmallQuorum", "configuration", "self.policy.required(self.voters.len())", "self.policy.required(self.voters.len()) - 1"),
    ("NoBarrier", "replica", "tip.next_group() != last_final.next_group()", "false"),
    (
        "SignsByHeight",
        "signer",
        "self.signed.is_none_or(|signed| chain.contains(signed))",
        "self.signed.is_none_or(|signed| block == signed || block.height > signed.height)",
    ),
    (
        "SignsBeforeSync",
        "replica",
        "unsigned.next()?",
        "match self.announced > file.height() {
            true => return Some(Action::SyncSignerFile(SignerFile { signed: Some(chain.header(self.announced)?.id), ..file })),
            false => return unsigned.next().map(Action::Sign),
        }",
    ),
    // Takes as the base the last block that all signers have signed, because no known seal is above it.
    (
        "BaseFromSeal",
        "resume",
        "walk(reports, header)?",
        "{
            let below = |block: &BlockId| header(*block)?.parent();
            let chain_of = |report: &Report| Vec::from_iter(std::iter::successors(report.signed.or(Some(report.last_final)), below));
            let chains = Vec::from_iter(reports.values().map(chain_of));
            let common = chains.iter().flatten().filter(|block| chains.iter().all(|chain| chain.contains(block))).max();
            common.and_then(|block| header(*block)).ok_or(ResumeError::NoCommonBlock)?
        }",
    ),
];

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let source = Path::new("../../host/core/src");
    println!("cargo::rerun-if-changed={}", source.display());
    let mut copy = String::new();
    for line in std::fs::read_to_string(source.join("lib.rs"))?
        .lines()
        .filter(|line| !line.starts_with("//!"))
    {
        let Some(module) = line.strip_prefix("mod ").and_then(|rest| rest.strip_suffix(';')) else {
            copy += &format!("{line}\n");
            continue;
        };
        let mut code =
            std::fs::read_to_string(source.join(format!("{module}.rs")))?.replace("crate::", "super::");
        for (bug, _, correct, wrong) in BUGS.iter().filter(|(_, file, ..)| *file == module) {
            if code.matches(correct).count() != 1 {
                return Err(format!(
                    "{module}.rs must have `{correct}` once: adapt the bug {bug} in tests/model/build.rs"
                )
                .into());
            }
            code = code.replace(
                correct,
                &format!("if crate::Bug::{bug}.is_planted() {{ {wrong} }} else {{ {correct} }}"),
            );
        }
        copy += &format!("mod {module} {{\n{code}}}\n");
    }
    Ok(std::fs::write(
        Path::new(&std::env::var("OUT_DIR")?).join("mutant.rs"),
        copy,
    )?)
}
