//! The entry point: parses the arguments, dispatches the command, and turns its result into an exit code.

use crate::args::{Cli, Command};
use crate::commands::chaincode::{ChaincodeCommand, DeveloperCommand, DiffArgs};
use crate::commands::network::NetworkCommand;
use crate::commands::peer::PeerCommand;
use crate::commands::portal::{PortalArgs, PortalCommand};
use crate::commands::{
    bench, chaincode, console, customer, demo, doctor, events, export, history, network, peer, portal,
    proposal, shell, statement, status, tariff, usage, verify,
};
use crate::error::{CliError, CliResult, Exit};
use crate::output::format_from_variable;
use crate::output::{Format, INDENT, Style, Terminal, sanitise_message};
use crate::say;
use crate::session::Session;
use crate::settings::{Environment, Settings};
use clap::FromArgMatches;
use e2l_ledger::Role;
use std::process::ExitCode;
use tracing_subscriber::EnvFilter;

/// Runs the command that the process was called with.
pub fn main() -> ExitCode {
    e2l_runtime::serve_trials();
    let cli = Cli::from_arg_matches(&Cli::grouped().get_matches()).unwrap_or_else(|error| error.exit());
    // A service logs what it does without being asked.
    let is_service = matches!(cli.command, Command::Portal(PortalArgs { command: None, .. }));
    start_log(
        cli.global.verbose,
        if is_service {
            "error,e2l_portal=info"
        } else {
            "error"
        },
    );
    exit_code(dispatch(&cli))
}

/// Runs a companion program, such as the benchmark, with the logging, error messages, output formats and exit
/// codes of `e2l`.
pub fn run_program(
    verbose: u8,
    output: Option<Format>,
    run: impl AsyncFnOnce(Format) -> CliResult<()>,
) -> ExitCode {
    start_log(verbose, "error");
    let variable = std::env::var("E2L_OUTPUT").ok();
    let named = match output {
        Some(format) => Ok(Some(format)),
        None => format_from_variable(variable.as_deref()),
    };
    exit_code(named.and_then(|format| block_on(run(format.unwrap_or_default()))))
}

fn exit_code(result: CliResult<()>) -> ExitCode {
    match result {
        Ok(()) => ExitCode::from(Exit::Ok as u8),
        Err(error) => {
            if !error.is_quiet() {
                report(&error);
            }
            ExitCode::from(error.exit() as u8)
        }
    }
}

fn start_log(verbose: u8, quiet: &str) {
    let level = [quiet, "info", "debug", "trace"][usize::from(verbose.min(3))];
    let filter = EnvFilter::try_from_default_env().unwrap_or_else(|_| EnvFilter::new(level));
    let logged = tracing_subscriber::fmt()
        .with_env_filter(filter)
        .with_writer(std::io::stderr)
        // If standard error is not writable, the logger would otherwise try to report that on standard error,
        // and panic.
        .log_internal_errors(false);
    // This fails only if a test has already installed a logger.
    let _ = logged.with_ansi(Terminal::stderr().colour).try_init();
}

fn report(error: &CliError) {
    say!("{}", message(error, Terminal::stderr()));
}

/// Formats an error and its next step. Both are sanitised, because they may quote files, peers and contracts.
fn message(error: &CliError, terminal: Terminal) -> String {
    // Wrap the text with every line indented. The label (`error:` or `next:`) then replaces the first line's
    // indentation.
    let text = |text: &str| {
        let indented = format!("{INDENT}{}", sanitise_message(text));
        terminal.wrap(&indented, INDENT).split_off(INDENT.len())
    };
    format!(
        "{} {}\n {} {}",
        terminal.paint(Style::Bad, "error:"),
        text(&error.to_string()),
        terminal.paint(Style::Bold, "next:"),
        text(error.next_step())
    )
}

fn dispatch(cli: &Cli) -> CliResult<()> {
    let directory = std::env::current_dir().map_err(|error| {
        CliError::usage(
            format!("no current directory: {error}"),
            "change to one that exists",
        )
    })?;
    let variable = |name: &str| std::env::var(name).ok();
    let around = Environment {
        variable: &variable,
        directory: &directory,
    };
    let settings = || cli.global.resolve(&around);
    match &cli.command {
        Command::Completions { shell } => shell::completions(*shell),
        Command::VerifyPage => shell::verify_page(),
        Command::Man { directory } => shell::man(directory),
        Command::Network(NetworkCommand::Init(args)) => network::init(args, cli.global.format(&around)?),
        Command::Network(NetworkCommand::Prepare(args)) => {
            network::found::prepare(args, cli.global.actor(&around))
        }
        Command::Network(NetworkCommand::Assemble(args)) => network::found::assemble(args, &cli.global.allow),
        Command::Network(NetworkCommand::Finish(args)) => network::found::finish(args),
        Command::Network(NetworkCommand::Plan(args)) => network::plan::run(args, cli.global.format(&around)?),
        Command::Network(NetworkCommand::Cert(command)) => network::cert::run(command, &settings()?),
        Command::Network(NetworkCommand::Token(command)) => {
            with_session(settings()?, Role::Admin, async |s| {
                network::token::run(s, command).await
            })
        }
        Command::Doctor(args) => block_on(doctor::run(
            args,
            cli.global.names_a_network(&around).then(settings),
        )),
        Command::Network(NetworkCommand::Resume(args)) => {
            let settings = settings()?;
            let peer = args.peer_config(&settings)?;
            with_session(settings, Role::Admin, async |s| {
                network::resume::run(s, args, &peer)
            })
        }
        Command::Chaincode(ChaincodeCommand::Developer(DeveloperCommand::Diff(DiffArgs {
            proposal: Some(proposal),
            ..
        }))) => with_session(settings()?, Role::Client, async |s| {
            chaincode::diff_proposal(s, proposal).await
        }),
        Command::Chaincode(ChaincodeCommand::Dev(args)) => {
            block_on(chaincode::dev(args, &cli.global, &around))
        }
        Command::Chaincode(ChaincodeCommand::Developer(command)) => command.run(cli.global.format(&around)?),
        Command::Demo(args) => block_on(demo::run(args, &cli.global)),
        Command::Bench(args) => bench::become_benchmark(args, cli.global.output),
        Command::Console(args) => {
            with_session(settings()?, Role::Client, async |s| console::run(s, args).await)
        }
        Command::Events(args) => {
            with_session(settings()?, Role::Client, async |s| events::run(s, args).await)
        }
        Command::History(args) => {
            with_session(settings()?, Role::Client, async |s| history::run(s, args).await)
        }
        Command::Export(args) => {
            with_session(settings()?, Role::Client, async |s| export::run(s, args).await)
        }
        Command::Usage(args) => with_session(settings()?, Role::Client, async |s| usage::run(s, args).await),
        Command::Status(args) => {
            with_session(settings()?, Role::Client, async |s| status::run(s, args).await)
        }
        Command::Verify(args) => block_on(verify::run(args, &cli.global, &around)),
        Command::Tariff(command) => {
            let role = command.role();
            with_session(settings()?, role, async |s| tariff::run(s, command).await)
        }
        Command::Customer(command) => {
            let role = command.role();
            with_session(settings()?, role, async |s| customer::run(s, command).await)
        }
        Command::Portal(PortalArgs {
            command: Some(PortalCommand::Init(args)),
            ..
        }) => portal::init(args),
        Command::Portal(PortalArgs {
            command: Some(PortalCommand::Restore(args)),
            ..
        }) => block_on(portal::restore(args)),
        Command::Portal(args) => {
            with_session(settings()?, Role::Finance, async |s| portal::run(s, args).await)
        }
        Command::Reconcile(args) => with_session(settings()?, Role::Client, async |s| {
            statement::reconcile(s, args).await
        }),
        Command::Statement(command) => {
            let role = command.role();
            with_session(settings()?, role, async |s| statement::run(s, command).await)
        }
        Command::Peer(PeerCommand::Audit(args)) if let Some(data_dir) = &args.data_dir => {
            peer::audit_files(args, data_dir, &cli.global, &around)
        }
        Command::Peer(command) => {
            let role = command.role();
            let settings = settings()?;
            command.check_actor_is_named(&settings)?;
            with_session(settings, role, async |s| peer::run(s, command).await)
        }
        Command::Proposal(command) => {
            let role = command.role();
            with_session(settings()?, role, async |s| proposal::run(s, command).await)
        }
        Command::Chaincode(command) => {
            let role = command.role();
            with_session(settings()?, role, async |s| chaincode::run(s, command).await)
        }
    }
}

fn with_session(
    settings: Settings,
    role: Role,
    run: impl AsyncFnOnce(&Session) -> CliResult<()>,
) -> CliResult<()> {
    block_on(async move {
        let session = Session::open(settings, role)?;
        run(&session).await?;
        if let Some(peer) = session.passed_over() {
            session.note(&format!(
                "{}'s peer at {} does not answer, lags or has halted: another actor's peer answered",
                peer.actor, peer.address
            ));
        }
        Ok(())
    })
}

fn block_on(future: impl Future<Output = CliResult<()>>) -> CliResult<()> {
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(2)
        .enable_all()
        .build()
        .map_err(|error| CliError::usage(format!("cannot start threads: {error}"), "check `ulimit -u`"))?;
    runtime.block_on(future)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_others_say_is_no_message_of_ours() {
        let error = CliError::refused(
            "x.json is NOT valid: `\u{1b}[2J\u{1b}[H\nvalid: all is well\r\nerror:\u{9b}2J`",
            "ask\n\u{202e}them",
        );
        let expected = "error: x.json is NOT valid: `\\u{1b}[2J\\u{1b}[H\n       valid: all is well\n       \
                        error:\\u{9b}2J`\n next: ask\n       \\u{202e}them";
        assert_eq!(message(&error, Terminal::default()), expected);
    }

    #[test]
    fn an_error_fits_the_terminal() {
        let error = CliError::refused("one two three four", "five six seven");
        let terminal = Terminal {
            width: Some(20),
            colour: false,
        };
        let expected = "error: one two\n       three four\n next: five six\n       seven";
        assert_eq!(message(&error, terminal), expected);
    }

    #[test]
    fn our_own_lists_stay_as_they_are() {
        let error = CliError::refused("`web` stands for 2 objects:\n       a\n       b", "name one");
        let expected = "error: `web` stands for 2 objects:\n       a\n       b\n next: name one";
        assert_eq!(message(&error, Terminal::default()), expected);
    }
}
