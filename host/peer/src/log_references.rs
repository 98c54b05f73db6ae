//! Fetches from another peer what the entries of a damaged log refer to.
//!
//! Only the root of the whole log shows whether that peer lies. So the log is fetched twice. The first time each page is hashed and
//! dropped. The pages are kept only the second time, so a liar cannot fill the memory with false ones. It can still send true values in
//! place of references to them, which takes as much memory as the log has values.

use crate::links::Link;
use e2l_ledger::{LogHead, StateKey};
use e2l_store::View;

/// References that are asked for at once. An honest peer sends so many, unless its log ends.
const PAGE: u32 = 16 * 1024;

/// The references of all entries that `view` commits to. Hashing takes long, so do not run this on a tokio worker.
///
/// # Errors
/// Why this peer is of no use for the repair.
pub async fn fetch_references(link: &Link, view: &View, log: &StateKey) -> Result<Vec<Vec<u8>>, String> {
    let committed = view.log_head(log).map_err(|error| error.to_string())?;
    let pages = Pages {
        link,
        view,
        log,
        length: committed.length,
    };
    let mut heads = vec![LogHead::default()];
    while let Some(before) = heads.last().filter(|head| head.length < committed.length) {
        heads.push(pages.after(before).await?.1);
    }
    if heads.last() != Some(&committed) {
        return Err("its log is not the one that the state commits to".to_owned());
    }
    let mut references = Vec::new();
    for (before, expected) in heads.iter().zip(&heads[1..]) {
        let (page, head) = pages.after(before).await?;
        if head != *expected {
            return Err("it has sent two different logs".to_owned());
        }
        references.extend(page);
    }
    Ok(references)
}

/// One peer's copy of one log.
struct Pages<'a> {
    link: &'a Link,
    view: &'a View,
    log: &'a StateKey,
    /// Number of entries that are needed.
    length: u64,
}

impl Pages<'_> {
    /// The page that follows a head, and the head after that page.
    async fn after(&self, before: &LogHead) -> Result<(Vec<Vec<u8>>, LogHead), String> {
        let (from, length) = (before.length, self.length);
        let limit = u32::try_from(length - from).unwrap_or(PAGE).min(PAGE);
        let reply = self.link.fetch_log(self.log, from, limit).await;
        let page = reply.map_err(|status| status.message().to_owned())?.references;
        if page.len() != limit as usize {
            let ends = from + page.len() as u64;
            return Err(format!("its log ends at {ends} of {length} entries"));
        }
        let page: Vec<Vec<u8>> = page.iter().map(|reference| reference.to_vec()).collect();
        let mut head = before.clone();
        match self.view.append_references(&mut head, &page) {
            Ok(true) => Ok((page, head)),
            Ok(false) => Err("its log refers to what is not on this ledger".to_owned()),
            Err(error) => Err(error.to_string()),
        }
    }
}
