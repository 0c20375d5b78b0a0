// How long the snapshot of a scan lasts, and when the deletion of a prefix falls back to passes.
// The conformance suite checks which requests the calls make. Scans here ask for `atomic`, so that
// they mean the same at every feature level.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { Client, RefusedError } from "kvd-client";
import { Budget } from "../../../../client/node/dist/budget.js";
import { PrefixDeletion } from "../../../../client/node/dist/delete-prefix.js";
import type { Operation } from "../../../../client/node/dist/operations.js";
import * as support from "./support.js";
import { clientAt, runScript } from "./support.js";

const KEYS = 12;
const SIZE = 700 << 10;

/** Begins a script that sees the snapshot requests of its client, and renews them every 20 ms. */
const OBSERVED = `
  import { setTimeout as sleep } from "node:timers/promises";
  import { setFlagsFromString } from "node:v8";
  import { runInNewContext } from "node:vm";
  import { Client } from "kvd-client";
  import { Connection } from "../../../client/node/dist/connection.js";

  setFlagsFromString("--expose-gc");
  const [gc, setTimer] = [runInNewContext("gc"), setTimeout];
  globalThis.setTimeout = (call, time, ...rest) =>
    setTimer(call, time === 20_000 ? 20 : time, ...rest);
  const [seen, send] = [{ renew: new Set(), release: new Set() }, Connection.prototype.snapshot];
  let renewals = 0;
  Connection.prototype.snapshot = function (request, ...rest) {
    for (const name in seen) {
      if (request[name].length > 0) seen[name].add(request[name].toString("hex"));
    }
    renewals += Number(request.renew.length > 0);
    return send.call(this, request, ...rest);
  };
  async function until(holds) {
    while (!holds()) await sleep(10).then(() => gc());
  }
  const client = new Client();
  const range = { prefix: "{long}", atomic: true };`;

let node: support.DevNode;

async function fill(client: Client, prefix: string): Promise<void> {
  for (let at = 0; at < KEYS; at++) await client.put(`${prefix}${at}`, Buffer.alloc(SIZE));
}

describe("a snapshot", { timeout: 5 * support.PATIENCE }, () => {
  before(async () => {
    node = await support.startNode();
    const client = new Client({ endpoints: node.address, timeout: support.PATIENCE });
    await fill(client, "{long}");
    client.close();
  });
  after(() => node.stop());

  test("lets a long scan show the state of its start", async (t) => {
    const client = clientAt(t, node.address);
    await fill(client, "start/");
    const sizes = [];
    for await (const { value } of client.scan({ prefix: "start/", atomic: true, reverse: true })) {
      if (sizes.push(value.length) === 1) assert.equal(await client.deletePrefix("start/"), KEYS);
    }
    assert.deepEqual(sizes, Array(KEYS).fill(SIZE));
  });

  test("of a scan is renewed until its iterator is dropped, and then released", async () => {
    const script = `${OBSERVED}
      let entries = client.scan(range);
      await entries.next();
      await until(() => renewals >= 5);
      const [token] = seen.renew;
      console.log(seen.release.has(token));
      entries = undefined;
      await until(() => seen.release.has(token));`;
    assert.equal(await runScript(script, node.address), "false\n");
  });

  test("does not keep the process alive", async () => {
    const script = `import { Client } from "kvd-client";
      const client = new Client();
      globalThis.entries = client.scan({ prefix: "{long}", atomic: true });
      console.log(String((await entries.next()).value.key));
      void client.snapshot("{long}", () => new Promise((resolve) => (globalThis.end = resolve)));`;
    assert.equal(await runScript(script, node.address), "{long}0\n");
  });

  test("is neither renewed nor released after it is detached", async () => {
    const script = `${OBSERVED}
      await client.snapshot("{long}", async (snapshot) => {
        await until(() => renewals >= 2);
        snapshot.detach();
      });
      await client.snapshot("{long}", async ({ token }) => {
        await until(() => seen.renew.has(token.toString("hex")));
        seen.renew.clear();
        const before = renewals;
        await until(() => renewals >= before + 3);
        console.log(seen.renew.size, seen.release.size);
      });`;
    assert.equal(await runScript(script, node.address), "1 0\n");
  });
});

/** A prefix in which every scan finds a key, however often that is deleted. */
function busyPrefix(commit: () => object) {
  const seen = { commits: 0, passes: 0 };
  const page = { entries: [{ key: Buffer.of(1) }], count: 1n, next: Buffer.of(), stamp: "stamp" };
  const run = async ({ request }: Operation) => {
    await Promise.resolve();
    if (request.scan) return page;
    seen.commits++;
    return commit();
  };
  const runRound = (deletions: Operation[]) => {
    seen.passes += deletions.length; // Each pass finds the one key.
    return Promise.resolve(
      deletions.map(() => ({ status: "fulfilled", value: { written: true } })),
    );
  };
  const deletion = (timeout: number) => {
    const engine = { run, runRound, ring: () => undefined, budget: () => new Budget(timeout, []) };
    return new PrefixDeletion(engine as never, Buffer.of(1), {});
  };
  return { seen, deletion };
}

describe("the deletion of a prefix", () => {
  test("falls back to three passes after three conflicts, but only by default", async () => {
    const { seen, deletion } = busyPrefix(() => ({ written: false }));
    assert.equal(await deletion(support.PATIENCE).run(undefined), 3);
    assert.equal(await deletion(support.PATIENCE).run(false), 1);
    assert.deepEqual(seen, { commits: 3, passes: 4 });
    await assert.rejects(deletion(100).run(true), { reason: "OVERLOADED" });
    assert.equal(seen.passes, 4);
  });

  test("falls back after a refused commit, unless the passes would fail halfway", async () => {
    const refusedWith = (reason: string) =>
      busyPrefix(() => {
        throw new RefusedError("no", reason);
      }).deletion(support.PATIENCE);
    assert.equal(await refusedWith("DISK_FULL").run(undefined), 3);
    await assert.rejects(refusedWith("DISK_FULL").run(true), { reason: "DISK_FULL" });
    const reason = "PERMISSION_DENIED";
    await assert.rejects(refusedWith(reason).run(undefined), { reason });
  });
});
