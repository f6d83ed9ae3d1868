//! The steps from running nodes to a system that serves clients: open ports, `init`, `ready`, a read.

use std::net::TcpStream;
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use quorate_client::wire::NodeId;
use quorate_harness::load::{is_value_of_checker, without_padding};

use super::commands::{Failure, Hook};
use super::description::ClientName;
use super::{COMMAND_PAUSE, Config, STATUS_TIMEOUT};
use crate::clients::program::{Program, State};
use crate::nodes::NotReady;
use crate::text::printable;
use crate::workloads::register::{self, REGISTER};
use crate::workloads::{Completion, Operation};

/// How long a new node may take for its first operation. A client program must also start.
const FIRST_TIMEOUT: Duration = Duration::from_secs(2);

/// Number of consecutive failures after which a client program counts as broken.
const CLIENT_TRIES: u32 = 3;

/// What to do about a key that has a value before its first write.
pub(crate) const EARLIER_DATA_ADVICE: &str = "the nodes have data of an earlier run; delete it, and let them keep their files in their working directories";

/// The progress of a system towards serving clients.
#[derive(Default)]
pub(super) struct Readiness {
    /// Whether `init` has succeeded.
    is_initialized: bool,
    /// Whether all nodes have been ready. From then on, the description is known to work, so a node
    /// that is not ready is a failure of the system.
    has_served: bool,
    /// Number of consecutive failures of new client programs.
    client_failures: u32,
    /// Whether a client program has succeeded at any node.
    has_client_read: bool,
    /// Cause and remedy, if the latest check failed at a client program that has never succeeded.
    client_advice: Option<String>,
}

impl Readiness {
    pub(super) fn has_served(&self) -> bool {
        self.has_served
    }

    pub(crate) fn client_advice(&self) -> Option<String> {
        self.client_advice.clone()
    }

    /// Checks that a node is ready. Call it for the nodes in ascending order.
    pub(super) fn check(&mut self, config: &Config, id: NodeId) -> Result<(), NotReady> {
        let description = &config.description;
        self.client_advice = None;
        if let Some(init) = description.init.as_ref().filter(|_| !self.is_initialized) {
            for other in config.serving() {
                check_port(config, other, false).map_err(|why| {
                    if other == id { why } else { format!("`init` waits for {other}, whose {why}") }
                })?;
            }
            config
                .run(Hook::Init, NodeId(1), init.get_ref())
                .map_err(|why| self.not_ready(config, why))?;
            self.is_initialized = true;
        }
        if let Some(ready) = &description.ready {
            let holds = config.holds(Hook::Ready, id, ready.get_ref(), FIRST_TIMEOUT);
            holds.map_err(|why| self.not_ready(config, why))?;
        }
        if description.serves(id.0) {
            check_port(config, id, self.has_served)?;
            match description.client {
                ClientName::None => {}
                _ if description.only_leader_serves => self.read_at_leader(config, id)?,
                _ => self.read(config, id)?,
            }
        }
        if let Some(leader) = description.leader.as_ref().filter(|_| !self.has_served)
            && let Err(Failure::TimedOut(why)) =
                config.holds(Hook::Leader, id, leader.get_ref(), STATUS_TIMEOUT)
        {
            return Err(NotReady::Ever(why));
        }
        self.has_served |= id.0 == config.names.nodes;
        Ok(())
    }

    fn not_ready(&self, config: &Config, failure: Failure) -> NotReady {
        match failure {
            Failure::Hopeless(why) if !self.has_served => {
                NotReady::Ever(config.blame_description(why))
            }
            Failure::TimedOut(why) if !self.has_served => NotReady::Ever(why),
            failure => {
                thread::sleep(COMMAND_PAUSE);
                NotReady::Yet(failure.to_string())
            }
        }
    }

    /// Only the last node waits until some node serves.
    pub(crate) fn read_at_leader(&mut self, config: &Config, id: NodeId) -> Result<(), NotReady> {
        let serving = config.serving();
        let mut read = Ok(());
        for other in serving.iter().filter(|_| serving.last() == Some(&id)) {
            read = self.read(config, *other);
            if !matches!(read, Err(NotReady::Yet(_))) {
                break;
            }
        }
        read
    }

    pub(super) fn read(&mut self, config: &Config, id: NodeId) -> Result<(), NotReady> {
        let timeout = FIRST_TIMEOUT.max(config.description.timeout(false).unwrap_or_default());
        let read = config.probe();
        if !matches!(config.description.client, ClientName::Program(_)) {
            let connected = config.connect(timeout, config.pool(), Arc::default())(id);
            let mut connection = connected.map_err(|error| error.to_string())?;
            let completion = connection.perform(0, &read);
            self.check_empty(config, &completion, |read| connection.perform(0, read))?;
            let read = succeeded(completion);
            self.has_client_read |= read.is_ok();
            return read.map_err(|why| self.failed_read(&why, true));
        }
        let launch = config.launch(id, timeout).map_err(NotReady::Ever)?;
        // A client need not cope with a node that is starting, so these mistakes are not reported.
        let program = Program::start(&launch, timeout, Arc::default());
        let mut program = program.map_err(|error| error.to_string())?;
        let completion = program.perform(0, &read);
        self.check_empty(config, &completion, |read| program.perform(0, read))?;
        let Err(why) = succeeded(completion) else {
            (self.client_failures, self.has_client_read) = (0, true);
            return Ok(());
        };
        let remedy = match program.state() {
            State::Ready => {
                "check that the client uses the port of the nodes. The checker reads this key in every workload, so reply `ok` with the value null; if \
                 followers refuse clients, add `only_leader_serves = true`"
            }
            State::Late => "print one line for each request, and flush it",
            State::Broken if config.running.is_some() => {
                "start the node, or correct its address or the program"
            }
            State::Broken => "correct the program or the field `client`",
        };
        let (name, words) = (&config.name, launch.words.join(" "));
        let is_client_failure = !self.has_served && program.state() != State::Ready;
        self.client_failures += u32::from(is_client_failure);
        if is_client_failure && self.client_failures >= CLIENT_TRIES {
            let mut why = format!("`{words}` failed {CLIENT_TRIES} times: {why}; {remedy}");
            // A late client may only wait for its node.
            if program.state() == State::Broken {
                why = config.blame_description(why);
            }
            return Err(NotReady::Ever(format!("{name}: client: {why}")));
        }
        self.client_advice = (!self.has_client_read).then(|| {
            format!(
                "{name}: client: `{words}` cannot read the key {}: {why}; {remedy}",
                read.key_name()
            )
        });
        // Most programs take long to start.
        thread::sleep(COMMAND_PAUSE);
        Err(self.failed_read(&why, program.state() == State::Ready))
    }

    /// Fails if new nodes already have a register of the load. `probe`: the read of a key that no run writes.
    fn check_empty(
        &self,
        config: &Config,
        probe: &Completion,
        perform: impl FnOnce(&Operation) -> Completion,
    ) -> Result<(), NotReady> {
        if self.has_served
            || config.running.is_some()
            || config.workload != REGISTER.name
            || *probe != Completion::DONE
        {
            return Ok(());
        }
        let read = register::read(0);
        match perform(&read) {
            Completion::Ok(value)
                if value.as_str().map(without_padding).is_some_and(is_value_of_checker) =>
            {
                Err(NotReady::Ever(printable(config.blame_description(format!(
                    "{}: {} is {:.40} before any write, so {EARLIER_DATA_ADVICE}",
                    config.name,
                    read.key_name(),
                    value.to_string()
                )))))
            }
            _ => Ok(()),
        }
    }

    /// `is_reply`: whether the client has worked, so that the node may have refused it.
    fn failed_read(&self, why: &str, is_reply: bool) -> NotReady {
        let advice = "; if followers refuse clients, add `only_leader_serves = true`";
        let may_follow = self.has_client_read && !self.has_served && is_reply;
        format!("a read failed: {why}{}", if may_follow { advice } else { "" }).into()
    }
}

fn succeeded(completion: Completion) -> Result<(), String> {
    match completion {
        Completion::Ok(_) => Ok(()),
        Completion::NotExecuted(why) | Completion::Indeterminate(why) => Err(why),
        completion => Err(completion.to_string()),
    }
}

/// `has_served`: whether the description is known to work, so that advice about it would mislead.
fn check_port(config: &Config, id: NodeId, has_served: bool) -> Result<(), String> {
    let address = config.address(id);
    if address.port() == 0 {
        return Ok(());
    }
    TcpStream::connect_timeout(&address, FIRST_TIMEOUT).map(drop).map_err(|error| {
        let is_store = matches!(config.description.client, ClientName::Store(_));
        if has_served && is_store {
            return String::from("the store has not replied to a read since its start");
        }
        if has_served {
            return format!("port {} accepts no connection: {error}", address.port());
        }
        if is_store {
            return String::from(
                "the store has not replied to a read; print only a line of JSON for each request and flush it, or raise `start_timeout`",
            );
        }
        if address.ip().is_loopback() {
            return format!("port {} is closed: {error}; let it listen on {{{{listen}}}}, which is {}", address.port(), address.ip());
        }
        format!(
            "port {} is closed: {error}; does it listen on {address} or 0.0.0.0, and not only on 127.0.0.1? \
             If it uses another port, set `port`. If n{} serves no clients, \
             list the other nodes in `clients`",
            address.port(),
            id.0
        )
    })
}
