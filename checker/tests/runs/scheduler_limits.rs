//! Every deterministic run ends, and a limit of the scheduler is never the verdict on the system.

use std::fs;
use std::path::Path;
use std::process::{Command, Output, Stdio};

use quorate_scheduler::isolation::DIR;
use rustix::process::{Pid, Signal, kill_process};

use super::repeats::{RUN, expect, project};
use super::{eventually, search, shared, text};

fn run(habits: &str, code: i32, parts: &[&str]) {
    let Some(project) = project() else { return };
    let line = format!("{RUN} --time-limit 1 --budget stall=3600 --set habits={habits}");
    expect(&project, "", &line, code, parts);
}

#[test]
#[ignore = "slow"]
fn threads_that_answer_each_other_without_a_pause_get_a_verdict() {
    run("echoes,forgets", 1, &["invalid · "]);
}

#[test]
#[ignore = "slow"]
fn node_that_polls_is_named() {
    run("polls", 4, &[" n1, thread ", "look for a loop that polls", "n1 stopped answering"]);
}

#[test]
#[ignore = "slow"]
fn call_without_a_model_leaves_a_caveat_and_excuses_nothing() {
    run("asks,exits", 4, &["may not repeat: ", " n1, thread ", "system call with the number 148"]);
}

#[test]
#[ignore = "slow"]
fn dropped_packets_excuse_everything() {
    run("overflows,forgets", 2, &["the verdict would be invalid", "ListenOverflows"]);
}

#[test]
#[ignore = "slow"]
fn socket_option_that_has_missed_its_effect_excuses_a_crash() {
    run("defers,exits", 2, &["the verdict would be crashed", "TCP_DEFER_ACCEPT"]);
    run("stamps,exits", 2, &["the verdict would be crashed", "SO_TIMESTAMP"]);
}

#[test]
#[ignore = "slow"]
fn user_timeout_at_a_full_window_excuses_a_crash() {
    let Some(store) = search::store() else { return };
    let options = "--deterministic --seed 1 --rate 8 --keys 1 --time-limit 3 --nemesis kill:db --set switches=clogs,segfaults";
    let said = search::ran(&["run", search::APPLICATION], options, store.path(), 2);
    assert!(said.contains("TCP_USER_TIMEOUT at a peer that does not read"), "{said}");
}

#[test]
#[ignore = "slow"]
fn full_receive_buffer_drops_no_packet() {
    run("fills,forgets", 1, &["invalid · "]);
}

#[test]
#[ignore = "slow"]
fn wait_in_real_time_excuses_a_crash_but_no_wrong_result() {
    run("waits,exits", 2, &["the verdict would be crashed", "waited in real time"]);
    run("waits,forgets", 1, &["waited in real time"]);
}

#[test]
#[ignore = "slow"]
fn campaign_gives_up_its_seeds_when_its_time_is_over() {
    let Some(project) = project() else { return };
    let line = format!("{RUN} --time-limit 20h --for 1s --jobs 1");
    expect(&project, "", &line, 3, &["no seed ended in time", "vacuous · 0 seeds"]);
    assert!(!project.dir.join("store/db-calm").exists());
}

/// Stops the scheduler of a run, and then interrupts the checker.
fn interrupt_with_stopped_scheduler(dir: &Path, options: &[&str]) -> Output {
    let mut command = shared::checker();
    command.args(RUN.split(' ')).args(["--time-limit", "20h"]).args(options).current_dir(dir);
    let checker = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("it runs");

    let child_of = |pid: i32| {
        fs::read_to_string(format!("/proc/{pid}/task/{pid}/children"))
            .ok()?
            .trim()
            .parse::<i32>()
            .ok()
    };
    let scheduler = eventually("the history has operations", || {
        let scheduler = child_of(child_of(checker.id() as i32)?)?;
        let history =
            fs::read_to_string(format!("/proc/{scheduler}/root{DIR}/history.jsonl")).ok()?;
        if history.lines().count() < 200 { None } else { Pid::from_raw(scheduler) }
    });
    kill_process(scheduler, Signal::STOP).expect("it is our descendant");
    kill_process(Pid::from_child(&checker), Signal::TERM).expect("it is our child");

    checker.wait_with_output().expect("it ends")
}

#[test]
#[ignore = "slow"]
fn violation_counts_although_the_scheduler_is_killed() {
    let Some(project) = project() else { return };
    let output = interrupt_with_stopped_scheduler(&project.dir, &["--set", "habits=forgets"]);
    assert_eq!(output.status.code(), Some(1), "{}", text(&output));
}

#[test]
#[ignore = "slow"]
fn one_signal_ends_a_scheduler_that_hangs_and_saves_the_logs() {
    let Some(project) = project() else { return };
    let output = interrupt_with_stopped_scheduler(&project.dir, &[]);
    let said = text(&output);
    assert!(output.status.code() == Some(2) && said.contains("virtual time stood still"), "{said}");
    let logs = said.rsplit_once("see the logs in ").expect("their place").1.trim();
    assert!(project.read(&format!("{logs}/1/node.log")).contains("drawn "));
}

#[test]
#[ignore = "slow"]
fn spinning_thread_is_preempted_at_the_same_place_in_a_replay() {
    let Some(project) = project() else { return };
    project.write("spin.c", include_str!("descriptions/spin.c"));
    let mut compiler = Command::new("cc");
    compiler.args(["-O1", "-pthread", "-o", "spin", "spin.c"]).current_dir(&project.dir);
    assert!(compiler.status().expect("cc has linked this test").success());
    project.describe(&["store = ['PYTHON', '-S', 'moody.py', 'none']
        operations = ['read', 'write']
        setup = '{{here | quote}}/spin'"]);

    let line = format!("{RUN} --time-limit 1 --budget stall=3600");
    expect(&project, "", &line, 0, &["without a system call"]);
    expect(&project, "", "run --replay store/latest", 0, &["repeated exactly"]);
}

/// The servers of the disks are free threads. They share locks with the checker, such as those of the heap.
#[test]
#[ignore = "slow"]
fn only_contention_between_scheduled_threads_changes_the_record() {
    if search::store().is_none() {
        return;
    }
    let record_of = |case| {
        let output =
            Command::new(shared::example("contention")).arg(case).output().expect("it runs");
        assert!(output.status.success(), "{case}: {}", text(&output));
        text(&output)
    };
    let uncontended = record_of("none");
    assert_eq!(record_of("free thread holds"), uncontended);
    assert_eq!(record_of("free thread waits"), uncontended);
    assert_ne!(record_of("scheduled thread waits"), uncontended);
}
