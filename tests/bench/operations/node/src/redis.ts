// The operations through ioredis, at Valkey or at the Redis port of kvd.

import { setImmediate as nextTurn } from "node:timers/promises";
import { Redis } from "ioredis";
import * as data from "./data.js";
import { type Calls, VALUE, anyKey, anyKeys, expect, expectAllKeys } from "./data.js";

export function connect(address: string, needsWait: boolean): Calls {
  const client = new Redis(`redis://${address}`);
  const get = async (key: string) => (await client.getBuffer(key))?.length;
  const getMany = async () => expectAllKeys(await client.mgetBuffer(anyKeys()));

  // One connection carries all calls, so a WAIT for each write would hold up the others. The writes
  // of one turn of the event loop share a WAIT.
  let nextWait: Promise<unknown> | undefined;
  async function waitAfterTurn() {
    await nextTurn();
    nextWait = undefined;
    return client.wait(1, 0);
  }
  const write = (sent: Promise<unknown>) =>
    needsWait ? Promise.all([sent, (nextWait ??= waitAfterTurn())]) : sent;
  const mset = (keys: string[]) => write(client.mset(...keys.flatMap((key) => [key, VALUE])));

  return {
    get: async () => expect(await get(anyKey()), VALUE.length),
    put: () => write(client.set(anyKey(), VALUE)),
    get_100k: async (i) => expect(await get(data.largeKey(i)), data.LARGE_BYTES),
    put_100k: (i) => write(client.set(data.largeKey(i), data.largeValue())),
    get_many: getMany,
    read: getMany,
    put_many: () => mset(anyKeys()),
    commit: () => mset(anyKeys()),
    batch: (i) => mset(data.taggedKeys(i)),
  };
}
