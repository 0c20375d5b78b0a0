// bottleneck: two limiters at two nodes share one limit, so no two of their jobs overlap.
import assert from "node:assert/strict";
import { createInterface } from "node:readline";
import { setTimeout } from "node:timers/promises";
import Bottleneck from "bottleneck";

const limiters = process.argv.slice(2).map((port) => new Bottleneck({
  id: "shared", maxConcurrent: 1, datastore: "ioredis", clientOptions: { host: "127.0.0.1", port: Number(port) },
}));
for (const limiter of limiters) limiter.on("error", (error) => process.nextTick(assert.ifError, error));
let running = 0, done = 0;
async function job() {
  assert.equal(++running, 1);
  await setTimeout(5);
  running--;
  done++;
}
for await (const turn of createInterface({ input: process.stdin })) {
  await Promise.all(limiters.map((limiter) => limiter.schedule(job)));
  console.log(turn);
}
assert.equal(await limiters[0].done(), done);
process.exit();
