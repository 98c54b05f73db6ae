//! `e2l network cert`: creates certificate authorities, and issues and renews certificates.

mod issuer;
mod renew;

pub use renew::RenewArgs;

use crate::error::{CliError, CliResult};
use crate::output::{Cell, Column, Format, Listing, Style, Table};
use crate::settings::{IdentitySource, Settings};
use e2l_client::PeerAddress;
use e2l_devnet::CollectorFile;
use e2l_devnet::{NetworkDir, read_genesis};
use e2l_devnet::{write_collector_file, write_profile};
use e2l_identity::{Authority, IdentityError, Validity};
use e2l_ledger::{Member, Role};
use jiff::Timestamp;
use serde::Serialize;
use std::path::{Path, PathBuf};

/// Subcommands of `e2l network cert`.
#[derive(Debug, Clone, clap::Subcommand)]
pub enum CertCommand {
    /// Issue a member's certificate and key; needs the actor's ca.key
    Issue(IssueArgs),
    /// Replace members' certificates and keys with new ones
    ///
    /// A running daemon loads the new files within seconds, without a restart. The old certificates stay
    /// valid until they expire, or until their keys are revoked.
    Renew(RenewArgs),
    /// Create a new certificate authority for the actor
    ///
    /// The network trusts it only after the actors have approved `e2l proposal create authorities`.
    Authority(AuthorityArgs),
}

/// Arguments of `e2l network cert authority`.
#[derive(Debug, Clone, clap::Args)]
pub struct AuthorityArgs {
    /// Directory for ca.pem and ca.key (mode 0600); existing files are never overwritten
    #[arg(long, value_name = "DIR")]
    pub out: PathBuf,
    /// Create an enrolment authority for the actor's peer (enrolment.pem, enrolment.key), which can certify
    /// only collectors
    #[arg(long)]
    pub enrolment: bool,
    /// Days that the authority is valid
    #[arg(long, value_name = "DAYS", default_value_t = 3650, value_parser = clap::value_parser!(i64).range(1..=36500))]
    pub days: i64,
}

/// Arguments of `e2l network cert issue`.
#[derive(Debug, Clone, clap::Args)]
pub struct IssueArgs {
    /// The new member's role
    #[arg(long, value_enum)]
    pub role: IssuedRole,
    /// The member's name within the actor; also the certificate's CommonName
    #[arg(long, value_name = "NAME", value_parser = super::name)]
    pub name: String,
    /// Days that the certificate is valid
    #[arg(long, value_name = "DAYS", default_value_t = 365, value_parser = clap::value_parser!(i64).range(1..=3650))]
    pub days: i64,
    /// Directory for the certificate, key (mode 0600), genesis, and collector.toml or profile.toml; existing
    /// files are never overwritten
    #[arg(long, value_name = "DIR")]
    pub out: PathBuf,
    /// Directory with the issuing authority's ca.pem and ca.key; required with --profile [default: the only
    /// one in actors/NAME]
    #[arg(long, value_name = "DIR")]
    pub authority: Option<PathBuf>,
}

/// The role of a new member.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum IssuedRole {
    /// Records the events of one container engine
    Collector,
    /// Reads and verifies the ledger
    Client,
    /// Signs contract calls and governance proposals for its actor
    Admin,
    /// Agrees to tariffs, and issues, accepts and disputes statements; cannot change the network
    Finance,
    /// Replaces the actor's peer, with `e2l peer replace`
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

#[derive(Debug, Serialize)]
struct CertificateRow {
    member: String,
    certificate: PathBuf,
    key: PathBuf,
    days: i64,
}

/// The created certificates, as they are printed.
#[derive(Default)]
struct CertificateTable(Vec<CertificateRow>);

impl CertificateTable {
    fn push(&mut self, member: impl ToString, certificate: PathBuf, key: PathBuf, days: i64) {
        self.0.push(CertificateRow {
            member: member.to_string(),
            certificate,
            key,
            days,
        });
    }

    /// Prints a single certificate, which JSON shows as an object and not as a list.
    fn print_one(self, format: Format) -> CliResult<()> {
        self.listed(|listing| listing.print_one(format))
    }

    fn print(self, format: Format) -> CliResult<()> {
        self.listed(|listing| listing.print(format))
    }

    fn listed(self, print: impl FnOnce(&Listing<'_, CertificateRow>) -> CliResult<()>) -> CliResult<()> {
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

/// Runs a subcommand of `e2l network cert`. None of them contacts a peer.
///
/// # Errors
/// The authority's key is not on this machine, or an output file exists.
pub fn run(command: &CertCommand, settings: &Settings) -> CliResult<()> {
    match command {
        CertCommand::Issue(args) => issue(args, settings),
        CertCommand::Renew(args) => renew::run(args, settings),
        CertCommand::Authority(args) => make_authority(args, settings),
    }
}

fn network(settings: &Settings) -> CliResult<&NetworkDir> {
    match &settings.place {
        IdentitySource::Network(network) => Ok(network),
        IdentitySource::Profile(_) => Err(CliError::usage(
            "a profile holds no certificate authority",
            "use --network DIR, the directory that holds actors/NAME/ca, or name the authority's directory",
        )),
    }
}

fn make_authority(args: &AuthorityArgs, settings: &Settings) -> CliResult<()> {
    let actor = network(settings)?.actor(settings.actor.as_deref())?;
    let validity = Validity::days(Timestamp::now(), args.days);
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
    let mut table = CertificateTable::default();
    table.push(format!("{actor} authority"), file("pem"), file("key"), args.days);
    table.print_one(settings.format)
}

fn issue(args: &IssueArgs, settings: &Settings) -> CliResult<()> {
    let (member, mut table) = (issue_member(args, settings)?, CertificateTable::default());
    let file = |ending: &str| args.out.join(format!("{}.{ending}", member.role));
    table.push(&member, file("pem"), file("key"), args.days);
    table.print_one(settings.format)
}

/// Writes a new member's files.
///
/// # Errors
/// As for [`run`].
pub fn issue_member(args: &IssueArgs, settings: &Settings) -> CliResult<Member> {
    let home = Membership::of(settings)?;
    let admin = match &settings.place {
        IdentitySource::Network(network) => {
            renew::read(&network.identity_files(&home.actor, Role::Admin).0).ok()
        }
        IdentitySource::Profile(_) => None,
    };
    let authority = issuer::authority(settings, &home.actor, args.authority.as_deref(), admin.as_ref())?;
    let role = args.role.role();
    let member = Member {
        actor: home.actor.clone(),
        role,
        name: args.name.clone(),
    };
    let validity = Validity::days(Timestamp::now(), args.days);
    let stem = role.as_str();
    let refused = |error| refuse(error, &args.out);
    let issued = authority.issue(&home.network, &member, validity, &[]);
    let issued = issued.map_err(refused)?;
    issuer::check(&issued, &authority, &home.actor)?;
    issued.write(&args.out, stem).map_err(refused)?;
    add_context(&args.out, &home, &member)?;
    Ok(member)
}

/// The actor and network of a new member.
struct Membership {
    actor: String,
    /// Path of the genesis file.
    genesis: PathBuf,
    /// The network's name.
    network: String,
    /// The address of the actor's peer, if the actor has joined after the genesis.
    joined: Option<PeerAddress>,
}

impl Membership {
    /// Reads actor and network from the network directory, or from the profile's certificate.
    fn of(settings: &Settings) -> CliResult<Self> {
        match &settings.place {
            IdentitySource::Network(network) => {
                let actor = network.actor(settings.actor.as_deref())?;
                Ok(Self {
                    actor: actor.to_owned(),
                    genesis: network.path().join("genesis.json"),
                    network: network.genesis().genesis.config.network.clone(),
                    joined: network.joined_peer(actor, Role::Admin)?,
                })
            }
            IdentitySource::Profile(profile) => {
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

/// Writes the other files that a new member needs: the genesis, and a `collector.toml` or a profile.
fn add_context(out: &Path, home: &Membership, member: &Member) -> CliResult<()> {
    let role = member.role;
    let genesis = out.join("genesis.json");
    if !genesis.exists() {
        std::fs::copy(&home.genesis, &genesis).map_err(|error| CliError::file("write", &genesis, &error))?;
    }
    // A peer needs no settings file, because the certificate, key and genesis have the names that it expects
    // by default.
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
