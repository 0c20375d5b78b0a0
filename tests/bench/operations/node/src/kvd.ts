// The operations through the client of kvd.

import { ok } from "node:assert";
import { Client, type Item } from "kvd-client";
import manifest from "kvd-client/package.json" with { type: "json" };
import * as data from "./data.js";
import { type Calls, VALUE, anyKey, anyKeys, expect, expectAllKeys } from "./data.js";

// The client of 0.13.0 has no such option, and always reads each key by itself.
const NOT_ATOMIC = manifest.version === "0.13.0" ? {} : { atomic: false };

const puts = (keys: string[]) => keys.map((key): Item => ({ action: "put", key, value: VALUE }));

export function connect(endpoints: string): Calls {
  const client = new Client({ endpoints, timeout: 60_000 });
  const hasPutMany = Object.hasOwn(Client.prototype, "putMany");
  let watched = Promise.resolve(0);

  async function scan(prefix: string) {
    let found = 0;
    for await (const entry of client.scan({ prefix })) found += Number(entry.value.length > 0);
    return found;
  }

  async function mirror(prefix: string, lastKey: string) {
    const copy = await client.mirror(prefix);
    expect(copy.get(lastKey)?.length, VALUE.length);
    copy.close();
  }

  async function watch(onCaughtUp: () => void) {
    let events = 0;
    for await (const update of client.watch({ prefix: "w/", fromNow: true })) {
      if (update.caughtUp) onCaughtUp();
      events += update.events.length;
      if (events >= data.WATCHED_KEYS) break;
    }
    return events;
  }

  return {
    get: async () => expect((await client.get(anyKey()))?.length, VALUE.length),
    put: () => client.put(anyKey(), VALUE),
    get_100k: async (i) => expect((await client.get(data.largeKey(i)))?.length, data.LARGE_BYTES),
    put_100k: (i) => client.put(data.largeKey(i), data.largeValue()),
    get_many: async () => expectAllKeys(await client.getMany(anyKeys())),
    get_each: async () => expectAllKeys(await client.getMany(anyKeys(), NOT_ATOMIC)),
    read: async () => expectAllKeys(await client.read(anyKeys())),
    put_many: () =>
      hasPutMany
        ? client.putMany(anyKeys().map((key) => [key, VALUE] as const))
        : Promise.all(anyKeys().map((key) => client.put(key, VALUE))),
    batch: async (i) => expect((await client.batch(puts(data.taggedKeys(i)))).written, true),
    commit: async () => expect((await client.transact(puts(anyKeys()))).written, true),
    transfer: () =>
      client.transact(async (tx) => {
        const [a, b] = data.twoKeys();
        const [first, second] = await Promise.all([tx.get(a), tx.get(b)]);
        ok(first && second);
        tx.put(a, second);
        tx.put(b, first);
      }),
    scan_10: async () => expect(await scan(data.prefixOfTen()), 10),
    scan_all: async () => expect(await scan("k/"), data.KEY_COUNT),
    count: async () => expect(await client.count({ prefix: "k/" }), data.KEY_COUNT),
    count_10: async () => expect(await client.count({ prefix: data.prefixOfTen() }), 10),
    snapshot: () =>
      client.snapshot(data.prefixOfHundred(), async (moment) => {
        expect((await moment.scanPage({ limit: 100 })).entries.length, 100);
      }),
    mirror: () => mirror("k/", data.LAST_KEY),
    mirror_10() {
      const prefix = data.prefixOfTen();
      return mirror(prefix, `${prefix}9`);
    },
    lock: (i) => client.withLock(`lock/${i}`, () => undefined),
    async session(i) {
      const session = client.session();
      await session.put(`session/${i}`, VALUE);
      await session.close();
    },
    open_watch: () => new Promise<void>((opened) => (watched = watch(opened))),
    watch: async () => expect(await watched, data.WATCHED_KEYS),
    del_prefix: async () => expect(await client.deletePrefix("w/"), data.WATCHED_KEYS),
  };
}
