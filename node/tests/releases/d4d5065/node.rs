//! Programs for the library of d4d5065: the examples of its documentation, and the names that have an
//! alias.
#![allow(deprecated)]

use crate::sample::Sample;
use std::error::Error;
use std::path::Path;

fn example_of_client(file: &Path) -> Result<(), Box<dyn Error>> {
    use node::client::{Client, Cluster, Failure, Outcome};
    use std::time::Duration;

    let (cluster, secret) = Cluster::load(file)?;
    let mut client = Client::connect(&cluster, secret.as_ref(), Duration::from_secs(60))?;
    match client.cas(b"door", Some(b"open"), b"closed") {
        Outcome::Ok(value) => println!("it is {value:?} now"),
        Outcome::Fail(Failure::Mismatch(value)) => println!("it was {value:?} and still is"),
        Outcome::Fail(failure) => println!("surely nothing happened: {failure}"),
        Outcome::Indeterminate(why) => println!("it may have happened, or may yet: {why}"),
    }
    Ok(())
}

fn example_of_pipeline(file: &Path) -> Result<(), Box<dyn Error>> {
    use node::client::{Ask, Cluster, Completion, Done, Outcome, Pipeline};
    use std::time::Duration;

    let (cluster, secret) = Cluster::load(file)?;
    let mut pipeline = Pipeline::connect(&cluster, secret.as_ref(), Duration::from_secs(60))?;
    for number in 0..256_u64 {
        pipeline.submit(number, Ask::Put { key: &number.to_le_bytes(), value: b"v" });
    }
    while pipeline.in_flight() > 0 {
        // All completions at hand are taken before anything is sent: what is submitted meanwhile
        // goes out together.
        let Some(completion) = pipeline.poll(Duration::from_secs(1)) else { continue };
        let Completion { tag, outcome, latency } = completion;
        match outcome {
            Outcome::Ok(Done::Put) => println!("{tag}: took {latency:?}"),
            Outcome::Ok(_) => unreachable!("only puts were submitted"),
            Outcome::Fail(failure) => println!("{tag}: surely nothing happened: {failure}"),
            Outcome::Indeterminate(why) => println!("{tag}: it may happen yet: {why}"),
        }
    }
    Ok(())
}

#[test]
fn examples_work() -> Result<(), Box<dyn Error>> {
    use node::client::{Client, Cluster, Outcome};
    let sample = Sample::of("d4d5065");
    let (_nodes, file) = ([1, 2].map(|id| sample.start(id)), sample.path("cluster.json"));
    let (cluster, secret) = Cluster::load(&file)?;
    let mut client =
        Client::connect(&cluster, secret.as_ref(), std::time::Duration::from_secs(60))?;
    assert_eq!(client.put(b"door", b"open"), Outcome::Ok(()));
    example_of_client(&file)?;
    assert_eq!(client.get(b"door"), Outcome::Ok(b"closed"[..].into()));
    example_of_pipeline(&file)?;
    for number in 0..256_u64 {
        assert_eq!(client.get(&number.to_le_bytes()), Outcome::Ok(b"v"[..].into()));
    }
    let table: &node::partition::Table = client.table();
    assert!(table.slot_of(b"door") < node::partition::SLOTS);
    Ok(())
}

#[test]
fn old_names_keep_their_meaning() {
    use node::client::{Cause, Why};
    let name = |why| match why {
        Why::NoSession => "never sent",
        Why::NoAnswer => "no answer",
        Why::Expired => "expired",
        Why::NoMeaning => "no meaning",
        Why::Socket(_) => "socket",
    };
    assert_eq!([Cause::NoReply, Cause::UnexpectedReply].map(name), ["no answer", "no meaning"]);
    assert_eq!(node::config::PARTITIONS_MAX, 1024);
    assert_eq!(node::wire::overhear(b"").collect::<Vec<node::wire::Overheard>>(), []);
}
