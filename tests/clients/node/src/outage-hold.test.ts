// The hold of a mirror alone. The cluster's time equals that of the client, unless a test sets it.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { WatchEvent, WatchUpdate } from "kvd-client";
import { OutageHold } from "../../../../client/node/dist/outage-hold.js";
import { eventOf } from "./support.js";

const expired = (key: string) => eventOf("expired", key);
const putUntil = (key: string, end: number) => eventOf("put", key, { expiresAt: new Date(end) });

/** The mirror shows keys with these expiry times, and has had an update at the time 1000. */
function mirrorOf(ends: Record<string, number>, isAtomic = true) {
  const shown = Object.entries(ends).map(
    ([key, end]) => [key, { entry: putUntil(key, end), partition: 0 }] as const,
  );
  const unconfirmed = new Set<string>();
  const hold = new OutageHold({ isAtomic, keys: new Map(shown), unconfirmed, isShown: () => true });
  /** Returns the events that the mirror applies, or "held". */
  const take = (at: number, events: WatchEvent[], more: Partial<WatchUpdate> = {}) => {
    const update = { events, resume: Buffer.of(), caughtUp: true, asOf: new Date(at), ...more };
    const due = hold.take(update, at);
    return due?.events.map(({ kind, key }) => `${kind} ${key.toString()}`).join() ?? "held";
  };
  take(1000, []);
  return { hold, take, unconfirmed };
}

test("without an outage, an expiry is applied at once", () => {
  const { hold, take } = mirrorOf({ a: 1500 });
  hold.onFailure(1100);
  assert.equal(take(2000, [expired("a")]), "expired a");
});

test("after an outage, updates are merged until the last missing key is back", () => {
  const { hold, take } = mirrorOf({ a: 1500, b: 1500 });
  hold.onFailure(1100);
  assert.equal(take(2100, [expired("a"), expired("b")]), "held");
  assert.equal(take(2200, [putUntil("a", 9000), eventOf("put", "c")]), "held");
  assert.equal(take(2300, [putUntil("b", 9000)]), "put a,put c,put b");
  assert.equal(hold.deadline, undefined);
});

test("a hold ends after five seconds, even if another outage follows", () => {
  const { hold, take } = mirrorOf({ a: 1500 });
  assert.equal(take(4000, [expired("a")]), "held");
  assert.equal(take(8000, []), "held");
  assert.equal(hold.deadline, 9000);
  assert.equal(take(9000, []), "expired a");
});

test("a live deletion, and an expiry well after the outage, are not held", () => {
  const { take } = mirrorOf({ a: 1500, b: 5001, c: 5000 });
  assert.equal(take(4000, [eventOf("deleted", "a")]), "deleted a");
  assert.equal(take(5100, [expired("b")]), "expired b");
  assert.equal(take(5200, [eventOf("deleted", "c", { catchingUp: true })]), "held");
});

test("a key is missing if a time hides it, or a restart or a new state lacks it", () => {
  assert.equal(mirrorOf({ a: 1500 }).take(4000, []), "");
  const times = new Map([[0, new Date(1500)]]);
  assert.equal(mirrorOf({ a: 1500 }).take(4000, [], { times }), "held");
  assert.equal(mirrorOf({ a: 1500 }, false).take(4000, []), "held");

  const restarted = mirrorOf({ a: 1500 });
  assert.equal(restarted.take(4000, [eventOf("put", "a"), eventOf("restart", "")]), "held");
  assert.equal(restarted.take(4100, [putUntil("a", 9000)]), "restart ,put a");

  const renewed = mirrorOf({ a: 1500 });
  renewed.unconfirmed.add("a");
  assert.equal(renewed.take(4000, []), "held");
});

test("the old time of a node that was frozen does not count as the end of the outage", () => {
  const { take } = mirrorOf({ a: 6000 });
  assert.equal(take(9000, [], { asOf: new Date(1000) }), "");
  assert.equal(take(9100, [expired("a")]), "held");
});

test("a watch whose time stands still has an outage", () => {
  const { take } = mirrorOf({ a: 3500 });
  for (const at of [2000, 3000]) take(at, [], { asOf: new Date(1000) });
  assert.equal(take(4000, [expired("a")]), "held");
});

test("a long catch-up can begin a hold, but does not prolong one", () => {
  const { hold, take } = mirrorOf({ a: 1500 }, false);
  const catchingUp = { caughtUp: false, asOf: undefined };
  hold.onFailure(1100);
  for (let at = 2500; at < 9000; at += 1000) take(at, [], catchingUp);
  assert.equal(take(9000, [expired("a")], catchingUp), "held");
  assert.equal(take(13_000, [], catchingUp), "held");
  assert.equal(take(14_000, [], catchingUp), "expired a");
});

test("an expiry is held also while the new watch is still catching up", () => {
  const { hold, take } = mirrorOf({ a: 1500 }, false);
  hold.onFailure(1100);
  assert.equal(take(4000, [expired("a")], { caughtUp: false, asOf: undefined }), "held");
  assert.equal(take(4100, [putUntil("a", 9000)]), "put a");
});
