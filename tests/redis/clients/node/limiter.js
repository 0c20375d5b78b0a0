// rate-limiter-flexible: of eight simultaneous requests of a user, exactly five are let through.
import assert from "node:assert/strict";
import { createInterface } from "node:readline";
import Redis from "ioredis";
import { RateLimiterRedis, RateLimiterRes } from "rate-limiter-flexible";

const storeClient = new Redis(Number(process.argv[2]), "127.0.0.1");
const limiter = new RateLimiterRedis({ storeClient, points: 5, duration: 3600 });
const refused = (why) => (why instanceof RateLimiterRes ? false : Promise.reject(why));
const users = [];
for await (const user of createInterface({ input: process.stdin })) {
  const answers = await Promise.all(Array.from({ length: 8 }, () => limiter.consume(user).catch(refused)));
  assert.deepEqual(answers.filter(Boolean).map((answer) => answer.remainingPoints).sort(), [0, 1, 2, 3, 4]);
  users.push(user);
  console.log(user);
}
for (const user of users) assert.equal((await limiter.get(user)).consumedPoints, 8);
await storeClient.quit();
