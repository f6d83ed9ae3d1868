//! A closed loop of puts or linearizable gets, with the keys and values of `checker bench`.
//! The numbers of the fields are those of etcd's `rpc.proto` and `kv.proto`.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::grpc::{Failure, Field, Method, field};

/// The number of writes in flight while each key gets its first value.
const FILLING: u64 = 256;

/// etcd reads and writes each connection in one goroutine, which should not limit it.
const CONNECTIONS: usize = 4;

#[derive(Clone, Copy, PartialEq)]
pub enum Operation {
    Put,
    Get,
}

/// The operations that ended.
#[derive(Default)]
pub struct Tally {
    /// One for each operation that succeeded.
    pub latencies: Vec<Duration>,
    pub not_ok: u64,
    pub first_failure: Option<Failure>,
}

/// Sends one kind of operation. Clones share the connections.
#[derive(Clone)]
pub struct Client {
    connections: Vec<Method>,
    operation: Operation,
    value: Arc<[u8]>,
}

impl Client {
    /// Puts write a fixed value of `value_bytes`; gets fail unless they find it.
    pub async fn connect(
        server: SocketAddr,
        operation: Operation,
        value_bytes: usize,
    ) -> Result<Client, Failure> {
        let path = match operation {
            Operation::Put => "/etcdserverpb.KV/Put",
            Operation::Get => "/etcdserverpb.KV/Range",
        };
        let mut random = fastrand::Rng::with_seed(0);
        let value = (0..value_bytes).map(|_| random.alphanumeric() as u8).collect();
        let mut connections = Vec::new();
        for _ in 0..CONNECTIONS {
            connections.push(Method::connect(server, path).await?);
        }
        Ok(Client { connections, operation, value })
    }

    /// Sends the operation once for each key.
    pub async fn visit_all(&self, keys: u64) -> Tally {
        let share = |first| (first..keys).step_by(FILLING as usize);
        self.run((0..FILLING).map(share)).await
    }

    /// Keeps `in_flight` operations on random keys pending for `time`, and waits for the last ones.
    pub async fn load(&self, keys: u64, in_flight: u64, time: Duration) -> Tally {
        let end = Instant::now() + time;
        let draw = |_| {
            let mut random = fastrand::Rng::new();
            std::iter::from_fn(move || (Instant::now() < end).then(|| random.u64(..keys)))
        };
        self.run((0..in_flight).map(draw)).await
    }

    /// Runs all sequences of keys at the same time, each with one operation in flight.
    async fn run<S>(&self, sequences: impl Iterator<Item = S>) -> Tally
    where
        S: Iterator<Item = u64> + Send + 'static,
    {
        let tasks: Vec<_> = sequences
            .zip(self.connections.iter().cycle())
            .map(|(keys, method)| tokio::spawn(self.clone().send_all(method.clone(), keys)))
            .collect();
        let mut all = Tally::default();
        for task in tasks {
            let tally = task.await.expect("tasks do not panic");
            all.latencies.extend(tally.latencies);
            all.not_ok += tally.not_ok;
            all.first_failure = all.first_failure.or(tally.first_failure);
        }
        all
    }

    async fn send_all(self, mut method: Method, keys: impl Iterator<Item = u64>) -> Tally {
        let mut tally = Tally::default();
        for number in keys {
            let started = Instant::now();
            match self.send(&mut method, number).await {
                Ok(()) => tally.latencies.push(started.elapsed()),
                Err(failure) => {
                    tally.not_ok += 1;
                    tally.first_failure.get_or_insert(failure);
                    // On a closed connection, calls fail without letting other tasks run.
                    tokio::task::yield_now().await;
                }
            }
        }
        tally
    }

    async fn send(&self, method: &mut Method, number: u64) -> Result<(), Failure> {
        let key = format!("bench-{number:010}");
        if self.operation == Operation::Put {
            return method.call(&[(1, key.as_bytes()), (2, &self.value)]).await.map(drop);
        }
        let reply = method.call(&[(1, key.as_bytes())]).await?;
        // RangeResponse.kvs, KeyValue.value
        match field(&reply, &[2, 5]) {
            Some(Field::Bytes(value)) if *value == *self.value => Ok(()),
            _ => Err(Failure::Unexpected("a get did not find the value that was written")),
        }
    }
}

/// Deletes all keys of the load with one request, and returns their number.
pub async fn clear(server: SocketAddr) -> Result<u64, Failure> {
    let mut delete = Method::connect(server, "/etcdserverpb.KV/DeleteRange").await?;
    // DeleteRangeResponse.deleted
    match field(&delete.call(&[(1, b"bench-"), (2, b"bench.")]).await?, &[2]) {
        Some(Field::Integer(deleted)) => Ok(deleted),
        _ => Ok(0),
    }
}

/// Whether the member at `server` leads its cluster.
pub async fn leads(server: SocketAddr) -> Result<bool, Failure> {
    let mut status = Method::connect(server, "/etcdserverpb.Maintenance/Status").await?;
    let reply = status.call(&[]).await?;
    // StatusResponse.header, ResponseHeader.member_id; StatusResponse.leader
    let (member, leader) = (field(&reply, &[1, 2]), field(&reply, &[4]));
    Ok(leader.is_some() && member == leader)
}
