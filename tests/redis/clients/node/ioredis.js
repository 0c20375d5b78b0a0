// ioredis: a pipeline keeps its order, MULTI moves money between two keys, and a scan finds all.
import assert from "node:assert/strict";
import { createInterface } from "node:readline";
import Redis from "ioredis";

const redis = new Redis(Number(process.argv[2]), "127.0.0.1");
const written = [];
for await (const line of createInterface({ input: process.stdin })) {
  const turn = Number(line), key = `io:item:${turn}`;
  assert.deepEqual(await redis.pipeline().set(key, "a").append(key, "b").expire(key, 3600).get(key).exec(),
    [[null, "OK"], [null, 2], [null, 1], [null, "ab"]]);
  assert.deepEqual(await redis.multi().decrby("io:from", 3).incrby("io:to", 3).exec(),
    [[null, -3 * turn], [null, 3 * turn]]);
  written.push(key);
  console.log(turn);
}
const found = await redis.scanStream({ match: "io:item:*", count: 7 }).toArray();
assert.deepEqual(found.flat().sort(), written.sort());
await redis.quit();
