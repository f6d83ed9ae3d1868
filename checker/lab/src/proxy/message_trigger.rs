//! Waits for an event in the messages between nodes, so that a fault can strike its sender at once.

use quorate_client::wire::NodeId;

use super::traffic::MessageEvent;

/// After it has fired, the proxy holds the messages of its node until the trigger is removed. So the fault
/// affects exactly the later messages, however long the nemesis takes.
#[derive(Clone, Copy, Debug)]
pub(super) struct MessageTrigger {
    event: MessageEvent,
    /// Number of messages of the node that may still pass, from the one of the event on.
    passing: u16,
    /// Whether it fires with the last message that passes. Otherwise it fires with the next one, and the
    /// node can receive replies until then.
    fires_early: bool,
    node: Option<NodeId>,
    has_fired: bool,
}

impl MessageTrigger {
    pub(super) fn new(event: MessageEvent, passing: u16, fires_early: bool) -> MessageTrigger {
        MessageTrigger { event, passing, fires_early, node: None, has_fired: false }
    }

    /// The node that has caused the event, if one has.
    pub(super) fn node(&self) -> Option<NodeId> {
        self.node
    }

    pub(crate) fn has_fired(&self) -> bool {
        self.has_fired
    }

    pub(super) fn holds(&self, node: NodeId) -> bool {
        self.has_fired && self.node == Some(node)
    }

    /// Sees a message, which may be an `event`. Returns whether it may pass now.
    pub(crate) fn lets_pass(&mut self, from: NodeId, event: Option<MessageEvent>) -> bool {
        if self.node.is_none() && event == Some(self.event) {
            self.node = Some(from);
        }
        if self.node != Some(from) {
            return true;
        }
        if self.passing == 0 {
            self.has_fired = true;
            return false;
        }
        self.passing -= 1;
        self.has_fired = self.passing == 0 && self.fires_early;
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counted_messages_of_the_first_node_with_the_event_pass() {
        let reply = Some(MessageEvent::Reply);
        for fires_early in [false, true] {
            let mut trigger = MessageTrigger::new(MessageEvent::Reply, 2, fires_early);
            assert!(trigger.lets_pass(NodeId(1), Some(MessageEvent::Request)));
            assert!(trigger.lets_pass(NodeId(2), reply) && trigger.lets_pass(NodeId(3), reply));
            assert!(!trigger.has_fired());
            assert!(trigger.lets_pass(NodeId(2), None));
            assert_eq!(trigger.has_fired(), fires_early);
            assert!(!trigger.lets_pass(NodeId(2), None) && trigger.lets_pass(NodeId(3), None));
            assert!(trigger.holds(NodeId(2)) && !trigger.holds(NodeId(3)));
        }
    }
}
