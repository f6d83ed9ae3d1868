// Uses a new store through the package etcd3. Usage: library.js URL
const assert = require("node:assert/strict");
const { on, once } = require("node:events");
const { setTimeout: sleep } = require("node:timers/promises");
const { Etcd3, EtcdLockFailedError } = require("etcd3");

const etcd = new Etcd3({ hosts: process.argv[2] });

async function keysAndWatches() {
  const first = Number((await etcd.put("k/a").value("1")).header.revision);
  await etcd.put("k/b").value("2");
  assert.equal(await etcd.get("k/a").string(), "1");
  assert.equal(await etcd.get("missing").string(), null);
  assert.deepEqual(await etcd.getAll().prefix("k/").strings(), { "k/a": "1", "k/b": "2" });
  assert.deepEqual(await etcd.getAll().prefix("k/").sort("Key", "Descend").limit(1).keys(), ["k/b"]);
  assert.equal(await etcd.getAll().prefix("k/").count(), 2);

  const watcher = etcd.watch().prefix("k/").startRevision(String(first + 1)).watcher();
  const responses = on(watcher, "data");
  const swap = () =>
    etcd.if("k/a", "Value", "==", "1").then(etcd.put("k/a").value("3"), etcd.delete().key("k/b")).else(etcd.get("k/a")).commit();
  assert.equal((await swap()).succeeded, true);
  assert.equal(String((await swap()).responses[0].response_range.kvs[0].value), "3");
  const events = [];
  for await (const [response] of responses) {
    events.push(...response.events.map(({ type, kv }) => `${type} ${kv.key} ${kv.mod_revision - first}`));
    if (events.length >= 3) break;
  }
  assert.deepEqual(events, ["Put k/b 1", "Put k/a 2", "Delete k/b 2"]);
  await watcher.cancel();
}

async function softwareTransactions() {
  const increment = () => etcd.stm({ retries: 20 }).transact(async (txn) => txn.put("count").value((await txn.get("count").number()) + 1));
  await etcd.put("count").value(0);
  await Promise.all([1, 2, 3, 4, 5].map(increment));
  assert.equal(await etcd.get("count").number(), 5);
}

async function leases() {
  const lease = etcd.lease(3);
  await lease.put("leased").value("1");
  const watcher = await etcd.watch().key("leased").create();
  await sleep(5000);
  assert.equal(await etcd.get("leased").string(), "1");
  lease.release();
  await once(watcher, "delete");
  await watcher.cancel();
}

async function locks() {
  const held = await etcd.lock("lock").acquire();
  await assert.rejects(etcd.lock("lock").acquire(), EtcdLockFailedError);
  await held.release();
  assert.equal(await etcd.lock("lock").do(() => "free"), "free");
}

async function elections() {
  const election = etcd.election("election");
  const one = election.campaign("one");
  await one.wait();
  const two = election.campaign("two");
  let follows = false;
  const elected = two.wait().then(() => (follows = true));
  const observer = await election.observe();
  await sleep(500);
  assert.deepEqual([observer.leader(), follows], ["one", false]);
  const changed = once(observer, "change");
  await one.resign();
  await elected;
  assert.deepEqual(await changed, ["two"]);
  await observer.cancel();
  await two.resign();
}

async function main() {
  for (const check of [keysAndWatches, softwareTransactions, leases, locks, elections]) await check();
  etcd.close();
  console.log("etcd3 passed keys, ranges, transactions, watches, leases, locks and elections");
  process.exit(0);
}

// A promise that is never settled must not count as success.
process.exitCode = 1;
main();
