//! `e2l portal init`: founds the network of a provider alone, in the directories that the packages and images use.

use super::installation::{Installation, copy, give_to_owner};
use crate::commands::network::cert::{IssueArgs, IssuedRole, issue_member};
use crate::contracts::file::ContractFile;
use crate::contracts::genesis::TermsOptions;
use crate::error::{CliError, CliResult};
use crate::output::shell_quote;
use crate::say;
use crate::settings::{INSTALLED_DIR, Settings, parse_authorities};
use crate::values::peer_address::peer_address;
use e2l_customers::CustomerFile;
use e2l_devnet::{NetworkOptions, Profile, create};
use e2l_portal::check_url;
use std::fs::{self, File};
use std::io::Write;
use std::net::SocketAddr;
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

const ACTOR: &str = "provider";
/// The portal's certificate lasts about as long as the peer's, so that both are renewed together.
const DAYS: i64 = 770;

/// Arguments of `e2l portal init`.
#[derive(Debug, Clone, clap::Args)]
pub struct InitArgs {
    /// Your company's name, as customers know it
    #[arg(long, value_name = "TEXT", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    name: String,
    /// The address at which customers will reach the portal, such as https://billing.example.org
    #[arg(long, value_name = "URL", value_parser = check_url, default_value = "http://127.0.0.1:7800")]
    url: String,
    /// The time-stamping authorities that vouch for your bills, such as http://timestamp.digicert.com, separated by commas.
    /// With `none`, only you do
    #[arg(long, value_name = "URL|none", value_parser = checked_authorities)]
    stamp_authorities: String,
    /// The address at which other hosts' collectors reach the peer. The default serves this machine only
    #[arg(long, value_name = "HOST:PORT", value_parser = peer_address, default_value = "127.0.0.1:7051")]
    address: String,
    /// It gets the directories peer, collector, portal and keys; it is left unchanged if it has a portal
    #[arg(long, value_name = "DIR", default_value = INSTALLED_DIR)]
    dir: PathBuf,
}

fn checked_authorities(text: &str) -> Result<String, String> {
    match text.trim() {
        "" => Err("name an address, or `none`".to_owned()),
        text => parse_authorities(text).map(|_| text.to_owned()),
    }
}

/// Runs `e2l portal init`.
///
/// # Errors
/// A directory is in use, or cannot be written.
pub fn run(args: &InitArgs) -> CliResult<()> {
    let installation = Installation::at(&args.dir);
    let (
        Installation {
            keys,
            peer,
            collector,
            portal,
        },
        settings,
    ) = (&installation, installation.portal_settings());
    if settings.exists() {
        say!(
            "{} has a portal already. Its settings are in {}.",
            args.dir.display(),
            settings.display()
        );
        return Ok(());
    }
    for directory in [keys, peer, collector, portal] {
        let made = fs::create_dir_all(&args.dir).and_then(|()| {
            fs::DirBuilder::new()
                .recursive(true)
                .mode(0o700)
                .create(directory)
        });
        let mut entries = made
            .and_then(|()| fs::read_dir(directory))
            .map_err(|error| CliError::file("use", directory, &error))?;
        if entries.next().is_some() {
            return Err(CliError::usage(
                format!("{} is not empty", directory.display()),
                "to add a portal to a network that exists, see docs/how-to/portal.md. Otherwise name another --dir",
            ));
        }
    }
    let terms = TermsOptions::new("event2ledger", ContractFile::of_genesis(&[])?);
    let options = NetworkOptions {
        actors: vec![ACTOR.to_owned()],
        addresses: vec![args.address.clone()],
        collectors: [(ACTOR.to_owned(), 1)].into(),
        is_demo: false,
    };
    let network = create(&installation.network(), &terms.load()?, &options)?;
    let home = network.actor_dir(ACTOR);
    // The portal faces the internet, so it gets no administrator's key.
    let finance = IssueArgs {
        role: IssuedRole::Finance,
        name: "portal".to_owned(),
        days: DAYS,
        out: home.join("portal"),
        authority: None,
    };
    issue_member(&finance, &Settings::of_network(network.path())?)?;
    CustomerFile::open(&finance.out.join(Profile::CUSTOMERS))?.set_portal_url(&args.url)?;

    // Without a proxy, it must listen where the links point.
    let direct = args
        .url
        .strip_prefix("http://")
        .map(|host| host.replace("localhost", "127.0.0.1"));
    let listen = direct.and_then(|host| host.parse::<SocketAddr>().ok());
    let listen = listen
        .map(|address| format!("listen = \"{address}\"\n"))
        .unwrap_or_default();
    let text = format!(
        "# docs/reference/portal.md lists all settings. Restart the portal after a change.\nname = {}\nurl = {}\n{listen}",
        toml::Value::from(&*args.name),
        toml::Value::from(&*args.url)
    );
    let authorities = parse_authorities(&args.stamp_authorities).unwrap_or_default();
    let authorities = toml::Value::from(Vec::from_iter(authorities.iter().map(ToString::to_string)));
    let finish = || {
        let mut profile = File::options()
            .append(true)
            .open(finance.out.join("profile.toml"))?;
        writeln!(profile, "stamp_authorities = {authorities}")?;
        for (from, to) in [("peer", peer), ("collector-1", collector), ("portal", portal)] {
            // They may be on different file systems.
            copy(&home.join(from), to)?;
            fs::remove_dir_all(home.join(from))?;
            give_to_owner(to)?;
        }
        // It will have the mail server's password. It comes last, because it marks the directory as complete.
        File::options()
            .write(true)
            .create_new(true)
            .mode(0o600)
            .open(&settings)?
            .write_all(text.as_bytes())?;
        give_to_owner(portal)
    };
    finish().map_err(|error| CliError::file("write", &args.dir, &error))?;
    say!(
        "The network is founded. The portal's settings are in {}.",
        settings.display()
    );
    say!(
        "Give each customer its fingerprint when they sign up:\n  {}",
        network.genesis().genesis.digest()
    );
    say!("To survive a lost disk, keep a copy of the keys offline, and the backups on");
    say!("another machine: see deploy/provider/README.md.");
    match args.dir == Path::new(INSTALLED_DIR) {
        true => say!("next: systemctl start e2l-peer e2l-collector e2l-portal; e2l doctor"),
        false => say!(
            "next: run each program in its directory of {}:\n  peer: e2l-peer\n  collector: e2l-collector\n  portal: e2l portal --profile profile.toml",
            shell_quote(&args.dir)
        ),
    }
    Ok(())
}
