//! All lists are paged alike.

use crate::problem::{Problem, Result};
use axum::Json;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

const DEFAULT_LIMIT: usize = 100;
const MAX_LIMIT: usize = 1000;

/// A part of a list.
#[derive(Serialize, ToSchema)]
pub struct Page<T> {
    items: Vec<T>,
    /// The `after` of the next page; null on the last one.
    next: Option<String>,
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct Paging {
    /// The previous page's `next`.
    after: Option<String>,
    /// The most items on the page; by default 100.
    #[param(minimum = 1, maximum = 1000)]
    limit: Option<usize>,
}

impl Paging {
    /// Cuts a page out of `all`, whose keys are unique, in the order of the keys. `item` is called only for that page.
    pub fn cut<A, T>(
        &self,
        all: impl IntoIterator<Item = (String, A)>,
        item: impl FnMut(A) -> Result<T>,
    ) -> Result<Json<Page<T>>> {
        let limit = self.limit.unwrap_or(DEFAULT_LIMIT);
        if !(1..=MAX_LIMIT).contains(&limit) {
            return Err(Problem::malformed(format!("`limit` must be 1 to {MAX_LIMIT}")));
        }
        let mut rest = Vec::from_iter(all.into_iter().filter(|(key, _)| Some(key) > self.after.as_ref()));
        rest.sort_by(|(one, _), (other, _)| one.cmp(other));
        let next = (rest.len() > limit).then(|| rest[limit - 1].0.clone());
        let items = rest
            .into_iter()
            .take(limit)
            .map(|(_, one)| one)
            .map(item)
            .collect::<Result<_>>()?;
        Ok(Json(Page { items, next }))
    }
}
