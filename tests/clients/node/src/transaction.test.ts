// The rules of transaction functions that the driver protocol cannot express.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import * as kvd from "kvd-client";
import { HotKeys } from "../../../../client/node/dist/reservation.js";
import * as support from "./support.js";
import { clientAt } from "./support.js";

let node: support.DevNode;

test("only the newest 1024 keys are hot, and for 10 s", (t) => {
  const hot = new HotKeys();
  const keys = Array.from({ length: 1025 }, (_, at) => Buffer.from(`${at}`));
  hot.add(keys);
  assert.deepEqual([hot.hasAny(keys.slice(0, 1)), hot.hasAny(keys.slice(0, 2))], [false, true]);
  const later = performance.now() + 10_000;
  t.mock.method(performance, "now", () => later);
  assert.equal(hot.hasAny(keys), false);
});

describe("a client", { timeout: 5 * support.PATIENCE }, () => {
  before(async () => (node = await support.startNode()));
  after(() => node.stop());

  test("writes nothing if a transaction function throws, or after it has returned", async (t) => {
    const client = clientAt(t, node.address);
    const failing = client.transact(async (tx) => {
      tx.put("thrown", "own");
      throw new Error(await tx.getText("thrown"));
    });
    await assert.rejects(failing, /^Error: own$/);
    const escaped = await client.transact((tx) => tx);
    assert.throws(() => {
      escaped.put("thrown", "late");
    }, /has returned/);
    assert.equal(await client.get("thrown"), undefined);
  });

  test("passes on a function's error although a key changes during every run", async (t) => {
    const client = clientAt(t, node.address);
    let runs = 0;
    const failing = client.transact(async (tx) => {
      await tx.get("busy/number");
      await client.put("busy/number", `${++runs}`);
      await tx.get("busy/stock");
      throw new Error("sold out");
    });
    await assert.rejects(failing, /^Error: sold out$/);
    assert.equal(runs, 2);
  });

  test("runs a function that only reads again if it saw two moments", async (t) => {
    const client = clientAt(t, node.address);
    const seen = await client.transact(async (tx) => {
      const first = await tx.getText("torn/a");
      if (!first) await Promise.all([client.put("torn/a", "new"), client.put("torn/b", "new")]);
      return [first, await tx.getText("torn/b")];
    });
    assert.deepEqual(seen, ["new", "new"]);
  });

  test("runs a function again whose commit is refused after torn reads", async (t) => {
    const client = clientAt(t, node.address);
    await client.transact(async (tx) => {
      const first = await tx.getText("big/a");
      if (!first) await Promise.all([client.put("big/a", "new"), client.put("big/b", "new")]);
      const size = first === (await tx.getText("big/b")) ? 1 : 2 ** 20;
      for (const key of ["big/c", "big/d"]) tx.put(key, "x".repeat(size));
    });
    assert.equal(await client.getText("big/c"), "x");
  });

  test("refuses a transaction whose function has thrown", async (t) => {
    let escaped: kvd.Transaction | undefined;
    const failing = clientAt(t, node.address).transact((tx) => {
      escaped = tx;
      throw new Error("own");
    });
    await assert.rejects(failing, /own/);
    assert.throws(() => escaped?.put("thrown", "late"), /has returned/);
    assert.throws(() => escaped?.discard(), /has returned/);
  });

  test("gives the error of a function as the cause if its reads cannot be confirmed", async (t) => {
    const cause = new Error("own");
    const failing = clientAt(t, node.address).transact(async (tx) => {
      await Promise.all([tx.get("a"), tx.get("b")]);
      const afterDeadline = performance.now() + support.PATIENCE;
      t.mock.method(performance, "now", () => afterDeadline);
      throw cause;
    });
    await assert.rejects(failing, { name: "TimeoutError", cause });
  });

  test("joins increments with the other writes and reads of their run", async (t) => {
    const client = clientAt(t, node.address);
    const keys = ["sum/stored", "sum/put", "sum/deleted", "sum/replaced"];
    await Promise.all(keys.map((key) => client.put(key, "100")));
    const seen = await client.transact((tx) => {
      tx.put("sum/put", "-010", { ttl: 600_000 });
      tx.delete("sum/deleted");
      for (const key of [...keys, ...keys]) tx.increment(key, 2);
      tx.put("sum/replaced", "text");
      assert.throws(() => {
        tx.increment("sum/replaced");
      }, /not a decimal/);
      assert.throws(() => {
        tx.increment("sum/stored", 2n ** 63n - 1n);
      }, /64 bits/);
      return tx.getMany(keys);
    });
    const stored = await client.read(keys);
    assert.deepEqual(seen.map(String), ["104", "-6", "4", "text"]);
    assert.deepEqual(
      stored.map((entry) => entry?.value),
      seen,
    );
    assert.ok(stored[1]?.expiresAt);
  });

  test("runs a function again whose keys are too large for one read", async (t) => {
    const client = clientAt(t, node.address);
    const keys = ["a", "b", "c", "d", "e"].map((name) => `large/${name}`);
    for (const key of keys) await client.put(key, Buffer.alloc(900_000));
    await client.transact(async (tx) => {
      for (const key of keys) await tx.get(key);
      if (!(await tx.get("large/flag"))) await client.put("large/flag", "other");
      tx.put("large/flag", "own");
    });
    assert.equal(await client.getText("large/flag"), "own");
  });

  test("requires a lock also in a run that writes nothing", async (t) => {
    const client = clientAt(t, node.address);
    const lock = await client.lock("required", { ttl: 600_000 });
    const look = (tx: kvd.Transaction) => {
      tx.require(lock);
    };
    await client.transact(look);
    await client.put("required", "another");
    await assert.rejects(client.transact(look), kvd.LockLostError);
  });

  test("takes the renewal of a required lock that was read for no conflict", async (t) => {
    const client = clientAt(t, node.address);
    const lock = await client.lock("renewed", { ttl: 600_000 });
    let runs = 0;
    await client.transact(async (tx) => {
      tx.require(lock);
      tx.put("renewed/by", (await tx.get("renewed")) ?? "");
      if (++runs === 1) await client.touch("renewed", { ttl: 600_000 });
    });
    assert.equal(runs, 1);
  });

  test("fails a function that has read another holder of a lock that it requires", async (t) => {
    const client = clientAt(t, node.address);
    const lock = await client.lock("taken", { ttl: 600_000 });
    await client.put("taken", "another", { ttl: 600_000 });
    const failing = client.transact(async (tx) => {
      tx.require(lock);
      tx.put("taken/by", (await tx.get("taken")) ?? "");
    });
    await assert.rejects(failing, kvd.LockLostError);
  });

  test("confirms the reads of keys that expire by their values", async (t) => {
    const client = clientAt(t, node.address);
    const ttl = 600_000;
    const runsWith = async (change: () => Promise<unknown>) => {
      await client.put("member", "old", { ttl });
      let runs = 0;
      await client.transact(async (tx) => {
        await tx.get("member");
        await tx.get("member/plan");
        if (++runs === 1) await change();
      });
      return runs;
    };
    assert.equal(await runsWith(() => client.touch("member", { ttl })), 1);
    assert.equal(await runsWith(() => client.put("member", "new", { ttl })), 2);
    assert.equal(await runsWith(() => client.delete("member")), 2);
    assert.equal(await runsWith(() => client.put("member/plan", "new")), 2);
  });

  test("compares versions where the commit has no room for values", async (t) => {
    const client = clientAt(t, node.address);
    const keys = Array.from({ length: 100 }, (_, at) => `{room}${at}`);
    const value = Buffer.alloc(4096);
    await client.batch(keys.map((key) => ({ action: "put", key, value, ttl: 600_000 })));
    await client.transact(async (tx) => {
      await tx.getMany(keys);
      for (const name of "abcd") tx.put(`{room}${name}`, Buffer.alloc(1_000_000));
    });
    assert.equal(await client.count({ prefix: "{room}" }), 104);
  });

  test("settles with the result of the function, also that of a closed client", async (t) => {
    const relay = await support.startRelay(t, node.address);
    const client = clientAt(t, relay.address);
    const call = client.transact(async (tx) => {
      tx.put("settled", `${(await tx.getText("settled")) ?? ""}*`);
      relay.fallSilent();
      setImmediate(() => {
        client.close();
      });
      return 7;
    });
    const error = await call.catch((thrown: unknown) => thrown);
    assert.ok(error instanceof kvd.OutcomeUnknownError);
    assert.deepEqual(await clientAt(t, node.address).settle(error), { committed: true, result: 7 });
  });
});
