//! A model in another program, as the search needs it.

use std::rc::Rc;

use hashbrown::HashMap;
use quorate_consistency::engine::{ActionId, Describe, Failure, Machine, Reader, Stop};
use quorate_consistency::history::{History, Operation, RecordedCall, Value};
use quorate_consistency::linearizability::Limit;

use super::canonical::{Numbers, canonical};
use super::dialogue::{Dialogue, ModelError, Outcome, Request};
use super::readers;

/// The calls of one key. The number of an action is the index of its first call.
#[derive(Clone, Copy)]
pub(super) struct Calls<'a> {
    pub history: &'a History,
    pub all: &'a [Operation<RecordedCall>],
}

/// A model with the calls of one key. A request contains its call, and so no other key has the same step.
pub(super) struct Remote<'a> {
    dialogue: &'a mut Dialogue,
    calls: Calls<'a>,
    /// The answers so far, for the search, the replay of its order, and the explanation.
    steps: HashMap<(Rc<str>, ActionId), Vec<Answered>>,
    /// An estimate of the memory of `steps`.
    bytes: usize,
}

/// An outcome of a step.
struct Answered {
    outcome: Outcome,
    /// Whether the recorded result allows it.
    fits: bool,
}

/// Memory for a step while the table grows, and for an outcome, each without its texts.
const STEP_BYTES: usize = 160;
const OUTCOME_BYTES: usize = 128;

impl<'a> Calls<'a> {
    /// The calls as the search takes them.
    pub(super) fn operations(&self) -> Vec<Operation<ActionId>> {
        let mut numbers = HashMap::new();
        let numbered = (0..).zip(self.all).map(|(index, call)| {
            let Operation { process, invoke, complete, action } = *call;
            Operation { process, invoke, complete, action: *numbers.entry(action).or_insert(index) }
        });
        numbered.collect()
    }

    /// A request about the call at `index`.
    pub(super) fn request(&self, index: u32, text: String) -> Request {
        let line = self.history.events.line(self.all[index as usize].invoke);
        Request { text, line: line.unwrap_or(1) }
    }

    /// The JSON of a part of a call. `None` if the call lacks it.
    pub(super) fn json(&self, part: Value) -> Option<&'a str> {
        self.history.values.bytes(part).map(|bytes| str::from_utf8(bytes).expect("it is JSON"))
    }

    fn step(&self, state: &str, index: u32) -> Request {
        self.about(index, format!(r#"{{"type":"step","state":{state}"#))
    }

    /// Completes `text`, the start of a request, with the parts of the call at `index`.
    pub(super) fn about(&self, index: u32, mut text: String) -> Request {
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
        if let [action] = *actions
            && let Some(known) = self.steps.get(&(state.clone(), action))
        {
            fitting(known).for_each(|after| found(0, after));
            return Ok(());
        }
        self.ask(state, actions)?;
        for (index, &action) in actions.iter().enumerate() {
            fitting(&self.steps[&(state.clone(), action)]).for_each(|after| found(index, after));
        }
        Ok(())
    }

    fn effects(
        &mut self,
        state: &Rc<str>,
        action: ActionId,
    ) -> Result<Vec<Rc<str>>, Stop<ModelError>> {
        Ok(self.outcomes(state, action)?.filter_map(|outcome| outcome.state.clone()).collect())
    }

    fn outputs(
        &mut self,
        state: &Rc<str>,
        action: ActionId,
    ) -> Result<Vec<String>, Stop<ModelError>> {
        let outcomes = self.outcomes(state, action)?;
        let mut outputs = Vec::from_iter(outcomes.filter_map(|outcome| outcome.output.clone()));
        outputs.dedup();
        Ok(outputs)
    }

    fn readers(&self, calls: &[Operation<ActionId>]) -> Vec<Option<Reader>> {
        let texts = |call: &Operation<ActionId>| {
            let RecordedCall { call, output, .. } = self.calls.all[call.action as usize].action;
            [call, output].map(|part| self.calls.json(part).unwrap_or_default())
        };
        readers::find(calls, texts)
    }
}

impl<'a> Remote<'a> {
    pub(super) fn new(dialogue: &'a mut Dialogue, calls: Calls<'a>) -> Remote<'a> {
        Remote { dialogue, calls, steps: HashMap::new(), bytes: 0 }
    }

    /// The outcomes of a step, whatever their results are. The request has the recorded result, too, because
    /// a model for histories without timeouts may rely on it.
    fn outcomes(
        &mut self,
        state: &Rc<str>,
        action: ActionId,
    ) -> Result<impl Iterator<Item = &Outcome>, Stop<ModelError>> {
        self.ask(state, &[action])?;
        Ok(self.steps[&(state.clone(), action)].iter().map(|answered| &answered.outcome))
    }

    /// Adds the steps of `actions` from `state` that are not known yet. May forget all others.
    fn ask(&mut self, state: &Rc<str>, actions: &[ActionId]) -> Result<(), Stop<ModelError>> {
        let Remote { dialogue, calls, steps, bytes } = self;
        if *bytes > dialogue.bytes_max {
            *steps = HashMap::new();
            *bytes = 0;
        }
        let mut new = actions.to_vec();
        new.retain(|&action| !steps.contains_key(&(state.clone(), action)));
        if new.is_empty() {
            return Ok(());
        }

        *bytes += state.len();
        let mut answered = new.iter();
        let requests = new.iter().map(|&action| calls.step(state, action));
        let asked = dialogue.steps(requests, |outcomes| {
            let action = *answered.next().expect("each answer has a request");
            let recorded = calls.output(action);
            let outcomes = outcomes.into_iter().map(|outcome| {
                let texts = [outcome.output.as_deref(), outcome.state.as_deref()];
                *bytes += OUTCOME_BYTES + texts.into_iter().flatten().map(str::len).sum::<usize>();
                let fits =
                    recorded.is_none() || outcome.output.is_none() || outcome.output == recorded;
                Answered { outcome, fits }
            });
            steps.insert((state.clone(), action), outcomes.collect());
            *bytes += STEP_BYTES;
        });
        asked.map_err(stop)
    }
}

/// The states after the outcomes that have the recorded result.
fn fitting(outcomes: &[Answered]) -> impl Iterator<Item = Option<Rc<str>>> {
    let fitting = outcomes.iter().filter(|answered| answered.fits);
    fitting.map(|answered| answered.outcome.state.clone())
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
