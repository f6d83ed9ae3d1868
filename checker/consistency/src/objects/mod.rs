//! Checks whether operations on sets, queues, locks, counters and accounts have a legal order.
//!
//! Each object has a specification, as in [`crate::object`], and rules that work in the
//! time of a sort. They find either results that contradict each other, or a legal order of all
//! operations. This order is replayed on the specification, and a counterexample is checked again
//! in every order, or by the search if it is large. A search decides the histories for which the
//! rules are not complete.
//!
//! Only [`Kind::SetByElement`] has no order as a proof: each element has an order of its own, and
//! all of them together would be as long as the number of reads times the number of elements.

pub(crate) mod bank;
pub(crate) mod causes;
mod counter;
mod decide;
mod fenced;
mod mutex;
mod queue;
mod rules;
mod search;
mod set;
pub(crate) mod weak;

#[doc(hidden)]
pub use self::{
    bank::{Opening, Settlement, check_opened},
    causes::{Cause, Causes},
    weak::{FinalPhase, Finals, Tallied, Tally, Weak, final_reads},
};
pub use decide::{Kind, Verdict, Violation, check, check_from};

pub use crate::row::Row;
