//! `e2l verify`: checks a bill, a proof file or an export offline.

use crate::commands::export;
use crate::commands::statement::{BillArgs, print_refusal, too_new, verify_statement};
use crate::error::{CliError, CliResult};
use crate::files::replace::directory_of;
use crate::output::{Format, Terminal, print_object, quoted, sanitise, stamp};
use crate::reading::event_view::{event_table, life_table};
use crate::session::Session;
use crate::settings::{Environment, Global, IdentitySource};
use e2l_billing::{Received, UnreadableFile};
use e2l_devnet::read_genesis;
use e2l_export::{Manifest, ManifestKind};
use e2l_ledger::Role;
use e2l_ledger::proof::Anchor;
use e2l_reader::proof_file::{FileError, ProofFile, ProofKind};
use e2l_reader::strict_json;
use serde_json::Value;
use std::io::Write;
use std::path::{Path, PathBuf};

/// The advice for a file that is not a proof file.
const OTHER_FILE: &str = "name the .pdf, .html or .json file as `--out` has written it";

/// Arguments of `e2l verify`.
#[derive(Debug, Clone, clap::Args)]
pub struct VerifyArgs {
    /// A bill, statement, receipt, history, piece of evidence, checkpoint, or an export's manifest
    pub file: PathBuf,
    /// Your own copy of the network's genesis [default: that of your network or profile, or else the one that a bill
    /// carries]
    #[arg(long, value_name = "FILE")]
    pub genesis: Option<PathBuf>,
    /// Exit with 3 if an export has no proofs of its rows
    #[arg(long)]
    pub require_proofs: bool,
    /// The options for bills.
    #[command(flatten)]
    pub bill: BillArgs,
}

/// Runs the command.
///
/// # Errors
/// Exit 1 when the proof is false, 2 when a file cannot be read or the genesis is refused, 3 when it lacks
/// what is needed to decide.
pub async fn run(args: &VerifyArgs, global: &Global, around: &Environment<'_>) -> CliResult<()> {
    let format = global.format(around)?;
    if args.file.is_dir() {
        return Err(CliError::usage(
            format!("{} is a directory", args.file.display()),
            "name an export's manifest, such as DIR/usage/_manifest.json",
        ));
    }
    let settings = global.resolve_if_named(around)?;
    let profile = settings.as_ref().and_then(|settings| match &settings.place {
        IdentitySource::Profile(profile) => Some(profile),
        IdentitySource::Network(_) => None,
    });
    let anchor = match (&args.genesis, &settings) {
        (Some(genesis), _) => Some(trusted(genesis)?),
        (None, Some(settings)) => Some(Anchor::checked(&settings.genesis()?.genesis)),
        (None, None) => None,
    };
    let bytes = read_bytes(&args.file)?;
    if let Some(received) =
        statement_in(&bytes, &args.file).inspect_err(|error| print_refusal(error, format))?
    {
        drop(bytes);
        let checkpoint = global.checkpoint(around, profile);
        let session = settings
            .map(|settings| Session::open(settings, Role::Client))
            .transpose()?;
        return verify_statement(
            &received,
            (anchor, &args.bill),
            (checkpoint.as_deref(), session.as_ref()),
            (format, &global.allow),
        );
    }
    let anchor = anchor.ok_or_else(|| no_genesis(&format!("{} is no bill", args.file.display())))?;
    if args.bill != BillArgs::default() {
        return Err(CliError::usage(
            format!("{} is no bill", args.file.display()),
            "leave out the options for bills",
        ));
    }
    if global.checkpoint.is_some() {
        return Err(CliError::usage(
            "`e2l verify` takes --checkpoint only for a statement",
            "leave it out, or ask a peer anew: `e2l history` takes it",
        ));
    }
    let text = e2l_input::text_of(&bytes)
        .map_err(|error| CliError::usage(format!("{}: {error}", args.file.display()), OTHER_FILE))?;
    if let Some(manifest) = export_in(&text, &args.file)? {
        return verify_export(args, (&manifest, &anchor), format);
    }
    let (file, anchor) = check(args, &text, &anchor)?;
    let mut out = std::io::stdout().lock();
    if format == Format::Table {
        writeln!(out, "valid: {}", sanitise(&sentence(&file)))?;
        let events = file.events(&anchor).map_err(|error| judge(args, error))?;
        if !events.is_empty() {
            let terminal = Terminal::stdout();
            let voters = file.claim["voters"]
                .as_u64()
                .and_then(|voters| usize::try_from(voters).ok());
            let table = match file.kind {
                ProofKind::Receipt => event_table(&events, voters.unwrap_or_default(), terminal),
                _ => life_table(&events),
            };
            write!(out, "\n{}", table.render(terminal))?;
        }
    } else {
        let verdict = serde_json::json!({ "valid": true, "kind": file.kind, "claim": file.claim });
        print_object(format, &verdict)?;
    }
    Ok(())
}

/// Returns the error for a file that cannot be checked without the reader's genesis, and says `why`.
pub fn no_genesis(why: &str) -> CliError {
    CliError::usage(
        format!("{why}, and no genesis is named"),
        "name your own copy with --genesis FILE, or your profile with --profile FILE",
    )
}

/// Parses the file as an export's manifest. Returns `None` if it is another kind of file.
fn export_in(text: &str, path: &Path) -> CliResult<Option<Manifest>> {
    #[derive(serde::Deserialize)]
    struct Kind {
        #[serde(rename = "kind")]
        _kind: ManifestKind,
    }
    match serde_json::from_str::<Kind>(text) {
        Ok(_) => Ok(Some(Manifest::parse(text, path)?)),
        Err(_) => Ok(None),
    }
}

/// Parses the file as a bill or a statement. Returns `None` if it is another kind of file.
pub fn statement_at(path: &Path) -> CliResult<Option<Received>> {
    statement_in(&read_bytes(path)?, path)
}

fn statement_in(bytes: &[u8], path: &Path) -> CliResult<Option<Received>> {
    // A PDF is no text.
    let text = e2l_input::text_of(bytes)
        .ok()
        .filter(|text| !text.starts_with("%PDF-"));
    Received::read(text.map_or_else(|| bytes.to_vec(), |text| text.into_owned().into_bytes())).map_err(
        |error| match error {
            UnreadableFile::NoProofs(why) => {
                CliError::usage(format!("{}: {why}", path.display()), OTHER_FILE)
            }
            UnreadableFile::Version(_) => too_new(error),
            UnreadableFile::Malformed(why) => CliError::refused(
                format!("{} is not a complete statement: {}", path.display(), quoted(why)),
                "ask whoever sent it for the file that `e2l statement issue --out` writes",
            ),
        },
    )
}

fn verify_export(
    args: &VerifyArgs,
    (manifest, anchor): (&Manifest, &Anchor),
    format: Format,
) -> CliResult<()> {
    export::verify(manifest, directory_of(&args.file), anchor)?;
    if args.require_proofs && !manifest.proofs {
        return Err(CliError::not_proven(
            "the export has no proofs of its rows",
            "ask for an export made with --proofs",
        ));
    }
    let mut out = std::io::stdout().lock();
    let claim = manifest.as_of.as_ref().map(|proof| &proof.claim);
    if format != Format::Table {
        let verdict = serde_json::json!({
            "valid": true, "kind": manifest.kind, "files": manifest.files.len(), "as_of": claim,
            "rows_proven": manifest.proofs, "chaincode": manifest.chaincode, "days": manifest.days(),
            "recorded_by": manifest.recorded_by,
        });
        print_object(format, &verdict)?;
        return Ok(());
    }
    let what = manifest.rows_of.as_str();
    if manifest.proofs {
        writeln!(out, "valid: the ledger gives exactly these rows of {what}")?;
    } else {
        writeln!(out, "intact: the files of {what} match the manifest")?;
        writeln!(
            out,
            "The rows are NOT proven. For that, ask for an export made with --proofs."
        )?;
    }
    let time = claim
        .and_then(|claim| claim["block_time_nano"].as_i64())
        .unwrap_or_default();
    writeln!(
        out,
        "\ndays      {}; it says nothing about others",
        manifest.days().join(", ")
    )?;
    if let Some(recorder) = &manifest.recorded_by {
        writeln!(out, "rows      ONLY what {} has recorded", quoted(recorder))?;
    }
    writeln!(
        out,
        "complete  up to block {}, {} UTC",
        manifest.height(),
        stamp(time)
    )?;
    writeln!(out, "contract  {}", quoted(&manifest.chaincode))?;
    writeln!(out, "genesis   {}", manifest.network)?;
    Ok(())
}

/// Parses and verifies a proof file. Returns it with an anchor that knows the file's configuration changes.
fn check(args: &VerifyArgs, text: &str, anchor: &Anchor) -> CliResult<(ProofFile, Anchor)> {
    let file: ProofFile = strict_json::read(text).map_err(|error| {
        CliError::usage(
            format!("{} is not a proof file: {}", args.file.display(), quoted(error)),
            OTHER_FILE,
        )
    })?;
    let anchor = file.verify(anchor).map_err(|error| judge(args, error))?;
    Ok((file, anchor))
}

/// Reads the genesis file as the trust anchor.
fn trusted(genesis: &Path) -> CliResult<Anchor> {
    Ok(Anchor::checked(&read_genesis(genesis)?.genesis))
}

fn read_bytes(path: &Path) -> CliResult<Vec<u8>> {
    e2l_input::read(path, e2l_input::LARGE).map_err(|error| CliError::file("read", path, &error))
}

fn judge(args: &VerifyArgs, error: FileError) -> CliError {
    let name = args.file.display();
    match error {
        FileError::Proof(error) if error.is_undecided() => CliError::not_proven(
            format!("{name} is not proven: {}", quoted(error)),
            "ask whoever sent it for a proof with all endorsements",
        ),
        error @ FileError::Version(_) => CliError::usage(
            format!("{name} cannot be verified: {}", quoted(error)),
            "use the release of e2l that has written it, or a later one",
        ),
        error => CliError::refused(
            format!("{name} is NOT valid: {}", quoted(error)),
            "do not rely on it; keep it, and ask whoever sent it",
        ),
    }
}

/// Describes in one sentence what a verified proof file proves.
fn sentence(file: &ProofFile) -> String {
    let claim = &file.claim;
    let text = |key: &str| claim[key].as_str().unwrap_or_default().to_owned();
    let endorsers = || {
        let actors = claim["endorsed_by"].as_array().into_iter().flatten();
        let actors: Vec<&str> = actors.filter_map(Value::as_str).collect();
        format!(
            "endorsed by {} ({} of {})",
            actors.join(", "),
            actors.len(),
            claim["voters"]
        )
    };
    match file.kind {
        ProofKind::Receipt if claim["call"].is_null() => format!(
            "envelope {}, which claims to be from {} (not checked), was refused as a whole at height {} index {}, {}; {}",
            text("tx_id"),
            text("claimed_sender"),
            claim["height"],
            claim["index"],
            text("validation_code"),
            endorsers()
        ),
        ProofKind::Receipt => format!(
            "transaction {} of {} is on the ledger at height {} index {}, {}; {}",
            text("tx_id"),
            text("sender"),
            claim["height"],
            claim["index"],
            text("validation_code"),
            endorsers()
        ),
        ProofKind::History => {
            let events = claim["events"].as_array().map_or(0, Vec::len);
            format!(
                "of {} {} {} has recorded exactly these {events} events in contract {}, as of height {}; {}. What it may have missed \
                 is in its own history, and others may have recorded more{}",
                text("kind"),
                text("id"),
                text("collector"),
                text("chaincode"),
                claim["as_of_height"],
                endorsers(),
                match events {
                    // An empty history does not prove that its collector exists. A service's history needs no
                    // such warning, because it belongs to an actor, which is known to exist.
                    0 if text("collector").contains('/') => ". That there is such a collector is not proven",
                    _ => "",
                }
            )
        }
        ProofKind::Recordings => {
            let by = claim["collectors"].as_array().into_iter().flatten();
            let by: Vec<&str> = by.filter_map(Value::as_str).collect();
            format!(
                "of {} {} {} recorded anything in contract {}, as of height {}; {}",
                text("kind"),
                text("id"),
                match by.as_slice() {
                    [] => "nobody has".to_owned(),
                    by => format!("{} and nobody else have", by.join(", ")),
                },
                text("chaincode"),
                claim["as_of_height"],
                endorsers()
            )
        }
        ProofKind::Evidence => format!("{} {}", text("guilty"), text("what")),
        ProofKind::Checkpoint => {
            format!("block {} is {}; {}", claim["height"], text("block"), endorsers())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Exit;

    /// Files of a network in which chaincodes `collector` and `eventdb` are active.
    /// Every proof in them holds, but most files make a misleading claim.
    fn place(name: &str) -> PathBuf {
        Path::new(env!("CARGO_MANIFEST_DIR"))
            .join("tests/proof_files")
            .join(name)
    }

    fn args(file: PathBuf) -> VerifyArgs {
        VerifyArgs {
            file,
            genesis: Some(place("genesis.json")),
            require_proofs: false,
            bill: BillArgs::default(),
        }
    }

    fn check(args: &VerifyArgs) -> CliResult<(ProofFile, Anchor)> {
        super::check(
            args,
            &std::fs::read_to_string(&args.file).unwrap(),
            &trusted(args.genesis.as_ref().unwrap())?,
        )
    }

    /// What is said of a file after a change of its text.
    fn altered(from: &str, to: &str) -> CliResult<(ProofFile, Anchor)> {
        let text = std::fs::read_to_string(place("nothing-by-a-member.json")).unwrap();
        assert!(text.contains(from), "{from}");
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("x.json");
        std::fs::write(&file, text.replacen(from, to, 1)).unwrap();
        check(&args(file))
    }

    #[test]
    fn a_list_that_nobody_would_fill_proves_nothing() {
        let (file, _) = check(&args(place("nothing-by-a-member.json"))).unwrap();
        let words = sentence(&file);
        assert!(
            words.ends_with("That there is such a collector is not proven"),
            "{words}"
        );
        for (name, why) in [
            ("nothing-by-a-stranger.json", "nobody is no actor of the network"),
            (
                "history-in-collector.json",
                "chaincode collector is what collectors run",
            ),
            (
                "recordings-in-collector.json",
                "chaincode collector is what collectors run",
            ),
            (
                "too-long-an-id.json",
                "not the list of who has recorded a whole id",
            ),
        ] {
            let error = check(&args(place(name))).map(drop).unwrap_err();
            assert_eq!(error.exit(), Exit::Refused, "{name}: {error}");
            assert!(error.to_string().contains(why), "{name}: {error}");
        }
    }

    #[test]
    fn a_file_reads_alike_to_everybody() {
        let twice = altered("\"events\": []", "\"events\": [1], \"events\": []")
            .map(drop)
            .unwrap_err();
        assert_eq!(twice.exit(), Exit::Usage, "{twice}");
        assert!(twice.to_string().contains("`events` stands twice"), "{twice}");
    }

    #[test]
    fn what_a_false_file_says_is_harmless_and_short() {
        let line = format!("\"events\": [], \"\\u001b[2J\\nvalid: {}\": 1", "x".repeat(9000));
        let error = altered("\"events\": []", &line).map(drop).unwrap_err();
        let words = error.to_string();
        assert_eq!(error.exit(), Exit::Refused, "{words}");
        assert!(words.contains("\\u{1b}[2J\\nvalid: xxx"), "{words}");
        assert!(words.len() < 1500 && !words.contains(char::is_control), "{words}");
        let unknown = altered("\"kind\"", "\"\\u009b2J\": 1, \"kind\"")
            .map(drop)
            .unwrap_err();
        assert!(unknown.to_string().contains("`\\u{9b}2J`"), "{unknown}");
    }

    #[test]
    fn a_refused_genesis_makes_no_proof_false() {
        let text = std::fs::read_to_string(place("genesis.json")).unwrap();
        let mut genesis: Value = serde_json::from_str(&text).unwrap();
        genesis["approvals"].as_array_mut().unwrap().pop();
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("genesis.json");
        std::fs::write(&path, genesis.to_string()).unwrap();
        let args = VerifyArgs {
            genesis: Some(path),
            ..args(place("nothing-by-a-member.json"))
        };
        let error = check(&args).map(drop).unwrap_err();
        assert!(error.to_string().contains("cannot be trusted"), "{error}");
        assert_eq!(error.exit(), Exit::Usage);
    }

    #[test]
    fn a_checkpoint_is_not_ignored() {
        let global = Global {
            checkpoint: Some("none.json".into()),
            ..Global::default()
        };
        let around = Environment {
            variable: &|_| None,
            directory: Path::new("/"),
        };
        let error =
            futures::executor::block_on(run(&args(place("nothing-by-a-member.json")), &global, &around))
                .map(drop)
                .unwrap_err();
        assert_eq!(error.exit(), Exit::Usage);
        assert!(error.to_string().contains("only for a statement"), "{error}");
    }

    #[test]
    fn a_refused_statement_accuses_nobody() {
        let receipt = |claim| ProofFile {
            kind: ProofKind::Receipt,
            version: 1,
            network: e2l_ledger::Digest::ZERO,
            claim,
            proofs: Vec::new(),
            configurations: Vec::new(),
        };
        let refused = receipt(serde_json::json!({
            "tx_id": "ab", "claimed_sender": "user/admin/admin", "call": null, "height": 4, "index": 0,
            "validation_code": "BAD_CREATOR_SIGNATURE",
        }));
        let words = sentence(&refused);
        assert!(
            words.contains("claims to be from user/admin/admin (not checked)"),
            "{words}"
        );
        let executed = receipt(serde_json::json!({
            "tx_id": "ab", "sender": "user/admin/admin", "call": {}, "height": 4, "index": 0,
        }));
        let words = sentence(&executed);
        assert!(
            words.contains("transaction ab of user/admin/admin is on the ledger"),
            "{words}"
        );
    }
}
