// Values and calls that would lose a write without an error.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { setTimeout } from "node:timers/promises";
import type * as kvd from "kvd-client";
import * as support from "./support.js";
import { clientAt, collect } from "./support.js";

let node: support.DevNode;

type Read = (client: kvd.Client, options: kvd.ReadOptions) => Promise<unknown>;

const READS: Record<string, Read> = {
  get: (client, options) => client.get("k", options),
  getText: (client, options) => client.getText("k", options),
  getEntry: (client, options) => client.getEntry("k", options),
  exists: (client, options) => client.exists("k", options),
  getMany: (client, options) => client.getMany(["k"], options),
  read: (client) => client.read(["k"]),
  scan: (client, options) => collect(client.scan(options)),
  keys: (client, options) => collect(client.keys(options)),
  scanPage: (client, options) => client.scanPage({ ...options, limit: 1 }),
  count: (client, options) => client.count({ ...options, prefix: "k" }),
  lockHolder: (client, options) => client.lockHolder("k", options),
  events: (client) => collect(client.events("{k}")),
};

describe("a client", { timeout: 5 * support.PATIENCE }, () => {
  before(async () => (node = await support.startNode()));
  after(() => node.stop());

  test("fails a function that reads through it, also if it awaits the read later", async (t) => {
    const client = clientAt(t, node.address);
    for (const [call, read] of Object.entries(READS)) {
      const error = new RegExp(`^TypeError: client.${call} is called.*use tx\\.`);
      await assert.rejects(
        client.transact(() => read(client, {})),
        error,
      );
      const later = client.transact(async (tx) => {
        const reading = read(client, {});
        await setTimeout(1);
        await reading;
        tx.put("lost", "v");
      });
      await assert.rejects(later, error);
    }
    assert.equal(await client.get("lost"), undefined);
  });

  test("lets stale and unchecked reads pass, without a conflict", async (t) => {
    const client = clientAt(t, node.address);
    for (const [call, read] of Object.entries(READS)) {
      await client.transact((tx) => tx.unchecked(() => read(client, {})));
      if (call !== "read" && call !== "events")
        await client.transact(() => read(client, { stale: true }));
    }
    await client.transact(async (tx) => {
      await tx.unchecked(() => client.get("k"));
      await client.increment("k");
      tx.put("done", "");
    });
    assert.equal(await client.getText("k"), "1");
  });

  test("lets other callers, timers, locks and other clients read meanwhile", async (t) => {
    const [client, other] = [clientAt(t, node.address), clientAt(t, node.address)];
    await client.put("seen", "v");
    await client.lock("held");
    const running = client.transact(() =>
      Promise.all([
        other.getText("seen"),
        setTimeout(1).then(() => client.getText("seen")),
        assert.rejects(client.lock("held", { wait: 200 }), { name: "LockHeldError" }),
      ]),
    );
    assert.equal(await client.getText("seen"), "v");
    assert.deepEqual(await running, ["v", "v", undefined]);
  });

  test("refuses a condition that is undefined", async (t) => {
    const client = clientAt(t, node.address);
    for (const name of ["ifVersion", "ifValue", "ifExists"]) {
      const empty = { [name]: undefined };
      const items: kvd.Item[] = [
        { action: "put", key: "empty", value: "v", ...empty },
        ...(["delete", "increment", "touch", "check"] as const).map((action) => ({
          action,
          key: "empty",
          ...empty,
        })),
      ];
      const writes = [
        () => client.put("empty", "v", empty),
        () => client.delete("empty", empty),
        () => client.increment("empty", 1, empty),
        () => client.touch("empty", empty),
        ...items.flatMap((item) => [() => client.batch([item]), () => client.transact([item])]),
      ];
      for (const write of writes) {
        await assert.rejects(
          write,
          new RegExp(`^TypeError: the condition ${name} .* is undefined`),
        );
      }
    }
    await assert.rejects(client.touch("empty", { ifEnd: undefined }), /ifEnd .* is undefined/);
    assert.equal(await client.get("empty"), undefined);
  });

  test("refuses a function that returns before its body runs", async (t) => {
    const client = clientAt(t, node.address);
    function* plain() {
      yield 1;
    }
    async function* asynchronous() {
      yield await client.put("never", "v");
    }
    for (const body of [plain, asynchronous, () => plain()] as (() => unknown)[]) {
      const writing = (tx: kvd.Transaction) => {
        tx.put("never", "v");
        return body();
      };
      await assert.rejects(client.transact(body), /^TypeError.*generator/);
      await assert.rejects(client.transact(writing), /^TypeError.*generator/);
    }
    await assert.rejects(client.withLock("lock", plain), /^TypeError.*generator/);
    await assert.rejects(client.snapshot("never", plain), /^TypeError.*generator/);
    await assert.rejects(client.mirror("never", { onChange: plain }), /onChange is a generator/);
    assert.equal(await client.get("never"), undefined);
  });

  test("lets a function return a generator over what it has read", async (t) => {
    const client = clientAt(t, node.address);
    function* each(values: unknown[]) {
      yield* values;
    }
    const values = await client.transact(async (tx) => each(await tx.getMany(["absent"])));
    assert.deepEqual([...values], [undefined]);
  });
});
