//! `e2l network cert`: authorities, and certificates from them.

mod issuer;
mod renew;

pub use renew::RenewArgs;

use crate::error::{CliError, CliResult};
use crate::output::{Cell, Column, Format, Listing, Style, Table};
use crate::settings::{Place, Settings};
use e2l_client::PeerAddress;
use e2l_devnet::CollectorFile;
use e2l_devnet::{NetworkDir, read_genesis};
use e2l_devnet::{write_collector_file, write_profile};
use e2l_identity::{Authority, IdentityError, Validity};
use e2l_ledger::{Member, Role, validate_name};
use serde::Serialize;
use std::path::{Path, PathBuf};
use time::OffsetDateTime;

/// Subcommands of `e2l network cert`.
#[derive(Debug, Clone, clap::Subcommand)]
pub enum CertCommand {
    /// Issue a certificate and key with the actor's certificate authority (needs its ca.key)
    Issue(IssueArgs),
    /// Replace members' certificates and keys with new ones
    ///
    /// A running daemon takes the new ones within seconds, without a pause. The old certificates stay valid until they
    /// expire, or until their keys are revoked.
    Renew(RenewArgs),
    /// Make a new certificate authority for the actor
    ///
    /// Nobody trusts it before the actors do so together: `e2l proposal create authorities`.
    Authority(AuthorityArgs),
}

/// A new authority.
#[derive(Debug, Clone, clap::Args)]
pub struct AuthorityArgs {
    /// Directory for ca.pem and ca.key (mode 0600); files that are there are never overwritten
    #[arg(long, value_name = "DIR")]
    pub out: PathBuf,
    /// An enrolment authority, for the actor's peer: enrolment.pem and enrolment.key. The ledger accepts only collectors from it
    #[arg(long)]
    pub enrolment: bool,
    /// How long it holds, days
    #[arg(long, value_name = "DAYS", default_value_t = 3650, value_parser = clap::value_parser!(i64).range(1..=36500))]
    pub days: i64,
}

/// A new member of an actor.
#[derive(Debug, Clone, clap::Args)]
pub struct IssueArgs {
    /// What its holder may do
    #[arg(long, value_enum)]
    pub role: IssuedRole,
    /// Its name within the actor, also the CommonName
    #[arg(long, value_name = "NAME", value_parser = name)]
    pub name: String,
    /// How long it holds, days
    #[arg(long, value_name = "DAYS", default_value_t = 365, value_parser = clap::value_parser!(i64).range(1..=3650))]
    pub days: i64,
    /// Directory for certificate, key (mode 0600), genesis, and collector.toml or profile.toml; files that are there are never overwritten
    #[arg(long, value_name = "DIR")]
    pub out: PathBuf,
    /// Directory of the authority that issues it: ca.pem and ca.key [default: the only one in actors/NAME; needed with --profile]
    #[arg(long, value_name = "DIR")]
    pub authority: Option<PathBuf>,
}

/// The role of a new member.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum IssuedRole {
    /// Submits events of one engine
    Collector,
    /// Reads
    Client,
    /// Signs calls and governance for its actor
    Admin,
    /// Agrees to tariffs, and issues, accepts and disputes statements; cannot change the network
    Finance,
    /// Takes the place of the actor's peer, after `e2l peer replace`
    Peer,
}

impl IssuedRole {
    fn role(self) -> Role {
        match self {
            Self::Collector => Role::Collector,
            Self::Client => Role::Client,
            Self::Admin => Role::Admin,
            Self::Finance => Role::Finance,
            Self::Peer => Role::Peer,
        }
    }
}

fn name(text: &str) -> Result<String, String> {
    validate_name(text)
        .map(|()| text.to_owned())
        .map_err(|error| error.to_string())
}

#[derive(Debug, Serialize)]
struct Made {
    member: String,
    certificate: PathBuf,
    key: PathBuf,
    days: i64,
}

/// What was made, as it is printed.
#[derive(Default)]
struct MadeTable(Vec<Made>);

impl MadeTable {
    fn push(&mut self, member: impl ToString, certificate: PathBuf, key: PathBuf, days: i64) {
        self.0.push(Made {
            member: member.to_string(),
            certificate,
            key,
            days,
        });
    }

    /// Prints the only one; as JSON it is not put in a list.
    fn print_one(self, format: Format) -> CliResult<()> {
        self.listed(|listing| listing.print_one(format))
    }

    fn print(self, format: Format) -> CliResult<()> {
        self.listed(|listing| listing.print(format))
    }

    fn listed(self, print: impl FnOnce(&Listing<'_, Made>) -> CliResult<()>) -> CliResult<()> {
        let mut table = Table::new([
            Column::new("MEMBER"),
            Column::new("CERTIFICATE"),
            Column::new("KEY").optional(1),
            Column::new("DAYS").right(),
        ]);
        for made in &self.0 {
            table.push(vec![
                Cell::new(&made.member, Style::Bold),
                made.certificate.display().to_string().into(),
                made.key.display().to_string().into(),
                made.days.to_string().into(),
            ]);
        }
        print(&Listing {
            columns: &["member", "certificate", "key", "days"],
            items: &self.0,
            table,
        })
    }
}

/// Runs a command that needs no peer.
///
/// # Errors
/// The authority's key is not here, or the files exist.
pub fn run(command: &CertCommand, settings: &Settings) -> CliResult<()> {
    match command {
        CertCommand::Issue(args) => issue(args, settings),
        CertCommand::Renew(args) => renew::run(args, settings),
        CertCommand::Authority(args) => make_authority(args, settings),
    }
}

fn network(settings: &Settings) -> CliResult<&NetworkDir> {
    match &settings.place {
        Place::Network(network) => Ok(network),
        Place::Profile(_) => Err(CliError::usage(
            "a profile holds no certificate authority",
            "use --network DIR, the directory that holds actors/NAME/ca, or name the authority's directory",
        )),
    }
}

fn make_authority(args: &AuthorityArgs, settings: &Settings) -> CliResult<()> {
    let actor = network(settings)?.actor(settings.actor.as_deref())?;
    let validity = Validity::days(OffsetDateTime::now_utc(), args.days);
    let refused = |error| refuse(error, &args.out);
    let (authority, stem) = match args.enrolment {
        true => (Authority::create_for_enrolment(actor, validity), "enrolment"),
        false => (Authority::create(actor, validity), "ca"),
    };
    let (authority, file) = (authority.map_err(refused)?, |ending| {
        args.out.join(stem).with_extension(ending)
    });
    authority.save_as(&file("pem"), &file("key")).map_err(refused)?;
    let digest = crate::commands::proposal::authority_digest(authority.certificate_der());
    crate::say!("the other actors compare this digest before they approve it:\n{digest}");
    let mut table = MadeTable::default();
    table.push(format!("{actor} authority"), file("pem"), file("key"), args.days);
    table.print_one(settings.format)
}

fn issue(args: &IssueArgs, settings: &Settings) -> CliResult<()> {
    let home = Home::of(settings)?;
    let admin = match &settings.place {
        Place::Network(network) => renew::read(&network.identity_files(&home.actor, Role::Admin).0).ok(),
        Place::Profile(_) => None,
    };
    let authority = issuer::authority(settings, &home.actor, args.authority.as_deref(), admin.as_ref())?;
    let role = args.role.role();
    let member = Member {
        actor: home.actor.clone(),
        role,
        name: args.name.clone(),
    };
    let validity = Validity::days(OffsetDateTime::now_utc(), args.days);
    let stem = role.as_str();
    let refused = |error| refuse(error, &args.out);
    let issued = authority.issue(&home.network, &member, validity, &[]);
    let issued = issued.map_err(refused)?;
    issuer::check(&issued, &authority, &home.actor)?;
    issued.write(&args.out, stem).map_err(refused)?;
    add_context(&args.out, &home, &member)?;
    let mut table = MadeTable::default();
    let file = |ending: &str| args.out.join(format!("{stem}.{ending}"));
    table.push(&member, file("pem"), file("key"), args.days);
    table.print_one(settings.format)
}

/// What a new member belongs to.
struct Home {
    actor: String,
    /// File of the genesis.
    genesis: PathBuf,
    /// The network's name.
    network: String,
    /// The actor's peer, if it has joined after the genesis.
    joined: Option<PeerAddress>,
}

impl Home {
    /// The named actor of a network's directory, or that of a profile's identity.
    fn of(settings: &Settings) -> CliResult<Self> {
        match &settings.place {
            Place::Network(network) => {
                let actor = network.actor(settings.actor.as_deref())?;
                Ok(Self {
                    actor: actor.to_owned(),
                    genesis: network.path().join("genesis.json"),
                    network: network.genesis().genesis.config.network.clone(),
                    joined: network.joined_peer(actor, Role::Admin)?,
                })
            }
            Place::Profile(profile) => {
                let own = renew::read(&profile.certificate)?;
                Ok(Self {
                    actor: own.member().actor.clone(),
                    genesis: profile.genesis.clone(),
                    network: read_genesis(&profile.genesis)?.genesis.config.network,
                    joined: profile.joined.clone().map(PeerAddress::from),
                })
            }
        }
    }
}

fn refuse(error: IdentityError, out: &Path) -> CliError {
    match error {
        IdentityError::Write { path, source } => CliError::file("write", &path, &source),
        other => CliError::usage(
            other,
            format!(
                "correct it and try again; nothing was written to {}",
                out.display()
            ),
        ),
    }
}

/// What the holder needs besides: the genesis, and a configuration for a collector or a profile for people.
fn add_context(out: &Path, home: &Home, member: &Member) -> CliResult<()> {
    let role = member.role;
    let genesis = out.join("genesis.json");
    if !genesis.exists() {
        std::fs::copy(&home.genesis, &genesis).map_err(|error| CliError::file("write", &genesis, &error))?;
    }
    // A peer's defaults name these files.
    if role == Role::Peer {
        return Ok(());
    }
    if role != Role::Collector {
        write_profile(out, &home.actor, role, home.joined.clone())?;
        return Ok(());
    }
    let file = out.join("collector.toml");
    if file.exists() {
        return Ok(());
    }
    Ok(write_collector_file(
        &file,
        &home.actor,
        &CollectorFile::new(&home.actor).with_contact(home.joined.as_ref()),
    )?)
}
