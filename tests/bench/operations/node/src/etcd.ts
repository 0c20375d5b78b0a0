// The operations at etcd's leader, through etcd3.

import { ok } from "node:assert";
import { Etcd3 } from "etcd3";
import * as data from "./data.js";
import { type Calls, VALUE, anyKey, anyKeys, expect, expectAllKeys } from "./data.js";

export function connect(leader: string): Calls {
  const client = new Etcd3({ hosts: leader, grpcOptions: { "grpc.enable_http_proxy": 0 } });
  const range = (prefix: string) => client.getAll().prefix(prefix);
  const scan = async (prefix: string) => (await range(prefix).exec()).kvs.length;
  const get = async (key: string) => (await client.get(key).buffer())?.length;
  let watched = Promise.resolve();

  async function getAll(keys: string[]) {
    const success = keys.map((key) => ({ request_range: { key: Buffer.from(key) } }));
    return (await client.kv.txn({ success })).responses.map((each) => each.response_range.kvs[0]);
  }

  async function getMany() {
    expectAllKeys(await getAll(anyKeys()));
  }

  function commit() {
    const success = anyKeys().map((key) => ({
      request_put: { key: Buffer.from(key), value: VALUE },
    }));
    return client.kv.txn({ success });
  }

  /** Returns false if a key has changed between the read and the write. */
  async function swap(keys: string[]) {
    const [a, b] = await getAll(keys);
    ok(a && b);
    const { succeeded } = await client.kv.txn({
      compare: [a, b].map(({ key, mod_revision }) => ({
        key,
        mod_revision,
        target: "Mod",
        result: "Equal",
      })),
      success: [
        { request_put: { key: a.key, value: b.value } },
        { request_put: { key: b.key, value: a.value } },
      ],
    });
    return succeeded;
  }

  async function mirror(prefix: string, lastKey: string) {
    const table = await range(prefix).buffers();
    await (await client.watch().prefix(prefix).create()).cancel();
    expect(table[lastKey]?.length, VALUE.length);
  }

  return {
    get: async () => expect(await get(anyKey()), VALUE.length),
    put: () => client.put(anyKey()).value(VALUE).exec(),
    get_100k: async (i) => expect(await get(data.largeKey(i)), data.LARGE_BYTES),
    put_100k: (i) => client.put(data.largeKey(i)).value(data.largeValue()).exec(),
    get_many: getMany,
    get_each: getMany,
    read: getMany,
    put_many: commit,
    batch: commit,
    commit,
    async transfer() {
      const keys = data.twoKeys();
      while (!(await swap(keys)));
    },
    scan_10: async () => expect(await scan(data.prefixOfTen()), 10),
    scan_all: async () => expect(await scan("k/"), data.KEY_COUNT),
    count: async () => expect(await range("k/").count(), data.KEY_COUNT),
    count_10: async () => expect(await range(data.prefixOfTen()).count(), 10),
    snapshot: async () => expect(await scan(data.prefixOfHundred()), 100),
    mirror: () => mirror("k/", data.LAST_KEY),
    mirror_10() {
      const prefix = data.prefixOfTen();
      return mirror(prefix, `${prefix}9`);
    },
    lock: (i) => client.lock(`lock/${i}`).do(() => undefined),
    async session(i) {
      const lease = client.lease(10);
      await lease.put(`session/${i}`).value(VALUE);
      await lease.revoke();
    },
    async open_watch() {
      const watcher = await client.watch().prefix("w/").create();
      let events = 0;
      watched = new Promise((done) => {
        watcher.on("put", () => {
          if (++events === data.WATCHED_KEYS) done(watcher.cancel());
        });
      });
    },
    watch: () => watched,
    async del_prefix() {
      expect(Number((await client.delete().prefix("w/").exec()).deleted), data.WATCHED_KEYS);
    },
  };
}
