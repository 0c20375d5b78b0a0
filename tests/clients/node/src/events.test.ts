// What the driver protocol cannot express of event logs: a follower's decisions, and its iterator.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import * as kvd from "kvd-client";
import { LogUpdates } from "../../../../client/node/dist/follow.js";
import * as support from "./support.js";
import { clientAt, collect, eventOf, runScript } from "./support.js";

const put = (key: string, value: string) => eventOf("put", key, { value: Buffer.from(value) });
const counter = (value: number | string) => put("{l}", `${value}`);
const event = (position: number) => put(`{l}/${`${position}`.padStart(20, "0")}`, `e${position}`);

/** Returns a function that says what a follower delivers of an update, and if it then reads. */
function followerFrom(start: bigint) {
  const updates = new LogUpdates(Buffer.from("{l}"), start);
  return (position: bigint, events: kvd.WatchEvent[], caughtUp = true) => {
    const update = { events, caughtUp, resume: Buffer.of(), asOf: undefined };
    const { values, needsRead } = updates.take(update, position);
    return [...values.map(String), ...(needsRead ? ["read"] : [])].join();
  };
}

test("a follower delivers the events of an update up to a gap or the counter", () => {
  const take = followerFrom(1n);
  assert.equal(take(1n, [counter(1)]), "");
  assert.equal(take(1n, [event(3), event(2), event(4), counter(3)]), "e2,e3");
  assert.equal(take(3n, [event(4), event(6), counter(6)]), "e4,read");
  assert.equal(take(9n, [event(7), counter(7)]), "");
  assert.equal(take(9n, [event(10)]), "");
});

test("a follower reads if its log may have lost events", () => {
  assert.equal(followerFrom(5n)(5n, [], false), "");
  assert.equal(followerFrom(0n)(0n, []), "");
  assert.equal(followerFrom(5n)(5n, []), "read");
  for (const sign of [
    counter(4),
    counter("x"),
    eventOf("deleted", "{l}"),
    eventOf("restart", ""),
  ]) {
    const take = followerFrom(5n);
    assert.equal(take(5n, [counter(5)]), "");
    assert.equal(take(5n, [sign]), "read");
  }
});

test("a follower delivers nothing of an update that casts doubt on the log", () => {
  assert.equal(followerFrom(5n)(5n, [eventOf("restart", ""), event(6), counter(6)]), "read");
  assert.equal(followerFrom(5n)(8n, [{ ...counter(7), catchingUp: true }]), "read");
});

let node: support.DevNode;

describe("a client", { timeout: 5 * support.PATIENCE }, () => {
  before(async () => (node = await support.startNode()));
  after(() => node.stop());

  test("ends a reader by its signal, in a page and while it waits", async (t) => {
    const client = clientAt(t, node.address);
    for (const value of ["a", "b"]) await client.append("{abort}", value);
    for (const [call, taken] of [
      ["events", 1],
      ["follow", 1],
      ["follow", 2],
    ] as const) {
      const stop = new AbortController();
      const events = client[call]("{abort}", { signal: stop.signal });
      for (let left: number = taken; left > 0; left--) await events.next();
      const next = taken === 2 ? events.next() : undefined;
      stop.abort(new Error("own"));
      await assert.rejects(next ?? events.next(), /own/);
    }
  });

  test("lets the process end when the loop of a follower is left", async () => {
    const script = `import { Client } from "kvd-client";
      const client = new Client();
      await client.append("{left}", "first");
      for await (const { position } of client.follow("{left}")) {
        if (position === 3n) break;
        setTimeout(() => client.append("{left}", "next"), 10);
      }
      console.log("left");`;
    assert.equal(await runScript(script, node.address), "left\n");
  });

  test("reports the outage of a follower that has yet to read, until it is closed", async (t) => {
    const client = clientAt(t, (await support.startRelay(t)).address);
    const onOutage = () => {
      client.close();
    };
    await assert.rejects(client.follow("{l}", { timeout: 1, onOutage }).next(), kvd.ClosedError);
  });

  test("refuses a position that is not a whole number from 0 up", async (t) => {
    const client = clientAt(t, node.address);
    for (const after of [-1, 0.5, 2n ** 64n]) {
      await assert.rejects(client.events("{l}", { after }).next(), RangeError);
      await assert.rejects(client.follow("{l}", { after }).next(), RangeError);
    }
    await assert.rejects(client.events("{l}", { after: "1" as never }).next(), TypeError);
    await assert.rejects(client.trim("{l}", {} as never), /^TypeError: through/);
    await assert.rejects(client.trim("{l}", 1n as never), TypeError);
  });

  test("drops the appends of a run that is discarded", async (t) => {
    const client = clientAt(t, node.address);
    await client.transact((tx) => {
      tx.append("{discard}", "dropped");
      tx.discard();
      tx.append("{discard}", "kept");
    });
    const events = await collect(client.events("{discard}"));
    assert.deepEqual(events, [{ position: 1n, value: Buffer.from("kept") }]);
  });
});
