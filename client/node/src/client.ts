import { Acquisition } from "./acquire";
import { settle } from "./commit";
import { Engine } from "./engine";
import { OutcomeUnknownError } from "./errors";
import { CALL, checkFunction, checkOptions, toBound, toKeys } from "./input";
import { toRanges, withCopiedBytes } from "./input";
import type { Lock, LockOptions } from "./lock";
import { LockQueues } from "./lock-queue";
import { Mirror, type MirrorOptions } from "./mirror";
import * as operations from "./operations";
import { waitReady } from "./ready";
import { HotKeys } from "./reservation";
import type { Page, PageOptions, ScanOptions } from "./scan";
import { WANT_KEYS, countKeys, pages, scanEntries, scanKeys, scanPage } from "./scan";
import { Session, type SessionOptions } from "./session";
import { type ClientOptions, Settings } from "./settings";
import { Snapshot } from "./snapshot";
import { TransactCall } from "./transact";
import type { Transaction } from "./transaction";
import type * as api from "./types";
import type { Bytes, CallOptions, Entry, ReadOptions } from "./types";
import { checkRead } from "./unchecked";
import { type WatchOptions, type WatchUpdate, watch } from "./watch";

/**
 * A client of one cluster. Make one, and share it: concurrent calls share its streams.
 *
 * Calls are retried, also at other nodes, until they are answered or their time is over. A write
 * is applied at most once. An absent key and a failed condition are results, not errors.
 */
export class Client {
  readonly #engine: Engine;
  readonly #hotKeys = new HotKeys();
  readonly #lockQueues = new LockQueues();

  /** Checks the options and reads the TLS files. The first call connects. */
  constructor(options: ClientOptions = {}) {
    this.#engine = new Engine(new Settings(options, process.env));
  }

  /** The endpoints that were given, without the members that were learned. */
  get endpoints(): string[] {
    return this.#engine.settings.endpoints.map(({ address }) => address);
  }

  /** Waits until all partitions are available, also for nodes that have yet to start. */
  async waitReady(options: CallOptions = {}): Promise<void> {
    checkOptions("waitReady", options, CALL);
    await waitReady(this.#engine.nodes, this.#engine.budget(options));
  }

  async get(key: Bytes, options: ReadOptions = {}): Promise<Buffer | undefined> {
    checkRead(this.#engine, "get", "get", options);
    return (await this.#run(operations.get(key, options), options))?.value;
  }

  /** The value, decoded as UTF-8. */
  async getText(key: Bytes, options: ReadOptions = {}): Promise<string | undefined> {
    checkRead(this.#engine, "getText", "getText", options);
    return (await this.get(key, options))?.toString();
  }

  /** The value with its version and expiry time. */
  async getEntry(key: Bytes, options: ReadOptions = {}): Promise<Entry | undefined> {
    checkRead(this.#engine, "getEntry", "get", options);
    return this.#run(operations.get(key, options, { acceptsParts: true }), options);
  }

  /** Does not transfer the value. */
  async exists(key: Bytes, options: ReadOptions = {}): Promise<boolean> {
    checkRead(this.#engine, "exists", "get", options);
    const head = operations.get(key, options, { omitValue: true });
    return (await this.#run(head, options)) !== undefined;
  }

  /** Any number of keys, each at its own moment. The result has the order of `keys`. */
  async getMany(keys: readonly Bytes[], options: ReadOptions = {}): Promise<(Entry | undefined)[]> {
    checkRead(this.#engine, "getMany", "getMany", options);
    return eachOf(toKeys(keys), (key) => this.getEntry(key, options));
  }

  /** Up to 1000 distinct keys as they were at one moment. The result has the order of `keys`. */
  async read(keys: readonly Bytes[], options: CallOptions = {}): Promise<(Entry | undefined)[]> {
    checkRead(this.#engine, "read", "getMany");
    checkOptions("an atomic read", options, CALL);
    const [asked, budget] = [toKeys(keys), this.#engine.budget(options)];
    if (asked.length === 0) return [];
    return (await this.#engine.run(operations.read(asked, { acceptsParts: true }), budget)).entries;
  }

  async put(key: Bytes, value: Bytes, options: api.WriteOptions = {}): Promise<api.WriteResult> {
    return this.#run(operations.put(key, value, options), options);
  }

  async delete(key: Bytes, options: api.DeleteOptions = {}): Promise<api.WriteResult> {
    return this.#run(operations.remove(key, options), options);
  }

  /** Returns how many of the keys existed. Not atomic: after an error, some may be deleted. */
  async deleteMany(keys: readonly Bytes[], options: CallOptions = {}): Promise<number> {
    checkOptions("deleteMany", options, CALL);
    const results = await eachOf(toKeys(keys), (key) => this.delete(key, options));
    return results.filter(({ written }) => written).length;
  }

  /** As deleteMany() for all keys with this prefix. The timeout applies to each step. */
  async deletePrefix(prefix: Bytes, options: CallOptions = {}): Promise<number> {
    checkOptions("deletePrefix", options, CALL);
    const range = { ...options, prefix: toBound("the prefix", prefix) };
    if (range.prefix.length === 0) {
      throw new RangeError("the prefix is empty, which would delete all keys; give 1 byte or more");
    }
    let deleted = 0;
    for await (const { entries } of pages(this.#engine, range, WANT_KEYS)) {
      const keys = entries.map(({ key }) => key);
      deleted += await this.deleteMany(keys, options);
    }
    return deleted;
  }

  /** Adds to a decimal 64-bit integer. An absent key counts as 0. */
  increment(
    key: Bytes,
    by?: bigint | number,
    options?: api.WriteOptions & { [name in keyof api.Conditions]?: never },
  ): Promise<api.Incremented>;
  increment(
    key: Bytes,
    by: bigint | number,
    options: api.WriteOptions,
  ): Promise<api.Incremented | api.NotWritten>;
  async increment(key: Bytes, by: bigint | number = 1n, options: api.WriteOptions = {}) {
    return this.#run(operations.increment(key, by, options), options);
  }

  /** Sets the expiry time of an existing key, or without one removes it. Keeps the value. */
  async touch(key: Bytes, options: api.TouchOptions = {}): Promise<api.WriteResult> {
    return this.#run(operations.touch(key, options), options);
  }

  /** Writes all items or none. Their keys must be in one partition, so give them one {tag}. */
  async batch(
    items: readonly api.Item[],
    options: api.RepeatOptions = {},
  ): Promise<api.BatchResult> {
    const batch = operations.atomic("batch", operations.toItems(items), options);
    return this.#run(batch, options) as Promise<api.BatchResult>;
  }

  /** Writes all items or none, in any partitions. */
  transact(
    items: readonly (api.Item | api.EmptyRange)[],
    options?: api.RepeatOptions,
  ): Promise<api.TransactResult>;
  /**
   * Runs `body`, commits its writes if nothing that it read has changed, and returns its result.
   * After a conflict `body` runs again, so it must have no other effects. Its error ends the call,
   * unless it has read keys at several moments and one of them has changed.
   *
   * Read through `tx`, because the commit does not check a read through the client. Before the
   * first `await`, such a read fails the run, unless it is stale or within `tx.unchecked`.
   */
  transact<T>(body: (tx: Transaction) => T | Promise<T>, options?: CallOptions): Promise<T>;
  async transact(
    what: readonly (api.Item | api.EmptyRange)[] | ((tx: Transaction) => unknown),
    options: api.RepeatOptions = {},
  ): Promise<unknown> {
    if (typeof what !== "function") {
      return this.#run(
        operations.atomic("transaction", operations.toItems(what), options),
        options,
      );
    }
    checkOptions("a transaction function", options, CALL);
    return new TransactCall(this.#engine, this.#hotKeys, what, this.#engine.budget(options)).run();
  }

  /**
   * Decides the unknown outcome of a transaction function by sending its commit again, which is
   * applied at most once. After any error the outcome is still unknown, and can be settled later.
   */
  async settle<T = unknown>(
    error: OutcomeUnknownError,
    options: CallOptions = {},
  ): Promise<api.Settled<T>> {
    checkOptions("settle", options, CALL);
    return settle(this.#engine, error, this.#engine.budget(options)) as Promise<api.Settled<T>>;
  }

  /** The entries of a range in key order. To see them at one moment, use snapshot(). */
  scan(options: ScanOptions = {}): AsyncGenerator<Entry, void> {
    checkRead(this.#engine, "scan", "scan", options);
    return scanEntries(this.#engine, withCopiedBytes(options));
  }

  /** As scan(), without transferring the values. */
  keys(options: ScanOptions = {}): AsyncGenerator<Buffer, void> {
    checkRead(this.#engine, "keys", "scan", options);
    return scanKeys(this.#engine, withCopiedBytes(options));
  }

  /** The next `limit` entries of a range, and a cursor from which any process can go on. */
  scanPage(options: PageOptions): Promise<Page> {
    checkRead(this.#engine, "scanPage", "scan", options);
    return scanPage(this.#engine, options);
  }

  async count(options: ScanOptions = {}): Promise<number> {
    checkRead(this.#engine, "count", "scan", options);
    return countKeys(this.#engine, options);
  }

  /** Runs `body` with the ranges as they are at one moment, and then releases the snapshot. */
  async snapshot<T>(
    ranges: api.Ranges,
    body: (snapshot: Snapshot) => T | Promise<T>,
    options: CallOptions = {},
  ): Promise<T> {
    checkFunction("the second argument of snapshot", body);
    const snapshot = await Snapshot.take(this.#engine, ranges, options);
    try {
      return await body(snapshot);
    } finally {
      await snapshot.close();
    }
  }

  /** The snapshot of any client's token, without owning it. `ranges` is for scans without one. */
  openSnapshot(token: Uint8Array, ranges: api.Ranges = []): Snapshot {
    return new Snapshot(this.#engine, token, toRanges(ranges));
  }

  /** The keys that exist and then their changes, without a gap, through any outage. */
  watch(options: WatchOptions = {}): AsyncGenerator<WatchUpdate, void> {
    return watch(this.#engine, withCopiedBytes(options));
  }

  /** A map that follows `prefix`. It has every write that was acknowledged before this call. */
  async mirror(prefix: Bytes, options: MirrorOptions = {}): Promise<Mirror> {
    return Mirror.open(this.#engine, prefix, options);
  }

  /** Takes a lock. Throws LockHeldError if somebody else still holds it after `wait`. */
  async lock(key: Bytes, options: LockOptions = {}): Promise<Lock> {
    return new Acquisition(this.#engine, this.#lockQueues, key, options).run();
  }

  /** Runs `body` under a lock. Throws LockLostError if the lock did not last until its end. */
  async withLock<T>(
    key: Bytes,
    body: (lock: Lock) => T | Promise<T>,
    options: LockOptions = {},
  ): Promise<T> {
    checkFunction("the second argument of withLock", body);
    const lock = await this.lock(key, options);
    let result;
    try {
      result = await body(lock);
    } finally {
      await lock.release().catch(() => false); // The work is done, and the key expires by itself.
    }
    lock.signal.throwIfAborted();
    return result;
  }

  /** Keeps keys for as long as this process lives. It does not connect. */
  session(options: SessionOptions = {}): Session {
    return new Session(this.#engine, options);
  }

  /** Ends all calls, watches, mirrors and sessions, and loses all locks. Optional when idle. */
  close(): void {
    this.#engine.close();
  }

  #run<T>(operation: operations.Operation<T>, options: CallOptions): Promise<T> {
    return this.#engine.run(operation, this.#engine.budget(options));
  }
}

/**
 * Works in slices, so that the timeout of a key does not run while it waits for its turn. It fails
 * only when no call is in flight any more, and prefers to report an unknown outcome.
 */
async function eachOf<T>(keys: Buffer[], call: (key: Buffer) => Promise<T>): Promise<T[]> {
  const results: T[] = [];
  for (let at = 0; at < keys.length; at += operations.MAX_ITEMS) {
    const errors: unknown[] = [];
    const calls = keys.slice(at, at + operations.MAX_ITEMS).map(call);
    for (const outcome of await Promise.allSettled(calls)) {
      if (outcome.status === "fulfilled") results.push(outcome.value);
      else errors.push(outcome.reason);
    }
    if (errors.length > 0) throw errors.find((e) => e instanceof OutcomeUnknownError) ?? errors[0];
  }
  return results;
}
