// The rules of snapshots, ranges, mirrors and sessions that the driver protocol cannot express.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import * as kvd from "kvd-client";
import * as support from "./support.js";
import { clientAt, eventually, runScript } from "./support.js";

let node: support.DevNode;

describe("a client", { timeout: 5 * support.PATIENCE }, () => {
  before(async () => (node = await support.startNode()));
  after(() => node.stop());

  test("releases a snapshot when its function throws, and only as its owner", async (t) => {
    const client = clientAt(t, node.address);
    let token: Buffer = Buffer.alloc(0);
    const failing = client.snapshot("released/", async (snapshot) => {
      token = snapshot.token;
      await client.openSnapshot(token).close();
      throw new Error(`${await snapshot.count()} keys`);
    });
    await assert.rejects(failing, /0 keys/);
    const isLost = (error: unknown) => (error as kvd.RefusedError).reason === "NOT_FOUND";
    const opened = client.openSnapshot(token, "released/");
    await eventually(() => opened.count().then(() => false, isLost));
  });

  test("never takes a wrong token or range for a plain scan", async (t) => {
    const client = clientAt(t, node.address);
    assert.throws(() => client.openSnapshot(Buffer.alloc(0)), RangeError);
    await assert.rejects(client.openSnapshot(Buffer.from("x")).count(), { reason: "BAD_REQUEST" });
    for (const ranges of [undefined, { prefx: "a" }]) {
      await assert.rejects(
        client.snapshot(ranges as never, () => 0),
        TypeError,
      );
    }
    await assert.rejects(
      client.snapshot([], () => 0),
      /no range/,
    );
  });

  test("gives a get what an earlier scan has read, and confirms a failure", async (t) => {
    const client = clientAt(t, node.address);
    const keys = ["agree/a", "agree/b", "agree/c"];
    for (const key of keys.slice(1)) await client.put(key, "old");
    const seen: string[] = [];
    const failing = client.transact(async (tx) => {
      await tx.scan({ prefix: "agree/", limit: 1 });
      if (seen.length === 0) for (const key of keys) await client.put(key, "new");
      seen.push((await tx.getMany(keys)).join());
      throw new Error("own");
    });
    await assert.rejects(failing, /own/);
    assert.deepEqual(seen, [",old,new", "new,new,new"]);
  });

  test("keeps the order of a deletePrefix that is not awaited and a later put", async (t) => {
    const client = clientAt(t, node.address);
    for (const key of ["order/a", "order/b"]) await client.put(key, "old");
    await client.transact((tx) => {
      void tx.deletePrefix("order/");
      tx.put("order/a", "new");
    });
    const entries = await support.collect(client.scan({ prefix: "order/" }));
    assert.deepEqual(
      entries.map(({ value }) => value.toString()),
      ["new"],
    );
  });

  test("keeps the process alive for a session, until it or the client is closed", async () => {
    for (const [closed, left] of [
      ["session", 0],
      ["client", 1],
    ] as const) {
      const script = `import { Client } from "kvd-client";
        const client = new Client();
        const session = client.session({ ttl: 600_000 });
        await session.put("alive/${closed}", "");
        setTimeout(async () => {
          await ${closed}.close();
          console.log(await new Client().count({ prefix: "alive/${closed}" }));
        }, 500).unref();`;
      assert.equal(await runScript(script, node.address), `${left}\n`);
    }
  });

  test("serves a steady stream of syncs, and ends a sync when its mirror closes", async (t) => {
    const client = clientAt(t, node.address);
    const mirror = await client.mirror("synced/");
    const writer = async (key: string) => {
      for (let round = 0; round < 5; round++) {
        await client.put(key, `${round}`);
        await mirror.sync();
        assert.equal(mirror.getText(key), `${round}`);
      }
    };
    await Promise.all(Array.from({ length: 20 }, (_, at) => writer(`synced/${at}`)));
    const waiting = mirror.sync();
    mirror.close();
    await assert.rejects(waiting, kvd.ClosedError);
  });

  test("has at most 1000 keys in a session, and none after its end", async (t) => {
    const client = clientAt(t, node.address);
    const session = client.session({ ttl: 600_000 });
    const puts = Array.from({ length: 1001 }, (_, at) => session.put(`many/${at}`, ""));
    const refused = (await Promise.allSettled(puts)).filter(({ status }) => status === "rejected");
    assert.equal(refused.length, 1);
    await Promise.all([session.close(), session.close()]);
    assert.equal(await client.count({ prefix: "many/" }), 0);
    await assert.rejects(session.put("many/late", ""), kvd.ClosedError);
  });
});
