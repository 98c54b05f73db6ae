//! One round of `e2l chaincode dev`: builds, tests and deploys the contract.

use super::deployment::deploy;
use super::network::DevNetwork;
use super::report::{Report, RoundView};
use crate::commands::chaincode::contract::out_path;
use crate::commands::chaincode::test::{Tally, test_source};
use crate::contracts::component::Component;
use crate::error::{CliError, CliResult};
use crate::output::{Terminal, sanitise};
use crate::say;
use e2l_chaincode_builder::{BuildError, BuildObserver, SourceTree, build_watched};
use e2l_devnet::StopSignal;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// How a round ends.
pub(super) enum RoundEnd {
    /// The built contract is active on the ledger.
    Done,
    /// Building, testing or deploying failed.
    Failed(CliError),
    /// A signal interrupted the round.
    Stopped,
}

/// The state that all rounds share.
pub(super) struct Pipeline<'a> {
    pub network: &'a DevNetwork,
    /// The name under which the contract is deployed. `None` means the contract's own name.
    pub name: Option<&'a str>,
    /// The cache directory for intermediate build artefacts.
    pub kept: Option<PathBuf>,
    pub directory: &'a Path,
    pub report: Report,
    pub stop: &'a StopSignal,
}

impl Pipeline<'_> {
    /// Builds, tests and deploys `source`. A failed step is reported and returned as [`RoundEnd::Failed`].
    ///
    /// # Errors
    /// Standard output cannot be written.
    pub async fn round(&self, number: u64, source: SourceTree, changed: Vec<String>) -> CliResult<RoundEnd> {
        let began = Instant::now();
        let mut view = RoundView {
            round: number,
            changed,
            ..RoundView::default()
        };
        self.report.begin(&view);
        let ended = self.work(&mut view, source).await;
        view.took_ms = u64::try_from(began.elapsed().as_millis()).unwrap_or(u64::MAX);
        let end = match ended {
            Ok(()) => RoundEnd::Done,
            // An interrupted round is not reported.
            Err(_) if self.stop.is_set() => return Ok(RoundEnd::Stopped),
            Err(error) => {
                view.error = Some(error.to_string());
                self.report.bad(view.result, &sanitise(&error.to_string()));
                self.report.line("next", &sanitise(error.next_step()));
                RoundEnd::Failed(error)
            }
        };
        self.report.line("took", &seconds(began.elapsed()));
        self.report.end(&view)?;
        Ok(end)
    }

    async fn work(&self, view: &mut RoundView, source: SourceTree) -> CliResult<()> {
        view.result = "not built";
        let source = Arc::new(source);
        let component = Arc::new(self.build(view, &source).await?);
        self.go_on()?;
        view.result = "tests failed";
        self.test(view, &source, &component).await?;
        self.go_on()?;
        view.result = "not deployed";
        self.deploy(view, &component).await
    }

    /// Fails if a stop was requested.
    fn go_on(&self) -> CliResult<()> {
        if self.stop.is_set() {
            return Err(stopped());
        }
        Ok(())
    }

    async fn build(&self, view: &mut RoundView, source: &Arc<SourceTree>) -> CliResult<Component> {
        let began = Instant::now();
        let (source, kept) = (Arc::clone(source), self.kept.clone());
        // The first build is slow, so it shows the compiler's progress.
        let quiet = view.round > 1;
        let stop = self.stop.clone();
        let origin = format!("what is built from {}", self.directory.display());
        let component = blocking(move || {
            let colour = Terminal::stderr().colour;
            let mut onlooker = BuildObserver {
                colour,
                quiet,
                line: &mut |line: &str| say!("{line}"),
                stopped: &|| stop.is_set(),
            };
            let built = build_watched(&source, kept.as_deref(), &mut onlooker).map_err(unbuilt)?;
            Component::admit(built.component, &origin)
        })
        .await?;
        let name = self.name.unwrap_or(&component.name);
        // Check the name now: the ledger would refuse an invalid one only after the tests and the proposal.
        out_path(None, name, name, "wasm")?;
        self.report.line(
            "built",
            &format!(
                "{} {}, {} bytes, digest {}, in {}",
                sanitise(&component.name),
                sanitise(&component.version),
                component.bytes.len(),
                component.digest,
                seconds(began.elapsed())
            ),
        );
        view.chaincode = Some(name.to_owned());
        view.version = Some(component.version.clone());
        view.bytes = Some(component.bytes.len());
        view.digest = Some(component.digest.to_string());
        Ok(component)
    }

    async fn test(
        &self,
        view: &mut RoundView,
        source: &Arc<SourceTree>,
        component: &Arc<Component>,
    ) -> CliResult<()> {
        let began = Instant::now();
        let (source, component) = (Arc::clone(source), Arc::clone(component));
        let Tally { steps, failed } = blocking(move || test_source(&component, &source)).await?;
        (view.steps, view.failed) = (Some(steps), Some(failed));
        if failed > 0 {
            return Err(CliError::refused(
                format!("{failed} of {steps} steps do not end as expected; nothing was deployed"),
                "correct the contract, or what its cases expect",
            ));
        }
        let summary = match steps {
            0 => "none: write tests/NAME.toml (`e2l chaincode test --help`)".to_owned(),
            _ => format!("{steps} steps passed in {}", seconds(began.elapsed())),
        };
        self.report.line("tests", &summary);
        Ok(())
    }

    async fn deploy(&self, view: &mut RoundView, component: &Component) -> CliResult<()> {
        let name = self.name.unwrap_or(&component.name);
        let config = self.network.session.current_config().await?;
        let active = config.chaincode(name);
        if active.is_some_and(|active| active.digest == component.digest) {
            view.result = "unchanged";
            self.report
                .good("unchanged", "the ledger executes this digest already");
            return Ok(());
        }
        let deployed = deploy(self.network, component, name, &self.report).await?;
        view.result = "deployed";
        view.proposal = Some(deployed.proposal.to_string());
        view.active_from = Some(deployed.from_height);
        let instead = active.map_or_else(String::new, |active| {
            format!(
                ", instead of {} ({})",
                sanitise(&active.version),
                active.digest.short()
            )
        });
        self.report.good(
            "active",
            &format!("as {name} from height {}{instead}", deployed.from_height),
        );
        Ok(())
    }
}

fn stopped() -> CliError {
    CliError::refused("it was stopped before it was done", "run it again")
}

/// Converts a build error. The compiler's diagnostics have already been printed.
fn unbuilt(error: BuildError) -> CliError {
    match error {
        BuildError::Compile(_) => {
            CliError::usage("the contract does not compile: see above", "correct the source")
        }
        BuildError::Stopped => stopped(),
        error => CliError::usage(error, "correct it, and save"),
    }
}

/// Runs blocking work on tokio's blocking thread pool.
async fn blocking<T: Send + 'static>(work: impl FnOnce() -> CliResult<T> + Send + 'static) -> CliResult<T> {
    let done = tokio::task::spawn_blocking(work).await;
    done.unwrap_or_else(|error| Err(CliError::usage(error, "report this as a defect")))
}

fn seconds(time: Duration) -> String {
    format!("{:.1} s", time.as_secs_f64())
}
