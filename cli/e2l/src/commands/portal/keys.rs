//! `e2l portal key`.

use crate::error::{CliError, CliResult};
use crate::output::{Column, Listing, Table, print_value, quoted, stamp};
use crate::session::Session;
use crate::unix_now_nano;
use e2l_customers::ApiKey;
use e2l_ledger::validate_name;
use e2l_reader::rfc3339;
use serde_json::json;

/// Subcommands of `e2l portal key`.
#[derive(Debug, Clone, clap::Subcommand)]
pub enum KeyCommand {
    /// Create a key, and print it this once
    Create {
        /// A name for it, such as panel
        name: String,
        /// It may only read, and makes no links
        #[arg(long)]
        read_only: bool,
    },
    /// List the keys
    List,
    /// Revoke a key at once
    Revoke {
        /// Its name
        name: String,
    },
}

pub fn run(session: &Session, command: &KeyCommand) -> CliResult<()> {
    let mut file = session.customers()?;
    match command {
        KeyCommand::Create { name, read_only } => {
            validate_name(name).map_err(|why| CliError::usage(why, "choose a name such as panel"))?;
            let key = ApiKey {
                name: name.clone(),
                is_read_only: *read_only,
                created: unix_now_nano(),
            };
            let secret = file.add_key(&key)?;
            let secret = secret.ok_or_else(|| {
                CliError::refused(format!("there is a key {name} already"), "choose another name")
            })?;
            print_value(session.format(), "key", &secret)
        }
        KeyCommand::List => {
            let mut table = Table::new([
                Column::new("KEY").names(),
                Column::new("MAY"),
                Column::new("CREATED (UTC)"),
            ]);
            let mut items = Vec::new();
            for ApiKey {
                name,
                is_read_only,
                created,
            } in file.keys()?
            {
                let may = if is_read_only { "read" } else { "read and write" };
                table.push(vec![
                    (&name).into(),
                    may.into(),
                    format!("{:.16}", stamp(created)).into(),
                ]);
                items
                    .push(json!({ "name": name, "is_read_only": is_read_only, "created": rfc3339(created) }));
            }
            Listing {
                columns: &["name", "is_read_only", "created"],
                items: &items,
                table,
            }
            .print(session.format())
        }
        KeyCommand::Revoke { name } if file.revoke_key(name)? => {
            session.note(&format!("the key {name} is revoked"));
            Ok(())
        }
        KeyCommand::Revoke { name } => Err(CliError::refused(
            format!("there is no key `{}`", quoted(name)),
            "`e2l portal key list` shows the keys",
        )),
    }
}
