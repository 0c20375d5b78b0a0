// The rules of locks that the driver protocol cannot express.

import assert from "node:assert/strict";
import { once } from "node:events";
import os from "node:os";
import { after, before, describe, test } from "node:test";
import * as kvd from "kvd-client";
import { LockQueue } from "../../../../client/node/dist/lock-queue.js";
import { Pipeline } from "../../../../client/node/dist/pipeline.js";
import * as support from "./support.js";
import { clientAt, eventually, startRelay } from "./support.js";

let node: support.DevNode;

function block(milliseconds: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, milliseconds);
}

test("a queue gives way to other clients after four holders and a second", (t) => {
  const clock = t.mock.method(performance, "now", () => 0);
  const queue = new LockQueue(() => undefined);
  for (let holders = 0; holders < 4; holders++) queue.hold()();
  assert.equal(queue.isStreakTooLong, false);
  clock.mock.mockImplementation(() => 1000);
  assert.equal(queue.isStreakTooLong, true);
  queue.endStreak();
  assert.equal(queue.isStreakTooLong, false);
});

describe("a client", { timeout: 5 * support.PATIENCE }, () => {
  before(async () => (node = await support.startNode()));
  after(() => node.stop());

  test("loses a lock while the event loop is blocked, and withLock says so", async (t) => {
    let held;
    const work = (lock: kvd.Lock) => {
      block(lock.timeLeft + 1);
      held = lock.held;
    };
    const locked = clientAt(t, node.address).withLock("blocked", work, { ttl: 2000 });
    await assert.rejects(locked, kvd.LockLostError);
    assert.equal(held, false);
  });

  // Each try stayed in memory for as long as the same client held the lock.
  test("keeps nothing of a failed try for a lock that it holds", async () => {
    const source = `
      import { setTimeout as sleep } from "node:timers/promises";
      import { setFlagsFromString } from "node:v8";
      import { runInNewContext } from "node:vm";
      import { Client } from "kvd-client";
      const client = new Client();
      const lock = await client.lock("tried", { ttl: 600_000 });
      const tries = [];
      while (tries.length < 10) {
        const { signal } = new AbortController();
        tries.push(new WeakRef(signal));
        await client.lock("tried", { wait: 0, signal }).catch(() => undefined);
      }
      await sleep(0);
      setFlagsFromString("--expose-gc");
      runInNewContext("gc")();
      console.log(tries.filter((signal) => signal.deref()).length);
      await lock.release();`;
    const kept = Number(await support.runScript(source, node.address));
    assert.ok(kept < 5, `${kept} of 10 tries are kept`);
  });

  test("counts all of a suspend against a lock", async (t) => {
    const uptime = t.mock.method(os, "uptime", () => 100.25);
    const lock = await clientAt(t, node.address).lock("suspended", { ttl: 600_000 });
    uptime.mock.mockImplementation(() => 640.5);
    assert.equal(lock.held, false);
  });

  test("lets withLock report a loss that only the release finds", async (t) => {
    const client = clientAt(t, node.address);
    const locked = client.withLock("taken", () => client.put("taken", "v"), { ttl: 600_000 });
    await assert.rejects(locked, kvd.LockLostError);
    assert.equal(await client.withLock("early", (lock) => lock.release()), true);
  });

  test("frees a lock whose put was applied when the wait was aborted", async (t) => {
    const relay = await startRelay(t, node.address);
    const [client, referee] = [clientAt(t, relay.address), clientAt(t, node.address)];
    const stop = new AbortController();
    await client.put("aborted/warm", "v");
    relay.holdAnswers(true);
    const locked = client.lock("aborted", { ttl: 600_000, signal: stop.signal });
    await eventually(() => referee.exists("aborted"));
    stop.abort();
    await assert.rejects(locked, DOMException);
    relay.holdAnswers(false);
    await eventually(async () => !(await referee.exists("aborted")));
  });

  test("releases a lock when the function throws, and lets a signal end the wait", async (t) => {
    const client = clientAt(t, node.address);
    const work = async () => {
      const signal = AbortSignal.timeout(100);
      await Promise.all([once(signal, "abort"), client.lock("failing", { signal })]);
    };
    await assert.rejects(client.withLock("failing", work), DOMException);
    assert.equal(await client.exists("failing"), false);
  });

  test("serves the waiters for a lock in order, also if some give up", async (t) => {
    const [client, order] = [clientAt(t, node.address), [] as number[]];
    const holder = await client.lock("ordered");
    const calls = [20, Infinity, 0, Infinity, Infinity].map((wait, at) =>
      client.withLock("ordered", () => order.push(at), { wait }).catch((error: unknown) => error),
    );
    for (const at of [0, 2]) assert.ok((await calls[at]) instanceof kvd.LockHeldError);
    await holder.release();
    await Promise.all(calls);
    assert.deepEqual(order, [1, 3, 4]);
  });

  test("does not wait for its own holder of a lock whose key is gone", async (t) => {
    const client = clientAt(t, node.address);
    await client.lock("broken", { ttl: 6_000_000 });
    await Promise.all([client.lock("broken"), client.delete("broken")]);
  });

  test("lets another client have a lock that its own callers always want", async (t) => {
    const busy = clientAt(t, node.address);
    let [turns, isServed] = [0, false];
    const loops = Array.from({ length: 4 }, async () => {
      while (!isServed) await busy.withLock("wanted", () => turns++);
    });
    await eventually(() => turns > 0);
    await clientAt(t, node.address).withLock("wanted", () => (isServed = true));
    await Promise.all(loops);
  });

  test("takes and renews a lock while its other calls have all turns", async (t) => {
    const client = clientAt(t, node.address);
    await client.waitReady();
    const stuck = t.mock.method(Pipeline.prototype, "send", () => new Promise(() => undefined));
    for (let calls = 0; calls < 1000; calls++) void client.get("k");
    await eventually(() => stuck.mock.callCount() === 1000);
    stuck.mock.restore();
    const [lock, referee] = [await client.lock("urgent", { ttl: 3000 }), clientAt(t, node.address)];
    await eventually(async () => (await referee.getEntry("urgent"))?.version !== lock.token);
    assert.equal(await lock.release(), true);
  });
});
