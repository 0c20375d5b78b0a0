// See ../bench.

import { setTimeout as sleep } from "node:timers/promises";
import { Client, type Item } from "kvd-client";

const VALUE = Buffer.alloc(100, "v");

async function memory(client: Client, kind: string, prefix: string, seconds: number) {
  const signal = AbortSignal.timeout(Math.ceil(1000 * seconds));
  const samples: number[] = [];
  const sample = () => samples.push(Math.round(process.memoryUsage.rss() / 2 ** 20));
  const sampler = setInterval(sample, 20);
  let items = 0;
  try {
    if (kind === "scan") {
      for await (const entry of client.scan({ prefix, signal })) items += Number(entry.version > 0);
    } else {
      for await (const { events } of client.watch({ prefix, signal })) {
        items += events.length;
        await sleep(events.length, undefined, { signal }); // A thousand events in a second.
      }
    }
  } catch (error) {
    if (!signal.aborted) throw error;
  } finally {
    clearInterval(sampler);
  }
  sample();
  const tenth = (_: unknown, at: number) =>
    samples[Math.ceil(((at + 1) * samples.length) / 10) - 1];
  return { items, rss_mib: Array.from({ length: 10 }, tenth) };
}

/** Compares a follower with a scan of the same keys, and then with a watch of a key beside them. */
async function events(client: Client, count: number) {
  const log = `{bench-${Date.now()}}/events`;
  const items = Array<Item>(1000).fill({ action: "append", key: log, value: VALUE });
  for (let left = count; left > 0; left -= items.length) await client.batch(items.slice(0, left));
  const rateOf = async (all: AsyncIterable<unknown>) => {
    const [begun, each] = [performance.now(), all[Symbol.asyncIterator]()];
    for (let left = count; left > 0; left--) await each.next();
    const seconds = (performance.now() - begun) / 1000;
    await each.return?.();
    return Math.round(count / seconds);
  };
  const scan = await rateOf(client.scan({ prefix: `${log}/` }));
  const follow = await rateOf(client.follow(log, { after: 0n }));

  const [follower, watcher] = [
    client.follow(log, { after: count }),
    client.watch({ key: `${log}!` }),
  ];
  const changed = async () => {
    while ((await watcher.next()).value?.events.length === 0);
  };
  const timeOf = async (wait: () => Promise<unknown>, write: () => Promise<unknown>) => {
    const begun = performance.now();
    const [arrivedAt] = await Promise.all([wait().then(() => performance.now()), write()]);
    return arrivedAt - begun;
  };
  const [followed, watched]: [number[], number[]] = [[], []];
  while (followed.length < 500) {
    followed.push(
      await timeOf(
        () => follower.next(),
        () => client.append(log, VALUE),
      ),
    );
    watched.push(await timeOf(changed, () => client.put(`${log}!`, VALUE)));
  }
  const median = (times: number[]) => times.sort((a, b) => a - b)[times.length >> 1];
  return {
    per_second: { scan, follow },
    median_ms: { watch: median(watched), follow: median(followed) },
  };
}

const [mode = "", first = "", second = "", third = "", seconds = ""] = process.argv.slice(2);
if (mode === "memory" && ["scan", "watch"].includes(first) && Number(seconds) > 0) {
  const client = new Client({ endpoints: second });
  console.log(JSON.stringify(await memory(client, first, third, Number(seconds))));
} else if (mode === "events" && Number(second) > 0) {
  using client = new Client({ endpoints: first, timeout: 60_000 });
  console.log(JSON.stringify(await events(client, Number(second))));
} else {
  console.error("bench: wrong arguments; the head of tests/clients/node/bench lists them");
  process.exitCode = 2;
}
