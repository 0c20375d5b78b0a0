// redis-semaphore: of six callers at two nodes exactly two get in, and a mutex protects a number.
import assert from "node:assert/strict";
import { createInterface } from "node:readline";
import Redis from "ioredis";
import { Mutex, Semaphore } from "redis-semaphore";

const clients = process.argv.slice(2).map((port) => new Redis(Number(port), "127.0.0.1"));
async function add(redis) {
  const mutex = new Mutex(redis, "sum");
  await mutex.acquire();
  await redis.set("semaphore-sum", Number(await redis.get("semaphore-sum")) + 1);
  await mutex.release();
}
for await (const turn of createInterface({ input: process.stdin })) {
  const callers = Array.from({ length: 6 }, (_, i) => new Semaphore(clients[i % 2], "pool", 2, { acquireAttemptsLimit: 1 }));
  const entered = await Promise.all(callers.map((caller) => caller.tryAcquire()));
  assert.equal(entered.filter(Boolean).length, 2);
  await Promise.all(callers.map((caller) => caller.release()));
  await Promise.all(clients.map(add));
  assert.equal(Number(await clients[0].get("semaphore-sum")), 2 * turn);
  console.log(turn);
}
await Promise.all(clients.map((redis) => redis.quit()));
