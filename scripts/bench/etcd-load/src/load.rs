//! A closed loop of puts or linearizable gets, with the keys and values of `checker bench`.
//! The numbers of the fields are those of etcd's `rpc.proto` and `kv.proto`.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::grpc::{Failure, Field, Method, encode_with, field, fields};

/// The number of writes in flight while each key gets its first value.
const FILLING: u64 = 256;

/// The keys in a page of a list, as Kubernetes asks for them.
const PAGE_KEYS: u64 = 500;

/// etcd reads and writes each connection in one goroutine, which should not limit it.
pub const CONNECTIONS: usize = 4;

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
        let value = value(value_bytes);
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
        let key = key(number);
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

/// Reads all keys of the load in pages, at the revision of the first. Returns their number.
pub async fn list(server: SocketAddr) -> Result<u64, Failure> {
    let mut range = Method::connect(server, "/etcdserverpb.KV/Range").await?;
    let (mut from, mut revision, mut count) = (b"bench-".to_vec(), 0, 0);
    loop {
        let request = encode_with(&[(1, &from), (2, b"bench.")], &[(3, PAGE_KEYS), (4, revision)]);
        let reply = range.call_with(request).await?;
        // RangeResponse.header, ResponseHeader.revision; RangeResponse.kvs, KeyValue.key
        if let (0, Some(Field::Integer(first))) = (revision, field(&reply, &[1, 3])) {
            revision = first;
        }
        for pair in fields(&reply, 2) {
            let Field::Bytes(pair) = pair else { continue };
            match field(pair, &[1]) {
                Some(Field::Bytes(key)) if *key >= *from => from = [key, &[0]].concat(),
                _ => return Err(Failure::Unexpected("the keys of a list are not in order")),
            }
            count += 1;
        }
        // RangeResponse.more
        if field(&reply, &[3]).is_none() {
            return Ok(count);
        }
    }
}

pub fn key(number: u64) -> String {
    format!("bench-{number:010}")
}

/// Returns the value of all puts of this size.
pub fn value(size_bytes: usize) -> Arc<[u8]> {
    let mut random = fastrand::Rng::with_seed(0);
    (0..size_bytes).map(|_| random.alphanumeric() as u8).collect()
}

/// Whether a linearizable get of the key `number` finds its value.
pub async fn serves(server: SocketAddr, number: u64, value_bytes: usize) -> Result<(), Failure> {
    let client = Client::connect(server, Operation::Get, value_bytes).await?;
    client.send(&mut client.connections[0].clone(), number).await
}

/// Whether the member at `server` leads its cluster.
pub async fn leads(server: SocketAddr) -> Result<bool, Failure> {
    let mut status = Method::connect(server, "/etcdserverpb.Maintenance/Status").await?;
    let reply = status.call(&[]).await?;
    // StatusResponse.header, ResponseHeader.member_id; StatusResponse.leader
    let (member, leader) = (field(&reply, &[1, 2]), field(&reply, &[4]));
    Ok(leader.is_some() && member == leader)
}
