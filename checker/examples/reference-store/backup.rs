//! A backup keeps a copy of the primary's store. That copy lags, so it forwards all requests.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use std::{io, thread};

use serde_json::Value as Json;

use crate::options::{Options, Switch};
use crate::primary::{self, Call};
use crate::protocol::{Function, Outcome, READINESS_KEY, Request};
use crate::store::Store;

const COPY_INTERVAL: Duration = Duration::from_millis(500);

pub(crate) struct Backup<'a> {
    copy: &'a Store,
    options: &'a Options,
    primary: SocketAddr,
    is_restarted: bool,
    /// Whether the primary has ever stopped replying to this process.
    has_lost_contact: AtomicBool,
}

impl<'a> Backup<'a> {
    pub(crate) fn new(copy: &'a Store, options: &'a Options) -> io::Result<Backup<'a>> {
        Ok(Backup {
            copy,
            options,
            primary: primary::address()?,
            is_restarted: !copy.snapshot().is_empty(),
            has_lost_contact: AtomicBool::new(false),
        })
    }

    /// Keeps the copy up to date. Never returns.
    pub(crate) fn follow_primary(&self) {
        let mut had_contact = false;
        loop {
            if let Ok(snapshot) = primary::call(self.primary, &Call::Snapshot) {
                self.copy.install(snapshot);
                had_contact = true;
            } else if had_contact {
                self.has_lost_contact.store(true, Ordering::Relaxed);
            }
            thread::sleep(COPY_INTERVAL);
        }
    }

    /// Returns `None` to leave the client without a reply.
    pub(crate) fn handle(&self, request: &Request) -> Option<Outcome> {
        let has = |switch| self.options.has(switch);
        let (key, _) = &request.value;

        if has(Switch::BackupsReady) && key == READINESS_KEY {
            return Some(Outcome::ok(key, Json::Null));
        }
        // The checker opens the port of an embedded store only after its first reply.
        if has(Switch::BackupsSilent) && request.id > 1 {
            return None;
        }
        if has(Switch::BackupsRefuse) {
            return Some(Outcome::fail("not the primary"));
        }

        if has(Switch::StuckAfterTimeout) && self.has_lost_contact.load(Ordering::Relaxed) {
            return None;
        }
        if has(Switch::StuckAfterRestart) && self.is_restarted && !self.copy.get(key).is_null() {
            return Some(Outcome::fail("still catching up"));
        }
        let is_read_only = has(Switch::ReadOnlyAfterRestart) && self.is_restarted
            || has(Switch::RefusesOneKey) && self.is_restarted && key == "k1"
            || has(Switch::ReadOnlyAfterTimeout) && self.has_lost_contact.load(Ordering::Relaxed);
        if is_read_only && request.function != Function::Read {
            return Some(Outcome::fail("read-only"));
        }
        if has(Switch::ReadsAtBackups) && request.function == Function::Read {
            return Some(self.copy.execute(request));
        }

        let outcome = primary::call(self.primary, &Call::Execute(request.clone()));
        Some(outcome.unwrap_or_else(|error| Outcome::Indeterminate { error: error.to_string() }))
    }
}
