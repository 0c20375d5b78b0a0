// BullMQ, without a tag. tests/redis/job_queues.py has the protocol.
import { appendFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { Queue, Worker } from "bullmq";

const sentinels = process.env.PORTS.split(" ").map((port) => ({ host: "127.0.0.1", port: +port }));
const connection = { sentinels, name: "kvd" };

async function perform({ data, attemptsMade }) {
  const fails = data.fails && attemptsMade === 0;
  appendFileSync(process.env.LEDGER, `${fails ? "failed" : "done"} ${data.number} ${data.text}\n`);
  if (fails) throw new Error("the first attempt fails");
}

if (process.argv[2] === "produce") {
  const queue = new Queue("jobs", { connection }).on("error", console.error);
  for await (const line of createInterface({ input: process.stdin })) {
    const job = JSON.parse(line);
    try {
      await queue.add("job", job, { delay: job.delay * 1000, attempts: 10, backoff: 1000 });
      console.log("accepted");
    } catch (error) {
      console.error(error);
      console.log("unknown");
    }
  }
} else {
  // By default, a stalled job comes back after up to a minute, and only once.
  const soon = { lockDuration: 15_000, stalledInterval: 3000, maxStalledCount: 10 };
  new Worker("jobs", perform, { connection, concurrency: 4, ...soon }).on("error", console.error);
}
