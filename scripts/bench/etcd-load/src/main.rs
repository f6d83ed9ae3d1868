//! The load of `checker bench` for etcd. `scripts/bench.sh` builds and runs it.
//!
//! All operations go to the leader, as those of Quorate's client do, which saves etcd a hop. With one
//! address, they go there.

use std::net::SocketAddr;
use std::num::NonZero;
use std::process::ExitCode;
use std::str::FromStr;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

mod flood;
mod grpc;
mod load;
mod pipeline;
mod watch;

use load::{Client, Operation};

const USAGE: &str = "usage: etcd-load fill ADDRESS,... KEYS VALUE_BYTES \
                     | put|get ADDRESS,... KEYS VALUE_BYTES IN_FLIGHT WARM_UP_S DURATION_S \
                     | leader ADDRESS,... | watch ADDRESS,... WATCHERS PUTS | clear ADDRESS \
                     | list ADDRESS,... KEYS | serves ADDRESS KEYS VALUE_BYTES \
                     | flood ADDRESS KEYS VALUE_BYTES PER_SECOND \
                     | behave ADDRESS VALUE_BYTES DURATION_S \
                     | quiet ADDRESS STREAMS WATCHES_EACH | stuck ADDRESS STREAMS";

const ELECTION_TIMEOUT: Duration = Duration::from_secs(20);
const START_TIMEOUT: Duration = Duration::from_secs(300);

enum Error {
    Usage,
    Failed(String),
}

impl From<grpc::Failure> for Error {
    fn from(failure: grpc::Failure) -> Error {
        Error::Failed(format!("{failure}; check that etcd runs"))
    }
}

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(|error| Error::Failed(error.to_string()));
    match runtime.and_then(|runtime| runtime.block_on(run(&arguments))) {
        Ok(()) => ExitCode::SUCCESS,
        Err(Error::Usage) => {
            eprintln!("{USAGE}");
            ExitCode::from(254)
        }
        Err(Error::Failed(why)) => {
            eprintln!("etcd-load: {why}");
            ExitCode::from(255)
        }
    }
}

async fn run(arguments: &[&str]) -> Result<(), Error> {
    let count = |text| parse(text).map(NonZero::<u64>::get);
    let seconds = |text| Duration::try_from_secs_f64(parse(text)?).map_err(|_| Error::Usage);
    match *arguments {
        ["fill", members, keys, value_bytes] => {
            let (keys, value_bytes) = (count(keys)?, count(value_bytes)? as usize);
            let client = Client::connect(leader(members).await?, Operation::Put, value_bytes);
            let failure = client.await?.visit(0..keys).await.first_failure;
            failure.map_or(Ok(()), |failure| Err(failure.into()))
        }
        [name @ ("put" | "get"), members, keys, value_bytes, in_flight, warm_up, duration] => {
            let operation = if name == "put" { Operation::Put } else { Operation::Get };
            let (keys, in_flight) = (count(keys)?, count(in_flight)? as usize);
            let (warm_up, duration) = (seconds(warm_up)?, seconds(duration)?);
            let value_bytes = count(value_bytes)? as usize;
            let mut client =
                Client::connect(leader(members).await?, operation, value_bytes).await?;
            client.load(keys, in_flight, warm_up).await;
            measure(&mut client, keys, in_flight, duration).await
        }
        ["flood", member, keys, value_bytes, per_second] => {
            let value_bytes = count(value_bytes)? as usize;
            let counts =
                flood::start(parse(member)?, count(keys)?, value_bytes, count(per_second)?);
            print_each_second(&counts).await
        }
        ["behave", member, value_bytes, duration] => {
            let value_bytes = count(value_bytes)? as usize;
            let tally = flood::behave(parse(member)?, value_bytes, seconds(duration)?).await?;
            println!(r#"{{"ok":{},"not_ok":{}}}"#, tally.latencies.len(), tally.not_ok);
            Ok(())
        }
        ["leader", members] => leader(members).await.map(|leader| println!("{leader}")),
        ["watch", members, watchers, puts] => {
            let (all, leader) = (addresses(members)?, leader(members).await?);
            let latencies = watch::latencies(&all, leader, count(watchers)?, count(puts)?).await?;
            println!("{{{}}}", percentiles(latencies));
            Ok(())
        }
        ["list", members, keys] => {
            let (leader, started) = (leader(members).await?, Instant::now());
            match load::list(leader).await? {
                listed if listed == count(keys)? => {
                    println!(r#"{{"time_us":{}}}"#, started.elapsed().as_micros());
                    Ok(())
                }
                listed => Err(Error::Failed(format!("the list has {listed} keys, not {keys}"))),
            }
        }
        ["serves", member, keys, value_bytes] => {
            let (last, value_bytes) = (count(keys)? - 1, count(value_bytes)? as usize);
            let started = Instant::now();
            loop {
                // A call that was sent before the election may get no reply.
                let served = load::serves(parse(member)?, last, value_bytes);
                match tokio::time::timeout(Duration::from_millis(200), served).await {
                    Ok(Ok(())) => return Ok(()),
                    _ if started.elapsed() > START_TIMEOUT => {
                        return Err(Error::Failed(format!(
                            "{member} does not serve; read its log"
                        )));
                    }
                    _ => tokio::time::sleep(Duration::from_millis(10)).await,
                }
            }
        }
        ["clear", member] => {
            Ok(load::clear(parse(member)?).await.map(|deleted| println!("{deleted}"))?)
        }
        ["quiet", member, streams, each] => {
            hold(watch::quiet(parse(member)?, count(streams)?, count(each)?).await?).await
        }
        ["stuck", member, streams] => {
            hold(watch::stuck(parse(member)?, count(streams)?).await?).await
        }
        _ => Err(Error::Usage),
    }
}

/// Prints lines of JSON until the program is ended.
async fn print_each_second(counts: &flood::Counts) -> ! {
    let started = Instant::now();
    loop {
        tokio::time::sleep(Duration::from_secs(1)).await;
        let time_s = started.elapsed().as_secs_f64();
        let sent = counts.sent.load(Relaxed);
        let ok = counts.ok.load(Relaxed);
        println!(r#"{{"time_s":{time_s:.3},"sent":{sent},"ok":{ok}}}"#);
    }
}

/// Keeps streams open until the program is ended.
async fn hold(streams: Vec<grpc::Stream>) -> Result<(), Error> {
    println!("{} streams are open", streams.len());
    std::future::pending().await
}

fn addresses(members: &str) -> Result<Vec<SocketAddr>, Error> {
    members.split(',').map(parse).collect()
}

/// Returns two fields of a JSON object. Panics without a latency.
fn percentiles(mut latencies: Vec<Duration>) -> String {
    latencies.sort_unstable();
    let [p50, p99] =
        [50, 99].map(|percent| latencies[(latencies.len() - 1) * percent / 100].as_micros());
    format!(r#""p50_us":{p50},"p99_us":{p99}"#)
}

fn parse<T: FromStr>(text: &str) -> Result<T, Error> {
    text.parse().map_err(|_| Error::Usage)
}

/// Waits until all `members` reply and one of them leads, and returns that one.
async fn leader(members: &str) -> Result<SocketAddr, Error> {
    let members = addresses(members)?;
    if let [only] = members[..] {
        return Ok(only);
    }
    let started = Instant::now();
    loop {
        let mut found = Err("no member leads".to_string());
        for &member in &members {
            match load::leads(member).await {
                Ok(true) => found = Ok(member),
                Ok(false) => {}
                Err(failure) => {
                    found = Err(format!("{member}: {failure}"));
                    break;
                }
            }
        }
        if found.is_ok() || started.elapsed() > ELECTION_TIMEOUT {
            return found.map_err(|why| Error::Failed(format!("{why}; check that etcd runs")));
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

/// Prints one JSON object. Only operations that succeeded count for the rate and the latencies.
async fn measure(
    client: &mut Client,
    keys: u64,
    in_flight: usize,
    time: Duration,
) -> Result<(), Error> {
    let started = Instant::now();
    let tally = client.load(keys, in_flight, time).await;
    let (ok, not_ok) = (tally.latencies.len(), tally.not_ok);
    let per_second = ok as f64 / started.elapsed().as_secs_f64();
    if let Some(failure) = tally.first_failure {
        eprintln!("etcd-load: operations that failed: {not_ok}; one of them: {failure}");
    }
    if ok == 0 {
        return Err(Error::Failed("no operation succeeded".into()));
    }
    let (longest_us, percentiles) =
        (tally.latencies.iter().max().map_or(0, Duration::as_micros), percentiles(tally.latencies));
    println!(
        r#"{{"ok":{ok},"not_ok":{not_ok},"per_second":{per_second:.1},{percentiles},"max_us":{longest_us}}}"#
    );
    Ok(())
}
