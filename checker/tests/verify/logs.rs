//! Tests whole logs of Jepsen, its history.txt, the directories of its store, and gzip files.

use std::fs;
use std::io::Write;

use crate::fixtures::{check, edn, verify, verify_input};
use crate::shared::{Output, Project, Text};

/// The line of a message in each known pattern, with `LOGGER` and `MESSAGE` to be replaced.
const PATTERNS: [&str; 10] = [
    "INFO  LOGGER - MESSAGE",
    "INFO [2026-03-01 10:00:00,123] jepsen worker 3 - LOGGER MESSAGE",
    "INFO\t[jepsen worker 3] LOGGER: MESSAGE",
    "2026-03-01 10:00:00,123{GMT}\tINFO\t[jepsen worker 3] LOGGER: MESSAGE",
    "2026-03-01 10:00:00,123 INFO  LOGGER - MESSAGE\r",
    "10:00:00.123 [jepsen worker 3] INFO  LOGGER - MESSAGE",
    "[worker.3] INFO LOGGER - MESSAGE",
    "\x1b[32mINFO\x1b[0;39m [2026-03-01 10:00:00,123] pool.3 - \x1b[36mLOGGER\x1b[m MESSAGE\x1b[0m",
    "control.1  | 2026-03-01T10:00:00.1Z INFO [2026-03-01 10:00:00,123] main - LOGGER MESSAGE",
    r#"{"@timestamp":"2026-03-01T10:00:00Z","message":MESSAGE,"logger_name":"LOGGER"}"#,
];

fn logged(pattern: &str, logger: &str, message: &str) -> String {
    let quoted = serde_json::Value::from(message).to_string();
    let message = if pattern.starts_with('{') { &quoted } else { message };
    pattern.replace("LOGGER", logger).replace("MESSAGE", message) + "\n"
}

/// The events of a history that is valid if `seen` is 2.
fn events(seen: u32) -> Vec<String> {
    let events = [
        "0\t:invoke\t:write\t1",
        "0\t:ok\t:write\t1\tsql: OK 1 row",
        ":nemesis\t:info\t:start\t#error {\n :cause \"no route\"\n :type :info\n :via [1\n 2\n ]}",
        "1\t:invoke\t:write\t2",
        "1\t:info\t:write\t2\tERROR: connection closed\n\n  Hint: try again\n3 retries failed",
        "2   :invoke :read   nil",
        "2   :ok     :read   2",
        "2\t:invoke\t:read\tnil",
    ];
    events.map(String::from).into_iter().chain([format!("2\t:ok\t:read\t{seen}")]).collect()
}

fn history_txt(seen: u32) -> String {
    events(seen).join("\n") + "\n"
}

fn whole_log(pattern: &str, logger: &str, seen: u32) -> String {
    let options = "Running test:\n{:concurrency 3\n :generator\n #object[jepsen.util.Forgettable \
                   \"0x1\" \"#<Forgettable ?>\"]\n :ops ({:type :invoke, :f :read})}\n";
    let crash =
        "Process 1 crashed\njava.net.SocketException: closed\n\tat jepsen.util$retry.invoke";
    let mut log = logged(pattern, "jepsen.core", options);
    for event in events(seen) {
        log += &logged(pattern, logger, &event);
        log += &logged(pattern, "jepsen.generator.interpreter", crash);
        log += &logged(pattern, "jepsen.util", "5 nodes are not ready\nyet");
    }
    log += &logged(pattern, "jepsen.core", "Run complete, writing");
    log + "Not linearizable. Linearizable prefix was:\n" + &history_txt(seen) + "\n0 failures\n"
}

#[track_caller]
fn assert_verdict(input: impl AsRef<[u8]>, seen: u32) {
    let Output { code, out, err, .. } = verify_input(["-"], input.as_ref());
    let input = String::from_utf8_lossy(input.as_ref());
    assert_eq!(code, Some(i32::from(seen != 2)), "{out}{err}{input}");
    out.has(&[" · 4 ops · 1 key · 1 indeterminate"]);
}

#[track_caller]
fn assert_refused(input: impl AsRef<[u8]>, start: &str) {
    let Output { code, out, err, .. } = verify_input(["-"], input.as_ref());
    let input = String::from_utf8_lossy(input.as_ref());
    assert_eq!((code, &*out, err.lines().count()), (Some(254), "", 1), "{err}{input}");
    assert!(err.starts_with(&format!("checker: -:{start}")), "{err}{input}");
}

fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    encoder.write_all(bytes).expect("a vector takes any bytes");
    encoder.finish().expect("a vector takes any bytes")
}

#[test]
#[ignore = "slow"]
fn whole_log_has_its_verdict_in_every_pattern() {
    for pattern in PATTERNS {
        for (logger, seen) in [("jepsen.util", 2), ("jepsen.print", 1)] {
            let log = whole_log(pattern, logger, seen);
            assert_verdict(&log, seen);
            for before in
                ["$ lein test\n\nlein test shelf.core-test\n", "[master] $ make\n", "A=1\n"]
            {
                assert_verdict(format!("{before}{log}"), seen);
            }
        }
    }
    let log = whole_log(PATTERNS[3], "jepsen.util", 2);
    let found: String =
        log.split_inclusive('\n').filter(|line| line.contains("jepsen.util")).collect();
    assert_verdict(found, 2);
}

#[test]
fn times_of_forks_and_keywords_in_errors_are_no_damage() {
    let timed = |event: &String| logged(PATTERNS[3], "jepsen.util", &format!("[ 2327 ] {event}"));
    assert_verdict(events(1).iter().map(timed).collect::<String>(), 1);
    for error in ["[:n1 :fail :timeout]", "[5 :fail :timeout]", "on :n1 :fail :timeout"] {
        let text = history_txt(2).replace("sql: OK 1 row", error);
        assert_verdict(text, 2);
    }
}

#[test]
#[ignore = "slow"]
fn log_of_many_blocks_is_read_to_its_end() {
    let noise = logged(PATTERNS[3], "jepsen.db", "waiting\n\tfor n1").repeat(2_000);
    let events =
        events(1).into_iter().map(|event| logged(PATTERNS[3], "jepsen.util", &event) + &noise);
    assert_verdict(events.collect::<String>(), 1);
}

#[test]
#[ignore = "slow"]
fn log_that_is_cut_within_an_event_is_refused() {
    for pattern in &PATTERNS[..4] {
        let first = logged(pattern, "jepsen.print", "0\t:invoke\t:write\t[1 2]");
        let second = logged(pattern, "jepsen.print", "0\t:ok\t:write\t[1 2]");
        for end in 6..second.len() - 1 {
            for after in [String::new(), format!("\n{}", first.replace("0\t:inv", "1\t:inv"))] {
                let log = format!("{first}{}{after}", &second[..end]);
                let read = checker::history::read(log.as_bytes(), None, &Default::default());
                let error = read.expect_err(&log).to_string();
                assert!(error.starts_with("line 2: "), "{error}\n{log}");
            }
        }
    }
}

#[test]
fn damaged_event_in_a_log_is_refused() {
    let first = "INFO  jepsen.util - 0\t:invoke\t:write\t1\n";
    for damaged in [
        "INFO  jepsen.util - 0\t:okay\t:write\t1",
        "INFO  jepsen.util - :ok\t:write\t1",
        "INFO  jepsen.util - 0\t:ok\t:write\t1 2",
        "INFO  jepsen.util - 0\t:info\t:write\t1\ttimeINFO  jepsen.util - 1\t:invoke\t:read\tnil",
        "INFO  jepsen.core - WorkINFO  jepsen.util - 0\t:ok\t:write\t1",
        "INFO  jepsen.util - :nemesis\t:info\t:start\tnil\rINFO  jepsen.util - 0\t:ok\t:write\t1",
        "INFO  jepsen.util - [ 2327 ] 0\t:o",
        &"\0".repeat(100),
        "sen.util - 0\t:ok\t:write\t1",
        "0\t:ok\t:write\t1",
    ] {
        assert_refused(format!("{first}{damaged}\n"), "2: ");
    }
    let later = first.replace("- 0", "- 1");
    assert_refused(format!("{first}noise\n0\t:ok\t:write\t1\n{later}"), "3: an event without its");
}

#[test]
fn log_of_two_tests_or_without_events_is_refused() {
    for pattern in PATTERNS {
        let log = whole_log(pattern, "jepsen.util", 2);
        let line_of = |text| 1 + log.lines().position(|line| line.contains(text)).expect("a line");
        let (line, end) = (log.lines().count() + line_of(":write"), line_of("Run complete"));
        let second = format!("{line}: an event of a second test, as line {end} ");
        assert_refused(log.repeat(2), &second);
        let empty = logged(pattern, "jepsen.core", "Running test").repeat(3);
        assert_refused(empty, "3: the log ends without any event");
    }
}

#[test]
fn history_txt_has_errors_of_several_lines_and_comments() {
    for seen in [1, 2] {
        for comment in ["", "# second attempt\n", "#second\n\n; attempt\n", "\u{feff}## a = b\n#\n"]
        {
            assert_verdict(format!("{comment}{}# the end", history_txt(seen)), seen);
        }
        assert_verdict(history_txt(seen).replace('\n', "\r\n"), seen);
    }
    let failed = "0\t:invoke\t:write\t1\n0\t:fail\t:write\t1\t";
    for damaged in ["1\t:inv", "1", "1\t:okay\t:read\t1", ":invoke\t:read\tnil", "at 1 :ok :read 1"]
    {
        assert_refused(format!("{failed}no leader\n{damaged}\n"), "3: expected process");
    }
    assert_refused(format!("{failed}:timeout\nnoise\n"), "3: expected process");
}

#[test]
fn bytes_that_are_not_utf_8_are_refused_only_in_values() {
    let with_byte = |text: String, place: &str| {
        let parts: Vec<&[u8]> = text.split(place).map(str::as_bytes).collect();
        parts.join(&b"\xe9"[..])
    };
    for text in [history_txt(2), whole_log(PATTERNS[1], "jepsen.util", 2)] {
        assert_verdict(with_byte(text.clone(), "closed"), 2);
        assert_verdict(with_byte(text, "Hint"), 2);
    }
    assert_refused(b"0\t:invoke\t:write\t\"\xe9\"\n", "1: this line is not text");
    assert_refused(
        b"INFO  jepsen.util - 0\t:invoke\t:write\t\"\xe9\"\n",
        "1: this line is not text",
    );
}

#[test]
fn colours_in_values_are_kept() {
    let events = [
        "0 :invoke :write \"\x1b[1m\"",
        "0 :ok :write \"\x1b[1m\"",
        "0 :invoke :read nil",
        "0 :ok :read \"\x1b[2m\"",
    ];
    let log = events.map(|event| logged(PATTERNS[7], "jepsen.util", event)).concat();
    assert_eq!(verify_input(["-"], log.as_bytes()).code, Some(1));
}

#[test]
fn errors_in_edn_may_have_what_only_clojure_prints() {
    for error in [r#"#"\d+\"[""#, "#'shelf.core/put!", "[#'a/b]", "#<Atom@1f: #<Ref {1>>"] {
        let failed = format!("{{:process 0 :error {error} :type :fail :f :write :value 1}}\n");
        let read = "{:process 0 :type :invoke :f :read} {:process 0 :type :ok :f :read :value 1}";
        check("", &(edn(0, "invoke", "write", "1") + &failed + read), 1, &[]);
    }
}

#[test]
fn unknown_function_on_a_set_is_named_with_the_known_ones() {
    let added = "0 :invoke :add 2\n0 :ok :add 2\n";
    assert_refused(format!("{added}0 :invoke :drop 2\n"), "3: f is \"drop\"; expected read, ");
    assert_refused(format!("{added}0 :invoke :write 2\n"), "3: f is write, but the operations");
}

#[test]
fn gzip_file_is_read_whole_or_not_at_all() {
    let text = history_txt(1);
    let (first, second) = text.as_bytes().split_at(50);
    assert_verdict([gzip(first), gzip(second)].concat(), 1);
    let whole = gzip(text.as_bytes());
    for end in 2..whole.len() {
        let error = checker::history::read(&whole[..end], None, &Default::default());
        error.expect_err("it is cut").to_string().has(&[": the gzip file is truncated; "]);
    }
    let mut damaged = whole.clone();
    damaged[whole.len() - 6] ^= 1;
    let end = text.lines().count() + 1;
    assert_refused(damaged, &format!("{end}: the gzip file is damaged"));
    assert_refused(gzip(&whole), "1: the file is compressed twice");
    let tar = [&[b'a'; 100][..], &[0; 157], b"ustar\n", text.as_bytes()].concat();
    assert_refused(gzip(&tar), "1: the file is an archive");
}

#[test]
#[ignore = "slow"]
fn gzip_bomb_is_refused_at_the_limit_of_an_event() {
    // 8 GiB, if it were read to its end.
    let bomb = gzip(&vec![b'x'; 1 << 20]).repeat(8 << 10);
    for start in ["0 :invoke :write ", "{:value \"", "INFO  jepsen.core - "] {
        let output = verify_input(["-"], &[&gzip(start.as_bytes())[..], &bomb].concat());
        assert_eq!(output.err, "checker: -:1: one event of more than 16 MiB\n");
    }
}

#[test]
fn directory_stands_for_its_best_history() {
    let project = Project::empty("store");
    let test = project.path("shelf/20260301T100000.000Z");
    fs::create_dir_all(&test).expect("a directory");
    project.link(&test, "latest");
    let latest = project.path("latest");
    let error = verify([&latest]).expect(254, &[]).err;
    error.has(&["latest: a directory without any of history.edn, "]);
    let log = whole_log(PATTERNS[3], "jepsen.util", 2).into_bytes();
    for (name, contents, chosen, verdict) in [
        ("jepsen.log", log, "jepsen.log", "valid"),
        ("history.edn", Vec::new(), "jepsen.log", "valid"),
        ("history.txt.gz", gzip(history_txt(1).as_bytes()), "history.txt.gz", "invalid"),
        ("history.edn", b"[]".to_vec(), "history.edn", "vacuous"),
    ] {
        project.write(test.join(name), contents);
        let out = verify([&latest]).out;
        assert!(out.starts_with(&format!("{}/{chosen}: {verdict} ", latest.display())), "{out}");
    }
    for (dir, example) in [(&project.dir, &latest), (&project.path("shelf"), &test)] {
        let error = verify([dir]).expect(254, &[]).err;
        assert!(error.ends_with(&format!("such as {}\n", example.display())), "{error}");
    }
    let output = verify(["--proof".as_ref(), test.join("history.edn").as_path(), &latest]);
    output.err.has(&["would overwrite a history"]);
}
