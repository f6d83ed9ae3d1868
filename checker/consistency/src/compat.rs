//! The interface of releases 0.1 and 0.2, where it differs from the one that the checker uses. The module
//! of the same name re-exports each of these items, so that it keeps its path.

#![allow(deprecated, reason = "these items refer to each other")]

pub mod history {
    use std::io::Read;

    use crate::history::{History, Pairing, ReadError, Syntax, read_any};

    /// The format of a history.
    #[derive(Clone, Copy, PartialEq, Eq, Debug)]
    #[cfg_attr(feature = "clap", derive(clap::ValueEnum))]
    pub enum Format {
        /// One collection of maps, or a sequence of maps
        Edn,
        /// One JSON object per line, or an array of them
        Jsonl,
        /// A log of Jepsen or Maelstrom
        Log,
        /// Jepsen's history.txt
        Text,
        /// Steps of transactions, as r(KEY,VALUE,SESSION,TRANSACTION)
        Sessions,
    }

    impl From<Format> for Syntax {
        fn from(format: Format) -> Syntax {
            match format {
                Format::Edn => Syntax::Edn,
                Format::Jsonl => Syntax::Jsonl,
                Format::Log => Syntax::Log,
                Format::Text => Syntax::Text,
                Format::Sessions => Syntax::Sessions,
            }
        }
    }

    /// Reads a whole history, which may be compressed with gzip.
    /// `format`: detected from the first lines if `None`.
    pub fn read(
        input: impl Read,
        format: Option<Format>,
        pairing: &Pairing,
    ) -> Result<History, ReadError> {
        read_any(input, format.map(Syntax::from), pairing, None, None)
    }
}

pub mod linearizability {
    use std::ops::Deref;

    use crate::history::{History, KeyHistory, Value, Values};
    use crate::linearizability::{
        Bounds, Cause, Evidence, Unproven, Verdict, Violation, check, check_all,
    };

    /// The operations of a history. It has no effect: appends are recognised.
    #[deprecated(note = "`check` and `check_all` need no model")]
    #[derive(Clone, Copy, PartialEq, Eq, Debug)]
    pub enum Model {
        /// Reads, writes and compare-and-sets of whole values.
        CasRegister,
        /// The same, and appends.
        KvAppend,
    }

    /// The arguments of [`judge`] and [`judge_all`].
    #[deprecated(note = "pass `initial` and `bounds` to `check` or `check_all`")]
    #[derive(Clone, Debug)]
    pub struct Options {
        /// The operations of the history.
        pub model: Model,
        /// The value of each key before its first operation.
        pub initial: Value,
        /// The limits for each key.
        pub bounds: Bounds,
    }

    /// Checks one key.
    #[deprecated(note = "use `check`")]
    pub fn judge(
        key: &KeyHistory,
        values: &Values,
        options: &Options,
    ) -> Result<Verdict, Unproven> {
        check(key, values, options.initial, &options.bounds)
    }

    /// Checks all keys.
    #[deprecated(note = "use `check_all`")]
    pub fn judge_all(history: &History, options: &Options) -> Vec<Result<Verdict, Unproven>> {
        check_all(history, options.initial, &options.bounds)
    }

    // The old fields cannot be added to `History` and `Violation`, because programs for 0.1 build
    // these structs with all their fields. But a field is also found through `Deref`.

    /// A field that [`History`] had.
    #[doc(hidden)]
    #[non_exhaustive]
    pub struct HistoryFields {
        #[deprecated(note = "use `Value::MISSING`")]
        pub initial: Value,
    }

    impl Deref for History {
        type Target = HistoryFields;

        fn deref(&self) -> &HistoryFields {
            &HistoryFields { initial: Value::MISSING }
        }
    }

    /// [`Violation`] with the names that its fields had.
    #[doc(hidden)]
    #[non_exhaustive]
    #[repr(C)]
    pub struct ViolationFields {
        pub cause: Cause,
        #[deprecated(note = "use `evidence`")]
        pub core: Vec<Evidence>,
        #[deprecated(note = "use `offending`")]
        pub accused: usize,
        #[deprecated(note = "use `conflicting`")]
        pub against: Option<usize>,
    }

    impl Deref for Violation {
        type Target = ViolationFields;

        #[expect(unsafe_code, reason = "Rust has no alias for a field")]
        fn deref(&self) -> &ViolationFields {
            use std::mem::offset_of;
            // Fails to compile if a field is added, moved, or given another type.
            const {
                let _ = |Violation { cause, evidence, offending, conflicting }| ViolationFields {
                    cause,
                    core: evidence,
                    accused: offending,
                    against: conflicting,
                };
                assert!(offset_of!(Violation, cause) == offset_of!(ViolationFields, cause));
                assert!(offset_of!(Violation, evidence) == offset_of!(ViolationFields, core));
                assert!(offset_of!(Violation, offending) == offset_of!(ViolationFields, accused));
                assert!(offset_of!(Violation, conflicting) == offset_of!(ViolationFields, against));
            }
            // SAFETY: both structs are `repr(C)`, with the same types at the same offsets. The result
            // borrows from `self`.
            unsafe { &*std::ptr::from_ref(self).cast() }
        }
    }
}

pub mod explain {
    /// Explains the violations of a key.
    #[deprecated(note = "use `Explainer`")]
    pub type Teller<'a> = crate::explain::Explainer<'a>;
}
