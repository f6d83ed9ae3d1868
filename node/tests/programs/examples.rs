//! The documented examples of the Rust client work on a real cluster. Their doctests only compile them, so
//! this file has a copy of each. Users have copies, too: a change that breaks one needs a step in the changelog.

use std::error::Error;
use std::process::Command;

use crate::releases::sample::{Sample, text};

#[rustfmt::skip]
fn of_manual() -> Result<(), Box<dyn Error>> {
    use quorate_client::client::{Client, Cluster, Failure, Outcome};
    use std::time::Duration;

    fn main() -> Result<(), Box<dyn std::error::Error>> {
        let (cluster, secret) = Cluster::load("cluster.json".as_ref())?;
        let mut client = Client::connect(&cluster, secret.as_ref(), Duration::from_secs(5))?;
        match client.cas(b"owner", None, b"alice") {
            Outcome::Ok(_) => println!("alice is the owner"),
            Outcome::Fail(Failure::Mismatch(owner)) => println!("the owner is {owner:?}"),
            Outcome::Fail(failure) => println!("nothing changed: {failure}"),
            Outcome::Indeterminate(why) => println!("outcome unknown: {why}"),
        }
        Ok(())
    }
    main()
}

#[rustfmt::skip]
fn of_client() -> Result<(), Box<dyn Error>> {
    use quorate_client::client::{Client, Cluster, Failure, Outcome};
    use std::time::Duration;

    let (cluster, secret) = Cluster::load("cluster.json".as_ref())?;
    let mut client = Client::connect(&cluster, secret.as_ref(), Duration::from_secs(5))?;
    match client.cas(b"door", Some(b"open"), b"closed") {
        Outcome::Ok(value) => println!("the value is now {value:?}"),
        Outcome::Fail(Failure::Mismatch(value)) => println!("not swapped: the value is {value:?}"),
        Outcome::Fail(failure) => println!("nothing changed: {failure}"),
        Outcome::Indeterminate(why) => println!("outcome unknown: {why}"),
    }
    Ok(())
}

#[rustfmt::skip]
fn of_pipeline() -> Result<(), Box<dyn Error>> {
    use quorate_client::client::{Request, Cluster, Completion, Done, Outcome, Pipeline};
    use std::time::Duration;

    let (cluster, secret) = Cluster::load("cluster.json".as_ref())?;
    let mut pipeline = Pipeline::connect(&cluster, secret.as_ref(), Duration::from_secs(5))?;
    for number in 0..256_u64 {
        pipeline.submit(number, Request::Put { key: &number.to_le_bytes(), value: b"v" });
    }
    while pipeline.in_flight() > 0 {
        // Requests that are submitted while completions are ready share datagrams.
        let Some(completion) = pipeline.poll(Duration::from_secs(1)) else { continue };
        let Completion { tag, outcome, latency } = completion;
        match outcome {
            Outcome::Ok(Done::Put) => println!("{tag}: took {latency:?}"),
            Outcome::Ok(_) => unreachable!("only puts were submitted"),
            Outcome::Fail(failure) => println!("{tag}: nothing changed: {failure}"),
            Outcome::Indeterminate(why) => println!("{tag}: outcome unknown: {why}"),
        }
    }
    Ok(())
}

/// The lines of code or of a doc comment, without indentation and hidden lines.
fn plain(code: &str) -> String {
    let lines = code.lines().map(|line| line.trim_start_matches("///").trim());
    Vec::from_iter(lines.filter(|line| !line.starts_with("# "))).join("\n")
}

#[test]
fn copies_equal_the_documented_examples() {
    let copies = plain(include_str!("examples.rs"));
    for page in [
        include_str!("../../../docs/tasks/store.md"),
        include_str!("../../client/src/client.rs"),
        include_str!("../../client/src/client/pipeline.rs"),
    ] {
        let examples = Vec::from_iter(page.split("no_run\n").skip(1));
        assert!(!examples.is_empty());
        for example in examples {
            let (code, _) = example.split_once("```").expect("the block ends");
            assert!(copies.contains(plain(code).trim()), "this file lacks:\n{code}");
        }
    }
}

/// The examples read `cluster.json` in their working directory, so the test starts itself again there.
#[test]
fn examples_print_their_outcomes() -> Result<(), Box<dyn Error>> {
    const IN_CLUSTER: &str = "RUNS_EXAMPLES";
    if std::env::var_os(IN_CLUSTER).is_some() {
        of_manual()?;
        of_manual()?;
        of_client()?;
        return of_pipeline();
    }

    let sample = Sample::of("8fe2077");
    let _nodes = [1, 2].map(|id| sample.start(id));
    assert!(sample.kv("put door open").output()?.status.success());
    let output = Command::new(std::env::current_exe()?)
        .args(["--exact", "examples::examples_print_their_outcomes", "--nocapture"])
        .env(IN_CLUSTER, "1")
        .current_dir(sample.path(""))
        .output()?;
    let printed = text(&output);
    assert!(output.status.success(), "{printed}");
    for words in ["alice is the owner", "the owner is ", "the value is now "] {
        assert!(printed.contains(words), "no {words:?} in: {printed}");
    }
    assert_eq!(printed.matches(": took ").count(), 256, "{printed}");
    Ok(())
}
