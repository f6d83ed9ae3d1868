//! The documented guarantee of each workload, as a sequential object that brute force can check.

use fastrand::Rng;
use serde_json::{Value as Json, json};

/// An operation of a client that performs no other one.
#[derive(Clone, Debug)]
pub(super) struct Call {
    pub f: &'static str,
    pub argument: Json,
    pub start: u64,
    pub end: u64,
    /// `None` after a timeout. Null if the operation has no result, and false if it was refused.
    pub result: Option<Json>,
}

#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum Workload {
    Register,
    Set,
    Counter,
    Queue,
    Bank,
    Lock,
    FencedLock,
    ListAppend,
    RwRegister,
    Ids,
    Echo,
    Kafka,
    Watch,
}

/// Values of registers that a reader could mistake for outcomes.
const WORDS: [&str; 7] = ["pending", "refused", "error", "timeout", "unknown", "failed", "done"];

impl Call {
    pub(super) fn has_result(&self) -> bool {
        !matches!(self.f, "write" | "delete" | "add" | "enqueue" | "release")
    }
}

impl Workload {
    pub(super) const ALL: [Workload; 13] = [
        Workload::Register,
        Workload::Set,
        Workload::Counter,
        Workload::Queue,
        Workload::Bank,
        Workload::Lock,
        Workload::FencedLock,
        Workload::ListAppend,
        Workload::RwRegister,
        Workload::Ids,
        Workload::Echo,
        Workload::Kafka,
        Workload::Watch,
    ];

    /// The options of `checker verify` that its histories need.
    pub(super) fn options(self) -> &'static str {
        match self {
            // Results of both types, or only nil, do not show the model.
            Workload::Set => "--model set",
            Workload::Counter => "--model counter",
            Workload::Bank => "--initial '[40 40]'",
            _ => "",
        }
    }

    /// Whether its reads may lack the latest writes. Its calls then neither overlap nor time out.
    pub(super) fn may_lag(self) -> bool {
        matches!(self, Workload::Kafka | Workload::Watch)
    }

    /// A correct history, with the states that it passes. It starts with a write, and ends with a read.
    pub(super) fn history(self, random: &mut Rng) -> (Vec<Call>, Vec<Json>) {
        let mut state = self.initial();
        let mut states = vec![state.clone()];
        let mut calls = Vec::new();
        let count = random.u64(4..8);
        let is_sequential = self.may_lag() || matches!(self, Workload::Lock | Workload::FencedLock);
        let spread = if is_sequential || self == Workload::Bank {
            1
        } else {
            [1, 12, 25][random.usize(..3)]
        };
        for number in 1..=count {
            let choice = match number {
                1 => 0,
                _ if number == count => 1,
                _ => random.usize(..6),
            };
            let (f, argument) = self.draw(choice, (number, number == count), &state, random);
            let now = 100 + 10 * number;
            let (start, end) = (now - random.u64(..spread), now + 1 + random.u64(..spread));
            let mut call = Call { f, argument, start, end, result: None };
            let times_out = !is_sequential && number > 2 && number < count && random.u8(..6) == 0;
            if !times_out {
                call.result = Some(self.perform(&mut state, &call));
            } else if random.bool() {
                self.perform(&mut state, &call);
            }
            states.push(state.clone());
            calls.push(call);
        }
        (calls, states)
    }

    /// The function and the argument of the call `number`. The `choice` 0 writes, and 1 reads.
    fn draw(
        self,
        choice: usize,
        (number, is_last): (u64, bool),
        state: &Json,
        random: &mut Rng,
    ) -> (&'static str, Json) {
        let word = WORDS[number as usize - 1];
        let is_write = choice.is_multiple_of(2);
        let key = random.u8(..2);
        match self {
            Workload::Register => match choice {
                0 => ("write", json!(word)),
                1 | 2 => ("read", Json::Null),
                3 => ("cas", json!([state, word])),
                4 => ("cas", json!([WORDS[random.usize(..number as usize - 1)], word])),
                _ => ("delete", Json::Null),
            },
            Workload::Set | Workload::Counter if is_write => ("add", json!(number)),
            Workload::Set | Workload::Counter => ("read", Json::Null),
            Workload::Queue if is_write => ("enqueue", json!(number)),
            Workload::Queue if choice == 3 => ("drain", Json::Null),
            Workload::Queue => ("dequeue", Json::Null),
            // A stale read is legal, so only the final read has one right result.
            Workload::Bank if choice == 1 && is_last => ("read", Json::Null),
            Workload::Bank => ("transfer", json!({ "from": key, "to": 1 - key, "amount": number })),
            Workload::Lock if *state == true && choice > 1 => ("release", Json::Null),
            Workload::Lock | Workload::FencedLock => ("acquire", Json::Null),
            Workload::ListAppend | Workload::RwRegister => {
                let write = if self == Workload::ListAppend { "append" } else { "w" };
                let first =
                    if is_write { json!([write, key, number]) } else { json!(["r", key, null]) };
                ("txn", json!([first, ["r", 1 - key, null]]))
            }
            Workload::Ids => ("generate", Json::Null),
            Workload::Echo => ("echo", json!(format!("text {number}"))),
            Workload::Kafka if is_write => ("send", json!([["send", 0, number]])),
            Workload::Kafka => ("poll", json!([["poll"]])),
            Workload::Watch if is_write => ("change", json!([["a", number]])),
            Workload::Watch => ("watch", json!(1)),
        }
    }

    fn initial(self) -> Json {
        match self {
            Workload::Register | Workload::Echo => Json::Null,
            Workload::Counter | Workload::FencedLock => json!(0),
            Workload::Bank => json!([40, 40]),
            Workload::Lock => json!(false),
            Workload::ListAppend => json!([[], []]),
            Workload::RwRegister => json!([null, null]),
            _ => json!([]),
        }
    }

    /// Changes `state` as a correct system does, and returns its result.
    pub(super) fn perform(self, state: &mut Json, call: &Call) -> Json {
        let argument = call.argument.clone();
        let length = state.as_array().map_or(0, Vec::len);
        match (self, call.f) {
            (_, "read") => return state.clone(),
            (_, "write" | "delete") => *state = argument,
            (_, "cas") if *state != argument[0] => return json!(false),
            (_, "cas") => {
                *state = argument[1].clone();
                return json!(true);
            }
            (Workload::Counter, "add") => *state = json!(whole(state) + whole(&argument)),
            (_, "add" | "enqueue") => list(state).push(argument),
            (_, "dequeue") if length > 0 => return list(state).remove(0),
            (_, "drain") => return std::mem::replace(state, json!([])),
            (Workload::Lock, "acquire") => {
                return json!(std::mem::replace(state, json!(true)) == false);
            }
            (_, "acquire") => {
                *state = json!(whole(state) + 1);
                return state.clone();
            }
            (_, "transfer") => {
                for (account, sign) in [("from", -1), ("to", 1)] {
                    let balance = &mut state[whole(&argument[account]) as usize];
                    *balance = json!(whole(balance) + sign * whole(&argument["amount"]));
                }
                return json!(true);
            }
            (_, "release") => *state = json!(false),
            (_, "txn") => return transaction(state, argument),
            (_, "generate") => {
                list(state).push(json!(length));
                return json!(length);
            }
            (_, "echo") => return argument,
            (_, "send") => {
                let entry = json!([length, argument[0][2]]);
                list(state).push(entry.clone());
                return json!([["send", 0, entry]]);
            }
            (_, "poll") => return json!([["poll", { "0": state }]]),
            (_, "change") => {
                list(state).push(json!(["events", [length + 1, "a", argument[0][1]]]));
                return json!([length + 1, []]);
            }
            (_, "watch") => return state.clone(),
            _ => {}
        }
        Json::Null
    }

    /// Whether the guarantee allows the result of `call` in `state`. If so, changes the state.
    fn allows(self, state: &mut Json, call: &Call) -> bool {
        let Some(result) = &call.result else {
            self.perform(state, call);
            return true;
        };
        match (self, call.f, result) {
            (_, "acquire" | "transfer", Json::Bool(false)) => true,
            (Workload::Counter, "read", Json::Null) => *state == 0,
            (Workload::Set, "read", Json::Null) => *state == json!([]),
            (Workload::Set, "read", Json::Array(read)) => {
                read.len() == list(state).len() && list(state).iter().all(|one| read.contains(one))
            }
            (Workload::FencedLock, _, token) => {
                let before = std::mem::replace(state, token.clone());
                token.as_i64() > before.as_i64()
            }
            (Workload::Ids, _, id) => {
                let is_new = !id.is_null() && !list(state).contains(id);
                list(state).push(id.clone());
                is_new
            }
            _ => self.perform(state, call) == *result,
        }
    }

    /// Tries every order. `has_times`: whether an order must respect real time.
    pub(super) fn is_legal(self, calls: &[Call], has_times: bool) -> bool {
        self.has_order(&self.initial(), &Vec::from_iter(calls), has_times)
    }

    fn has_order(self, state: &Json, calls: &[&Call], has_times: bool) -> bool {
        let ends = calls.iter().filter(|call| call.result.is_some()).map(|call| call.end);
        let Some(first_end) = ends.min() else { return true };
        calls.iter().enumerate().any(|(index, call)| {
            let mut state = state.clone();
            if call.start > first_end && has_times {
                return false;
            }
            let others = [&calls[..index], &calls[index + 1..]].concat();
            match rest_of_drain(&mut state, call) {
                Some(rest) => self.has_order(&state, &[&others[..], &[&rest]].concat(), has_times),
                None => self.allows(&mut state, call) && self.has_order(&state, &others, has_times),
            }
        })
    }
}

/// A `drain` dequeues one element after the other. Returns what is left of it after the next one, if that fits.
fn rest_of_drain(state: &mut Json, call: &Call) -> Option<Call> {
    if call.f != "drain" {
        return None;
    }
    let next = state.get(0)?;
    let mut rest = call.clone();
    if let Some(result) = &mut rest.result {
        result.get(0).filter(|first| *first == next)?;
        list(result).remove(0);
    }
    list(state).remove(0);
    Some(rest)
}

fn transaction(state: &mut Json, mut steps: Json) -> Json {
    for step in list(&mut steps) {
        let value = &mut state[whole(&step[1]) as usize];
        match step[0].as_str() {
            Some("r") => step[2] = value.clone(),
            Some("w") => *value = step[2].clone(),
            _ => list(value).push(step[2].clone()),
        }
    }
    steps
}

fn list(json: &mut Json) -> &mut Vec<Json> {
    json.as_array_mut().expect("it is a list")
}

fn whole(json: &Json) -> i64 {
    json.as_i64().expect("it is a whole number")
}
