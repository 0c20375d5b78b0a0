// The load for Node. ../../README.md has the protocol that it speaks.
//
//   node main.js kvd|etcd|valkey|port ENDPOINTS

import { ok } from "node:assert";
import { createInterface } from "node:readline";
import type { Calls } from "./data.js";

/** Imports only the library that is measured. */
async function connect(store: string, endpoints: string): Promise<Calls> {
  if (store === "kvd") return (await import("./kvd.js")).connect(endpoints);
  if (store === "etcd") return (await import("./etcd.js")).connect(endpoints);
  return (await import("./redis.js")).connect(endpoints, store === "valkey");
}

const [store, endpoints] = process.argv.slice(2);
ok(store && endpoints, "usage: node main.js kvd|etcd|valkey|port ENDPOINTS");
const calls = await connect(store, endpoints);
console.log(Object.keys(calls).join(" "));

for await (const line of createInterface({ input: process.stdin })) {
  const [name = "", count, callers] = line.split(" ");
  const [call, end] = [calls[name], Number(count)];
  ok(call, `there is no operation ${name}`);
  let next = 0;
  const work = async () => {
    while (next < end) await call(next++);
  };
  await Promise.all(Array.from({ length: Number(callers) }, work));
  console.log("done");
}
process.exit(0); // The clients are still open.
