//! A closed loop of puts or linearizable gets, with the keys and values of `checker bench`.
//! The numbers of the fields are those of etcd's `rpc.proto` and `kv.proto`.

use std::net::SocketAddr;
use std::ops::Range;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;

use crate::grpc::{Failure, Field, Method, encode, encode_with, field, fields};
use crate::pipeline::{Ended, Pipeline};

/// The number of writes in flight while each key gets its first value.
const FILLING: usize = 256;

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

/// Sends one kind of operation.
pub struct Client {
    connections: Vec<Pipeline>,
    work: Work,
}

/// Puts write a fixed value; gets fail unless they find it.
#[derive(Clone)]
struct Work {
    operation: Operation,
    value: Arc<[u8]>,
}

impl Tally {
    fn fail(&mut self, count: usize, failure: Failure) {
        self.not_ok += count as u64;
        self.first_failure.get_or_insert(failure);
    }
}

impl Client {
    pub async fn connect(
        server: SocketAddr,
        operation: Operation,
        value_bytes: usize,
    ) -> Result<Client, Failure> {
        let path = match operation {
            Operation::Put => "/etcdserverpb.KV/Put",
            Operation::Get => "/etcdserverpb.KV/Range",
        };
        let mut connections = Vec::new();
        for _ in 0..CONNECTIONS {
            connections.push(Pipeline::connect(server, path).await?);
        }
        Ok(Client { connections, work: Work { operation, value: value(value_bytes) } })
    }

    /// Sends the operation once for each of these keys.
    pub async fn visit(&mut self, keys: Range<u64>) -> Tally {
        self.run(FILLING, |at| keys.clone().skip(at).step_by(CONNECTIONS)).await
    }

    /// Keeps `in_flight` operations on random keys pending for `time`, and waits for the last ones.
    pub async fn load(&mut self, keys: u64, in_flight: usize, time: Duration) -> Tally {
        let end = Instant::now() + time;
        let draw = |_| {
            let mut random = fastrand::Rng::new();
            std::iter::from_fn(move || (Instant::now() < end).then(|| random.u64(..keys)))
        };
        self.run(in_flight, draw).await
    }

    /// `keys_of`: the keys for the connection at a position.
    async fn run<K>(&mut self, in_flight: usize, keys_of: impl Fn(usize) -> K) -> Tally
    where
        K: Iterator<Item = u64> + Send + 'static,
    {
        let mut tasks = Vec::new();
        for (at, connection) in self.connections.drain(..).enumerate() {
            let share = (at..in_flight).step_by(CONNECTIONS).count();
            tasks.push(tokio::spawn(self.work.clone().send_all(connection, share, keys_of(at))));
        }
        let mut all = Tally::default();
        for task in tasks {
            let (connection, tally) = task.await.expect("tasks do not panic");
            self.connections.push(connection);
            all.latencies.extend(tally.latencies);
            if let Some(failure) = tally.first_failure {
                all.fail(tally.not_ok as usize, failure);
            }
        }
        all
    }
}

impl Work {
    async fn send_all(
        self,
        mut connection: Pipeline,
        in_flight: usize,
        mut keys: impl Iterator<Item = u64>,
    ) -> (Pipeline, Tally) {
        let (mut tally, mut ended) = (Tally::default(), Vec::new());
        loop {
            for number in keys.by_ref().take(in_flight.saturating_sub(connection.in_flight())) {
                connection.start(self.request(number));
            }
            if connection.in_flight() == 0 {
                return (connection, tally);
            }

            let result = connection.exchange(&mut ended).await;
            for Ended { started, reply } in ended.drain(..) {
                match reply.and_then(|reply| self.check(&reply)) {
                    Ok(()) => tally.latencies.push(started.elapsed()),
                    Err(failure) => tally.fail(1, failure),
                }
            }
            if let Err(failure) = result {
                tally.fail(connection.in_flight(), failure);
                return (connection, tally);
            }
        }
    }

    fn request(&self, number: u64) -> Bytes {
        match self.operation {
            Operation::Put => encode(&[(1, key(number).as_bytes()), (2, &self.value)]),
            Operation::Get => encode(&[(1, key(number).as_bytes())]),
        }
    }

    fn check(&self, reply: &[u8]) -> Result<(), Failure> {
        // RangeResponse.kvs, KeyValue.value
        if self.operation == Operation::Get
            && field(reply, &[2, 5]) != Some(Field::Bytes(&self.value))
        {
            return Err(Failure::Unexpected("a get did not find the value that was written"));
        }
        Ok(())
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
    let mut client = Client::connect(server, Operation::Get, value_bytes).await?;
    client.visit(number..number + 1).await.first_failure.map_or(Ok(()), Err)
}

/// Whether the member at `server` leads its cluster.
pub async fn leads(server: SocketAddr) -> Result<bool, Failure> {
    let mut status = Method::connect(server, "/etcdserverpb.Maintenance/Status").await?;
    let reply = status.call(&[]).await?;
    // StatusResponse.header, ResponseHeader.member_id; StatusResponse.leader
    let (member, leader) = (field(&reply, &[1, 2]), field(&reply, &[4]));
    Ok(leader.is_some() && member == leader)
}
