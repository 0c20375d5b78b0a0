// Runs a function, and commits its writes if nothing that it read has changed.

import { type Budget, between, now } from "./budget";
import type { Engine } from "./engine";
import { RefusedError, TimeoutError, quote } from "./errors";
import type { KeyWrite } from "./generated/kvd/v1/kv";
import { checkOptions, toKeys } from "./input";
import * as operations from "./operations";
import { LEAST_TIME } from "./retry";
import type { Bytes, Entry, Expiry, Item } from "./types";

const nameOf = (key: Buffer) => key.toString("latin1");

/** One run of the function of Client.transact(). It reads its own writes. */
export class Transaction {
  readonly #reads = new Map<string, { key: Buffer; entry: Entry | undefined }>();
  readonly #writes = new Map<string, { key: Buffer; write: KeyWrite }>();
  /** One for each moment at which keys were read. */
  readonly #fetches: Promise<void>[] = [];
  readonly #engine: Engine;
  readonly #budget: Budget;
  #isOver = false;

  private constructor(engine: Engine, budget: Budget) {
    this.#engine = engine;
    this.#budget = budget;
  }

  /** @internal */
  static async run<T>(
    engine: Engine,
    body: (tx: Transaction) => T | Promise<T>,
    budget: Budget,
  ): Promise<T> {
    for (let runs = 1; ; runs++) {
      const [tx, begun] = [new Transaction(engine, budget), now()];
      const result = await body(tx);
      const changed = await tx.#commit();
      if (!changed) return result;
      const took = now() - begun;
      const pause = between(0, Math.min(took * 2 ** Math.min(runs - 1, 3), 500));
      if (pause + 2 * took + LEAST_TIME >= budget.left) throw tooManyConflicts(changed, runs);
      await budget.sleep(pause);
      budget.aborted?.throwIfAborted();
    }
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
    const named = toKeys(keys).map((key) => [nameOf(key), key] as const);
    const own = named.map(([name]) => this.#writes.get(name)?.write);
    const unknown = new Map(named.filter(([name], at) => !own[at] && !this.#reads.has(name)));
    if (unknown.size > 0) {
      const fetched = this.#fetch([...unknown.values()]);
      this.#fetches.push(fetched);
      await fetched;
    }
    return named.map(([name], at) => {
      const value = own[at] ? own[at].put?.value : this.#reads.get(name)?.entry?.value;
      return value && Buffer.from(value);
    });
  }

  put(key: Bytes, value: Bytes, expiry: Expiry = {}): void {
    checkOptions("a put of a transaction function", expiry, operations.EXPIRY);
    this.#write({ action: "put", key, value, ...expiry });
  }

  delete(key: Bytes): void {
    this.#write({ action: "delete", key });
  }

  /** Drops the writes of this run so far. */
  discard(): void {
    this.#writes.clear();
  }

  #checkRunning(): void {
    if (!this.#isOver) return;
    throw new TypeError("the transaction's function has returned; await all that uses it");
  }

  #write(given: Item): void {
    this.#checkRunning();
    const item = operations.toItem(given);
    this.#writes.set(nameOf(item.key), item);
  }

  async #fetch(keys: Buffer[]): Promise<void> {
    const entries = await this.#engine.run(operations.read(keys), this.#budget);
    keys.forEach((key, at) => {
      // Of two concurrent reads of a key the first counts, so that the run sees one value.
      if (!this.#reads.has(nameOf(key))) this.#reads.set(nameOf(key), { key, entry: entries[at] });
    });
  }

  /** Returns a key that has changed, or undefined if the run counts. */
  async #commit(): Promise<Buffer | undefined> {
    this.#isOver = true;
    await Promise.all(this.#fetches); // A failed read fails the run, even if it was caught.
    if (this.#writes.size === 0) return this.#confirmReads();
    if (this.#budget.left < LEAST_TIME / 2) {
      throw new TimeoutError(
        "the time of the transaction was up before its function returned; not written; " +
          "allow it more time",
      );
    }
    const items = new Map(this.#writes);
    for (const [name, { key, entry }] of this.#reads) {
      const write = items.get(name)?.write ?? { check: {} };
      items.set(name, { key, write: { ...write, ifVersion: entry?.version ?? 0n } });
    }
    const commit = operations.atomic("transaction", [...items.values()], {});
    const result = await this.#engine.run(commit, this.#budget);
    return result.written ? undefined : result.failedKey;
  }

  async #confirmReads(): Promise<Buffer | undefined> {
    if (this.#fetches.length <= 1) return undefined;
    const reads = [...this.#reads.values()];
    const keys = reads.map(({ key }) => key);
    const current = await this.#engine.run(operations.read(keys, true), this.#budget);
    return reads.find(({ entry }, at) => entry?.version !== current[at]?.version)?.key;
  }
}

function tooManyConflicts(key: Buffer, runs: number): RefusedError {
  const message =
    `the transaction ran ${runs} times, and each time another write came first, last of key ` +
    `${quote(key)}; not written; allow it more time`;
  return new RefusedError(message, "OVERLOADED", { conflicts: `${runs}` });
}
