//! Checks histories of any object against its specification.
//!
//! Implement [`SequentialSpec`] for the state of the object, or [`ObjectModel`] if an operation has
//! several possible outcomes. Record each operation as a [`Call`], and pass them to [`check`], or to
//! [`explain`] for the reasons and a picture. The front page of `quorate-consistency` has an example.
//! If calls may be indeterminate, wrap a [`SequentialSpec`] in [`Deterministic`].
//!
//! With the feature `stateright`, the specification in a stateright model of a system also checks
//! histories that were recorded from the real system.

pub use crate::explain::model::{Explained, Impasse, explain};
pub use crate::model::{
    Call, Comparable, Deterministic, ObjectModel, Specification, Verdict, check,
};
pub use crate::specification::SequentialSpec;
