//! Finds the replica that handles a client's request, or the reason why there is none.

use super::groups::Groups;
use super::observed::Embedder;
use crate::config::{Cluster, ID_MAX};
use crate::kv::Store;
use crate::kv::mvcc::{self, Entry, PART_BYTES_MAX, Receipt, TimerQuery};
use crate::placement::Table;
use crate::protocol::{DiskId, GroupId, Malformed, Member, Replica, Roster};
use crate::wire::{Operation, PAIR_BYTES_MAX, Reply, ResponseBody};

/// Returns the response with a reply of the store. Only level 2 has values that no message can hold.
pub(crate) fn response(reply: Reply) -> ResponseBody {
    match reply.value().len() {
        0..=PAIR_BYTES_MAX => ResponseBody::Reply(reply),
        _ => ResponseBody::TooLarge { size_bytes_max: PAIR_BYTES_MAX as u32 },
    }
}

/// Returns the response to a barrier, which `leader` has confirmed and executed as a read.
pub fn barrier(leader: &Replica<Store>) -> ResponseBody {
    let revision = leader.machine().view().map_or(0, |view| view.revision());
    ResponseBody::Reply(Receipt::of_barrier(leader.status().applied, revision).encode())
}

/// Returns the response to a query of a timer.
pub(crate) fn timer(embedder: Option<&dyn Embedder>, query: TimerQuery) -> ResponseBody {
    let left_ms = embedder.and_then(|embedder| embedder.time_left_ms(query));
    ResponseBody::Reply(left_ms.map_or(Reply::NotFound, |ms| Reply::Found(ms.to_le_bytes().into())))
}

/// Whether `replica` leads, and must refuse writes that need space. Fronts refuse them earlier, but `kv` passes
/// no front, and one that lags does not know the size. The margin lets the retries of their last writes pass.
pub(crate) fn is_full(embedder: Option<&dyn Embedder>, replica: &Replica<Store>) -> bool {
    let is_over = |quota_bytes: u64| replica.machine().memory_bytes() / 9 * 8 > quota_bytes;
    embedder.is_some_and(|it| is_over(it.quota_bytes())) && replica.status().leads.is_some()
}

/// Whether a write must never wait behind others: leases depend on it, and it is small.
pub(crate) fn is_exempt(entry: &Entry<'_>) -> bool {
    match entry {
        Entry::Level1(command) => command.operation == Operation::Open,
        Entry::Level2(command) => {
            matches!(command.operation, mvcc::Operation::Renew(_) | mvcc::Operation::Expire { .. })
        }
        _ => false,
    }
}

/// The key of a read, or the entry of a write with its encoded size.
#[derive(Clone, Copy)]
pub(crate) enum Subject<'a> {
    Read(&'a [u8]),
    Write(&'a Entry<'a>, usize),
}

/// Finds replicas by the lookup table and the cluster file.
#[derive(Clone)]
pub(crate) struct Service {
    table: Table,
    cluster: Cluster,
}

impl Service {
    /// Creates the service of a node in this cluster.
    pub(crate) fn new(cluster: &Cluster) -> Service {
        Service { table: Table::new(cluster), cluster: cluster.clone() }
    }

    /// Returns the position of the replica that handles a request to `group`. If there is none,
    /// fails with the response to the client, and the group that it names.
    pub(crate) fn find(
        &self,
        group: GroupId,
        subject: Subject<'_>,
        groups: &Groups,
    ) -> Result<usize, (GroupId, ResponseBody)> {
        let (key, values) = match subject {
            Subject::Read(key) => (Some(key), [&[][..]; 2]),
            Subject::Write(Entry::Level1(command), _) => command.operation.key_and_values(),
            // Several groups share no order of revisions, so they cannot have level 2.
            Subject::Write(Entry::Level2(_) | Entry::Upgrade(_), size_bytes)
                if self.cluster.group_count == 1 && size_bytes <= PART_BYTES_MAX + 64 =>
            {
                (None, [&[][..]; 2])
            }
            Subject::Write(..) => return Err((group, ResponseBody::Reply(Reply::Malformed))),
        };
        if let Some(limit) = self.cluster.limits.exceeded(key.unwrap_or_default(), values) {
            return Err((group, ResponseBody::TooLarge { size_bytes_max: limit as u32 }));
        }
        // A session can be opened in every group.
        let right = key.map_or(group, |key| self.table.group_of(key));
        let exists = self.table.has(right);
        if !exists || right != group {
            let group = if exists { right } else { GroupId(0) };
            let table_version = self.table.version();
            return Err((group, ResponseBody::WrongGroup { table_version }));
        }
        let redirect = ResponseBody::Redirect(Some(self.table.preferred_leader(right)));
        groups.position(right).ok_or((right, redirect))
    }

    /// Returns the group of a key, and a redirect to its leader as far as this node knows it.
    pub(crate) fn route(&self, key: &[u8], groups: &Groups) -> (GroupId, ResponseBody) {
        let group = self.table.group_of(key);
        let leader =
            groups.replica(group).and_then(Replica::heard_leader).map(|ballot| ballot.node);
        let leader = leader.unwrap_or(self.table.preferred_leader(group));
        (group, ResponseBody::Redirect(Some(leader)))
    }

    /// Decodes the roster of a requested change of members; none if `change` is empty. Fails if the
    /// nodes could not reach a member.
    pub(crate) fn roster(&self, change: &[u8]) -> Result<Option<Roster>, Malformed> {
        if change.is_empty() {
            return Ok(None);
        }
        let next = Roster::of_entry(change).ok_or(Malformed)?;
        let can_join = next.members.list().iter().all(|member| self.can_join(member));
        if can_join { Ok(Some(next)) } else { Err(Malformed) }
    }

    /// Whether the nodes can reach a member, and distinguish it from one with another disk.
    fn can_join(&self, Member { node, disk, address, .. }: &Member) -> bool {
        let is_founder = || self.cluster.is_founder(*node);
        let is_reachable = match address {
            Some(address) => self.cluster.check_address(*address).is_ok(),
            None => is_founder(),
        };
        is_reachable && *disk != DiskId::FOUNDER && (1..=ID_MAX).contains(&node.0)
    }
}
