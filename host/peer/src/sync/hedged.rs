//! Hedged requests: asks further peers while earlier ones have not answered, so that a slow or lying peer
//! cannot stall the caller.

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use std::future::Future;

/// Most sources that are asked at once, because their replies share this peer's bandwidth.
const AT_ONCE: usize = 4;

/// Returns the first successful reply. Asks the next source whenever one fails, or a `pause` passes without a
/// reply.
///
/// # Errors
/// Every source has failed. Returns their errors.
pub async fn hedged_request<S, T, E, A, P>(
    sources: impl IntoIterator<Item = S>,
    pause: impl Fn() -> P,
    ask: impl Fn(S) -> A,
) -> Result<T, Vec<E>>
where
    A: Future<Output = Result<T, E>>,
    P: Future<Output = ()>,
{
    let mut sources = sources.into_iter();
    let (mut asked, mut failed) = (FuturesUnordered::new(), Vec::new());
    loop {
        if asked.len() < AT_ONCE {
            asked.extend(sources.next().map(&ask));
        }
        tokio::select! {
            biased;
            answer = asked.next() => match answer {
                Some(Ok(found)) => return Ok(found),
                Some(Err(why)) => failed.push(why),
                None => return Err(failed),
            },
            () = pause() => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::{Duration, Instant};
    use tokio::time::sleep;

    const SOON: Duration = Duration::from_millis(20);

    /// A source that answers after so long, or never, with itself or a failure.
    async fn answer((name, after, is_good): (u32, Option<Duration>, bool)) -> Result<u32, u32> {
        match after {
            Some(after) => tokio::time::sleep(after).await,
            None => std::future::pending().await,
        }
        if is_good { Ok(name) } else { Err(name) }
    }

    #[tokio::test]
    async fn a_slow_source_holds_nothing_up_and_may_still_be_the_only_one() {
        let began = Instant::now();
        let never = |name| (name, None, true);
        let found = hedged_request(
            [never(1), never(2), (3, Some(SOON), true)],
            || sleep(SOON),
            answer,
        )
        .await;
        assert_eq!(found, Ok(3));
        assert!(began.elapsed() < Duration::from_secs(5));

        let slow = (1, Some(10 * SOON), true);
        let found = hedged_request([slow, (2, Some(SOON), false)], || sleep(SOON), answer).await;
        assert_eq!(found, Ok(1), "the others have nothing");
    }

    #[tokio::test]
    async fn a_failure_is_followed_by_the_next_at_once() {
        let bad = |name| (name, Some(Duration::ZERO), false);
        let max_wait = || sleep(Duration::from_secs(60));
        let found = hedged_request(
            [bad(1), bad(2), (3, Some(Duration::ZERO), true)],
            max_wait,
            answer,
        )
        .await;
        assert_eq!(found, Ok(3));
        assert_eq!(
            hedged_request([bad(1), bad(2)], max_wait, answer).await,
            Err(vec![1, 2])
        );
        assert_eq!(hedged_request([], max_wait, answer).await, Err(vec![]));
    }
}
