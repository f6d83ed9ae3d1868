//! `kv upgrade`: raises a cluster to level 2.

use quorate_client::client::{Proposer, Unfinished};
use quorate_core::kv::mvcc::{HISTORY_BYTES, Receipt, Revision, Upgrade};
use serde_json::json;

use super::{Kv, Report, Stop};

impl Kv {
    /// Raises the level, unless that was done before. `history_bytes`: none for the default.
    pub(crate) fn upgrade(&self, history_bytes: Option<u64>) -> Result<Report, Stop> {
        let (revision, is_raised) = self.reach_level_2(history_bytes.unwrap_or(HISTORY_BYTES))?;
        let text = match (is_raised, history_bytes) {
            (true, _) => "the cluster is at level 2; there is no way back to level 1",
            (false, None) => "the cluster is already at level 2; nothing has changed",
            (false, Some(_)) => {
                "the cluster is already at level 2; nothing has changed; for another size of the history, start quorate-etcd with --history-bytes"
            }
        };
        let json = json!({"level": 2, "revision": revision, "changed": is_raised});
        Ok(Report::done(text.to_owned(), json))
    }

    /// Returns the revision at level 2, and whether the cluster was at level 1 before.
    pub(crate) fn reach_level_2(&self, history_bytes: u64) -> Result<(Revision, bool), Stop> {
        self.check_one_group()?;
        if let Some(revision) = self.revision()? {
            return Ok((revision, false));
        }
        self.check_members_for_level(2)?;
        let mut proposer = self.proposer()?;
        proposer.upgrade(0, Upgrade { history_bytes });
        match self.finished(&mut proposer).1 {
            Ok(receipt) => Ok((receipt.after, true)),
            Err(Unfinished::Unknown(why)) => {
                Err(Stop::unknown(format!("{why}; see kv status, and repeat this command")))
            }
            Err(why) => Err(Stop::refused(format!("{why}; see: kv status"))),
        }
    }

    /// Fails if the cluster can never have level 2.
    pub(crate) fn check_one_group(&self) -> Result<(), Stop> {
        match self.cluster.group_count {
            1 => Ok(()),
            count => Err(Stop::refused(format!(
                "level 2 needs one group, but the cluster has {count}, which share no order of revisions; \
                 create a cluster with one group, and restore a backup there"
            ))),
        }
    }

    /// Returns the current revision of the cluster; none at level 1.
    pub(crate) fn revision(&self) -> Result<Option<Revision>, Stop> {
        if self.cluster.group_count > 1 {
            return Ok(None);
        }
        let mut proposer = self.proposer()?;
        proposer.barrier(0);
        match self.finished(&mut proposer).1 {
            Ok(receipt) => Ok(Some(receipt.after).filter(|revision| *revision > 0)),
            Err(why) => Err(self.no_leader(format!("the leader of group 0 does not reply: {why}"))),
        }
    }

    /// Creates a client for the commands of level 2.
    pub(crate) fn proposer(&self) -> Result<Proposer, Stop> {
        Ok(Proposer::connect(&self.cluster, self.secret.as_ref(), self.timeout)?)
    }

    /// Waits for the next tag and result of `proposer`, which must have a request in flight.
    pub(crate) fn finished(&self, proposer: &mut Proposer) -> (u64, Result<Receipt, Unfinished>) {
        loop {
            if let Some(finished) = proposer.poll(self.timeout) {
                return finished;
            }
        }
    }
}
