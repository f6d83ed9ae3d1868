//! The calls of level 2. A search that has one starts after the upgrade. If it has an expiry, the key starts
//! with the value `a` and a lease.

use super::register::{Call, Register, Response};
use super::{KEY, State, StoreModel, open_entry, session_of};
use crate::cluster::World;
use node::driver;
use quorate_client::wire::ResponseBody;
use quorate_core::kv::mvcc::{
    Command, HISTORY_BYTES, LeaseId, Operation, Put, Receipt, Step, Txn, Upgrade,
};
use quorate_core::kv::{Reply, Store};
use quorate_core::protocol::{Index, NodeId};

const LEASE: LeaseId = LeaseId(1);
const GRANT: Operation<'static> = Operation::Grant { lease: LEASE, ttl_s: 1 };

impl StoreModel {
    /// The key when the search starts.
    pub(super) fn register(&self) -> Register {
        if self.has_lease() { Register::leased('a') } else { Register::default() }
    }

    /// Writes the entries that follow those that open the sessions of the clients. Each may depend on the cluster.
    pub(super) fn set_up_level_2(&self, write: &mut impl FnMut(&dyn Fn(&World<Store>) -> Vec<u8>)) {
        if self.has_lease() || self.calls().any(|call| matches!(call, Call::GetAt(_))) {
            write(&|_| Upgrade { history_bytes: HISTORY_BYTES }.encode());
        }
        if self.has_lease() {
            write(&|_| open_entry());
            let put = Put { key: KEY, value: b"a", lease: LEASE, ..Put::default() };
            for (number, operation) in [(1, GRANT), (2, Operation::Txn(Txn::of(Step::Put(put))))] {
                write(&|world| {
                    let session = session_of(world, self.scripts.len());
                    let mut entry = Vec::new();
                    Command { session, number, acknowledged: 0, operation: operation.clone() }
                        .encode(&mut entry);
                    entry
                });
            }
        }
    }

    /// The operation of a call that writes at level 2.
    pub(super) fn operation_of_level_2(
        &self,
        world: &World<Store>,
        call: Call,
    ) -> Option<Operation<'static>> {
        match call {
            Call::Renew => Some(Operation::Renew(LEASE)),
            Call::Expire => Some(Operation::Expire { lease: LEASE, renewed_at: granted_at(world) }),
            Call::Get | Call::GetAt(_) | Call::Put(_) | Call::Cas(..) => None,
        }
    }

    /// The replies in transit, each with its call.
    pub(super) fn replies<'a>(&self, state: &'a State) -> impl Iterator<Item = (Call, &'a Reply)> {
        state.clients.iter().zip(&self.scripts).flat_map(|(client, script)| {
            client.replies.iter().map(|reply| (script[client.done], reply))
        })
    }

    /// Whether a call that `is_meant` can get this response in the next step.
    pub(super) fn may_receive(
        &self,
        state: &State,
        is_meant: impl Fn(Call) -> bool,
        wanted: Response,
    ) -> bool {
        self.replies(state).any(|(call, reply)| {
            is_meant(call)
                && !waits(&state.world, call, reply)
                && response(&state.world, call, reply) == Some(wanted)
        })
    }

    fn calls(&self) -> impl Iterator<Item = Call> {
        self.scripts.iter().flat_map(|script| script.iter().copied())
    }

    fn has_lease(&self) -> bool {
        self.calls().any(|call| call == Call::Expire)
    }
}

/// The index of the entry with which the setup has granted the lease.
fn granted_at(world: &World<Store>) -> Index {
    let mut commands = world.oracle.decided().iter().map(|decided| Command::decode(&decided.entry));
    Index(
        commands
            .position(|command| command.is_ok_and(|command| command.operation == GRANT))
            .unwrap_or(0) as u64,
    )
}

/// The reply of a leader that has just confirmed a barrier.
pub(super) fn barrier(world: &World<Store>, leader: NodeId) -> Reply {
    match driver::barrier(world.node(leader).replica.as_ref().expect("it has answered")) {
        ResponseBody::Reply(receipt) => receipt,
        other => unreachable!("a barrier has a receipt, not {other:?}"),
    }
}

/// Formats a reply. The value of a receipt is not text.
pub(crate) fn reply_text(reply: &Reply) -> String {
    match Receipt::decode(reply.value()) {
        Ok(receipt) => format!("a receipt of the entries ..{}", receipt.applied),
        Err(_) => reply.to_string(),
    }
}

/// Whether `call` is a read whose node lacks entries that its barrier names.
pub(super) fn waits(world: &World<Store>, call: Call, reply: &Reply) -> bool {
    let (Call::GetAt(node), Ok(receipt)) = (call, Receipt::decode(reply.value())) else {
        return false;
    };
    let replica = world.node(node).replica.as_ref();
    replica.is_none_or(|replica| replica.status().applied < receipt.applied)
}

/// The response to a call of level 2 with this receipt; none for other calls and replies.
pub(super) fn response(world: &World<Store>, call: Call, reply: &Reply) -> Option<Response> {
    let receipt = Receipt::decode(reply.value()).ok()?;
    match call {
        Call::GetAt(node) => {
            let pair = world.node(node).replica.as_ref()?.machine().view()?.get(KEY);
            Some(pair.map_or(Response::Nothing, |pair| Response::Value(pair.value()[0].into())))
        }
        Call::Renew | Call::Expire => Some(Response::Lease(receipt.result.is_ok())),
        Call::Get | Call::Put(_) | Call::Cas(..) => None,
    }
}
