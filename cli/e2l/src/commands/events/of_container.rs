//! Reads one container's events from its histories, which costs far less than reading every block.

use super::EventsArgs;
use crate::error::CliResult;
use crate::reading::history::Reader;
use crate::reading::lookup::Wanted;
use crate::session::Session;
use e2l_client::{log_events, says_gap};
use e2l_ledger::event::Event;
use e2l_ledger::{COLLECTOR, Member};
use e2l_reader::Endorsers;
use e2l_transport::wire;
use e2l_usage::{EVENTS_CONTRACT, Recorder};
use futures::StreamExt;
use futures::stream::BoxStream;

/// Returns the height up to which the requested events can be read from histories, or `None` if the options
/// require reading blocks.
///
/// Call this function before resolving names, so that the resolved ids are complete up to the returned
/// height.
///
/// # Errors
/// No peer answers.
pub async fn height(session: &Session, args: &EventsArgs) -> CliResult<Option<u64>> {
    // Histories lack rejected events, and events that were sent to a contract other than the events contract.
    // With `--since`, reading blocks is cheap, because the older blocks are skipped.
    let known = [EVENTS_CONTRACT, COLLECTOR, e2l_billing::CHAINCODE];
    let versions = session.anchor().versions();
    let mut contracts = versions.iter().flat_map(|version| &version.config.chaincodes);
    let is_listed = contracts.all(|contract| known.contains(&contract.name.as_str()))
        && session.config().chaincode(EVENTS_CONTRACT).is_some();
    let needs_blocks = args.any_code || args.no_verify || args.since.is_some() || args.limit == Some(0);
    if needs_blocks || !is_listed || args.container.as_deref().is_none_or(str::is_empty) {
        return Ok(None);
    }
    Ok(Some(session.client().final_height().await?).filter(|height| *height > 0))
}

/// Streams events like [`Session::events`]: up to `height` from histories, and later ones from blocks.
///
/// # Errors
/// No peer answers, an answer is not proven, or an id prefix is ambiguous.
pub async fn events(
    session: &Session,
    request: wire::EventsRequest,
    height: u64,
) -> CliResult<BoxStream<'static, CliResult<wire::EventsReply>>> {
    let mut past = past(session, &request.filter.clone().unwrap_or_default(), height).await?;
    if let Ok(limit @ 1..) = usize::try_from(request.limit) {
        past.events.drain(..past.events.len().saturating_sub(limit));
    }
    let past = futures::stream::iter([Ok(past)]);
    if !request.follow {
        return Ok(past.boxed());
    }
    let later = wire::EventsRequest {
        from_height: height + 1,
        limit: 0,
        newest: false,
        ..request
    };
    Ok(past.chain(session.events(later, true).await?).boxed())
}

/// Reads the container's events up to `height` from its histories.
async fn past(session: &Session, filter: &wire::EventFilter, height: u64) -> CliResult<wire::EventsReply> {
    let verifier = session.verifier()?;
    verifier.check_not_behind(height)?;
    let (_, block) = verifier.block(height).await?;
    let reader = Reader::new(session, EVENTS_CONTRACT, true);
    let (wanted, mut ids) = (filter.collector.as_str(), filter.container_ids.clone());
    let counts = |one: &Recorder| wanted.is_empty() || one.name == wanted || one.is(wanted);
    if ids.is_empty() {
        let unlisted = Wanted {
            text: &filter.container,
            kind: Some("container"),
            recorded_by: Some(wanted).filter(|name| name.contains('/')),
        };
        ids = unlisted.resolve(&reader).await?.all_ids()?;
    }

    let matters = |gap: &Event, sender: &Member| says_gap(filter, gap, sender);
    let entries = reader
        .gather(async |gatherer| gatherer.up_to(height).events_of(&ids, counts, matters).await)
        .await?;

    let found = log_events(entries, filter, session.anchor(), &Endorsers::from(&block));
    Ok(wire::EventsReply {
        events: found.events,
        gaps: found.gaps,
        as_of_height: height,
        as_of_time_nano: block.header.time_nano,
        caught_up: true,
    })
}
