//! Answers which decisions await the viewer.

use crate::error::QueryResult;
use crate::reader::Reader;
use crate::tariffs::open_version;
use e2l_billing::State;
use e2l_billing::contract::TariffAction;
use e2l_reader::Source;
use serde::Serialize;

/// A decision that awaits the viewer.
#[derive(Debug, Clone, Serialize)]
pub struct Task {
    /// The tariff as `ISSUER/NAME`, or the statement as `ISSUER/NAME/NUMBER`.
    pub name: String,
    /// What is to be decided, or what has happened.
    pub title: String,
    /// One sentence more, or the other side's last words.
    pub detail: String,
}

impl<S: Source> Reader<'_, S> {
    /// Lists the tariffs and statements that await the viewer's decision.
    pub async fn tasks(&self) -> QueryResult<Vec<Task>, S> {
        let (own, viewer) = (self.own_tariffs().await?, self.viewer);
        let mut tasks = Vec::new();
        let mut add = |name: String, title: String, detail: String| tasks.push(Task { name, title, detail });
        for (record, _) in &own.agreed {
            let (issuer, customer) = (&record.name.issuer, &record.exchange.customer);
            for number in record.valid_before(u32::MAX) {
                let name = format!("{}/{number}", record.name);
                let total = record.issued(number).map_or("", |(issued, _)| &issued.total);
                let last_words = || {
                    let words = record
                        .messages_about(number)
                        .rev()
                        .find_map(|said| match &said.deed {
                            TariffAction::Dispute { reason: text, .. }
                            | TariffAction::Answer { text, .. } => Some(format!("“{text}”")),
                            _ => None,
                        });
                    words.unwrap_or_default()
                };
                match record.state_of(number) {
                    Some(State::Issued) if viewer == customer => {
                        add(
                            name,
                            "Accept or dispute a bill".to_owned(),
                            format!("{issuer} asks for {total} {}.", record.exchange.currency),
                        );
                    }
                    Some(State::Answered(_)) if viewer == customer => {
                        add(name, format!("{issuer} has answered your dispute"), last_words())
                    }
                    Some(State::Disputed(_)) if viewer == issuer => {
                        add(name, format!("{customer} disputes a bill"), last_words())
                    }
                    _ => {}
                }
            }
            for (exclusion, _) in record
                .requested_exclusions()
                .filter(|(_, awaited)| *awaited == viewer)
            {
                add(
                    record.name.to_string(),
                    "Decide on an exclusion".to_owned(),
                    format!("It concerns the events of {exclusion}."),
                );
            }
        }
        for record in self.own_accounts().await? {
            for number in record.valid_before(u32::MAX) {
                if let Some(State::Disputed(_)) = record.state_of(number) {
                    add(
                        format!("{}/{number}", record.name),
                        format!("{} disputes a bill", record.name.name),
                        "`e2l statement show` has the reason.".to_owned(),
                    );
                }
            }
        }
        let agreed = own
            .agreed
            .iter()
            .map(|(record, _)| (&record.name, &record.exchange));
        for (name, exchange) in agreed.chain(own.proposed.iter().map(|(name, exchange)| (name, exchange))) {
            if let Some(version) = open_version(exchange).filter(|_| exchange.customer == viewer) {
                add(
                    name.to_string(),
                    "Agree to a tariff, or decline it".to_owned(),
                    format!("{} proposes version {version}.", name.issuer),
                );
            }
        }
        Ok(tasks)
    }
}
