//! Properties that every workload has.

use quorate_harness::workloads::{ALL, Completion, Generator, SeenValues, Workload, lock, watch};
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
        let read = Workload::named(name).and_then(|it| it.final_read).expect("it has reads")(1);
        let completion = read.parse(&reply).expect("a valid reply");
        assert_eq!(read.completed(&completion), reply);
        assert_eq!(read.parse(&json!([])), None, "{name}");
    }
}

#[test]
fn malformed_invocation_matches_no_operation() {
    for &workload in ALL {
        let mut generator = Generator::of(workload, 7, 0, 3, false);
        let mut drawn = generator.draw(&SeenValues::new(3)).invoked();
        (workload.hooks.erase_unseeded)(&mut drawn);
        for mut value in [json!([]), json!([[]]), json!(null), json!("k1"), json!({})] {
            (workload.hooks.erase_unseeded)(&mut value);
            assert_ne!(value, drawn, "{}", workload.name);
        }
    }
}

#[test]
fn names_are_unique() {
    for &workload in ALL {
        assert!(std::ptr::eq(Workload::named(workload.name).expect("a workload"), workload));
        for function in workload.functions {
            assert!(std::ptr::eq(workload.function(function.name).expect("a function"), function));
        }
    }
}

#[test]
fn lock_that_was_not_released_may_expire_at_any_time() {
    let acquire = (lock::LOCK.final_write)(1, String::new());
    let (_, release) = (lock::LOCK.hooks.follow_up)(&acquire).expect("a release");
    let refused = || Completion::NotExecuted(String::from("refused"));
    assert_eq!(acquire.settle(refused()), refused());
    assert_eq!(release.settle(refused()), Completion::Indeterminate(String::from("refused")));
}

#[test]
fn watcher_continues_after_all_that_it_has_received() {
    let mut generator = Generator::of(&watch::WATCH, 7, 1, 1, true);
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
            let watch = generator.draw(&seen_values);
            let completion = watch.parse(&reply).expect("a valid reply");
            assert_eq!(watch.completed(&completion), reply);
            (watch.workload.hooks.observe)(&watch, &completion, &seen_values);
            watch.invoked()[1][0].as_u64()
        });
        assert_eq!(starts.max(), Some(Some(next)), "{reply}");
    }
    let watch = generator.draw(&seen_values);
    for messages in [json!(null), json!([["events"]]), json!([["compacted", 2], ["progress", 2]])] {
        assert_eq!(watch.parse(&json!(["k0", messages])), None, "{messages}");
    }
}
