//! The operations of the user's own commands. They have no result, and no check of a history reads them.

use super::{Function, Hooks, Operation, Workload};

/// The name of the only function.
pub const RUN_COMMAND: &str = "run-command";

/// The workload of a system without a client. No operation is drawn from it.
pub(crate) static COMMANDS: Workload = Workload {
    name: "commands",
    help: "Run the commands of the description",
    functions: &[Function { writes: false, ..Function::write(RUN_COMMAND) }],
    is_basic: false,
    values: super::Values::Fixed,
    peak_rate: 0,
    next: |_, _| unreachable!("a system with this workload has no client"),
    final_read: None,
    final_write: |_, _| unreachable!("a system with this workload has no client"),
    trial: |_| Vec::new(),
    hooks: Hooks { with_key: |_, name| serde_json::json!([name]), ..Hooks::PLAIN },
};

/// The operation of the command with this name.
pub fn run(name: &str) -> Operation {
    COMMANDS.call(RUN_COMMAND, 0, name)
}
