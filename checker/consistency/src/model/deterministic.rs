//! Specifications that are known to have one result for each step.

use std::any::type_name;
use std::fmt::{self, Debug};

use super::{ObjectModel, Specification};

/// Declares that each operation of a [`SequentialSpec`](super::SequentialSpec) has only the result that
/// `invoke` gives.
///
/// The trait allows `is_valid_step` to accept other results, and cannot list them. So without this wrapper,
/// a violation that follows the invocation of an indeterminate call is *unknown*. The specifications that
/// come with stateright need no wrapper.
///
/// ```
/// use quorate_consistency::Bounds;
/// use quorate_consistency::object::{Call, Deterministic, SequentialSpec, Verdict, check};
///
/// /// Its only operation returns the next number.
/// #[derive(Clone, PartialEq, Hash)]
/// struct Tickets(u64);
///
/// impl SequentialSpec for Tickets {
///     type Op = ();
///     type Ret = u64;
///
///     fn invoke(&mut self, _: &()) -> u64 {
///         self.0 += 1;
///         self.0
///     }
/// }
///
/// let calls = [
///     Call { process: 1, op: (), invoked: 10, completed: None },
///     Call { process: 2, op: (), invoked: 20, completed: Some((30, 3)) },
/// ];
/// let verdict = check(calls, Deterministic(Tickets(0)), &Bounds::default());
/// assert!(matches!(verdict, Ok(Verdict::Invalid(_))));
/// ```
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Deterministic<S>(pub S);

impl<S: Specification> ObjectModel for Deterministic<S> {
    type Op = S::Op;
    type Ret = S::Ret;

    fn outcomes(&self, op: &S::Op, recorded: Option<&S::Ret>) -> Vec<(S::Ret, Self)> {
        let outcomes = self.0.outcomes(op, recorded).into_iter();
        outcomes.map(|(ret, after)| (ret, Deterministic(after))).collect()
    }

    #[inline]
    fn for_each_successor(
        &self,
        op: &S::Op,
        recorded: Option<&S::Ret>,
        spare: &mut Option<Self>,
        mut found: impl FnMut(Option<Self>),
    ) {
        let mut inner = spare.take().map(|spare| spare.0);
        self.0
            .for_each_successor(op, recorded, &mut inner, |after| found(after.map(Deterministic)));
        *spare = inner.map(Deterministic);
    }
}

/// Explanations show the state of the specification alone.
impl<S: Debug> Debug for Deterministic<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// Whether `S` is one of the specifications of stateright, which no other crate can implement. They are
/// generic, so they have no single `TypeId`.
pub(super) fn is_of_stateright<S>() -> bool {
    let names: &[&str] = &[
        #[cfg(feature = "stateright")]
        type_name::<stateright::semantics::register::Register<()>>(),
        #[cfg(feature = "stateright")]
        type_name::<stateright::semantics::write_once_register::WORegister<()>>(),
        #[cfg(feature = "stateright")]
        type_name::<Vec<()>>(),
    ];
    let path = |name: &'static str| name.split('<').next();
    names.iter().any(|name| path(name) == path(type_name::<S>()))
}
