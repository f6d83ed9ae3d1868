//! A team's second day: kept findings as regression tests, several causes in one run, and known bugs.

use std::collections::BTreeSet;
use std::path::Path;

use crate::shared::machine::{self, Feature};
use crate::shared::{self, Project, Text};

const SHORT: &str =
    "--deterministic --clean-env --time-limit 3 --rate 20 --concurrency 2 --keys 1 --seed 1";

const WARNING: &str = "alarm WARNING index out of order";

/// Writes the store `flawed.py` with these mistakes, and its description with further `lines`.
fn write_store(project: &Project, dir: &str, mistakes: &str, lines: &str) -> Option<()> {
    let store = format!("store = [{:?}, '-S', 'flawed.py']", machine::python()?);
    let fields = "operations = ['read', 'write']\nalarm = ['WARNING']";
    let program = include_str!("descriptions/flawed.py").replace("none", mistakes);
    project.write(Path::new(dir).join("flawed.py"), program);
    project.write(Path::new(dir).join("db.toml"), format!("{store}\n{fields}\n{lines}"));
    Some(())
}

fn with_store(dir: &str, mistakes: &str, lines: &str) -> Option<Project> {
    let project = Project::with(&[Feature::Scheduler])?;
    write_store(&project, dir, mistakes, lines)?;
    Some(project)
}

fn entry(text: &str, cause: &str, fields: &str) -> String {
    format!("[[documented]]\ntext = '{text}'\ncauses = [{cause:?}]\n{fields}\n")
}

/// The causes of the latest run, each with whether it is accepted.
fn causes(project: &Project) -> Vec<(String, bool)> {
    let results = project.results();
    let causes = results["causes"].as_array().into_iter().flatten();
    causes
        .map(|cause| (cause["name"].as_str().expect("a name").into(), cause["accepted"] == true))
        .collect()
}

#[test]
#[ignore = "slow"]
fn kept_finding_tests_the_checkout_that_is_named() {
    let Some(project) = with_store("main", "forgets", "") else { return };
    project.shell(&format!("cd main && checker run db.toml {SHORT} --nemesis kill"), 1, &[]);
    project.shell("cd main && checker run --replay store/latest --shrink --tries 1", 1, &[]);
    let line = "cp -rL main/store/latest main/finding && rm -r main/store && cp -r main branch";
    project.shell(line, 0, &[]);
    write_store(&project, "main", "", "");

    let advice = ["to test it: checker run db.toml --replay finding"];
    project.shell("cd branch && checker run --replay finding", 254, &advice);
    project.shell("cd branch && checker run db.toml --replay finding", 1, &["lost-data"]);

    // In CI, the repaired checkout has another path, and only the plan was committed.
    project.shell("mv main ci && mkdir ci/kept && mv ci/finding/test.json ci/kept", 0, &[]);
    let line = "cd ci && checker run db.toml --replay kept";
    project.shell(&format!("{line} --seeds 2 --junit junit.xml"), 0, &["2 seeds: 2 valid"]);
    project.read("ci/junit.xml").has(&[r#"name="seed 2""#]);
    project.shell("cd ci && checker run --replay kept --seeds 2", 254, &["name the system"]);

    for (lines, words) in [
        ("unfair = 'kill'", "kill faults"),
        ("workloads = ['set']", "the workload"),
        ("needs = [{ program = 'no-such-program', install = 'get it' }]", "get it"),
    ] {
        write_store(&project, "ci", "", lines);
        project.shell(line, 254, &["cannot run it", words]).has_one_line();
    }
}

#[test]
fn replay_is_refused_in_another_checkout_and_after_an_edit_of_the_description() {
    let Some(project) = with_store("one", "", "") else { return };
    write_store(&project, "two", "forgets", "");
    let line = format!("mkdir two/src empty; cd one; checker run db.toml {SHORT} --nemesis none");
    project.shell(&line, 0, &[]);
    let replay = |dir: &str, options: &str, code, part: &str| {
        let run = project.path("one/store/latest");
        let line = format!("cd {dir}; checker run --replay {} {options}", run.display());
        project.shell(&line, code, &[part])
    };
    replay("two", "", 254, "to test it: checker run db.toml --replay /").has_one_line();
    replay("two/src", "--shrink", 254, "two/db.toml --replay /").has_one_line();
    replay("empty", "", 0, "valid · ");
    write_store(&project, "branch/one", "forgets", "");
    replay("branch", "", 254, "checker run one/db.toml --replay /").has_one_line();
    replay(".", "", 0, "valid · ");

    write_store(&project, "one", "", "# A comment.");
    replay("one", "", 0, "valid · ");
    write_store(&project, "one", "", "unfair = 'pause'");
    replay("one", "", 254, "to test it: checker run db.toml --replay /").has_one_line();

    // The copies in the run stand for a checkout that has moved, until a file differs.
    write_store(&project, "one", "", "");
    project.rename("one", "moved");
    let line = "cd moved; checker run --replay store/latest";
    project.shell(line, 0, &["the copies of its files"]);
    write_store(&project, "moved", "forgets", "");
    project.shell(line, 254, &["checker run db.toml --replay store/latest"]);
}

#[test]
#[ignore = "slow"]
fn finding_is_bundled_after_an_edit_but_an_edited_bundle_is_not_replayed() {
    let Some(project) = with_store("", "crashes", "") else { return };
    project.expect(&format!("run db.toml {SHORT} --nemesis none"), 4, &[]);
    write_store(&project, "", "crashes", "unfair = 'pause'");
    project.expect("bundle store/latest --no-shrink --to bundle", 0, &["repeated exactly"]);
    project.expect("run --replay bundle/run", 4, &["repeated exactly"]);

    write_store(&project, "bundle", "crashes", "unfair = 'pause'");
    let command = "checker run bundle/db.toml --replay bundle/run";
    project.expect("run --replay bundle/run", 254, &[command]).has_one_line();
    project.shell(command, 4, &[]);
}

#[test]
#[ignore = "slow"]
fn replay_in_real_time_keeps_its_program_unless_a_system_is_named() {
    let project = Project::new();
    let program = project.forgetful_node();
    let line =
        format!("echo restart-all | checker run --schedule - --node-bin {}", program.display());
    project.shell(&line, 1, &[]);
    project.shell("checker run --replay store/latest", 1, &[]);
    project.shell("checker run quorate --replay store/latest", 0, &["restart-all"]);
    let line = "rm pretender; checker run --replay $(ls -d store/schedule/* | head -n 1)";
    project.shell(line, 254, &["no such program"]);
}

#[test]
#[ignore = "slow"]
fn further_bug_removes_no_cause_and_an_accepted_one_excuses_no_other() {
    let mut random = fastrand::Rng::with_seed(shared::seed().parse().expect("a number"));
    let mut mistakes = ["warns", "complains", "invents", "crashes"];
    random.shuffle(&mut mistakes);
    let Some(project) = with_store("", "", "") else { return };
    let line = format!("checker run db.toml {SHORT} --nemesis none");

    let mut known: Vec<(String, bool)> = Vec::new();
    for count in 1..=mistakes.len() {
        write_store(&project, "", &mistakes[..count].join(" "), "");
        project.shell(&format!("! {line}"), 0, &["causes = ["]);
        let found = causes(&project);
        let has_known = known.iter().all(|cause| found.contains(cause));
        assert!(found.len() == count && has_known, "{known:?} {found:?}");
        known = found;
    }

    random.shuffle(&mut known);
    let mut entries = String::new();
    for (count, (name, _)) in (1..).zip(&known) {
        entries += &entry("an issue", name, "accept = true");
        write_store(&project, "", &mistakes.join(" "), &entries);
        let printed =
            project.shell(&format!("{line}; echo code $?"), 0, &["known and accepted: an issue"]);
        let found = causes(&project);
        let accepted = found.iter().filter(|cause| cause.1).count();
        assert_eq!((found.len(), accepted), (4, count), "{printed}");
        assert_eq!(printed.ends_with("code 0\n"), count == known.len(), "{printed}");
        printed.lacks(&["\nvalid"]);
    }
}

#[test]
#[ignore = "slow"]
fn each_cause_of_a_seed_reaches_every_report_of_a_search() {
    let Some(project) = with_store("", "warns crashes", "") else { return };
    let line = "checker search db.toml --seed 1 --seeds 2 --no-shrink --nemesis pause --time-limit 3 --rate 30 --junit junit.xml";
    let both =
        ["invalid in 2 seeds", "crashed in 2 seeds", "table of sessions", "2 seeds: 2 invalid"];
    project.shell(line, 1, &both);
    project.shell("checker summary", 1, &both);
    project.read("junit.xml").has(&[": node-exited "]);
    project.read("store/summary.html").has(&["table of sessions"]);

    let entries = entry("issue 7", WARNING, "accept = true")
        + &entry("issue 8", "violation phantom", "bug = true");
    write_store(&project, "", "warns", &entries);
    let accepted = [
        "accepted in 2 seeds",
        "issue 7",
        "matched nothing: known bug: issue 8",
        "\ninvalid · 2 seeds: 2 accepted",
    ];
    project.shell(&format!("rm -r store; {line}"), 0, &accepted);
    project.shell("checker summary", 0, &accepted);
    project.read("junit.xml").has(&["<skipped"]).lacks(&["<failure"]);
}

#[test]
#[ignore = "slow"]
fn entry_covers_only_its_causes_and_only_after_its_faults() {
    let entries = entry("after kills", "violation phantom", "when = 'faults'")
        + &entry("losses", "violation lost-data", "")
        + "[[documented]]\ntext = 'something'";
    let Some(project) = with_store("", "invents", &entries) else { return };
    let line = "printf 'wait 1s\\nkill for 1ms' | checker run db.toml --schedule - --deterministic --rate 20 --keys 1 --seed 1";
    let printed = project.shell(line, 1, &["perhaps unrelated: something", "garbage"]);
    printed.lacks(&["\n  documented behaviour"]);

    write_store(&project, "", "", &entry("x", "violation fantom", ""));
    project.shell(line, 254, &["unknown cause \"violation fantom\""]);
    write_store(&project, "", "", "[[documented]]\ntext = 'all'\naccept = true");
    project.shell(line, 254, &["need `causes`"]);
}

#[test]
#[ignore = "slow"]
fn accepted_cause_hides_no_similar_one_that_follows() {
    let Some(project) = with_store("", "", "") else { return };
    let line = "printf 'wait 2s\\nkill for 1ms' | checker run db.toml --schedule - --deterministic --rate 20 --keys 1 --seed 1";
    let accepted = entry("x", "node-exited exit status: 1: *", "accept = true");
    write_store(&project, "", "crashes vanishes", &accepted);
    project.shell(line, 4, &["causes = [\"node-exited exit status: 1.\", "]);

    write_store(&project, "", "lags forgets", &entry("x", "violation stale-read", "accept = true"));
    project.shell(line, 1, &["heal kill", "\"violation lost-data\""]);
}

#[test]
#[ignore = "slow"]
fn full_store_is_named_with_its_remedy() {
    let Some(project) = with_store(".", "forgets", "") else { return };
    for size_kib in [4, 8, 24] {
        let mount = format!("mkdir -p small && mount -t tmpfs -o size={size_kib}k none small");
        let run = format!("checker run db.toml {SHORT} --nemesis kill --store small/store");
        let line = format!("unshare --map-root-user --mount sh -c '{mount} && {run}'");
        project.shell(&line, 255, &["No space left", "use another --store"]);
    }
}

#[test]
#[ignore = "slow"]
fn accepted_crash_covers_no_other_below_its_banner() {
    let Some(project) = Project::with_python(&[Feature::Scheduler]) else { return };
    project.write("compacting.py", include_str!("../../../scripts/calibration/compacting.py"));
    let run = |bug: &str, entries: &str, code| {
        let store = format!("store = ['PYTHON', '-S', 'compacting.py', '{bug}', '5']");
        project.describe(&[&store, "operations = ['read', 'write']", entries]);
        project.expect(&format!("run db.toml {SHORT} --nemesis none"), code, &[])
    };
    let start = "node-exited exit status: 1: ";
    let footer = "Fatal error please report this bug";

    run("two-leaders", "", 4);
    let cause = format!("{start}STORE PANIC two leaders have one ballot {footer}.");
    assert_eq!(causes(&project)[0].0, cause);
    run("two-leaders", &entry("x", &cause, "accept = true"), 0);
    run("two-leaders", &entry("x", &cause.replace("ballot", "log"), "accept = true"), 4);
    run("two-leaders", &entry("x", &format!("{start}{footer}."), "accept = true"), 4);
}

/// Writes a store that prints this report, in the notation of Python, at its 21st request.
fn write_crashing_store(project: &Project, report: &str, lines: &str) {
    write_store(project, "", "crashes", lines);
    let program = project.read("flawed.py");
    project.write("flawed.py", program.replace("\"fatal: the table of sessions is full\"", report));
}

#[test]
fn accepted_crash_stays_accepted_in_another_line() {
    let Some(project) = with_store("", "", "") else { return };
    let line = format!("run db.toml {SHORT} --nemesis none");
    let panic = |line| format!(r#""thread 'main' panicked at src/disk.rs:{line}:5:\nold log""#);
    write_crashing_store(&project, &panic(40), "");
    project.expect(&line, 4, &[]);
    assert_eq!(project.results()["causes"][0]["lines"][0], 40);

    let accepted = entry("x", &causes(&project)[0].0, "accept = true");
    write_crashing_store(&project, &panic(42), &accepted);
    project.expect(&line, 0, &["known and accepted"]);
}

#[test]
fn entry_with_only_a_banner_accepts_no_crash_below_it() {
    let Some(project) = with_store("", "", "") else { return };
    let banner = entry("x", "node-exited exit status: 1: DB PANIC", "accept = true");
    write_crashing_store(&project, r#""DB PANIC\nTwo leaders have one term, aborting.""#, &banner);
    project.expect(&format!("run db.toml {SHORT} --nemesis none"), 4, &["matched nothing"]);
}

#[test]
#[ignore = "slow"]
fn search_separates_equal_crashes_in_two_lines() {
    let Some(project) = with_store("", "", "") else { return };
    write_crashing_store(
        &project,
        r#"f"fatal: db.c:{__import__('os').urandom(1)[0] % 2} bad sum""#,
        "",
    );
    let line =
        "search db.toml --seed 1 --seeds 6 --no-shrink --nemesis pause --time-limit 3 --rate 30";
    project.expect(line, 4, &["db.c:0 bad sum", "db.c:1 bad sum"]);
}

#[test]
#[ignore = "slow"]
fn finding_with_a_name_of_0_7_is_known_in_its_replay_and_is_shrunk() {
    let Some(project) = with_store("", "crashes", "") else { return };
    project.expect(&format!("run db.toml {SHORT} --nemesis none"), 4, &["sessions is full.\"]"]);
    let results = project.latest().join("results.json");
    project
        .write(&results, project.read(&results).replace("sessions is full.", "sessions is full"));
    let stored = project.latest().display().to_string();

    project.expect(&format!("run --replay {stored}"), 4, &[]).lacks(&["a new finding"]);
    project.expect(&format!("run --replay {stored} --shrink"), 4, &["needed"]);
}

#[test]
#[ignore = "slow"]
fn power_loss_after_a_crash_is_not_its_possible_cause() {
    let Some(project) = Project::with_python(machine::FOR_SEARCH) else { return };
    project.write("node.py", include_str!("../../../scripts/calibration/replicas.py"));
    project.write("relay.py", include_str!("../../../scripts/calibration/quorum/relay.py"));
    let crash =
        "if [ {{node}} = n2 ] && mkdir ../crashed; then sleep 3; echo 'fatal: bad sum'; exit 1; fi";
    project.describe(&[
        &format!("processes.crash = \"{crash}; exec sleep 1000\""),
        "processes.db = 'exec PYTHON -S {{here | quote}}/node.py {{node}} none'",
        "client = ['PYTHON', '-S', 'relay.py']\nport = 8080\noperations = ['read', 'write']",
        "survives = 'nothing'\npromises.register = 'eventual'",
    ]);
    let run = |schedule: &str| {
        let options = "--schedule - --deterministic --rate 20 --keys 1 --seed 1";
        project.shell(
            &format!("printf '{schedule}' | checker run db.toml {options}"),
            4,
            &["bad sum"],
        )
    };
    run("wait 5s\\npower-loss n1 for 100ms").lacks(&["a possible cause"]);
    run("wait 500ms\\npower-loss n3 for 100ms\\nwait 5s")
        .has_once(&["a possible cause: the power loss of n3 at 1."]);
}

/// The reports of Redis end with the same advice, after hundreds of lines of statistics.
#[test]
#[ignore = "slow"]
fn each_crash_of_redis_has_one_cause_of_its_own() {
    let Some(project) = Project::with(&[Feature::Scheduler]) else { return };
    if !machine::has_program("redis-server") {
        return;
    }
    project.describe(&[
        "run = 'exec redis-server --protected-mode no --enable-debug-command yes --appendonly yes'",
        "client = 'redis'\nnodes = 1\nset.crash = 'panic'",
        "faults.crash.run = 'redis-cli -h {{ip}} debug {{set.crash}}; sleep 1'",
    ]);
    let mut names = BTreeSet::new();
    for crash in ["panic", "assert", "segfault", "oom"] {
        for (seed, workload) in [(1, "register"), (2, "set")] {
            let options = format!(
                "--set crash={crash} --seed {seed} --workload {workload} --rate 20 --time-limit 2"
            );
            project.expect(
                &format!("run db.toml --deterministic --nemesis crash {options}"),
                4,
                &[],
            );
            names.insert((crash, causes(&project).swap_remove(0).0));
        }
    }
    assert_eq!(names.len(), 4, "{names:#?}");
    assert_eq!(BTreeSet::from_iter(names.iter().map(|(_, name)| name)).len(), 4, "{names:#?}");
}
