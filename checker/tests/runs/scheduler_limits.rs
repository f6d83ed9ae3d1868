//! Every deterministic run ends, and a limit of the scheduler is never the verdict on the system.

use std::fs;

use quorate_scheduler::isolation::DIR;
use rustix::process::{Pid, Signal, kill_process};

use crate::fixtures::{APPLICATION, MOODY_RUN, moody_store, with_examples};
use crate::shared::{self, Output, Project, Run, Text, eventually, tests};

fn run(habits: &str, code: i32, parts: &[&str]) {
    let Some(project) = moody_store() else { return };
    let line = format!("{MOODY_RUN} --time-limit 1 --budget stall=3600 --set habits={habits}");
    project.expect(&line, code, parts);
}

tests! {
    slow threads_that_answer_each_other_without_a_pause_get_a_verdict:
        run("echoes,forgets", 1, &["invalid · "]),
    slow node_that_polls_is_named:
        run("polls", 4, &[" n1, thread ", "look for a loop that polls", "n1 stopped answering"]),
    slow call_without_a_model_leaves_a_caveat_and_excuses_nothing:
        run("asks,exits", 4, &["may not repeat: ", " n1, thread ", "system call with the number 148"]),
    slow dropped_packets_excuse_everything:
        run("overflows,forgets", 2, &["the verdict would be invalid", "ListenOverflows"]),
    slow full_receive_buffer_drops_no_packet: run("fills,forgets", 1, &["invalid · "]),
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
    let Some(project) = with_examples() else { return };
    let options = "--deterministic --seed 1 --rate 8 --keys 1 --time-limit 3 --nemesis kill:db --set switches=clogs,segfaults";
    let caveat = "TCP_USER_TIMEOUT at a peer that does not read";
    project.expect(&format!("run {APPLICATION} {options}"), 2, &[caveat]);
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
    let Some(project) = moody_store() else { return };
    let line = format!("{MOODY_RUN} --time-limit 20h --for 1s --jobs 1");
    project.expect(&line, 3, &["no seed ended in time", "vacuous · 0 seeds"]);
    assert!(!project.exists("store/db-calm"));
}

/// Stops the scheduler of a run, and then interrupts the checker.
fn interrupt_with_stopped_scheduler(project: &Project, options: &str) -> Output {
    let checker = project.checker(&format!("{MOODY_RUN} --time-limit 20h {options}")).start();

    let child_of = |pid: i32| {
        let children = fs::read_to_string(format!("/proc/{pid}/task/{pid}/children")).ok()?;
        children.trim().parse::<i32>().ok()
    };
    let scheduler = eventually("the history has operations", || {
        let scheduler = child_of(child_of(checker.id() as i32)?)?;
        let history =
            fs::read_to_string(format!("/proc/{scheduler}/root{DIR}/history.jsonl")).ok()?;
        if history.lines().count() < 200 { None } else { Pid::from_raw(scheduler) }
    });
    kill_process(scheduler, Signal::STOP).expect("it is our descendant");
    kill_process(Pid::from_child(&checker), Signal::TERM).expect("it is our child");

    Output::of(checker)
}

#[test]
#[ignore = "slow"]
fn violation_counts_although_the_scheduler_is_killed() {
    let Some(project) = moody_store() else { return };
    interrupt_with_stopped_scheduler(&project, "--set habits=forgets").expect(1, &[]);
}

#[test]
#[ignore = "slow"]
fn one_signal_ends_a_scheduler_that_hangs_and_saves_the_logs() {
    let Some(project) = moody_store() else { return };
    let said =
        interrupt_with_stopped_scheduler(&project, "").expect(2, &["virtual time stood still"]);
    let logs = said.rsplit_once("see the logs in ").expect("their place").1;
    let logs = logs.lines().next().expect("a path");
    project.read(format!("{logs}/1/node.log")).has(&["drawn "]);
}

#[test]
#[ignore = "slow"]
fn spinning_thread_is_preempted_at_the_same_place_in_a_replay() {
    let Some(project) = moody_store() else { return };
    project.write("spin.c", include_str!("descriptions/spin.c"));
    project.shell("cc -O1 -pthread -o spin spin.c", 0, &[]);
    project.describe(&["store = ['PYTHON', '-S', 'moody.py', 'none']
        operations = ['read', 'write']
        setup = '{{here | quote}}/spin'"]);

    let line = format!("{MOODY_RUN} --time-limit 1 --budget stall=3600");
    project.expect(&line, 0, &["without a system call"]);
    project.expect("run --replay store/latest", 0, &["repeated exactly"]);
}

/// The servers of the disks are free threads. They share locks with the checker, such as those of the heap.
#[test]
#[ignore = "slow"]
fn only_contention_between_scheduled_threads_changes_the_record() {
    let Some(project) = with_examples() else { return };
    let program = shared::example("contention");
    let record_of = |case| project.command(&program).arg(case).expect(0, &[]).to_string();
    let uncontended = record_of("none");
    assert_eq!(record_of("free thread holds"), uncontended);
    assert_eq!(record_of("free thread waits"), uncontended);
    assert_ne!(record_of("scheduled thread waits"), uncontended);
}
