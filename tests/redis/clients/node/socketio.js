// Socket.IO's Redis adapter: two servers at two nodes broadcast to each other's browsers, once and in order.
import assert from "node:assert/strict";
import { on, once } from "node:events";
import { createServer } from "node:http";
import { createInterface } from "node:readline";
import { createAdapter } from "@socket.io/redis-adapter";
import { createClient } from "redis";
import { Server } from "socket.io";
import { io } from "socket.io-client";

async function start(port) {
  const publisher = await createClient({ url: `redis://127.0.0.1:${port}` }).connect();
  const subscriber = await publisher.duplicate().connect();
  const http = createServer().listen(0, "127.0.0.1");
  const server = new Server(http, { adapter: createAdapter(publisher, subscriber) });
  server.on("connection", (socket) => socket.join("room"));
  await once(http, "listening");
  await subscriber.ping();
  const browser = io(`http://127.0.0.1:${http.address().port}`);
  await once(browser, "connect");
  return { server, news: on(browser, "news") };
}
const sites = await Promise.all(process.argv.slice(2).map(start));
for await (const turn of createInterface({ input: process.stdin })) {
  for (const [from, { server }] of sites.entries()) {
    server.emit("news", turn, from, "all");
    server.to("room").emit("news", turn, from, "room");
    for (const { news } of sites) {
      for (const to of ["all", "room"]) assert.deepEqual((await news.next()).value, [turn, from, to]);
    }
  }
  console.log(turn);
}
// The adapter asks PUBSUB NUMSUB how many servers have to answer.
assert.equal((await sites[0].server.fetchSockets()).length, 2);
process.exit();
