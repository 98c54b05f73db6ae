//! A verified stream of the ledger's events.
//!
//! Every block is fetched whole and checked, so a peer cannot hide, add or alter an event. It can only lag
//! behind, and each reply states its height.

use super::block::block_events;
use crate::error::VerifyError;
use crate::ledger::verifier::Verifier;
use e2l_reader::{Chained, Endorsers, Unproven};
use e2l_transport::wire;
use e2l_usage::{NewestGaps, brief_gap};
use futures::stream::BoxStream;
use futures::{Stream, StreamExt, TryStreamExt};
use std::collections::VecDeque;
use std::ops::RangeInclusive;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

/// The stream of replies from [`verified_events`], in the same form as those of
/// [`crate::LedgerClient::events`]. An error is its last item.
pub struct VerifiedEvents(BoxStream<'static, Result<wire::EventsReply, VerifyError>>);

impl Stream for VerifiedEvents {
    type Item = Result<wire::EventsReply, VerifyError>;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        self.0.as_mut().poll_next(cx)
    }
}

/// Streams the ledger's events in ledger order, proven to be complete within the heights covered.
///
/// # Errors
/// No peer answers, or a block fails verification. A later failure is an item of the stream.
pub async fn verified_events(
    verifier: &Verifier,
    request: wire::EventsRequest,
) -> Result<VerifiedEvents, VerifyError> {
    let tip = verifier.source().final_height().await?;
    verifier.check_not_behind(tip)?;
    let reader = Reader {
        verifier: verifier.clone(),
        chained: Arc::default(),
        filter: request.filter.clone().unwrap_or_default(),
        left: if request.limit == 0 {
            u64::MAX
        } else {
            request.limit
        },
    };
    if request.newest && request.limit > 0 {
        let lowest = request.from_height.max(1);
        return reader.newest_first(lowest..=tip, request.follow).await;
    }
    let first = request.from_height.max(1);
    let past = if first > tip {
        let nothing = reader.nothing(tip).await?;
        futures::stream::once(std::future::ready(Ok(nothing))).boxed()
    } else {
        reader.clone().range(first, tip)
    };
    if !request.follow {
        return Ok(VerifiedEvents(past.boxed()));
    }
    let next = first.max(tip + 1);
    Ok(VerifiedEvents(past.chain(reader.follow(next).await?).boxed()))
}

#[derive(Clone)]
struct Reader {
    verifier: Verifier,
    chained: Arc<Chained>,
    filter: wire::EventFilter,
    left: u64,
}

type Replies = BoxStream<'static, Result<wire::EventsReply, VerifyError>>;

impl Reader {
    /// Builds an empty reply at the height `tip`, with that block's verified time.
    async fn nothing(&self, tip: u64) -> Result<wire::EventsReply, VerifyError> {
        let as_of_time_nano = match tip {
            0 => self.verifier.anchor().created_nano(),
            height => {
                let header = self.verifier.block(height).await?.0.header;
                self.chained.check(&header)?;
                header.time_nano
            }
        };
        Ok(wire::EventsReply {
            events: Vec::new(),
            as_of_height: tip,
            as_of_time_nano,
            caught_up: true,
            gaps: Vec::new(),
        })
    }

    /// Streams one reply for each height. The reply for `last` has `caught_up` set.
    fn replies(self, heights: impl Iterator<Item = u64> + Send + 'static, last: u64) -> Replies {
        let blocks = self.verifier.clone().blocks(heights, self.chained);
        let replies = blocks.map_ok(move |(block, proven)| {
            let height = block.header.height;
            let config = self.verifier.anchor().config_at(height);
            let found = block_events(&block, &self.filter, &config.limits, &Endorsers::from(&proven));
            wire::EventsReply {
                events: found.events,
                as_of_height: height,
                as_of_time_nano: block.header.time_nano,
                caught_up: height == last,
                gaps: found.gaps,
            }
        });
        replies.boxed()
    }

    /// Streams the blocks from `first` to `last`, and stops when the limit of events is reached.
    fn range(self, first: u64, last: u64) -> Replies {
        let (mut left, mut ended) = (self.left, false);
        let replies = self.replies(first..=last, last).map_ok(move |mut reply| {
            reply.events.truncate(usize::try_from(left).unwrap_or(usize::MAX));
            left -= reply.events.len() as u64;
            (reply, left)
        });
        replies
            .try_take_while(move |(_, left)| {
                let go_on = !ended;
                ended = *left == 0;
                std::future::ready(Ok(go_on))
            })
            .map_ok(|(reply, _)| reply)
            .boxed()
    }

    /// Finds the newest events by scanning blocks backwards from the newest. If `follow` is set, then streams
    /// new blocks. Only the newest [`GAPS_OF_ACTOR`](e2l_usage::GAPS_OF_ACTOR) gap events of each actor are
    /// returned, in shortened form.
    async fn newest_first(
        self,
        heights: RangeInclusive<u64>,
        follow: bool,
    ) -> Result<VerifiedEvents, VerifyError> {
        let tip = *heights.end();
        let mut found: VecDeque<wire::LedgerEvent> = VecDeque::new();
        let mut gaps = NewestGaps::default();
        let mut replies = self.clone().replies(heights.rev(), tip);
        // The final reply needs the newest block's height and time. Take them from the scan's first reply, so
        // that a large block is not fetched twice.
        let newest = match replies.try_next().await? {
            Some(newest) => newest,
            None => self.nothing(tip).await?,
        };
        let mut at_tip = wire::EventsReply {
            events: Vec::new(),
            gaps: Vec::new(),
            ..newest
        };
        let mut replies = futures::stream::iter([Ok(newest)]).chain(replies);
        while let Some(reply) = replies.try_next().await? {
            for gap in reply.gaps {
                let event = brief_gap(&gap.event).map_err(Unproven::from)?.into();
                let (actor, place) = (gap.actor.clone(), (gap.height, gap.index));
                gaps.add(&actor, place, wire::LedgerEvent { event, ..gap });
            }
            for event in reply.events.into_iter().rev() {
                if (found.len() as u64) < self.left {
                    found.push_front(event);
                }
            }
            if found.len() as u64 >= self.left {
                break;
            }
        }
        at_tip.events = found.into();
        at_tip.gaps = gaps.into_vec();
        let past = futures::stream::once(std::future::ready(Ok(at_tip)));
        if !follow {
            return Ok(VerifiedEvents(past.boxed()));
        }
        let all = Self {
            left: u64::MAX,
            ..self.clone()
        };
        Ok(VerifiedEvents(past.chain(all.follow(tip + 1).await?).boxed()))
    }

    /// Streams blocks from `next` on as they become final. The peer's unverified stream is used only to learn
    /// of new heights.
    async fn follow(self, next: u64) -> Result<Replies, VerifyError> {
        let request = wire::EventsRequest {
            from_height: next,
            follow: true,
            ..wire::EventsRequest::default()
        };
        let heights = self.verifier.source().events(request).await?;
        let heights = heights
            .map_ok(|reply| reply.as_of_height)
            .map_err(VerifyError::from);
        let mut next = next;
        let ranges = heights.map_ok(move |height| {
            let first = next;
            next = next.max(height.saturating_add(1));
            self.clone().range(first, height)
        });
        Ok(ranges.try_flatten().boxed())
    }
}
