//! Properties that every workload has.

use clap::ValueEnum;
use quorate_harness::workload::{Completion, Generator, SeenValues, Workload, mixes};
use serde_json::json;

#[test]
fn reply_is_recorded_as_the_client_gave_it() {
    let replies = [
        ("register", json!(["k1", "3.1"])),
        ("register", json!(["k1", null])),
        ("set", json!(["k1", ["3.1", "2.1"]])),
        ("append", json!([["r", "k1", ["3.1", "2.1"]]])),
        ("rw-register", json!([["r", "k1", "3.1"]])),
        ("rw-register", json!([["r", "k1", null]])),
        ("counter", json!(["k1", 7])),
        ("queue", json!(["k1", ["3.1", "2.1"]])),
        ("bank", json!(["k1", { "0": 1, "1": 39, "2": 20, "3": -5, "4": 20 }])),
    ];
    for (name, reply) in replies {
        let read = mixes::named(name).and_then(|mix| mix.final_read(1)).expect("it has reads");
        let completion = read.parse(&reply).expect("a valid reply");
        assert_eq!(read.completed(&completion), reply);
        assert_eq!(read.parse(&json!([])), None, "{name}");
    }
}

#[test]
fn malformed_invocation_matches_no_operation() {
    for &mix in mixes::ALL {
        let mut generator = Generator::new(Workload::Register, 7, 0, 3, false).with_mix(mix);
        let mut drawn = generator.request(&SeenValues::new(3)).invoked();
        mix.erase_unseeded(&mut drawn);
        for mut value in [json!([]), json!([[]]), json!(null), json!("k1"), json!({})] {
            mix.erase_unseeded(&mut value);
            assert_ne!(value, drawn, "{}", mix.name());
        }
    }
}

#[test]
fn functions_can_be_counted_by_their_kinds() {
    for mix in mixes::ALL {
        for function in mix.functions() {
            assert_eq!(mix.name_of(function.kind), function.name);
            assert_eq!(mixes::function(function.name), Some(*function));
        }
    }
    for &workload in Workload::value_variants() {
        assert_eq!(Workload::of(workload.mix()), Some(workload));
        assert_eq!(workload.mix().kinds(), workload.kinds());
    }
}

#[test]
fn lock_that_was_not_released_may_expire_at_any_time() {
    let acquire = mixes::named("lock").expect("a workload").final_write(1, String::new());
    let (_, release) = acquire.follow_up().expect("a release");
    let refused = || Completion::NotExecuted(String::from("refused"));
    assert_eq!(acquire.settle(refused()), refused());
    assert_eq!(release.settle(refused()), Completion::Indeterminate(String::from("refused")));
}

#[test]
fn watcher_continues_after_all_that_it_has_received() {
    let mix = mixes::named("watch").expect("a workload");
    let mut generator = Generator::new(Workload::Register, 7, 1, 1, true).with_mix(mix);
    let seen_values = SeenValues::new(1);
    for (messages, next) in [
        (json!([]), 1),
        (json!([["events", [4, "a", "0.1"], [5, "a", null]]]), 6),
        (json!([["events", [7, "a", "0.2"]], ["progress", 9]]), 10),
        (json!([["progress", 3]]), 10),
        (json!([["compacted", 20]]), 20),
    ] {
        let reply = json!(["k0", messages]);
        let starts = (0..30).map(|_| {
            let watch = generator.request(&seen_values);
            let completion = watch.parse(&reply).expect("a valid reply");
            assert_eq!(watch.completed(&completion), reply);
            watch.observe(&completion, &seen_values);
            watch.invoked()[1][0].as_u64()
        });
        assert_eq!(starts.max(), Some(Some(next)), "{reply}");
    }
    let watch = generator.request(&seen_values);
    for messages in [json!(null), json!([["events"]]), json!([["compacted", 2], ["progress", 2]])] {
        assert_eq!(watch.parse(&json!(["k0", messages])), None, "{messages}");
    }
}
