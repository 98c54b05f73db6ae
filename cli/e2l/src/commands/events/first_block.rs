//! Finds the block at which `--since` begins, so that older blocks need not be read.

use crate::error::{CliError, CliResult};
use crate::session::Session;
use e2l_client::UNNOTICED_BACKDATING_NANO;
use e2l_ledger::{Block, Canonical};
use std::time::Duration;

/// Returns the height of the first block that may have events at or after `since` (nanoseconds since the Unix
/// epoch).
///
/// An event's time can be later than its block's time. The search allows for a collector's clock that is
/// ahead by the limit `collection_window_ms`, and for a leader that backdates a block by
/// [`UNNOTICED_BACKDATING_NANO`]. Events that are further ahead of their block can be missed.
///
/// # Errors
/// No peer answers, or a block is not proven.
pub async fn first_block(session: &Session, since: i64, verify: bool) -> CliResult<u64> {
    // Use the largest collection window of any configuration, because each block was made under the limits in
    // force at its time.
    let windows = session
        .anchor()
        .versions()
        .into_iter()
        .map(|version| version.config.limits.collection_window_ms);
    let window = Duration::from_millis(windows.max().unwrap_or_default());
    let earliest = since.saturating_sub(i64::try_from(window.as_nanos()).unwrap_or(i64::MAX));
    let earliest = earliest.saturating_sub(UNNOTICED_BACKDATING_NANO);
    let last = session.client().final_height().await?;
    let time = async |height| time(session, height, verify).await;
    bisect(last, earliest, time).await
}

/// Finds the first height in `1..=last` whose block time is at least `earliest`, or else `last`. Block times
/// never decrease.
async fn bisect(last: u64, earliest: i64, time: impl AsyncFn(u64) -> CliResult<i64>) -> CliResult<u64> {
    let (mut first, mut end) = (1, last.max(1));
    while first < end {
        let middle = first + (end - first) / 2;
        if time(middle).await? < earliest {
            first = middle + 1;
        } else {
            end = middle;
        }
    }
    Ok(first)
}

async fn time(session: &Session, height: u64, verify: bool) -> CliResult<i64> {
    if verify {
        return Ok(session.verifier()?.block(height).await?.0.header.time_nano);
    }
    let reply = session.client().block(height).await?;
    let block = Block::decode(&reply.block)
        .map_err(|error| CliError::usage(error, "run the release of e2l that the peer runs"))?;
    Ok(block.header.time_nano)
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::executor::block_on;
    use std::cell::Cell;

    #[test]
    fn few_blocks_are_asked_for_their_time() {
        let asked = Cell::new(0);
        let find = |last: u64, earliest: i64| {
            asked.set(0);
            // Two blocks of each time.
            let time = async |height: u64| {
                asked.set(asked.get() + 1);
                Ok(i64::try_from(height / 2).unwrap())
            };
            block_on(bisect(last, earliest, time)).unwrap()
        };
        assert_eq!(find(1_000_000, 400_000), 800_000);
        assert!(asked.get() <= 20, "{asked:?}");
        assert_eq!(find(1_000_000, i64::MIN), 1);
        assert_eq!(
            find(1_000_000, i64::MAX),
            1_000_000,
            "the last one is looked at in any case"
        );
        assert_eq!((find(0, 5), find(1, 5), find(2, 1)), (1, 1, 2));
    }
}
