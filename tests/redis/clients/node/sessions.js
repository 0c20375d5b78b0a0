// node-redis with connect-redis: Express counts the visits of each browser in its session.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { RedisStore } from "connect-redis";
import express from "express";
import session from "express-session";
import { createClient } from "redis";

const client = await createClient({ url: `redis://127.0.0.1:${process.argv[2]}` }).connect();
const store = new RedisStore({ client });
const server = express().use(session({ store, secret: "test", resave: false, saveUninitialized: false }))
  .get("/", (request, response) => response.json((request.session.visits = (request.session.visits ?? 0) + 1)))
  .listen(0, "127.0.0.1");
await once(server, "listening");
const visit = (cookie) => fetch(`http://127.0.0.1:${server.address().port}`, { headers: { cookie } });
const cookies = [];
for await (const turn of createInterface({ input: process.stdin })) {
  const first = await visit("");
  assert.equal(await first.json(), 1);
  cookies.push(first.headers.get("set-cookie").split(";")[0]);
  assert.equal(await (await visit(cookies.at(-1))).json(), 2);
  console.log(turn);
}
for (const cookie of cookies) assert.equal(await (await visit(cookie)).json(), 3);
assert.equal(await store.length(), cookies.length);
server.close();
await client.close();
