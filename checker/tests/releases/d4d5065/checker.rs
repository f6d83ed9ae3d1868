//! Programs for the library of d4d5065: the examples of its documentation, and the names that have an
//! alias.
#![allow(deprecated)]

#[allow(unused_imports)]
use checker::{
    cli::{BAD_ARGUMENTS, CRASHED},
    cluster::{
        Asking,
        guard::{SUBCOMMAND, become_guarded, command},
    },
    explain::Teller,
    proxy::{Sprung, Weather},
    run::{Counts, Recorder},
    say::{Out, aside, out},
    store::Folder,
    verify::Finding,
    workload::Pace,
};

#[test]
#[rustfmt::skip]
fn example_of_linearizability_works() -> Result<(), checker::history::ReadError> {
use checker::history::{self, Pairing};
use checker::linearizability::{Bounds, Cause, Model, Options, Verdict, judge_all};

let text = r#"{"process": 0, "type": "invoke", "f": "write", "value": ["door", "open"]}
{"process": 0, "type": "ok", "f": "write", "value": ["door", "open"]}
{"process": 1, "type": "invoke", "f": "read", "value": ["door", null]}
{"process": 1, "type": "ok", "f": "read", "value": ["door", null]}
"#;
let history = history::read(text.as_bytes(), None, &Pairing::default())?;
let (model, initial, bounds) = (Model::CasRegister, history.initial, Bounds::default());
match &judge_all(&history, &Options { model, initial, bounds })[..] {
    [Ok(Verdict::Invalid { violations, .. })] => {
        assert_eq!(violations[0].cause, Cause::Stale);
        assert_eq!(violations[0].core.len(), 2, "the write, and the read after it");
    }
    other => panic!("the door was opened before it was looked at: {other:?}"),
}
Ok(())
}

#[test]
fn old_fields_of_a_violation_are_the_new_ones() {
    use checker::history::{self, Pairing};
    use checker::linearizability::{Bounds, Model, Options, judge};
    let file = std::fs::File::open("tests/histories/lost-write-invalid.jsonl").expect("a file");
    let history = history::read(file, None, &Pairing::default()).expect("a history");
    let (model, initial, bounds) = (Model::KvAppend, history.initial, Bounds::default());
    let verdict = judge(&history.keys[0], &history.values, &Options { model, initial, bounds });
    let verdict = verdict.expect("it is proven");
    let violation = &verdict.violations()[0];
    assert_eq!((violation.accused, violation.against), (2, Some(1)));
    assert_eq!(violation.core, violation.evidence);
}
