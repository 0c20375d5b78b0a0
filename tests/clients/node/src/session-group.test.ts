// The writes of a session to one partition, with an engine that the test plays.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Budget } from "../../../../client/node/dist/budget.js";
import { OutcomeUnknownError } from "../../../../client/node/dist/errors.js";
import type { Operation } from "../../../../client/node/dist/operations.js";
import { SessionGroup } from "../../../../client/node/dist/session-group.js";

test("a put writes only its key, and a renewal goes before the puts that wait", async () => {
  const batches: string[] = [];
  const run = ({ request }: Operation) => {
    const items = request.batch?.items ?? [];
    batches.push(
      items.map(({ key, write }) => `${write?.put ? "put" : "touch"} ${key.toString()}`).join(),
    );
    return Promise.resolve({ written: true, version: 1n });
  };
  const owner = { ttl: 600_000, admit: () => undefined, recount: () => undefined };
  const group = new SessionGroup({ run } as never, owner as never);
  const budget = new Budget(Infinity, []);
  const put = (key: string) =>
    group.put(budget, { key: Buffer.from(key), value: Buffer.of() }, false);
  await Promise.all([put("a"), put("b"), put("c"), group.renew(budget)]);
  assert.deepEqual(batches, ["put a", "touch a", "put b", "put c"]);
});

test("after a renewal that is forgotten, a claimed key is not adopted by its value", async () => {
  const touched: string[] = [];
  const value = Buffer.from("same");
  const run = ({ request }: Operation) => {
    if (request.get) return Promise.resolve({ value, version: 7n, expiresAt: new Date() });
    const touches = request.batch?.items.filter(({ write }) => write?.touch) ?? [];
    if (touches.length > 0) {
      touched.push(touches.map(({ key, write }) => `${key.toString()}@${write?.ifVersion}`).join());
      if (touched.length === 1) return Promise.reject(new OutcomeUnknownError("", undefined));
    }
    return Promise.resolve({ written: true, version: 1n });
  };
  const owner = { ttl: 600_000, admit: () => undefined, recount: () => undefined };
  const group = new SessionGroup({ run } as never, owner as never);
  const budget = new Budget(Infinity, []);
  await group.put(budget, { key: Buffer.from("claimed"), value }, true);
  await group.put(budget, { key: Buffer.from("plain"), value }, false);
  await assert.rejects(group.renew(budget), OutcomeUnknownError);
  await group.renew(budget);
  assert.deepEqual(touched, ["claimed@1,plain@1", "claimed@1,plain@7"]);
});
