// The confirmation of a run's reads, with keys that change between its requests.

import assert from "node:assert/strict";
import { test } from "node:test";
import { ReadSet } from "../../../../client/node/dist/read-set.js";

test("an absent key is confirmed together with the value of a key that expires", async () => {
  const entry = { value: Buffer.from("v"), version: 1n, expiresAt: new Date() };
  const states = [["lease"], [], ["lease", "mark"], []]; // The keys that exist at each request.
  const read = (keys: Buffer[]) => {
    const existing: string[] = states.shift() ?? [];
    return Promise.resolve(
      keys.map((key) => (existing.includes(key.toString()) ? entry : undefined)),
    );
  };
  const reads = new ReadSet({ read, readAndRelease: read } as never);
  await reads.load([Buffer.from("lease")]);
  await reads.load([Buffer.from("mark")]);
  assert.equal((await reads.confirm())?.toString(), "mark");
});
