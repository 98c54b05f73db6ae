//! Fetches a damaged contract log from another peer. A log's entries are *references* to values in blocks.
//!
//! The other peer may lie, and only the Merkle root of the whole log reveals that. So the log is fetched
//! twice. The first time, each page is hashed and dropped. Pages are kept only the second time, so a liar
//! cannot fill the memory with false pages. It can still send the true values instead of references to them,
//! which takes as much memory as the log's values.

use crate::sync::Link;
use e2l_ledger::{LogHead, StateKey};
use e2l_store::View;

/// References in one request. An honest peer sends exactly this many, unless its log ends.
const PAGE: u32 = 16 * 1024;

/// Fetches the references of all entries that `log` has in `view`. Hashing takes long, so do not run this on
/// a tokio worker.
///
/// # Errors
/// The other peer fails, or sends another log.
pub async fn fetch_references(link: &Link, view: &View, log: &StateKey) -> Result<Vec<Vec<u8>>, String> {
    let committed = view.log_head(log).map_err(|error| error.to_string())?;
    let pages = Pages {
        link,
        view,
        log,
        length: committed.length,
    };
    read_twice(&committed, |before| pages.after(before)).await
}

/// Reads a log twice, and checks that it matches `committed`. A [`LogHead`] summarizes the entries so far.
/// `page_after` takes a head, and returns the next page (never empty) and the head after that page.
async fn read_twice<T, F>(committed: &LogHead, page_after: impl Fn(LogHead) -> F) -> Result<Vec<T>, String>
where
    F: Future<Output = Result<(Vec<T>, LogHead), String>>,
{
    let mut heads = vec![LogHead::default()];
    while let Some(before) = heads.last().filter(|head| head.length < committed.length) {
        heads.push(page_after(before.clone()).await?.1);
    }
    if heads.last() != Some(committed) {
        return Err("its log is not the one that the state commits to".to_owned());
    }
    let mut references = Vec::new();
    for (before, expected) in heads.iter().zip(&heads[1..]) {
        let (page, head) = page_after(before.clone()).await?;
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
    /// Fetches the page after the head `before`. Returns it with the head after that page.
    async fn after(&self, before: LogHead) -> Result<(Vec<Vec<u8>>, LogHead), String> {
        let (from, length) = (before.length, self.length);
        let limit = u32::try_from(length - from).unwrap_or(PAGE).min(PAGE);
        let reply = self.link.fetch_log(self.log, from, limit).await;
        let page = reply.map_err(|status| status.message().to_owned())?.references;
        if page.len() != limit as usize {
            let ends = from + page.len() as u64;
            return Err(format!("its log ends at {ends} of {length} entries"));
        }
        let mut page: Vec<Vec<u8>> = page.iter().map(|reference| reference.to_vec()).collect();
        let mut head = before;
        match self.view.append_references(&mut head, &page) {
            Ok(true) => {
                // Hashing may have covered only part of the page. Drop the rest and fetch it again, so that
                // no long work remains if a lying peer disconnects.
                page.truncate((head.length - from) as usize);
                Ok((page, head))
            }
            Ok(false) => Err("its log refers to what is not on this ledger".to_owned()),
            Err(error) => Err(error.to_string()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use e2l_ledger::Digest;
    use std::cell::Cell;
    use std::rc::Rc;

    const ENTRIES: u64 = 10;

    fn with_entry(mut head: LogHead, entry: u8) -> LogHead {
        head.append_with(Digest([entry; 32]), |_, _| {});
        head
    }

    /// Reads a log from a peer that tells the truth in so many answers, and lies afterwards. Each page has
    /// one entry. Returns the number of entries, and the most pages that were in memory when the peer was
    /// asked for another.
    async fn read_from_peer(true_answers: u64) -> (Result<usize, String>, usize) {
        let committed = (0..ENTRIES).fold(LogHead::default(), |head, _| with_entry(head, 0));
        let (page, answers, most_kept) = (Rc::new(()), Cell::new(0), Cell::new(0));
        let read = read_twice(&committed, |before| {
            most_kept.set(most_kept.get().max(Rc::strong_count(&page) - 1));
            let is_lie = answers.replace(answers.get() + 1) >= true_answers;
            std::future::ready(Ok((vec![page.clone()], with_entry(before, u8::from(is_lie)))))
        });
        (read.await.map(|entries| entries.len()), most_kept.get())
    }

    #[tokio::test]
    async fn no_page_is_kept_before_the_whole_log_has_hashed_to_its_head() {
        assert_eq!(read_from_peer(2 * ENTRIES).await.0, Ok(10));
        let (read, most_kept) = read_from_peer(ENTRIES - 1).await;
        assert!(read.unwrap_err().contains("not the one"));
        assert_eq!(most_kept, 0);
        let (read, most_kept) = read_from_peer(ENTRIES).await;
        assert!(read.unwrap_err().contains("two different logs"));
        assert_eq!(most_kept, 0);
    }
}
