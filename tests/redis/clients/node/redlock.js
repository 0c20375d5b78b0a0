// redlock: four connections add to a number that only a lock on two keys protects.
import assert from "node:assert/strict";
import { createInterface } from "node:readline";
import Redis from "ioredis";
import Redlock from "redlock";

const clients = Array.from({ length: 4 }, () => new Redis(Number(process.argv[2]), "127.0.0.1"));
async function add(redis, turn) {
  const redlock = new Redlock([redis], { retryCount: -1, retryDelay: 20, retryJitter: 10 });
  redlock.on("clientError", assert.ifError);
  const lock = await redlock.lock([`redlock:a:${turn}`, `redlock:b:${turn}`], 600_000);
  const sum = Number(await redis.get("redlock:sum"));
  await lock.extend(600_000);
  await redis.set("redlock:sum", sum + 1);
  await lock.unlock();
}
for await (const turn of createInterface({ input: process.stdin })) {
  await Promise.all(clients.map((redis) => add(redis, turn)));
  assert.equal(Number(await clients[0].get("redlock:sum")), 4 * turn);
  console.log(turn);
}
assert.deepEqual(await clients[0].keys("redlock:*"), ["redlock:sum"]);
await Promise.all(clients.map((redis) => redis.quit()));
