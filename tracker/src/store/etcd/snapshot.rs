//! Reads the entries that trackers keep in memory, all as they were at one moment.

use std::time::Duration;

use super::client::EtcdClient;
use super::error::EtcdError;
use super::messages::{Number, Range, RangeAnswer};
use super::pager::RangePager;
use super::transaction::{key, name};
use crate::store::{KeyValue, LIVE, SEALED};

/// Accounts or heads of letters in one answer. Each takes up to 400 bytes there.
const PAGE: usize = 5_000;
/// Entries about signed-in users in one answer. That of a user in many groups can have 40 KiB.
const LIVE_PAGE: usize = 250;
/// Time for one page.
const PAGE_WITHIN: Duration = Duration::from_secs(10);

/// Reads all entries but those with large values, as they were at one revision.
pub(super) fn entries(client: &mut EtcdClient) -> Result<(Vec<KeyValue>, Number), EtcdError> {
    let behind_live = LIVE.replace('/', "0");
    let (mut entries, mut revision) = (Vec::new(), Number(0));
    for (start, end, limit) in
        [("", LIVE, PAGE), (LIVE, &behind_live, LIVE_PAGE), (&behind_live, SEALED, PAGE)]
    {
        let mut pager = RangePager::new(key(start), key(end), limit);
        while let Some(range) = pager.request(revision) {
            let answer = page(client, &range)?;
            if revision == Number(0) {
                revision = answer.header.revision;
            }
            pager.handle_answer(&answer);
            entries.extend(answer.kvs.into_iter().map(|entry| (name(&entry.key), Some(entry.value.0))));
        }
    }
    Ok((entries, revision))
}

/// Reads one page. If its member fails, the next one continues, so that the pages so far are not lost.
fn page(client: &mut EtcdClient, range: &Range) -> Result<RangeAnswer, EtcdError> {
    match client.ask_within(PAGE_WITHIN, "/v3/kv/range", range) {
        Err(error) if error.is_outage() => client.ask_within(PAGE_WITHIN, "/v3/kv/range", range),
        answer => answer,
    }
}
