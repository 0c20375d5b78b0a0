// What a transaction function works with: it collects reads, writes and required locks.

import { RefusedError, quote } from "./errors";
import type { KeyWrite } from "./generated/kvd/v1/kv";
import { MAX_VALUE_BYTES, checkOptions, nameOf, toAmount, toKey, toKeys } from "./input";
import { type Guard, Lock, guardFailed } from "./lock";
import { type CheckedItem, EXPIRY, MAX_ITEMS, sizeOfAll, toItem } from "./operations";
import type { ReadSet } from "./read-set";
import type { Bytes, Expiry, Item } from "./types";

/** One run of the function of Client.transact(). It reads its own writes. */
export class Transaction {
  /** @internal */
  readonly guards = new Map<string, Guard>();
  readonly #reads: ReadSet;
  readonly #writes = new Map<string, CheckedItem>();
  #isOver = false;

  /** @internal */
  constructor(reads: ReadSet) {
    this.#reads = reads;
  }

  async get(key: Bytes): Promise<Buffer | undefined> {
    return (await this.getMany([key]))[0];
  }

  async getText(key: Bytes): Promise<string | undefined> {
    return (await this.get(key))?.toString();
  }

  /** As get(), with one request for all keys. */
  async getMany(keys: readonly Bytes[]): Promise<(Buffer | undefined)[]> {
    this.#checkRunning();
    const wanted = toKeys(keys).map((key) => ({ key, own: this.#writes.get(nameOf(key))?.write }));
    await this.#reads.load(wanted.filter(({ own }) => !own || own.increment).map(({ key }) => key));
    return wanted.map(({ key, own }) => {
      const stored = this.#reads.used.get(nameOf(key))?.entry?.value;
      if (own?.increment) return incremented(key, stored, own.increment.by ?? 0n);
      const value = own ? own.put?.value : stored;
      return value && Buffer.from(value);
    });
  }

  put(key: Bytes, value: Bytes, expiry: Expiry = {}): void {
    checkOptions("a put of a transaction function", expiry, EXPIRY);
    this.#write({ action: "put", key, value, ...expiry });
  }

  delete(key: Bytes): void {
    this.#write({ action: "delete", key });
  }

  /** Adds to a counter without reading it, so that its other writers cause no conflict. */
  increment(key: Bytes, by: bigint | number = 1n): void {
    this.#checkRunning();
    const bytes = toKey(key);
    const write = withIncrement(bytes, this.#writes.get(nameOf(bytes))?.write, toAmount(by));
    this.#writes.set(nameOf(bytes), { key: bytes, write });
  }

  /** The call throws LockLostError, and writes nothing, unless `lock` is held at the commit. */
  require(lock: Lock): void {
    this.#checkRunning();
    if (!(lock instanceof Lock))
      throw new TypeError("require takes a lock of lock() or withLock()");
    const { guard } = lock;
    const other = this.guards.get(nameOf(guard.key));
    if (other && !other.ifValue.equals(guard.ifValue)) throw guardFailed(guard.key);
    this.guards.set(nameOf(guard.key), guard);
  }

  /** Drops the writes of this run so far. */
  discard(): void {
    this.#checkRunning();
    this.#writes.clear();
  }

  /** @internal A failed read fails the run, even if the function has caught its error. */
  async run<T>(body: (tx: Transaction) => T | Promise<T>): Promise<T> {
    let result;
    try {
      result = await body(this);
    } finally {
      this.#isOver = true;
      await this.#reads.finish();
    }
    if (this.#reads.errors.length > 0) throw this.#reads.errors[0];
    return result;
  }

  /** @internal The items of the commit. Empty: the run writes nothing. */
  items(): CheckedItem[] {
    if (this.#writes.size === 0) return [];
    const items = new Map(this.#writes);
    const addCondition = (key: Buffer, condition: KeyWrite) => {
      const write = items.get(nameOf(key))?.write ?? { check: {} };
      items.set(nameOf(key), { key, write: { ...write, ...condition } });
    };
    for (const { key, ifValue } of this.guards.values()) addCondition(key, { ifValue });
    for (const { key, entry } of this.#reads.used.values()) {
      addCondition(key, { ifVersion: entry?.version ?? 0n });
    }
    const needed = [...items.values()];
    // These checks only end the reservation of their keys.
    for (const [name, { key, entry }] of this.#reads.unused) {
      if (!items.has(name)) addCondition(key, { ifVersion: entry?.version ?? 0n });
    }
    const all = [...items.values()];
    return all.length <= MAX_ITEMS && sizeOfAll(all) <= MAX_VALUE_BYTES ? all : needed;
  }

  #checkRunning(): void {
    if (!this.#isOver) return;
    throw new TypeError("the transaction's function has returned; await all that uses it");
  }

  #write(given: Item): void {
    this.#checkRunning();
    const item = toItem(given);
    this.#writes.set(nameOf(item.key), item);
  }
}

/** One write with the effect of `earlier` and then an increment. */
function withIncrement(key: Buffer, earlier: KeyWrite | undefined, by: bigint): KeyWrite {
  if (earlier?.put) return { ...earlier, put: { value: incremented(key, earlier.put.value, by) } };
  if (earlier?.delete) return { put: { value: incremented(key, undefined, by) } };
  return { increment: { by: add(key, earlier?.increment?.by ?? 0n, by) } };
}

function incremented(key: Buffer, value: Buffer | undefined, by: bigint): Buffer {
  const text = value?.toString("latin1") ?? "0";
  if (!/^-?0*\d{1,19}$/.test(text) || !isInt64(BigInt(text))) {
    throw badIncrement(key, "its value is not a decimal 64-bit integer");
  }
  return Buffer.from(`${add(key, BigInt(text), by)}`);
}

function add(key: Buffer, number: bigint, by: bigint): bigint {
  if (isInt64(number + by)) return number + by;
  throw badIncrement(key, "the sum does not fit into 64 bits");
}

function isInt64(number: bigint): boolean {
  return BigInt.asIntN(64, number) === number;
}

function badIncrement(key: Buffer, why: string): RefusedError {
  return new RefusedError(`increment ${quote(key)}: ${why}; put a new value`, "BAD_REQUEST");
}
