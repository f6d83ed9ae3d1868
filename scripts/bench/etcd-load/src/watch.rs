//! Watchers: how long their events take, and many that only cost memory.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use bytes::Bytes;

use crate::grpc::{Failure, Field, Method, PREFIX_BYTES, Stream, encode, field, fields};

const WATCH: &str = "/etcdserverpb.Watch/Watch";
const KEY: &[u8] = b"watched";
/// The pause after each put. All its events arrive within it.
const PAUSE: Duration = Duration::from_millis(50);
/// The window of HTTP/2 that clients have by default.
const WINDOW_BYTES: u32 = 65_535;

/// Returns the times from a put to its event, for each of `count` streams that watch one key. They are
/// spread over all members.
pub async fn latencies(
    members: &[SocketAddr],
    leader: SocketAddr,
    count: u64,
    puts: u64,
) -> Result<Vec<Duration>, Failure> {
    let (mut connections, mut watchers, start) = (Vec::new(), Vec::new(), Instant::now());
    for member in members {
        connections.push(Method::connect(*member, WATCH).await?);
    }
    for at in 0..count as usize {
        let mut stream = connections[at % members.len()].open(create(KEY, b"")).await?;
        created(&mut stream).await?;
        watchers.push(tokio::spawn(receive(stream, start, puts)));
    }
    let mut put = Method::connect(leader, "/etcdserverpb.KV/Put").await?;
    for _ in 0..puts {
        let sent_us = start.elapsed().as_micros() as u64;
        put.call(&[(1, KEY), (2, &sent_us.to_le_bytes())]).await?;
        tokio::time::sleep(PAUSE).await;
    }
    let mut all = Vec::new();
    for watcher in watchers {
        let ended = tokio::time::timeout(100 * PAUSE, watcher).await;
        all.extend(
            ended
                .map_err(|_| Failure::Unexpected("an event is missing"))?
                .expect("tasks do not panic")?,
        );
    }
    Ok(all)
}

/// Opens streams with `each` watches of a prefix that gets no writes.
pub async fn quiet(member: SocketAddr, streams: u64, each: u64) -> Result<Vec<Stream>, Failure> {
    let (mut connection, mut open) = (Method::connect(member, WATCH).await?, Vec::new());
    for stream in 0..streams {
        let of_prefix = |watch| {
            let [key, end] = ['/', '0'].map(|last| format!("/quiet/{stream}/{watch}{last}"));
            create(key.as_bytes(), end.as_bytes())
        };
        let mut stream = connection.open((0..each).flat_map(of_prefix).collect()).await?;
        for _ in 0..each {
            created(&mut stream).await?;
        }
        open.push(stream);
    }
    Ok(open)
}

/// Opens streams that watch all keys, and whose events are never read.
pub async fn stuck(member: SocketAddr, streams: u64) -> Result<Vec<Stream>, Failure> {
    let (mut connection, mut open) =
        (Method::with_window(member, WATCH, WINDOW_BYTES).await?, Vec::new());
    for _ in 0..streams {
        let mut stream = connection.open(create(b"\0", b"\0")).await?;
        created(&mut stream).await?;
        open.push(stream);
    }
    Ok(open)
}

async fn receive(mut stream: Stream, start: Instant, puts: u64) -> Result<Vec<Duration>, Failure> {
    let mut latencies = Vec::with_capacity(puts as usize);
    while latencies.len() < puts as usize {
        let reply = stream.reply().await?;
        // WatchResponse.events; Event.kv, KeyValue.value
        for event in fields(&reply, 11) {
            let Field::Bytes(event) = event else { continue };
            let Some(Field::Bytes(value)) = field(event, &[2, 5]) else { continue };
            let sent =
                value.first_chunk().ok_or(Failure::Unexpected("an event has another value"))?;
            latencies.push(start.elapsed() - Duration::from_micros(u64::from_le_bytes(*sent)));
        }
    }
    Ok(latencies)
}

/// WatchRequest.create_request, with key and range_end.
fn create(key: &[u8], end: &[u8]) -> Bytes {
    encode(&[(1, &encode(&[(1, key), (2, end)])[PREFIX_BYTES..])])
}

async fn created(stream: &mut Stream) -> Result<(), Failure> {
    let reply = stream.reply().await?;
    // WatchResponse.created and canceled
    match (field(&reply, &[3]), field(&reply, &[4])) {
        (Some(Field::Integer(1)), None) => Ok(()),
        _ => Err(Failure::Unexpected("a watch was refused")),
    }
}
