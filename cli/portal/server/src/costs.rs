//! Keeps each account's cost for a short time.

use crate::problem::Result;
use crate::state::{Portal, Shared};
use e2l_query::AccountCost;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// A cost of this age is still served, and computed again meanwhile.
const STALE: Duration = Duration::from_secs(40);
/// A cost of this age is not served.
const EXPIRED: Duration = Duration::from_secs(60);

struct Kept {
    /// When its reading began.
    since: Instant,
    /// `None` if the account was changed at `since`.
    cost: Option<Arc<AccountCost>>,
    is_renewed: bool,
}

/// The newest cost of each account that was asked for.
#[derive(Default)]
pub struct Costs(Mutex<HashMap<String, Kept>>);

impl Costs {
    /// Drops the cost of an account, or of all, and whatever is being computed for it.
    pub fn forget(&self, handle: Option<&str>) {
        let mut all = self.0.lock();
        let meant = all
            .iter_mut()
            .filter(|(known, _)| handle.is_none_or(|handle| handle == *known));
        meant.for_each(|(_, kept)| (kept.since, kept.cost) = (Instant::now(), None));
    }

    /// Returns a cost that may be served, and whether the caller should renew it.
    fn get(&self, handle: &str) -> Option<(Arc<AccountCost>, bool)> {
        let mut all = self.0.lock();
        let kept = all
            .get_mut(handle)
            .filter(|kept| kept.since.elapsed() < EXPIRED)?;
        let is_due = kept.since.elapsed() >= STALE && !std::mem::replace(&mut kept.is_renewed, true);
        Some((kept.cost.clone()?, is_due))
    }
}

fn compute(portal: &Shared, handle: &str) -> Result<Arc<AccountCost>> {
    let costs = &portal.traffic.costs.0;
    let is_known = match costs.lock().get(handle) {
        // Another request has computed it while this one waited for its turn.
        Some(Kept {
            since,
            cost: Some(cost),
            ..
        }) if since.elapsed() < STALE => return Ok(Arc::clone(cost)),
        known => known.is_some(),
    };
    let kept = |cost| Kept {
        since: Instant::now(),
        cost,
        is_renewed: false,
    };
    if !is_known {
        portal.record(handle)?;
        costs.lock().insert(handle.to_owned(), kept(None));
    }
    let since = Instant::now();
    let cost = Arc::new(portal.backend.cost(handle, portal.now())?);
    if let Some(known) = costs.lock().get_mut(handle).filter(|known| known.since <= since) {
        *known = Kept {
            since,
            ..kept(Some(Arc::clone(&cost)))
        };
    }
    Ok(cost)
}

impl Portal {
    /// Returns what an account costs, as of at most a minute ago.
    pub(crate) async fn cost(&self, handle: &str) -> Result<Arc<AccountCost>> {
        let (portal, [own, other]) = (self.clone(), [handle, handle].map(str::to_owned));
        let computed = async move { portal.reading(&own, move |portal| compute(portal, &other)).await };
        let Some((cost, is_due)) = self.traffic.costs.get(handle) else {
            return computed.await;
        };
        if is_due {
            // If this fails, a request after the expiry meets the error.
            tokio::spawn(computed);
        }
        Ok(cost)
    }
}
