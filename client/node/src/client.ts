import { Acquisition } from "./acquire";
import { needsLevel11, readKeys } from "./atomic-read";
import { settle } from "./commit";
import { PrefixDeletion } from "./delete-prefix";
import { Engine } from "./engine";
import type { OutcomeUnknownError } from "./errors";
import type { EventsOptions, LogEvent, TrimOptions } from "./event-log";
import { eventsOf, existingPages, trim } from "./event-log";
import { type FollowOptions, followedPages } from "./follow";
import { CALL, checkFunction, checkOptions, toBound, toKeys } from "./input";
import { toAtomic, toRanges, withCopiedBytes } from "./input";
import { type Lock, type LockOptions, holderOf } from "./lock";
import { LockQueues } from "./lock-queue";
import { deleteEach, getEach, putEach } from "./many";
import { Mirror, type MirrorOptions } from "./mirror";
import * as operations from "./operations";
import { waitReady } from "./ready";
import { HotSpots } from "./reservation";
import type { Page, PageOptions, ScanOptions } from "./scan";
import { countKeys, scanEntries, scanKeys, scanPage } from "./scan";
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
  readonly #hotSpots = new HotSpots();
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

  /**
   * Any number of keys, in the order of `keys`. Up to 16,384 distinct keys are read at one moment,
   * and more take several reads. The timeout applies to each request.
   */
  async getMany(
    keys: readonly Bytes[],
    options: ReadOptions & api.AtomicOptions = {},
  ): Promise<(Entry | undefined)[]> {
    checkRead(this.#engine, "getMany", "getMany", options);
    checkOptions("getMany", options, [...CALL, "stale", "atomic"]);
    const [asked, atomic] = [toKeys(keys), toAtomic(options)];
    const each = { ...options, atomic: undefined };
    try {
      if (atomic !== false) return await readKeys(this.#engine, asked, each, !atomic);
    } catch (error) {
      if (atomic || !needsLevel11(error)) throw error;
    }
    return getEach(this.#engine, asked, options);
  }

  /** The same as getMany() with `atomic: true`. */
  async read(keys: readonly Bytes[], options: CallOptions = {}): Promise<(Entry | undefined)[]> {
    checkRead(this.#engine, "read", "getMany");
    checkOptions("an atomic read", options, CALL);
    return readKeys(this.#engine, toKeys(keys), options, false);
  }

  async put(key: Bytes, value: Bytes, options: api.WriteOptions = {}): Promise<api.WriteResult> {
    return this.#run(operations.put(key, value, options), options);
  }

  /**
   * Sets any number of keys, from a Map or an iterable of pairs. The last value of a repeated key
   * wins. Not atomic: after an error, which names its key, some of the others may be written.
   *
   * The timeout applies to each round of up to 1000 keys. The values of a Map or an array are
   * copied only for their round, so do not change their bytes before the call has ended.
   */
  async putMany(
    entries: Iterable<readonly [Bytes, Bytes]>,
    options: api.PutManyOptions = {},
  ): Promise<void> {
    checkOptions("putMany", options, [...CALL, "ttl"]);
    await putEach(this.#engine, entries, options);
  }

  async delete(key: Bytes, options: api.DeleteOptions = {}): Promise<api.WriteResult> {
    return this.#run(operations.remove(key, options), options);
  }

  /**
   * Returns how many of the keys existed. Not atomic: after an error, which names its key, some of
   * the others may be deleted. The timeout applies to each round of up to 1000 keys.
   */
  async deleteMany(keys: readonly Bytes[], options: CallOptions = {}): Promise<number> {
    checkOptions("deleteMany", options, CALL);
    return deleteEach(this.#engine, keys, options);
  }

  /**
   * Deletes the keys of a prefix, and counts them. The timeout applies to each step.
   *
   * Up to 1000 keys are deleted in one transaction. A larger or a busy prefix is deleted in
   * batches, in up to three passes, so a key that is written meanwhile may stay. With
   * `atomic: true` the call fails instead, and with false it makes one pass and no transaction.
   */
  async deletePrefix(prefix: Bytes, options: api.AtomicOptions = {}): Promise<number> {
    checkOptions("deletePrefix", options, [...CALL, "atomic"]);
    const bytes = toBound("the prefix", prefix);
    if (bytes.length === 0) {
      throw new RangeError("the prefix is empty, which would delete all keys; give 1 byte or more");
    }
    const call = { timeout: options.timeout, signal: options.signal };
    return new PrefixDeletion(this.#engine, bytes, call).run(toAtomic(options));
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
    return new TransactCall(this.#engine, this.#hotSpots, what, this.#engine.budget(options)).run();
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

  /**
   * The entries of a range in key order, as they were at one moment.
   *
   * A range of more than 10,000 keys or 1 MiB may be read from a snapshot, and about 4 MiB are read
   * before the first entry comes, so give a `limit` if you need only a few. A longer scan keeps its
   * snapshot until the loop ends, and is refused with NOT_FOUND if that is lost.
   */
  scan(options: ScanOptions = {}): AsyncGenerator<Entry, void> {
    checkRead(this.#engine, "scan", "scan", options);
    return scanEntries(this.#engine, withCopiedBytes(options));
  }

  /** As scan(), without transferring the values. */
  keys(options: ScanOptions = {}): AsyncGenerator<Buffer, void> {
    checkRead(this.#engine, "keys", "scan", options);
    return scanKeys(this.#engine, withCopiedBytes(options));
  }

  /**
   * The next `limit` entries of a range, and a cursor from which any process can go on. Each page
   * shows one state, but two pages may show different ones.
   */
  scanPage(options: PageOptions): Promise<Page> {
    checkRead(this.#engine, "scanPage", "scan", options);
    return scanPage(this.#engine, options);
  }

  /** The number of keys that a range has at one moment. */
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

  /**
   * Adds an event to a log, and returns its position. The name of the log must contain a {tag}.
   * Concurrent appends do not conflict.
   */
  async append(log: Bytes, value: Bytes, options: api.AppendOptions = {}): Promise<bigint> {
    return this.#run(operations.append(log, value, options), options);
  }

  /**
   * The events that a log has when the loop begins, in order. It never skips one, but is refused
   * with HISTORY_LOST if the next event no longer exists, or if the log ends before `after`.
   */
  events(log: Bytes, options: EventsOptions = {}): AsyncGenerator<LogEvent, void> {
    checkRead(this.#engine, "events", "scan");
    return eventsOf(existingPages(this.#engine, withCopiedBytes({ log }).log, options), options);
  }

  /** As events(), but then waits for new ones, through any outage. `signal` ends the wait. */
  follow(log: Bytes, options: FollowOptions = {}): AsyncGenerator<LogEvent, void> {
    return eventsOf(followedPages(this.#engine, withCopiedBytes({ log }).log, options), options);
  }

  /**
   * Deletes the events of a log up to the position `through`, oldest first, and counts them. The
   * count is too low if an answer was lost on the way. Later events keep their positions.
   */
  async trim(log: Bytes, options: TrimOptions): Promise<number> {
    return trim(this.#engine, log, options);
  }

  /** The keys that exist and then their changes, without a gap, through any outage. */
  watch(options: WatchOptions = {}): AsyncGenerator<WatchUpdate, void> {
    return watch(this.#engine, withCopiedBytes(options));
  }

  /**
   * A map that follows `prefix`, and never shows a part of a transaction. It has every write that
   * was acknowledged before this call.
   */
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

  /** The `holder` of the lock `key`, or undefined if the lock is free. */
  async lockHolder(key: Bytes, options: ReadOptions = {}): Promise<string | undefined> {
    checkRead(this.#engine, "lockHolder", "getText", options);
    return holderOf(await this.getText(key, options));
  }

  /** Keeps keys for as long as this process lives. It does not connect. */
  session(options: SessionOptions = {}): Session {
    return new Session(this.#engine, options);
  }

  /** Ends all calls, watches, mirrors and sessions, and loses all locks. Optional when idle. */
  close(): void {
    this.#engine.close();
  }

  /** Closes the client at the end of a `using` block. */
  [Symbol.dispose](): void {
    this.close();
  }

  #run<T>(operation: operations.Operation<T>, options: CallOptions): Promise<T> {
    return this.#engine.run(operation, this.#engine.budget(options));
  }
}
