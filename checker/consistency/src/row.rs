//! Operations in words.

use crate::history::Rank;

/// An operation of a violation, described in words.
#[derive(Clone, Debug)]
pub struct Row {
    /// The client that executed the operation.
    pub process: u64,
    /// The rank of the invocation.
    pub invoke: Rank,
    /// The rank of the completion; [`Rank::NEVER`] if the outcome is unknown.
    pub complete: Rank,
    /// The function of the operation, with its argument.
    pub call: String,
    /// The relevant part of the result; `?` if the outcome is unknown.
    pub result: String,
}
