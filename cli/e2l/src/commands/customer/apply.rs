//! Checks changes of accounts against the rest of the ledger, sends them, and shows them.

use crate::commands::billing::{accounts, tariffs_with_actors};
use crate::error::{CliError, CliResult};
use crate::output::{Cell, Column, Format, Listing, Style, Table, quoted};
use crate::session::Session;
use crate::unix_now_nano;
use e2l_billing::contract::TariffAction;
use e2l_billing::{Batch, Coverage, Terms};
use e2l_customers::{Edit, Editor};
use e2l_ledger::event::labels::{OWNER, is_agreed};
use e2l_reader::actor_of;
use e2l_usage::{EVENTS_CONTRACT, Filter, Gatherer, Key};
use std::collections::BTreeMap;

/// Begins to edit the caller's accounts.
pub async fn editor(session: &Session) -> CliResult<Editor> {
    let (accounts, sender) = (
        accounts::read(session, session.actor()).await?,
        session.signer().certificate(),
    );
    let batch = Batch::new(accounts, sender.member().clone(), unix_now_nano());
    Ok(Editor::new(batch, session.customers()?))
}

/// Returns the handles whose new owners cannot be billed, each with the reason. Warns of owners that a tariff bills too.
pub async fn check(session: &Session, batch: &Batch) -> CliResult<Vec<(String, String)>> {
    let (config, mut faults) = (session.current_config().await?, Vec::new());
    let others = Coverage::of(
        &tariffs_with_actors(session, session.actor(), None).await?,
        session.anchor(),
    );
    // The new owners by the actor who records them, each with its handle and its first day.
    let mut added = BTreeMap::<String, Vec<(Filter, &str, Terms)>>::new();
    for message in batch.rounds.iter().flatten() {
        let (TariffAction::Change(change), handle) = (&message.deed, message.tariff.as_str()) else {
            continue;
        };
        let plan = accounts::find(&batch.accounts, handle)?
            .terms_at(u32::MAX, change.from_nano)
            .plan;
        let Ok(mut terms) = batch
            .accounts
            .plan_at(&plan.unwrap_or_default(), change.from_nano)
        else {
            continue;
        };
        terms.from = change.from_nano;
        terms.containers = change
            .add
            .iter()
            .filter_map(|owner| Filter::parse(owner).ok())
            .collect();
        let (mut ever, from_then) = (terms.clone(), others.with_same_selector(&terms));
        ever.from = 0;
        for same @ (tariff, owner) in &others.with_same_selector(&ever) {
            session.warn(&quoted(match from_then.contains(same) {
                true => format!("{handle}: {tariff} selects `{owner}` as well, so it will be paid for twice"),
                false => format!("{handle}: {tariff} has had `{owner}`, and this account's first bills can show containers of that time"),
            }));
        }
        for owner in &terms.containers {
            if owner.key != Key::Project && !is_agreed(&*config.labels, OWNER) {
                let why = format!(
                    "collectors do not record the label {OWNER}: agree on it with `e2l proposal create labels`"
                );
                faults.push((handle.to_owned(), why));
            } else if owner.key == Key::Project && owner.value.contains(char::is_uppercase) {
                session.warn(&quoted(format!(
                    "{handle}: Compose writes projects in lower case, unlike `{}`",
                    owner.value
                )));
            }
            let actor = actor_of(&terms.tariff.recorded_by).to_owned();
            added
                .entry(actor)
                .or_default()
                .push((owner.clone(), handle, terms.clone()));
        }
    }
    let verifier = session.verifier()?;
    let gatherer = Gatherer::new(&verifier, EVENTS_CONTRACT, None);
    for (actor, added) in added {
        let owners = Vec::from_iter(added.iter().map(|(owner, ..)| owner.clone()));
        for ((owner, handle, terms), after) in
            added.iter().zip(gatherer.private_after(&actor, &owners).await?)
        {
            if terms.from <= after {
                let why = format!(
                    "release 0.1.0 has recorded {owner}, so its bills would not be private: upgrade the events contract and \
                     the collectors, and begin after {:.10}",
                    terms.calendar.show(after)
                );
                faults.push(((*handle).to_owned(), why));
            }
        }
    }
    Ok(faults)
}

/// Stores an editor's details, and sends its messages.
pub async fn apply(session: &Session, editor: &mut Editor) -> CliResult<()> {
    const AGAIN: &str =
        "`e2l customer show` shows what the ledger has. An import goes on where it has stopped";
    editor.store()?;
    let batch = &editor.batch;
    if batch.rounds.is_empty() {
        return Ok(());
    }
    for round in &batch.rounds {
        let refusals = accounts::send_all(session, round)
            .await
            .map_err(|error| error.and_next(AGAIN))?;
        if let Some((message, Some(why))) = round.iter().zip(refusals).find(|(_, why)| why.is_some()) {
            let what = format!(
                "the ledger has refused the change of {}: {}",
                message.tariff,
                quoted(why)
            );
            return Err(CliError::refused(what, AGAIN));
        }
    }
    // Only the ledger proves what the peer has said.
    let now = accounts::read(session, session.actor()).await?;
    for message in batch.rounds.iter().flatten() {
        let said = now
            .records
            .get(&message.tariff)
            .into_iter()
            .flat_map(|record| &record.said);
        if !said
            .filter(|said| said.height > batch.accounts.height)
            .any(|said| said.deed == message.deed)
        {
            return Err(CliError::not_proven(
                format!("no peer proves the change of {}", message.tariff),
                AGAIN,
            ));
        }
    }
    Ok(())
}

/// Lists edits.
pub fn print(session: &Session, edits: &[Edit]) -> CliResult<()> {
    if edits.is_empty() && session.format() == Format::Table {
        session.note("nothing changes");
        return Ok(());
    }
    let mut table = Table::new([
        Column::new("CUSTOMER").names(),
        Column::new("FROM"),
        Column::new("CHANGE").shrink(20),
    ]);
    for edit in edits {
        let what = format!("{}{}", if edit.is_new { "new: " } else { "" }, edit.what);
        table.push(vec![
            Cell::new(&edit.customer, Style::Bold),
            (&edit.from).into(),
            what.into(),
        ]);
    }
    let listing = Listing {
        columns: &["customer", "from", "is_new", "what"],
        items: edits,
        table,
    };
    listing.print(session.format())
}
