// ioredis through Sentinel, for tests/redis/failover.
import { createInterface } from "node:readline";
import { setTimeout } from "node:timers/promises";
import Redis from "ioredis";

const sentinels = process.argv.slice(2).map((port) => ({ host: "127.0.0.1", port: Number(port) }));
const redis = new Redis({ sentinels, name: "kvd" });
for await (const line of createInterface({ input: process.stdin })) {
  for (;;) {
    try {
      await redis.set("ioredis", line);
      console.log((await redis.info("server")).match(/tcp_port:(\d+)/)[1]);
      break;
    } catch (error) {
      console.error(error.message);
      await setTimeout(50);
    }
  }
}
redis.disconnect();
