//! The warnings about a tariff that bills something twice, or not at all.

use crate::commands::billing::{agreed_tariffs, live_reader};
use crate::error::CliResult;
use crate::output::sanitise;
use crate::session::Session;
use crate::unix_now_nano;
use e2l_billing::{Coverage, Findings, Pricing, TariffName, Terms};
use e2l_usage::{Filter, Key, SHORT_ID};

/// A warning lists at most this many containers.
const NAMED: usize = 3;

/// Warns of container selectors that look like short id prefixes. Other commands accept short prefixes, but a
/// tariff treats them as container names.
pub fn warn_of_short_ids(session: &Session, terms: &Terms) {
    for Filter { key, value } in &terms.containers {
        if *key == Key::Container
            && (4..SHORT_ID).contains(&value.len())
            && value.bytes().all(|byte| byte.is_ascii_hexdigit())
        {
            session.note(&format!(
                "`{value}` selects only a name: an id needs {SHORT_ID} characters or more"
            ));
        }
    }
}

/// Warns of the first selector that names no project, because bills by it are not private.
pub fn warn_unless_private(session: &Session, terms: &Terms) {
    let mut selectors = terms.containers.iter().zip(&terms.tariff.containers);
    if let Some((_, text)) = selectors.find(|(filter, _)| filter.owner().is_none()) {
        session.warn(&format!(
            "bills by `{}` will show the ids of other containers on their hosts: only selectors that name a project keep \
             a bill private",
            sanitise(text)
        ));
    }
}

/// Asks what a missing limit counts as, for the lines of CPU or memory that do not say so.
pub fn ask_for_default_limits(session: &Session, terms: &Terms) {
    let lines = terms.tariff.lines.iter();
    for line in lines.filter(|line| line.counts_limits() && line.default_limit.is_none()) {
        session.warn(&format!(
            "what does a container without a limit count as in the line `{}`? Compose sets no limits by default, and such a \
             container now counts as its whole host. Say so with default_limit = \"host\", or name an amount, such as default_limit = 1",
            sanitise(&line.name)
        ));
    }
}

/// Returns the selectors of the issuer's agreed tariffs other than `name`.
async fn other_tariffs(session: &Session, name: &TariffName) -> CliResult<Coverage> {
    let records = agreed_tariffs(session, &name.issuer, Some(name)).await?;
    Ok(Coverage::of(&records, session.anchor()))
}

/// Warns if a proposed tariff version has selectors or lines that match nothing, or overlaps the issuer's other tariffs.
pub async fn check_version(session: &Session, name: &TariffName, terms: &Terms) -> CliResult<()> {
    let others = other_tariffs(session, name).await?;
    let height = session.client().final_height().await?;
    let live = live_reader(session)?;
    let recordings = live
        .of(name)
        .containers_of_version(terms, height, unix_now_nano())
        .await?;
    let findings = recordings.findings(&others);
    for (other, selector) in others.with_same_selector(terms) {
        if !findings.overlaps.contains_key(other) {
            session.warn(&format!(
                "{other} selects `{}` as well: its containers will be paid for twice",
                sanitise(&selector)
            ));
        }
    }
    warn(
        session,
        &findings,
        if terms.from < unix_now_nano() {
            "so far"
        } else {
            "of the last days"
        },
    );
    Ok(())
}

/// Warns if a new statement has selectors or lines that match nothing, or overlaps the issuer's other tariffs.
pub async fn check_statement(session: &Session, name: &TariffName, pricing: &Pricing<'_>) -> CliResult<()> {
    let others = other_tariffs(session, name).await?;
    let (mut findings, live) = (pricing.findings(&others), live_reader(session)?);
    findings
        .doubtful_labels
        .extend(live.of(name).doubtful_labels(pricing.evidence()).await?);
    warn(session, &findings, "in this period");
    Ok(())
}

fn warn(session: &Session, findings: &Findings, when: &str) {
    for selector in &findings.unmatched_selectors {
        let is_mixed = selector.starts_with("project=") && selector.contains(char::is_uppercase);
        session.warn(&format!(
            "`{}` matches no container {when}; {}",
            sanitise(selector),
            match is_mixed {
                true => "Compose writes the names of projects in lower case",
                false => "`e2l tariff coverage` lists what is not billed",
            }
        ));
    }
    for (line, of) in &findings.unmatched_lines {
        let of = of.iter().map(|of| format!(" (of `{}`)", sanitise(of)));
        session.warn(&format!(
            "the line `{}` matches no container {when}{}",
            sanitise(line),
            String::from_iter(of)
        ));
    }
    for (other, containers) in &findings.overlaps {
        session.warn(&format!(
            "{other} bills these containers as well, so they are paid for twice: {}",
            some_of(containers.values())
        ));
    }
    if !findings.unread_images.is_empty() {
        session.warn(&format!("the collector could not read the images of these containers, so an image's label may have selected them: {}", some_of(findings.unread_images.iter())));
    }
    if !findings.doubtful_labels.is_empty() {
        session.warn(&format!(
            "these containers are not billed, because the label that would select them may be their image's: {}. \
             If they are the customer's, select them with container=NAME in a new version, or run them from an image without that label",
            some_of(findings.doubtful_labels.iter())
        ));
    }
    for (service, projects) in &findings.shared_services {
        let (service, projects) = (
            sanitise(service),
            Vec::from_iter(projects.iter().map(|name| sanitise(name))),
        );
        session.warn(&format!(
            "`service={service}` matches in the projects {}; `service=PROJECT/{service}` selects one",
            projects.join(", ")
        ));
    }
}

/// Joins the first [`NAMED`] names, followed by the number of the rest.
pub fn some_of<'a>(names: impl ExactSizeIterator<Item = &'a String>) -> String {
    let more = names.len().saturating_sub(NAMED);
    let mut shown = Vec::from_iter(names.take(NAMED).map(|name| sanitise(name).into_owned()));
    shown.extend((more > 0).then(|| format!("and {more} more")));
    shown.join(", ")
}
