//! What the manual promises for one key of each workload, and a brute-force search for a legal order. It
//! uses no code of the product.

use fastrand::Rng;
use serde_json::{Value as Json, json};

const ACCOUNTS: usize = 5;
const OPENING_BALANCE: i64 = 20;

/// The object behind a key.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Object {
    Register,
    Set,
    List,
    TransactionalRegister,
    Counter,
    Queue,
    Bank,
    Lock,
    FencedLock,
    Watch,
    Echo,
    Ids,
    EventualSet { add: &'static str },
    EventualCounter,
    Log,
}

/// An operation without its key.
#[derive(Clone, Debug)]
pub(super) struct Call {
    pub process: u64,
    pub function: &'static str,
    /// For a transaction, pairs of a function and a value.
    pub argument: Json,
    /// Whether it is invoked before the previous call completes.
    pub overlaps: bool,
    pub is_final: bool,
}

#[derive(Clone, PartialEq, Debug)]
pub(super) enum Outcome {
    /// With a null if the function has no result.
    Ok(Json),
    /// A `cas` has found this value, which is null for a missing key. `None`: the reply omits the value.
    Mismatch(Option<Json>),
    /// A failure without a result.
    Failed,
}

/// The values, elements, transfers, grants or log entries of a key, oldest first.
pub(super) type State = Vec<Json>;

impl Object {
    /// Draws the calls of a history. `value`: turns a number into a value of the workload.
    pub(super) fn draw(
        self,
        random: &mut Rng,
        value: fn(u64) -> Json,
        has_deletes: bool,
    ) -> Vec<Call> {
        let mut calls: Vec<Call> = Vec::new();
        let mut state = State::new();
        let count = random.u64(4..7);
        for process in 1..=count {
            // A history with a single write would be vacuous if that write failed.
            let must_write = process == 1 || process == 3;
            let mut call = self.write(process, value(process));
            match (self, random.u8(..4)) {
                (Object::Lock | Object::FencedLock, 1..) => {
                    if let Some(holder) = holder(&state) {
                        call = Call::new(holder, "release", Json::Null);
                    }
                }
                (Object::List | Object::TransactionalRegister, 2..) => {
                    let steps = call.argument.as_array_mut().expect("steps");
                    steps.insert(random.usize(..2), json!(["r", null]));
                }
                _ if must_write => {}
                (Object::Register, 1 | 2) => {
                    let old =
                        if random.bool() { last(&state) } else { value(random.u64(1..=process)) };
                    if has_deletes || !old.is_null() {
                        call = Call::new(process, "cas", json!([old, value(process)]));
                    }
                }
                (Object::Register, 3) if has_deletes && random.bool() => {
                    call = Call::new(process, "delete", Json::Null);
                }
                (_, 0 | 1) => call = self.read(process).unwrap_or(call),
                _ => {}
            }
            let may_overlap = calls.last().is_some_and(|previous| !previous.overlaps);
            call.overlaps = may_overlap && call.function != "release" && random.u8(..4) == 0;
            self.apply(&mut state, &call);
            calls.push(call);
        }

        if self == Object::Watch {
            // A history would be vacuous if its only stream were empty.
            calls.extend(self.read(count + 2));
        }
        if let Some(mut read) = self.read(count + 1) {
            read.is_final = self != Object::Watch;
            if self == Object::Queue {
                read.function = "drain";
            }
            calls.push(read);
        }
        calls
    }

    /// Creates a call that changes the key, unless the object has no state.
    pub(super) fn write(self, process: u64, value: Json) -> Call {
        let (function, argument) = match self {
            Object::Register => ("write", value),
            Object::Set => ("add", value),
            Object::EventualSet { add } => (add, value),
            Object::List => ("txn", json!([["append", value]])),
            Object::TransactionalRegister => ("txn", json!([["w", value]])),
            Object::Counter | Object::EventualCounter => ("add", json!(1)),
            Object::Queue => ("enqueue", value),
            // The first three processes have enough money, and later ones may not.
            Object::Bank => {
                ("transfer", json!({ "from": process % 3, "to": 3 + process % 2, "amount": 15 }))
            }
            Object::Lock | Object::FencedLock => ("acquire", Json::Null),
            Object::Watch => ("change", json!([["a", value]])),
            Object::Echo => ("echo", value),
            Object::Ids => ("generate", Json::Null),
            Object::Log => ("send", value),
        };
        Call::new(process, function, argument)
    }

    fn read(self, process: u64) -> Option<Call> {
        let (function, argument) = match self {
            Object::Lock | Object::FencedLock | Object::Echo | Object::Ids => return None,
            Object::List | Object::TransactionalRegister => ("txn", json!([["r", null]])),
            Object::Queue => ("dequeue", Json::Null),
            Object::Watch => ("watch", json!([1, 50])),
            Object::Log => ("poll", Json::Null),
            _ => ("read", Json::Null),
        };
        Some(Call::new(process, function, argument))
    }

    /// Performs a call as a correct system does. `None` if no client would make it: the release of a
    /// lock that its process does not hold.
    pub(super) fn apply(self, state: &mut State, call: &Call) -> Option<Outcome> {
        let argument = &call.argument;
        let result = match (self, call.function) {
            (Object::Register, "read") => last(state),
            (Object::Register, "cas") if last(state) != argument[0] => {
                return Some(Outcome::Mismatch(Some(last(state))));
            }
            (Object::Register, "cas") => push(state, &argument[1]),
            (Object::Set | Object::EventualSet { .. }, "read") => {
                let mut elements = state.clone();
                elements.sort_by_key(Json::to_string);
                elements.dedup();
                elements.into()
            }
            (Object::Counter | Object::EventualCounter, "read") => state.len().into(),
            (Object::Bank, "read") => json!(balances(state)),
            (_, "transfer") if balances(state)[account(argument, "from")] < amount(argument) => {
                return Some(Outcome::Failed);
            }
            (_, "txn") => self.transact(state, argument),
            (_, "dequeue") if state.is_empty() => Json::Null,
            (_, "dequeue") => state.remove(0),
            (_, "drain") => std::mem::take(state).into(),
            (_, "acquire") if holder(state).is_some() => return Some(Outcome::Failed),
            (_, "acquire") => {
                let token = next_position(state);
                state.push(json!([token, call.process]));
                (self == Object::FencedLock).then_some(token).into()
            }
            (_, "release") if holder(state) != Some(call.process) => return None,
            (_, "release") => push(state, &json!([next_position(state) - 1, null])),
            (_, "change" | "send" | "generate") => {
                let position = next_position(state);
                state.push(json!([position, argument]));
                position.into()
            }
            (_, "watch" | "poll") => state.clone().into(),
            (_, "echo") => argument.clone(),
            _ => push(state, argument),
        };
        Some(Outcome::Ok(result))
    }

    fn transact(self, state: &mut State, steps: &Json) -> Json {
        let mut steps = steps.clone();
        for step in steps.as_array_mut().expect("steps") {
            if step[0] != "r" {
                state.push(step[1].clone());
            } else if self == Object::List {
                step[1] = state.clone().into();
            } else {
                step[1] = last(state);
            }
        }
        steps
    }

    /// Whether some order of the calls respects real time, and allows each outcome. In a log, some poll must
    /// also return the last message.
    pub(super) fn is_legal(self, history: &[(Call, Outcome)]) -> bool {
        let results = |function| {
            history.iter().filter_map(move |(call, outcome)| match outcome {
                Outcome::Ok(result) if call.function == function => Some(result),
                _ => None,
            })
        };
        let polled = results("poll").filter_map(Json::as_array).map(Vec::len).max();
        polled.unwrap_or(0) >= results("send").count()
            && self.search(history, &State::new(), &Vec::from_iter(0..history.len()))
    }

    /// `left`: the positions of the calls that are not ordered yet, ascending.
    fn search(self, history: &[(Call, Outcome)], state: &State, left: &[usize]) -> bool {
        let Some(&first) = left.first() else { return true };
        let may_be_next = |at: usize| at == first || (at == first + 1 && history[at].0.overlaps);
        left.iter().filter(|&&at| may_be_next(at)).any(|&at| {
            let rest = Vec::from_iter(left.iter().copied().filter(|&other| other != at));
            let (call, outcome) = &history[at];
            self.step(state, call, outcome).is_some_and(|next| self.search(history, &next, &rest))
        })
    }

    /// The state after a call with this outcome. `None` if the guarantee forbids the outcome.
    fn step(self, state: &State, call: &Call, outcome: &Outcome) -> Option<State> {
        let mut next = state.clone();
        let correct = self.apply(&mut next, call);
        let result = match outcome {
            // The lock expires.
            Outcome::Failed if call.function == "release" => return Some(next),
            // In these cases, the element is added nevertheless, which Jepsen and Maelstrom allow.
            Outcome::Failed if matches!(self, Object::EventualSet { .. }) => return Some(next),
            Outcome::Failed => return Some(state.clone()),
            Outcome::Mismatch(None) => {
                return matches!(correct, Some(Outcome::Mismatch(_))).then_some(next);
            }
            Outcome::Mismatch(_) => return (correct.as_ref() == Some(outcome)).then_some(next),
            Outcome::Ok(result) => result,
        };

        let elements = result.as_array().map_or(&[][..], Vec::as_slice);
        let with = |entry: Json| [state.clone(), vec![entry]].concat();
        let is_higher = result.as_u64() >= Some(next_position(state));
        let is_allowed = match (self, call.function) {
            (_, "transfer") => return Some(with(call.argument.clone())),
            (Object::FencedLock, "acquire") => {
                return is_higher.then(|| with(json!([result, call.process])));
            }
            (_, "change" | "send") => {
                return is_higher.then(|| with(json!([result, call.argument])));
            }
            (_, "generate") => {
                let is_new = state.iter().all(|entry| entry[0] != *result);
                return is_new.then(|| with(json!([result, null])));
            }
            (Object::Bank, _) if !call.is_final => is_in_reach(state, elements),
            (_, "watch" | "poll") => state.starts_with(elements),
            _ if call.is_final => correct.as_ref() == Some(outcome),
            (Object::EventualSet { .. }, "read") => elements.iter().all(|one| state.contains(one)),
            (Object::EventualCounter, "read") => true,
            _ => correct.as_ref() == Some(outcome),
        };
        is_allowed.then_some(next)
    }
}

impl Call {
    fn new(process: u64, function: &'static str, argument: Json) -> Call {
        Call { process, function, argument, overlaps: false, is_final: false }
    }

    /// Whether a successful reply returns data.
    pub(super) fn has_result(&self) -> bool {
        !["write", "cas", "delete", "add", "broadcast", "enqueue", "transfer"]
            .contains(&self.function)
    }
}

/// Returns the result of a function that has none.
fn push(state: &mut State, entry: &Json) -> Json {
    state.push(entry.clone());
    Json::Null
}

fn last(state: &State) -> Json {
    state.last().cloned().unwrap_or_default()
}

/// The next token, revision, offset or id.
fn next_position(state: &State) -> u64 {
    last(state)[0].as_u64().unwrap_or(0) + 1
}

fn holder(state: &State) -> Option<u64> {
    last(state)[1].as_u64()
}

fn balances(transfers: &State) -> [i64; ACCOUNTS] {
    let mut balances = [OPENING_BALANCE; ACCOUNTS];
    for transfer in transfers {
        balances[account(transfer, "from")] -= amount(transfer);
        balances[account(transfer, "to")] += amount(transfer);
    }
    balances
}

/// Whether a read has the total, and only balances that the transfers to or from each account can bring.
fn is_in_reach(transfers: &State, found: &[Json]) -> bool {
    let found = Vec::from_iter(found.iter().filter_map(Json::as_i64));
    let moved = |side, number| -> i64 {
        transfers.iter().filter(|transfer| account(transfer, side) == number).map(amount).sum()
    };
    let is_possible = |(number, &balance): (usize, &i64)| {
        let changes = -moved("from", number)..=moved("to", number);
        balance >= 0 && changes.contains(&(balance - OPENING_BALANCE))
    };
    found.iter().sum::<i64>() == OPENING_BALANCE * ACCOUNTS as i64
        && found.iter().enumerate().all(is_possible)
}

fn account(transfer: &Json, side: &str) -> usize {
    transfer[side].as_u64().expect("an account") as usize
}

fn amount(transfer: &Json) -> i64 {
    transfer["amount"].as_i64().expect("an amount")
}
