// What a transaction function works with: it collects reads, writes and required locks.

import { types } from "node:util";
import { RefusedError, quote } from "./errors";
import type { KeyWrite, ScanRequest } from "./generated/kvd/v1/kv";
import { EMPTY, RANGE, checkFunction, checkOptions, nameOf } from "./input";
import { toAmount, toBound, toKey, toKeys } from "./input";
import { type Guard, Lock, guardFailed } from "./lock";
import {
  type CheckedItem,
  EVENT_EXPIRY,
  EXPIRY,
  MAX_ITEMS,
  mergeAppend,
  toItem,
} from "./operations";
import { type RangeSet, contains } from "./range-set";
import type { ReadSet } from "./read-set";
import { type ScanOptions, WANT_KEYS, WANT_VALUES, requestOf, toLimit } from "./scan";
import type { Bytes, Entry, EventExpiry, Expiry, Item, Range } from "./types";
import { allowingReads, refusingReads } from "./unchecked";

export type TransactionScanOptions = Range & Pick<ScanOptions, "limit" | "reverse">;

/** One run of the function of Client.transact(). It reads its own writes. */
export class Transaction {
  /** @internal */
  readonly guards = new Map<string, Guard>();
  /** @internal */
  readonly ranges: RangeSet;
  readonly #reads: ReadSet;
  readonly #writes = new Map<string, CheckedItem>();
  readonly #appends = new Map<string, CheckedItem>();
  #isOver = false;

  /** @internal */
  constructor(reads: ReadSet, ranges: RangeSet) {
    this.ranges = ranges;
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
    const wanted = toKeys(keys).map((key) => ({
      key,
      own: this.#writes.get(nameOf(key))?.write,
      scanned: this.ranges.find(key),
    }));
    const toLoad = wanted.filter(({ own, scanned }) => !scanned && (!own || own.increment));
    await this.#reads.load(toLoad.map(({ key }) => key));
    return wanted.map(({ key, own, scanned }) =>
      overlay(key, (scanned ?? this.#reads.used.get(nameOf(key)))?.entry?.value, own),
    );
  }

  /**
   * The entries of a range. A key that this run has written has version 0n and no expiry time. The
   * commit checks the part of the range that was read, so a new key there is a conflict too. The
   * scans of a run may have 10,000 keys in 16 pages of 3 MiB.
   */
  async scan(options: TransactionScanOptions = {}): Promise<Entry[]> {
    this.#checkRunning();
    checkOptions("a scan of a transaction function", options, [...RANGE, "limit", "reverse"]);
    const limit = options.limit === undefined ? Infinity : toLimit(options.limit);
    return this.#reads.track(this.#scan(requestOf(options, WANT_VALUES), limit));
  }

  /** Returns the number of keys. More than 1000 fail the transaction. */
  async deletePrefix(given: Bytes): Promise<number> {
    this.#checkRunning();
    const prefix = toBound("the prefix", given);
    if (prefix.length === 0) {
      throw new RangeError("the prefix is empty, which would delete all keys; give 1 byte or more");
    }
    return this.#reads.track(this.#deleteRange(requestOf({ prefix }, WANT_KEYS)));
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

  /**
   * Adds an event to a log at the commit, without a conflict with other appends. The run's reads do
   * not see it. All logs of a run need the same {tag}, and all events of one log the same expiry.
   */
  append(log: Bytes, value: Bytes, expiry: EventExpiry = {}): void {
    this.#checkRunning();
    checkOptions("an append of a transaction function", expiry, EVENT_EXPIRY);
    mergeAppend(this.#appends, toItem({ action: "append", key: log, value, ...expiry }));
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

  /**
   * Calls `read`, in which the function may read through the client, and returns its result. Such
   * reads do not see the run's writes, and a change of their keys is not a conflict.
   */
  unchecked<T>(read: () => T): T {
    this.#checkRunning();
    checkFunction("the argument of unchecked", read);
    return allowingReads(read);
  }

  /** Drops the writes and appends of this run so far. */
  discard(): void {
    this.#checkRunning();
    this.#writes.clear();
    this.#appends.clear();
  }

  /** @internal A failed read fails the run, even if the function has caught its error. */
  async run<T>(engine: object, body: (tx: Transaction) => T | Promise<T>): Promise<T> {
    let result;
    try {
      const returned = refusingReads(engine, this.#reads.errors, () => body(this));
      if (types.isGeneratorObject(returned)) {
        throw new TypeError(
          "the transaction function has returned a generator, which has not run; not written; " +
            "do its work in a plain or async function",
        );
      }
      result = await returned;
    } finally {
      this.#isOver = true;
      await this.#reads.finish();
    }
    if (this.#reads.errors.length > 0) throw this.#reads.errors[0];
    for (const [name, { key }] of this.#appends) {
      if (!this.#writes.has(name)) continue;
      throw new TypeError(
        `the transaction appends to the log ${quote(key)} and also writes that key, which is the ` +
          "log's counter; not written; do one of the two in another transaction",
      );
    }
    return result;
  }

  /** @internal The items of the commit. Empty: the run writes nothing. */
  items(): CheckedItem[] {
    const items = new Map([...this.#appends, ...this.#writes]); // Appends must come first.
    if (items.size === 0) return [];
    for (const [name, { key, ifValue }] of this.guards) {
      items.set(name, { key, write: { ...(items.get(name)?.write ?? { check: {} }), ifValue } });
    }
    return this.#reads.withChecks(items);
  }

  async #scan(scan: ScanRequest, limit: number): Promise<Entry[]> {
    const { found, own, keys } = await this.#readRange(scan, limit);
    this.ranges.add(found);
    return keys.map((key) => {
      const [stored, write] = [found.entries.get(nameOf(key)), own.get(nameOf(key))?.write];
      const value = overlay(key, stored?.value, write) ?? EMPTY;
      return { version: 0n, ...(write ? {} : stored), key, value };
    });
  }

  async #deleteRange(scan: ScanRequest): Promise<number> {
    const { found, own, keys } = await this.#readRange(scan, MAX_ITEMS + 1);
    if (keys.length > MAX_ITEMS) {
      throw new RangeError(
        `the prefix ${quote(scan.prefix)} has more than ${MAX_ITEMS} keys, which is the limit; ` +
          "not written; delete longer prefixes, or use deletePrefix of the client",
      );
    }
    this.ranges.add(found);
    for (const key of keys) {
      const isRewritten = this.#writes.get(nameOf(key)) !== own.get(nameOf(key));
      if (!isRewritten) this.#writes.set(nameOf(key), { key, write: { delete: {} } });
    }
    return keys.length;
  }

  /** Returns what is stored, the run's writes so far, and the first `limit` keys they leave. */
  async #readRange(scan: ScanRequest, limit: number) {
    const own = new Map([...this.#writes].filter(([, { key }]) => contains(scan, key)));
    const deleted = new Set([...own.keys()].filter((name) => own.get(name)?.write.delete));
    const found = await this.ranges.read(scan, limit, deleted);
    const all = new Set([...found.entries.keys(), ...own.keys()]);
    const names = [...all].filter((name) => !deleted.has(name)).sort();
    if (scan.reverse) names.reverse();
    return { found, own, keys: names.slice(0, limit).map((name) => Buffer.from(name, "latin1")) };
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

/** A copy of the value that the run's own write leaves. */
function overlay(key: Buffer, stored?: Buffer, own?: KeyWrite): Buffer | undefined {
  if (own?.increment) return incremented(key, stored, own.increment.by ?? 0n);
  const value = own ? own.put?.value : stored;
  return value && Buffer.from(value);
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
