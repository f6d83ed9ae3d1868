//! Reads one copy of a group. It requests [numbered](pages::NUMBERED) pages ahead, as far as the [`Backlog`]
//! allows.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use node::backup::{BLOCK_BYTES, pages};
use quorate_client::client::{Completion, Done, Failure, Outcome, Page, Pipeline, Request};
use quorate_client::wire::GroupId;

use super::super::{Kv, Stop};
use super::backlog::{Backlog, Started};

/// The tag of the request that is not for a numbered page. The others have the number as their tag.
const UNNUMBERED: u64 = u64::MAX;

pub(super) struct Download {
    /// Its requests have no deadline, because each waits for those before it, and for the reader of the backup.
    pipeline: Pipeline,
    /// The longest wait for any reply.
    timeout: Duration,
    group: GroupId,
    /// Zero, or [`pages::OF_LEVEL_2`].
    flag: u64,
    /// The index of the copy.
    index: u64,
    backlog: Backlog,
    in_flight: HashMap<u64, Started>,
    arrived: HashMap<u64, Outcome<Done>>,
    /// The number of the page that was returned last.
    returned: u64,
    /// The number of the page that was requested last.
    requested: u64,
    /// Whether to request further numbered pages.
    reads_ahead: bool,
}

impl Download {
    /// Has a copy made with all writes that are acknowledged now. Also returns its first page.
    pub(super) fn start(kv: &Kv, group: GroupId, flag: u64) -> Result<(Download, Page), Stop> {
        let mut download = Download {
            pipeline: Pipeline::connect(&kv.cluster, kv.secret.as_ref(), Duration::MAX)?,
            timeout: kv.timeout,
            group,
            flag,
            index: 0,
            backlog: Backlog::new(kv.timeout),
            in_flight: HashMap::new(),
            arrived: HashMap::new(),
            returned: 0,
            requested: 0,
            reads_ahead: false,
        };
        let page = download.first_page().ok_or_else(|| {
            kv.no_leader(format!("the leader of group {} does not reply", group.0))
        })?;
        download.index = page.index;
        download.reads_ahead = is_full(&page);
        Ok((download, page))
    }

    /// Returns the next page, which starts at `from`. None if the node has lost the copy, or does not reply.
    pub(super) fn next_page(&mut self, from: &[u8]) -> Option<Page> {
        self.read_ahead();
        self.returned += 1;
        if self.returned <= self.requested
            && let Outcome::Ok(Done::Page(page)) = self.wait_for(self.returned)?
        {
            return Some(page);
        }
        self.page(self.index, from)
    }

    /// Returns the leases, for [`pages::leases`]. None if the node has lost the copy.
    pub(super) fn leases(&mut self) -> Result<Option<Vec<u8>>, Stop> {
        self.list(pages::OF_LEASES, pages::LEASE_BYTES)
    }

    /// Returns the users and roles, as a block of pairs. None if the node has lost the copy.
    pub(super) fn users(&mut self) -> Result<Option<Vec<u8>>, Stop> {
        self.list(pages::OF_LEASES | pages::OF_LEVEL_2, 1)
    }

    /// Joins the pages with these flags, which have items of `item_bytes`.
    fn list(&mut self, flags: u64, item_bytes: usize) -> Result<Option<Vec<u8>>, Stop> {
        let mut all = Vec::new();
        loop {
            let from = &((all.len() / item_bytes) as u64).to_le_bytes();
            match self.run(Request::Page { group: self.group, index: self.index | flags, from }) {
                Some(Outcome::Ok(Done::Page(page))) if page.pairs.is_empty() => {
                    return Ok(Some(all));
                }
                Some(Outcome::Ok(Done::Page(page))) => all.extend(page.pairs),
                Some(Outcome::Ok(_) | Outcome::Fail(Failure::Missing)) => {
                    return Ok(None);
                }
                _ => {
                    return Err(Stop::failed(
                        "no backup: the leader does not reply; see kv status",
                    ));
                }
            }
        }
    }

    fn first_page(&mut self) -> Option<Page> {
        let Outcome::Ok(Done::Index(index)) = self.run(Request::Index { group: self.group })?
        else {
            return None;
        };
        let started = self.backlog.start(BLOCK_BYTES, Instant::now());
        let page = self.page(index, b"");
        self.backlog.finish(started, Instant::now());
        page
    }

    fn page(&mut self, index: u64, from: &[u8]) -> Option<Page> {
        match self.run(Request::Page { group: self.group, index: index | self.flag, from })? {
            Outcome::Ok(Done::Page(page)) => Some(page),
            _ => None,
        }
    }

    fn run(&mut self, request: Request<'_>) -> Option<Outcome<Done>> {
        self.pipeline.submit(UNNUMBERED, request);
        self.wait_for(UNNUMBERED)
    }

    /// Returns the outcome of a request; none after a timeout.
    fn wait_for(&mut self, awaited: u64) -> Option<Outcome<Done>> {
        while !self.arrived.contains_key(&awaited) {
            self.read_ahead();
            let Completion { tag, outcome, .. } = self.pipeline.poll(self.timeout)?;
            if let Some(started) = self.in_flight.remove(&tag) {
                self.backlog.finish(started, Instant::now());
                self.reads_ahead &=
                    matches!(&outcome, Outcome::Ok(Done::Page(page)) if is_full(page));
            }
            self.arrived.insert(tag, outcome);
        }
        self.arrived.remove(&awaited)
    }

    fn read_ahead(&mut self) {
        while self.reads_ahead
            && self.backlog.has_room()
            && self.requested < self.returned + pages::AHEAD_MAX
        {
            self.requested += 1;
            let index = self.index | self.flag | pages::NUMBERED;
            let from = &self.requested.to_le_bytes();
            self.pipeline.submit(self.requested, Request::Page { group: self.group, index, from });
            self.in_flight.insert(self.requested, self.backlog.start(BLOCK_BYTES, Instant::now()));
        }
    }
}

fn is_full(page: &Page) -> bool {
    pages::HEAD_BYTES + page.pairs.len() >= BLOCK_BYTES
}
