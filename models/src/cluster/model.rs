//! What a model of a cluster offers to a random walk, which takes one action at a time.

use super::{Action, Bounds, Machine, Stepped, World};
use crate::search::model::CheckedModel;
use quorate_core::protocol::NodeId;
use std::fmt::Display;

/// A model of a cluster of real replicas.
pub(crate) trait WalkedModel: CheckedModel<Action: From<Action>> + Display {
    type Machine: Machine;

    fn bounds(&self) -> &Bounds;
    fn world(state: &Self::State) -> &World<Self::Machine>;
    /// As `Model::actions`, without the arrivals of messages.
    fn local_actions(&self, state: &Self::State, actions: &mut Vec<Self::Action>);
    /// As `Model::next_state`, with the messages that were sent.
    fn step(
        &self,
        state: &Self::State,
        action: &Self::Action,
    ) -> Stepped<Self::State, Self::Machine>;
    fn choice(action: &Self::Action) -> Choice<'_>;
}

/// An action of either model.
pub(crate) enum Choice<'a> {
    Cluster(&'a Action),
    Call { client: usize, retry: bool, node: NodeId },
    Receive { client: usize },
}
