//! The two clients of an overload: one starts puts at a fixed rate, and one behaves.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::{Duration, Instant};

use bytes::Bytes;
use tokio::time::sleep;

use crate::grpc::{Failure, Method, encode};
use crate::load::{CONNECTIONS, Tally, key, value};

const PUT: &str = "/etcdserverpb.KV/Put";
/// Puts that flow control holds back for longer are skipped. In a queue of ours, all would miss their deadlines,
/// whatever the server does.
const BACKLOG_MAX: Duration = Duration::from_millis(100);
/// The pause of the client that behaves, and that before a new connection.
const PAUSE: Duration = Duration::from_millis(100);

/// The puts of a flood so far.
#[derive(Default)]
pub struct Counts {
    pub sent: AtomicU64,
    pub ok: AtomicU64,
}

/// Starts `per_second` puts in each second, without waiting for replies, until the program ends.
pub fn start(server: SocketAddr, keys: u64, value_bytes: usize, per_second: u64) -> Arc<Counts> {
    let value = value(value_bytes);
    let put = |number| encode(&[(1, key(number).as_bytes()), (2, &value)]);
    let flood = Flood {
        server,
        puts: (0..keys).map(put).collect(),
        interval: Duration::from_secs_f64(CONNECTIONS as f64 / per_second as f64),
        counts: Arc::default(),
    };
    for _ in 0..CONNECTIONS {
        tokio::spawn(flood.clone().run());
    }
    flood.counts
}

/// Sends one put at a time, with pauses, and repeats none.
pub async fn behave(
    server: SocketAddr,
    value_bytes: usize,
    time: Duration,
) -> Result<Tally, Failure> {
    let end = Instant::now() + time;
    let put = encode(&[(1, b"behaves"), (2, &value(value_bytes))]);
    let mut method = Method::connect(server, PUT).await?;
    let mut tally = Tally::default();
    while Instant::now() < end {
        let started = Instant::now();
        match method.call_with(put.clone()).await {
            Ok(_) => tally.latencies.push(started.elapsed()),
            Err(_) => tally.not_ok += 1,
        }
        sleep(PAUSE).await;
    }
    Ok(tally)
}

/// The share of one connection.
#[derive(Clone)]
struct Flood {
    server: SocketAddr,
    puts: Vec<Bytes>,
    interval: Duration,
    counts: Arc<Counts>,
}

impl Flood {
    async fn run(self) {
        loop {
            if let Ok(method) = Method::connect(self.server, PUT).await {
                self.send_until_closed(method).await;
            }
            sleep(PAUSE).await;
        }
    }

    async fn send_until_closed(&self, mut method: Method) {
        let mut due = Instant::now();
        for put in self.puts.iter().cycle() {
            let now = Instant::now();
            due = (due + self.interval).max(now - BACKLOG_MAX);
            if due > now {
                sleep(due - now).await;
            }

            let Ok(reply) = method.start(put.clone()).await else { return };
            self.counts.sent.fetch_add(1, Relaxed);
            let counts = Arc::clone(&self.counts);
            tokio::spawn(async move {
                if reply.await.is_ok() {
                    counts.ok.fetch_add(1, Relaxed);
                }
            });
        }
    }
}
