//! Where a command's settings come from: flags, then `E2L_*` environment variables, then the profile, then
//! defaults.

use crate::error::{CliError, CliResult};
use crate::output::format_from_variable;
use crate::output::{Format, parse_duration, shell_quote};
use crate::values::limits::parse_size;
use crate::values::overrides::Override;
use e2l_devnet::{NetworkDir, Profile, read_genesis};
use e2l_ledger::GenesisFile;
use e2l_portal::Authority;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

/// The demo's directory, used when nothing else is named.
pub const DEMO_DIR: &str = "e2l-demo";
/// Where the packages and images keep their daemons' directories.
pub const INSTALLED_DIR: &str = "/var/lib/e2l";
/// Longest wait for an answer when nothing else is set.
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(10);

/// Flags that every command takes.
#[derive(Debug, Clone, Default, clap::Args)]
#[command(next_help_heading = "Global options")]
pub struct Global {
    /// Directory of a network [env: E2L_NETWORK; default: ./e2l-demo, or else this machine's portal]
    #[arg(long, global = true, value_name = "DIR", conflicts_with = "profile")]
    pub network: Option<PathBuf>,
    /// Act for this actor, and ask its peer first [env: E2L_ACTOR; default: the network's first actor]
    #[arg(long, global = true, value_name = "NAME")]
    pub actor: Option<String>,
    /// Profile: identity and peers, in place of --network [env: E2L_PROFILE]
    #[arg(long, global = true, value_name = "FILE")]
    pub profile: Option<PathBuf>,
    /// Last checkpoint: believe nothing that is older or of another chain [env: E2L_CHECKPOINT]
    #[arg(long, global = true, value_name = "FILE")]
    pub checkpoint: Option<PathBuf>,
    /// Output format [env: E2L_OUTPUT; default: table]
    #[arg(short, long, global = true, value_enum, value_name = "FORMAT")]
    pub output: Option<Format>,
    /// Longest wait for an answer, such as 500ms or 30s [env: E2L_TIMEOUT; default: 10s]
    #[arg(long, global = true, value_name = "DURATION", value_parser = parse_duration)]
    pub timeout: Option<Duration>,
    /// Most memory for one answer; a question that needs more fails [env: E2L_READ_LIMIT; default: 2GiB]
    #[arg(long, global = true, value_name = "SIZE", value_parser = parse_size)]
    pub read_limit: Option<u64>,
    /// Override a refusal; the refusal names the value
    #[arg(
        long,
        global = true,
        value_enum,
        value_name = "WHAT",
        value_delimiter = ',',
        hide_possible_values = true
    )]
    pub allow: Vec<Override>,
    /// Say on standard error what happens inside: -v, -vv
    #[arg(short, long, global = true, action = clap::ArgAction::Count)]
    pub verbose: u8,
}

/// The environment variables and the current directory. They are injected, so that tests can check the order
/// of precedence.
pub struct Environment<'a> {
    /// Reads an environment variable.
    pub variable: &'a dyn Fn(&str) -> Option<String>,
    /// The current directory.
    pub directory: &'a Path,
}

/// The source of the caller's identity and of the peers' addresses.
#[derive(Debug, Clone)]
#[expect(clippy::large_enum_variant, reason = "a command has only one")]
pub enum IdentitySource {
    /// A network's directory.
    Network(NetworkDir),
    /// A profile file with one identity.
    Profile(Profile),
}

impl Global {
    /// Returns the output format, for commands that need no network.
    ///
    /// # Errors
    /// `E2L_OUTPUT` is not a format.
    pub fn format(&self, around: &Environment<'_>) -> CliResult<Format> {
        Ok(self.format_or(around, None)?.unwrap_or_default())
    }

    fn format_or(&self, around: &Environment<'_>, profile: Option<Format>) -> CliResult<Option<Format>> {
        if self.output.is_some() {
            return Ok(self.output);
        }
        Ok(format_from_variable(set(around, "E2L_OUTPUT").as_deref())?.or(profile))
    }

    /// Resolves all settings, and opens the network directory or profile.
    ///
    /// # Errors
    /// No network is named and there is no demo directory, a named file cannot be read, or an environment
    /// variable is invalid.
    pub fn resolve(&self, around: &Environment<'_>) -> CliResult<Settings> {
        let place = self.place(around)?;
        let profile = match &place {
            IdentitySource::Profile(profile) => Some(profile),
            IdentitySource::Network(_) => None,
        };
        let format = self.format_or(around, profile.and_then(|profile| profile.output))?;
        let timeout = self.timeout_or(around, profile.and_then(|profile| profile.timeout.as_deref()))?;
        Ok(Settings {
            actor: self.actor(around),
            format: format.unwrap_or_default(),
            timeout,
            checkpoint: self.checkpoint(around, profile),
            customers: (set(around, "E2L_CUSTOMERS").map(PathBuf::from))
                .or_else(|| profile?.customers.clone()),
            authorities: authorities(around, profile)?,
            read_limit: self.read_limit(around)?,
            allowed: self.allow.clone(),
            place,
        })
    }

    /// Returns the actor that `--actor` or `E2L_ACTOR` names.
    pub fn actor(&self, around: &Environment<'_>) -> Option<String> {
        self.actor.clone().or_else(|| set(around, "E2L_ACTOR"))
    }

    /// Whether a flag, an environment variable, a demo directory in the current directory or an installed portal
    /// selects a network.
    pub fn names_a_network(&self, around: &Environment<'_>) -> bool {
        let variable = |name| set(around, name).is_some();
        self.network.is_some()
            || self.profile.is_some()
            || variable("E2L_NETWORK")
            || variable("E2L_PROFILE")
            || around.directory.join(DEMO_DIR).exists()
            || installed_profile().exists()
    }

    /// Resolves the settings if a network is selected, for commands that also work without one.
    ///
    /// # Errors
    /// As for [`resolve`](Self::resolve).
    pub fn resolve_if_named(&self, around: &Environment<'_>) -> CliResult<Option<Settings>> {
        self.names_a_network(around)
            .then(|| self.resolve(around))
            .transpose()
    }

    /// Returns the checkpoint file that the flag, the environment or the profile names.
    pub fn checkpoint(&self, around: &Environment<'_>, profile: Option<&Profile>) -> Option<PathBuf> {
        let named = self.checkpoint.clone();
        let named = named.or_else(|| set(around, "E2L_CHECKPOINT").map(PathBuf::from));
        named.or_else(|| profile.and_then(|profile| profile.checkpoint.clone()))
    }

    /// Returns the read limit in bytes: from the flag, else from the environment, else 2 GiB.
    ///
    /// # Errors
    /// `E2L_READ_LIMIT` is not a size.
    pub fn read_limit(&self, around: &Environment<'_>) -> CliResult<u64> {
        match (self.read_limit, set(around, "E2L_READ_LIMIT")) {
            (None, Some(text)) => parse_size(&text)
                .map_err(|why| CliError::usage(format!("E2L_READ_LIMIT: {why}"), "correct it")),
            (limit, _) => Ok(limit.unwrap_or(2 << 30)),
        }
    }

    fn place(&self, around: &Environment<'_>) -> CliResult<IdentitySource> {
        if let Some(file) = &self.profile {
            return Ok(IdentitySource::Profile(Profile::load(file)?));
        }
        if let Some(directory) = &self.network {
            return Ok(IdentitySource::Network(NetworkDir::open(directory)?));
        }
        if let Some(file) = set(around, "E2L_PROFILE") {
            let profile = Profile::load(Path::new(&file))
                .map_err(|error| CliError::from(error).within("E2L_PROFILE"))?;
            return Ok(IdentitySource::Profile(profile));
        }
        if let Some(directory) = set(around, "E2L_NETWORK") {
            let network = NetworkDir::open(Path::new(&directory))
                .map_err(|error| CliError::from(error).within("E2L_NETWORK"))?;
            return Ok(IdentitySource::Network(network));
        }
        let demo = around.directory.join(DEMO_DIR);
        if !demo.exists() && installed_profile().exists() {
            return Ok(IdentitySource::Profile(Profile::load(&installed_profile())?));
        }
        let portal = Path::new(INSTALLED_DIR).join("portal");
        if !demo.exists()
            && portal
                .read_dir()
                .is_err_and(|error| error.kind() == ErrorKind::PermissionDenied)
        {
            return Err(CliError::usage(
                format!("no network is named, and you may not read {}", portal.display()),
                "run it with sudo to act as this machine's portal, or name a network with --network DIR or --profile FILE",
            ));
        }
        if !demo.exists() {
            return Err(CliError::usage(
                format!("no network is named, and there is no ./{DEMO_DIR} here"),
                "name yours with --network DIR or --profile FILE, try one with `e2l demo`, or found one with `e2l portal init`",
            ));
        }
        Ok(IdentitySource::Network(
            NetworkDir::open(Path::new(DEMO_DIR)).or_else(|_| NetworkDir::open(&demo))?,
        ))
    }

    fn timeout_or(&self, around: &Environment<'_>, profile: Option<&str>) -> CliResult<Duration> {
        if let Some(timeout) = self.timeout {
            return Ok(timeout);
        }
        let (place, text) = match (set(around, "E2L_TIMEOUT"), profile) {
            (Some(text), _) => ("E2L_TIMEOUT", text),
            (None, Some(text)) => ("the profile's timeout", text.to_owned()),
            (None, None) => return Ok(DEFAULT_TIMEOUT),
        };
        parse_duration(&text).map_err(|why| CliError::usage(format!("{place}: {why}"), "correct it"))
    }
}

/// Returns the time-stamping authorities that the environment or else the profile names.
fn authorities(around: &Environment<'_>, profile: Option<&Profile>) -> CliResult<Vec<Authority>> {
    let (place, text) = match (set(around, "E2L_STAMP_AUTHORITIES"), profile) {
        (None, Some(profile)) => (
            "the profile's stamp_authorities",
            profile.stamp_authorities.join(","),
        ),
        (text, _) => ("E2L_STAMP_AUTHORITIES", text.unwrap_or_default()),
    };
    parse_authorities(&text).map_err(|why| CliError::usage(format!("{place}: {why}"), "correct it"))
}

/// Parses addresses that are separated by commas or spaces, or `none`.
pub fn parse_authorities(text: &str) -> Result<Vec<Authority>, String> {
    let addresses = text
        .split([',', ' '])
        .filter(|address| !["", "none"].contains(address));
    addresses.map(str::parse).collect()
}

/// Returns the profile of this machine's portal, which applies when nothing else is named. Only root and the portal see it.
fn installed_profile() -> PathBuf {
    Path::new(INSTALLED_DIR).join("portal/profile.toml")
}

/// Returns an environment variable, unless it is unset or empty.
fn set(around: &Environment<'_>, name: &str) -> Option<String> {
    (around.variable)(name).filter(|value| !value.is_empty())
}

/// Settings of a command that talks to peers.
#[derive(Debug, Clone)]
pub struct Settings {
    /// The source of the caller's identity and of the peers' addresses.
    pub place: IdentitySource,
    /// The actor that was named.
    pub actor: Option<String>,
    /// Output format.
    pub format: Format,
    /// Longest wait for an answer.
    pub timeout: Duration,
    /// File of the last checkpoint.
    pub checkpoint: Option<PathBuf>,
    /// The customers' file, unless it is the default one of a network's directory.
    pub customers: Option<PathBuf>,
    /// The time-stamping authorities, in the order in which they are tried.
    pub authorities: Vec<Authority>,
    /// Bytes of memory that one answer may take.
    pub read_limit: u64,
    /// The refusals that the caller overrides.
    pub allowed: Vec<Override>,
}

impl Settings {
    /// Returns the genesis of the network or profile.
    ///
    /// # Errors
    /// The profile's genesis cannot be read or trusted.
    pub fn genesis(&self) -> CliResult<Arc<GenesisFile>> {
        Ok(match &self.place {
            IdentitySource::Network(network) => Arc::clone(network.genesis()),
            IdentitySource::Profile(profile) => Arc::new(read_genesis(&profile.genesis)?),
        })
    }

    /// Returns where a network's directory has the contracts of the actor's peer.
    pub fn chaincode_dir(&self) -> Option<PathBuf> {
        let IdentitySource::Network(network) = &self.place else {
            return None;
        };
        let actor = network.actor(self.actor.as_deref()).ok()?;
        Some(network.actor_dir(actor).join("peer/chaincode")).filter(|directory| directory.is_dir())
    }

    /// Returns the default settings for a network's directory, whatever the environment says.
    ///
    /// # Errors
    /// The directory has no network.
    pub fn of_network(directory: &Path) -> CliResult<Self> {
        let global = Global {
            network: Some(directory.to_owned()),
            ..Global::default()
        };
        global.resolve(&Environment {
            variable: &|_| None,
            directory,
        })
    }
}

/// Returns ` --network DIR` for a printed command, or nothing if `directory` is the default.
pub fn network_flag(directory: &Path) -> String {
    directory_flag("--network", directory)
}

/// Returns ` OPTION DIR` for a printed command, or nothing if `directory` is the default.
pub fn directory_flag(option: &str, directory: &Path) -> String {
    if directory == Path::new(DEMO_DIR) {
        return String::new();
    }
    format!(" {option} {}", shell_quote(directory))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_directory_with_a_blank_is_one_word_of_the_command() {
        assert_eq!(network_flag(Path::new("my demo")), " --network 'my demo'");
        assert_eq!(
            directory_flag("--dir", Path::new("/srv/demo")),
            " --dir /srv/demo"
        );
        assert_eq!(network_flag(Path::new(DEMO_DIR)), "");
    }
}
