//! Models of objects, and how the engine steps through them.

use std::hash::Hash;
use std::panic::{AssertUnwindSafe, catch_unwind};

use hashbrown::{HashMap, HashSet};

use super::{Call, Comparable, Specification, deterministic, ranked};
use crate::engine::{ActionId, Machine, Stop};
use crate::history::Operation;

/// The behaviour of an object whose operations may have several outcomes. A value is one state of it.
///
/// Every [`Specification`] is such a model, but lists only the outcome of `invoke`. Implement this trait
/// instead if an operation has a choice: which element to remove, which revision to assign, or whether
/// an entry has expired. [`Hash`] should cover the whole state, because the memory of a state is estimated
/// from it; only on Linux is that estimate corrected.
///
/// ```
/// use std::collections::BTreeSet;
/// use quorate_consistency::Bounds;
/// use quorate_consistency::object::{Call, ObjectModel, check};
///
/// /// Its only operation removes any element, and returns it.
/// #[derive(Clone, PartialEq, Hash)]
/// struct Bag(BTreeSet<u8>);
///
/// impl ObjectModel for Bag {
///     type Op = ();
///     type Ret = Option<u8>;
///
///     fn outcomes(&self, _: &(), _: Option<&Option<u8>>) -> Vec<(Option<u8>, Bag)> {
///         if self.0.is_empty() {
///             return vec![(None, self.clone())];
///         }
///         let without = |element: &u8| Bag(&self.0 - &[*element].into());
///         self.0.iter().map(|element| (Some(*element), without(element))).collect()
///     }
/// }
///
/// // The call that timed out must have removed 2.
/// let calls = [
///     Call { process: 1, op: (), invoked: 10, completed: None },
///     Call { process: 2, op: (), invoked: 20, completed: Some((30, Some(1))) },
///     Call { process: 2, op: (), invoked: 40, completed: Some((50, None)) },
/// ];
/// assert!(check(calls, Bag([1, 2].into()), &Bounds::default()).unwrap().is_valid());
/// ```
pub trait ObjectModel: Clone + PartialEq + Hash {
    /// An operation with its arguments.
    type Op: Comparable;

    /// The result of an operation.
    type Ret: Comparable;

    /// All that `op` can do in this state: each result, with the state after it.
    ///
    /// `recorded`: the result that the client got. If it is given, only outcomes with that result count,
    /// so you may leave out the others. It is `None` for an indeterminate call, and to find what a call
    /// could have returned. That an indeterminate call has no effect need not be listed. [`Bounds`](crate::Bounds)
    /// cannot interrupt this method, or limit what it returns.
    fn outcomes(&self, op: &Self::Op, recorded: Option<&Self::Ret>) -> Vec<(Self::Ret, Self)>;

    /// Passes the state of each outcome that counts to `found`; `None` if it is unchanged.
    /// `spare`: a copy of this state that an earlier step has left, or `None`.
    #[doc(hidden)]
    fn for_each_successor(
        &self,
        op: &Self::Op,
        recorded: Option<&Self::Ret>,
        _spare: &mut Option<Self>,
        mut found: impl FnMut(Option<Self>),
    ) {
        for (ret, after) in self.outcomes(op, recorded) {
            if recorded.is_none_or(|recorded| *recorded == ret) {
                found(Some(after));
            }
        }
    }

    /// Whether [`Self::outcomes`] has all that an indeterminate call can do.
    #[doc(hidden)]
    fn lists_all_outcomes() -> bool {
        true
    }
}

impl<S: Specification> ObjectModel for S {
    type Op = S::Op;
    type Ret = S::Ret;

    /// A specification that only tests results may return a wrong one from `invoke`, or panic in a state
    /// in which `op` is impossible. The search does not use this method.
    fn outcomes(&self, op: &S::Op, recorded: Option<&S::Ret>) -> Vec<(S::Ret, S)> {
        let invoked = || catch_unwind(AssertUnwindSafe(|| self.clone().invoke(op))).ok();
        let Some(ret) = recorded.cloned().or_else(invoked) else { return Vec::new() };
        let mut after = self.clone();
        if after.is_valid_step(op, &ret) { vec![(ret, after)] } else { Vec::new() }
    }

    /// Most steps are reads, or fail. Comparing a large state is much cheaper than copying it.
    #[inline]
    fn for_each_successor(
        &self,
        op: &S::Op,
        recorded: Option<&S::Ret>,
        spare: &mut Option<S>,
        mut found: impl FnMut(Option<S>),
    ) {
        let mut after = spare.take().unwrap_or_else(|| self.clone());
        let fits = match recorded {
            Some(ret) => after.is_valid_step(op, ret),
            None => {
                after.invoke(op);
                true
            }
        };
        let mut changed = Some(after);
        *spare = changed.take_if(|after| after == self);
        if fits {
            found(changed);
        }
    }

    /// `invoke` shows one outcome, and `is_valid_step` may accept others.
    fn lists_all_outcomes() -> bool {
        deterministic::is_of_stateright::<S>()
    }
}

/// A model with the calls of a history. The number of an action is the index of its first call.
pub(crate) struct Modelled<'a, M: ObjectModel>(pub &'a [Call<M::Op, M::Ret>]);

/// A value with `Eq`, which a table needs. Many specifications implement only `PartialEq`.
#[derive(PartialEq, Hash)]
struct Total<T>(T);

impl<T: PartialEq> Eq for Total<T> {}

impl<M: ObjectModel> Modelled<'_, M> {
    /// The calls, which must be sorted by invocation, as the engine takes them.
    pub(crate) fn operations(&self) -> Vec<Operation<ActionId>> {
        let mut numbers = HashMap::new();
        ranked(self.0, |index, call| *numbers.entry(Total((&call.op, call.ret()))).or_insert(index))
    }
}

impl<M: ObjectModel> Machine for Modelled<'_, M> {
    type State = M;
    type Output = M::Ret;
    type Error = !;

    #[inline]
    fn successors(
        &mut self,
        state: &M,
        actions: &[ActionId],
        spare: &mut Option<M>,
        mut found: impl FnMut(usize, Option<M>),
    ) -> Result<(), Stop<Self::Error>> {
        for (index, &action) in actions.iter().enumerate() {
            let call = &self.0[action as usize];
            state.for_each_successor(&call.op, call.ret(), spare, |after| found(index, after));
        }
        Ok(())
    }

    fn effects(&mut self, state: &M, action: ActionId) -> Result<Vec<M>, Stop<Self::Error>> {
        let outcomes = state.outcomes(&self.0[action as usize].op, None);
        Ok(outcomes.into_iter().map(|(_, after)| after).collect())
    }

    fn outputs(&mut self, state: &M, action: ActionId) -> Result<Vec<M::Ret>, Stop<Self::Error>> {
        let outcomes = state.outcomes(&self.0[action as usize].op, None);
        let mut outputs = Vec::from_iter(outcomes.into_iter().map(|(ret, _)| ret));
        if outputs.len() > 1 {
            let mut known = HashSet::new();
            outputs.retain(|ret| known.insert(Total(ret.clone())));
        }
        Ok(outputs)
    }
}
