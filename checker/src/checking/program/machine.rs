//! A model in another program, as the search needs it.

use std::rc::Rc;

use hashbrown::HashMap;
use quorate_consistency::history::{History, Operation, Value};
use quorate_consistency::internal::RecordedCall;
use quorate_consistency::internal::engine::{ActionId, Describe, Failure, Machine, Stop};
use quorate_consistency::linearizability::Limit;

use super::canonical::{Numbers, canonical};
use super::dialogue::{Dialogue, ModelError, Outcome, Request};

/// The calls of one key. The number of an action is the index of its first call.
#[derive(Clone, Copy)]
pub(super) struct Calls<'a> {
    pub history: &'a History,
    pub all: &'a [Operation<RecordedCall>],
}

pub(super) struct Remote<'a> {
    pub dialogue: &'a mut Dialogue,
    pub calls: Calls<'a>,
}

impl<'a> Calls<'a> {
    /// The calls as the search takes them.
    pub fn operations(&self) -> Vec<Operation<ActionId>> {
        let mut numbers = HashMap::new();
        let numbered = (0..).zip(self.all).map(|(index, call)| {
            let Operation { process, invoke, complete, action } = *call;
            Operation { process, invoke, complete, action: *numbers.entry(action).or_insert(index) }
        });
        numbered.collect()
    }

    /// A request about the call at `index`.
    pub fn request(&self, index: u32, text: String) -> Request {
        let line = self.history.events.line(self.all[index as usize].invoke);
        Request { text, line: line.unwrap_or(1) }
    }

    /// The JSON of a part of a call. `None` if the call lacks it.
    pub fn json(&self, part: Value) -> Option<&'a str> {
        self.history.values.bytes(part).map(|bytes| str::from_utf8(bytes).expect("it is JSON"))
    }

    fn step(&self, state: &str, index: u32) -> Request {
        self.about(index, format!(r#"{{"type":"step","state":{state}"#))
    }

    /// Completes `text`, the start of a request, with the parts of the call at `index`.
    pub fn about(&self, index: u32, mut text: String) -> Request {
        let RecordedCall { call, output, completion, .. } = self.all[index as usize].action;
        for (name, part) in [("call", call), ("output", output), ("completion", completion)] {
            text.extend(self.json(part).into_iter().flat_map(|json| [",\"", name, "\":", json]));
        }
        self.request(index, text + "}")
    }

    /// The recorded result, spelled as the results of a model are. `None` if the call is indeterminate.
    fn output(&self, index: u32) -> Option<String> {
        let json = serde_json::from_str(self.json(self.all[index as usize].action.output)?);
        Some(json.and_then(|json| canonical(json, Numbers::ByValue)).expect("the reader wrote it"))
    }
}

impl Machine for Remote<'_> {
    type State = Rc<str>;
    type Output = String;
    type Error = ModelError;

    const IS_REMOTE: bool = true;

    fn successors(
        &mut self,
        state: &Rc<str>,
        actions: &[ActionId],
        _: &mut Option<Rc<str>>,
        mut found: impl FnMut(usize, Option<Rc<str>>),
    ) -> Result<(), Stop<ModelError>> {
        let calls = self.calls;
        let mut index = 0;
        let requests = actions.iter().map(|&action| calls.step(state, action));
        let asked = self.dialogue.steps(requests, |outcomes| {
            let recorded = calls.output(actions[index]);
            for outcome in outcomes {
                if recorded.is_none() || outcome.output.is_none() || outcome.output == recorded {
                    found(index, outcome.state);
                }
            }
            index += 1;
        });
        asked.map_err(stop)
    }

    fn effects(
        &mut self,
        state: &Rc<str>,
        action: ActionId,
    ) -> Result<Vec<Rc<str>>, Stop<ModelError>> {
        let outcomes = self.outcomes(state, action)?;
        Ok(outcomes.into_iter().filter_map(|outcome| outcome.state).collect())
    }

    fn outputs(
        &mut self,
        state: &Rc<str>,
        action: ActionId,
    ) -> Result<Vec<String>, Stop<ModelError>> {
        let outcomes = self.outcomes(state, action)?;
        let mut outputs = Vec::from_iter(outcomes.into_iter().filter_map(|outcome| outcome.output));
        outputs.dedup();
        Ok(outputs)
    }
}

impl<'a> Remote<'a> {
    pub fn new(dialogue: &'a mut Dialogue, calls: Calls<'a>) -> Remote<'a> {
        Remote { dialogue, calls }
    }

    /// The outcomes of a step, whatever their results are. The request has the recorded result, too, because
    /// a model for histories without timeouts may rely on it.
    fn outcomes(
        &mut self,
        state: &str,
        action: ActionId,
    ) -> Result<Vec<Outcome>, Stop<ModelError>> {
        let mut all = Vec::new();
        let request = self.calls.step(state, action);
        self.dialogue.steps([request].into_iter(), |outcomes| all = outcomes).map_err(stop)?;
        Ok(all)
    }
}

impl Describe<Remote<'_>> for Calls<'_> {
    fn call(&self, index: u32) -> [String; 2] {
        self.all[index as usize].action.describe(&self.history.values)
    }

    fn output(&self, _: u32, output: &String) -> String {
        output.clone()
    }

    fn state(&self, state: &Rc<str>) -> Option<String> {
        Some(state.to_string())
    }

    fn who(&self, process: u64) -> String {
        self.history.events.who(process)
    }
}

fn stop(error: ModelError) -> Stop<ModelError> {
    match error {
        ModelError::Late => Stop::Limit(Limit::Time),
        wrong => Stop::Failed(Failure::Model(wrong)),
    }
}
