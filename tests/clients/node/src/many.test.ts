// Calls with many keys, and the passes over a prefix.

import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { type TestContext, after, before, test } from "node:test";
import { Budget } from "../../../../client/node/dist/budget.js";
import * as operations from "../../../../client/node/dist/operations.js";
import { firstLimit } from "../../../../client/node/dist/retry.js";
import { Turns } from "../../../../client/node/dist/turns.js";
import { type DevNode, HERE, clientAt, eventually, run, startNode } from "./support.js";

let node: DevNode;
before(async () => (node = await startNode()));
after(() => node.stop());

const entriesOf = (prefix: string, count: number) =>
  Array.from({ length: count }, (_, at): [string, string] => [`${prefix}${at}`, `${at}`]);

/** `take` returns how many operations of these kinds have begun since its last call. */
function countingClient(t: TestContext) {
  let begun: string[] = [];
  const client = clientAt(t, node.address, {
    onAttempt: ({ operation, number }) => number === 1 && begun.push(operation),
  });
  const take = (...kinds: string[]) => {
    const count = begun.filter((each) => kinds.includes(each)).length;
    begun = [];
    return count;
  };
  return { client, take };
}

test("many keys of all sizes are put, read in their order and deleted", async (t) => {
  const client = clientAt(t, node.address);
  const entries = entriesOf("sizes/", 1010);
  entries.splice(5, 0, ["sizes/large", "v".repeat(20_000)]);
  await client.putMany(new Map(entries), { ttl: 3_600_000 });
  const keys = [...entries.map(([key]) => key), "sizes/absent"];
  const found = await client.getMany(keys, { atomic: false });
  assert.deepEqual(
    found.map((entry) => entry?.expiresAt && entry.value.toString()),
    [...entries.map(([, value]) => value), undefined],
  );
  assert.equal(await client.deleteMany(keys), entries.length);
});

test("the last value of a key wins, and a generator may reuse its buffers", async (t) => {
  const { client, take } = countingClient(t);
  function* reusing(): Generator<[Buffer, Buffer]> {
    const [key, value] = [Buffer.from("reuse/?"), Buffer.from("?")];
    for (const pair of ["a1", "b2", "a3"]) {
      key.write(pair.charAt(0), 6);
      value.write(pair.charAt(1));
      yield [key, value];
    }
  }
  await client.putMany(reusing());
  assert.equal(take("put"), 2);
  assert.deepEqual([await client.getText("reuse/a"), await client.getText("reuse/b")], ["3", "2"]);
});

test("putMany checks everything before it sends", async (t) => {
  const client = clientAt(t, node.address);
  const withLast = (last: unknown) => client.putMany([...entriesOf("bad/", 1001), last as never]);
  await assert.rejects(withLast(["bad/number", 1]), /the value of "bad\/number" has the type/);
  await assert.rejects(withLast(["bad/huge", Buffer.alloc(5 << 20)]), /"bad\/huge" is \d+ bytes/);
  await assert.rejects(withLast("kv"), /index 1001 is not a pair/);
  await assert.rejects(client.putMany({ "bad/key": "v" } as never), /Object\.entries/);
  await assert.rejects(client.putMany([["bad/key", "v"]], { ifExists: false } as never), TypeError);
  assert.equal(await client.count({ prefix: "bad/" }), 0);
});

test("a refusal ends the call after its round, and names its key", async (t) => {
  const client = clientAt(t, node.address);
  const entries = entriesOf("refused/", 1500);
  entries[999] = ["refused/too large", "v".repeat(2 << 20)];
  await assert.rejects(client.putMany(entries), { message: /^put "refused\/too large"/ });
  assert.equal(await client.count({ prefix: "refused/" }), 999);
});

test("the hook sees the operations of a round in the context of their call", async (t) => {
  const [context, seen] = [new AsyncLocalStorage<string>(), new Set<string | undefined>()];
  const client = clientAt(t, node.address, { onAttempt: () => seen.add(context.getStore()) });
  const put = (name: string) => context.run(name, () => client.putMany(entriesOf(name, 3)));
  await Promise.all([put("first"), put("second")]);
  assert.deepEqual(seen, new Set(["first", "second"]));
});

test("a round that waits takes its turns before the next waiter is woken", async () => {
  const [turns, budget, woken] = [new Turns(), new Budget(Infinity, []), [] as string[]];
  assert.deepEqual([turns.tryTake(1000), turns.tryTake(1)], [true, false]);
  const round = turns.wait(1000, budget).then(() => woken.push("round"));
  const single = turns.wait(1, budget).then(() => woken.push("single"));
  turns.release(1000);
  await round;
  assert.equal(await turns.wait(1, new Budget(1, [])), false);
  assert.deepEqual(woken, ["round"]);
  turns.release(1);
  await single;
});

test("a large prefix takes one batch for each partition", async (t) => {
  const { client, take } = countingClient(t);
  await client.putMany([...entriesOf("pass/", 2000), ...entriesOf("pass/{tag}", 100)]);
  assert.equal(await client.deletePrefix("pass/"), 2100);
  assert.ok(take("batch", "delete") < 1000); // A busy node may end a page early.
});

test("a prefix is also deleted in a process without WebAssembly", async (t) => {
  await clientAt(t, node.address).putMany(entriesOf("plain/", 20));
  const source = `
    delete globalThis.WebAssembly;
    const client = new (require("kvd-client").Client)({ endpoints: "${node.address}", timeout: 0 });
    client.deletePrefix("plain/", { atomic: false }).then((count) => console.log(\`\${count}\`));`;
  assert.equal((await run(HERE, ["node", "-e", source])).stdout, "20\n");
});

test("a repeated scan that fits into the longest page needs no snapshot", async (t) => {
  const { client, take } = countingClient(t);
  const takesSnapshot = async () => {
    await client.scanPage({ prefix: "long/", limit: 100 });
    return take("snapshot") > 0;
  };
  await client.putMany(entriesOf("long/", 2).map(([key]) => [key, Buffer.alloc(900_000)] as const));
  assert.ok(await takesSnapshot());
  await eventually(async () => !(await takesSnapshot()));
});

test("a transaction with a range check may be silent as long as a page", () => {
  const limitOf = (...items: Parameters<typeof operations.toItems>[0]) =>
    firstLimit(operations.atomic("transaction", operations.toItems(items), {}));
  const deletion = { action: "delete", key: "k" } as const;
  assert.equal(limitOf({ action: "empty", prefix: "p" }, deletion), 5 * limitOf(deletion));
});
