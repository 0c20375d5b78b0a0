// Prints the three scripts by which BullMQ adds, fetches and completes a job, for
// tests/bench/redis_collections.py: record.js ADDRESS QUEUE. Each is an EVAL, with words in base64.
import { Queue, Worker } from "bullmq";
import Redis from "ioredis";

const [address, name] = process.argv.slice(2);
const connection = new Redis(`redis://${address}`, { maxRetriesPerRequest: null });
const sendCommand = connection.sendCommand.bind(connection);
const scripts = [];
connection.sendCommand = (command, stream) => {
  if (command.name.startsWith("eval")) scripts.push(command);
  return sendCommand(command, stream);
};

const queue = new Queue(name, { connection });
const worker = new Worker(name, null, { connection });
await connection.set(`bull:${name}:id`, 987_654_320);
await queue.add("job", "<text>", { removeOnComplete: true });
const job = await worker.getNextJob("token", { block: false });
await job.moveToCompleted("done", "token", false);

const bytes = (word) =>
  Buffer.isBuffer(word) ? word : Buffer.from(`${word}`.replace(job.id, "<reply>"));
const words = scripts.map(({ args }) => args.map((word) => bytes(word).toString("base64")));
process.stdout.write(JSON.stringify(words), () => process.exit());
