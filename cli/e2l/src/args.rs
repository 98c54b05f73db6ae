//! The top-level parser: global options, the list of commands, and the layout of `--help`.

use crate::commands::bench::BenchArgs;
use crate::commands::chaincode::ChaincodeCommand;
use crate::commands::console::ConsoleArgs;
use crate::commands::customer::CustomerCommand;
use crate::commands::demo::DemoArgs;
use crate::commands::doctor::DoctorArgs;
use crate::commands::events::EventsArgs;
use crate::commands::export::ExportArgs;
use crate::commands::history::HistoryArgs;
use crate::commands::network::NetworkCommand;
use crate::commands::peer::PeerCommand;
use crate::commands::portal::PortalArgs;
use crate::commands::proposal::ProposalCommand;
use crate::commands::statement::{ReconcileArgs, StatementCommand};
use crate::commands::status::StatusArgs;
use crate::commands::tariff::TariffCommand;
use crate::commands::usage::UsageArgs;
use crate::commands::verify::VerifyArgs;
use crate::settings::Global;
use clap::CommandFactory;
use std::path::PathBuf;

/// The commands, grouped by audience, in the order of `--help`.
const GROUPS: [(&str, &[&str]); 5] = [
    (
        "Everyone",
        &[
            "demo", "console", "events", "history", "usage", "export", "verify",
        ],
    ),
    (
        "Providers and customers",
        &["tariff", "customer", "statement", "portal", "reconcile"],
    ),
    ("Administrators", &["network", "proposal"]),
    ("Operators and auditors", &["status", "doctor", "peer", "bench"]),
    ("Developers", &["chaincode"]),
];

const AFTER_HELP: &str = "\
Exit codes:
  0  done; of a bill or statement: it may be paid
  1  refused, not found, or the answer is no
  2  wrong usage or configuration, or nobody could be reached
  3  not proven or undecided: a proof or a decision is missing

Flags override E2L_* environment variables, which override the profile.
Data goes to standard output, messages go to standard error.
`e2l completions SHELL` writes a completion script.

Begin with `e2l demo`.";

/// A ledger of containers and bills that several organisations keep together
#[derive(Debug, Clone, clap::Parser)]
#[command(name = "e2l", version, after_help = AFTER_HELP, max_term_width = 100, arg_required_else_help = true)]
#[command(disable_help_subcommand = true, infer_subcommands = false)]
pub struct Cli {
    /// Settings of every command.
    #[command(flatten)]
    pub global: Global,
    /// What to do.
    #[command(subcommand)]
    pub command: Command,
}

impl Cli {
    /// Returns the parser, with its commands grouped under headings in `--help`. This needs a custom help
    /// template, because clap supports headings only for options.
    pub(crate) fn grouped() -> clap::Command {
        let parser = Self::command();
        let styles = parser.get_styles();
        let (heading, literal) = (styles.get_header(), styles.get_literal());
        let mut template = "{about}\n\n{usage-heading} {usage}\n".to_owned();
        for (title, names) in GROUPS {
            template += &format!("\n{heading}{title}:{heading:#}\n");
            for command in names.iter().filter_map(|name| parser.find_subcommand(name)) {
                let (name, about) = (command.get_name(), command.get_about().unwrap_or_default());
                template += &format!("  {literal}{name:<11}{literal:#}{about}\n");
            }
        }
        template += &format!("\n{heading}Options:{heading:#}\n{{options}}{{after-help}}");
        parser.help_template(template)
    }
}

/// The commands. Each summary fits one line of `--help` at 80 columns.
#[derive(Debug, Clone, clap::Subcommand)]
pub enum Command {
    /// Run three actors' peers and a collector on this machine
    Demo(DemoArgs),
    /// See what ran, in a browser that verifies it itself
    Console(ConsoleArgs),
    /// Read the ledger as a stream of events
    Events(EventsArgs),
    /// Prove a container's or service's whole life, or one transaction
    History(HistoryArgs),
    /// See how long containers ran, and what they might use
    Usage(UsageArgs),
    /// Write events, runs, usage or readings as Parquet, CSV or JSON lines
    Export(ExportArgs),
    /// Check a bill, a proof or an export offline
    ///
    /// Exit code 0 means that a bill may be paid, 1 that it is not valid, and 3 that a person must decide.
    /// A file cannot show that it was cancelled or paid later: `e2l statement accept` checks that too.
    Verify(VerifyArgs),
    /// Publish plans, or agree on what containers cost
    #[command(subcommand)]
    Tariff(TariffCommand),
    /// Add, change and end customers; hand in their readings
    #[command(subcommand)]
    Customer(CustomerCommand),
    /// Compute, issue, accept or dispute bills
    #[command(subcommand)]
    Statement(StatementCommand),
    /// Serve your customers' page, and an API for your control panel
    ///
    /// It also takes backups, and can close the month, mail the bills and send webhooks. `e2l customer link` prints a
    /// customer's link.
    Portal(PortalArgs),
    /// Compare another system's bill with the ledger
    ///
    /// It compares run by run. Exit code 1 if they differ.
    Reconcile(ReconcileArgs),
    /// Found, join or resume a network; make tokens and certificates
    #[command(subcommand)]
    Network(NetworkCommand),
    /// Change the network together: propose, approve, reject
    #[command(subcommand)]
    Proposal(ProposalCommand),
    /// See how peers, collectors and disks are
    ///
    /// Without a subcommand it gives a verdict (OK, WARNING or CRITICAL), and shows all peers and collectors.
    Status(StatusArgs),
    /// Check this machine's settings, certificates, ports and disks
    Doctor(DoctorArgs),
    /// Audit, back up, move or replace peers; add and remove actors
    #[command(subcommand)]
    Peer(PeerCommand),
    /// Measure throughput, latency, CPU, memory and disk
    Bench(BenchArgs),
    /// Write, test, build, deploy and call contracts
    #[command(subcommand)]
    Chaincode(ChaincodeCommand),
    /// Write a completion script for a shell to standard output
    #[command(hide = true)]
    Completions {
        /// The shell
        shell: clap_complete::Shell,
    },
    /// Write verify.html, the page that checks bills offline, to standard output
    #[command(hide = true)]
    VerifyPage,
    /// Write man pages into a directory
    #[command(hide = true)]
    Man {
        /// The directory; made if it does not exist
        directory: PathBuf,
    },
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::values::overrides::Override;
    use clap::ValueEnum;

    #[test]
    fn every_command_is_in_one_group() {
        let parser = Cli::command();
        let shown = parser.get_subcommands().filter(|command| !command.is_hide_set());
        let grouped = GROUPS.iter().flat_map(|(_, names)| names.iter().copied());
        assert_eq!(
            Vec::from_iter(shown.map(clap::Command::get_name)),
            Vec::from_iter(grouped)
        );
    }

    /// The command's subcommands, each with its own in brackets.
    fn subcommands(command: &clap::Command) -> String {
        let shown = command.get_subcommands().filter(|inner| !inner.is_hide_set());
        let named = shown.map(|inner| match inner.has_subcommands() {
            true => format!("`{}` ({})", inner.get_name(), subcommands(inner)),
            false => format!("`{}`", inner.get_name()),
        });
        Vec::from_iter(named).join(", ")
    }

    /// `E2L_BLESS=1` writes the generated part anew.
    #[test]
    fn the_reference_is_generated_from_the_parser() {
        let parser = Cli::command();
        let mut generated = "\n| `e2l` | Purpose | Subcommands |\n|---|---|---|\n".to_owned();
        for command in parser.get_subcommands().filter(|command| !command.is_hide_set()) {
            let (name, about) = (command.get_name(), command.get_about().unwrap());
            generated += &format!("| `{name}` | {about} | {} |\n", subcommands(command));
        }
        generated += "\n## Overriding a refusal\n\n| `--allow` | What it lets you do |\n|---|---|\n";
        for value in Override::value_variants()
            .iter()
            .filter_map(ValueEnum::to_possible_value)
        {
            generated += &format!("| `{}` | {} |\n", value.get_name(), value.get_help().unwrap());
        }
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/reference/commands.md");
        let page = std::fs::read_to_string(path).unwrap();
        let (before, rest) = page.split_once("<!-- generated -->\n").unwrap();
        let (kept, after) = rest.split_once("\n<!-- /generated -->").unwrap();
        if std::env::var_os("E2L_BLESS").is_some() {
            let page = format!("{before}<!-- generated -->\n{generated}\n<!-- /generated -->{after}");
            return std::fs::write(path, page).unwrap();
        }
        assert_eq!(kept, generated, "run this test with E2L_BLESS=1");
    }
}
