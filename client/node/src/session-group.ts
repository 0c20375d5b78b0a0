// The keys of a session in one partition. Their writes take turns, and one batch renews them all.
// tests/clients/rules.md has the rules, under "Sessions".

import type { Budget } from "./budget";
import type { Engine } from "./engine";
import { OutcomeUnknownError, RefusedError, TimeoutError, refusedWith } from "./errors";
import { KeyWrite_Touch_IfEnd } from "./generated/kvd/v1/kv";
import { nameOf } from "./input";
import { stopwatch } from "./lock";
import { type CheckedItem, atomic, get, hasValue, read, urgent } from "./operations";
import type { BatchResult, ItemFailed, WriteResult } from "./types";

/** What a group needs of its session. */
export interface Owner {
  ttl: number;
  /** Counts a key that is about to be put, or throws. */
  admit(put: Pair, group: SessionGroup): void;
  /** Counts what a key has after a write. Undefined: it is not the session's. */
  recount(key: Buffer, held: Pair | undefined, group: SessionGroup): void;
  onDropped(key: Buffer): void;
  onRestored(key: Buffer): void;
}

export interface Pair {
  key: Buffer;
  value: Buffer;
}

interface Own extends Pair {
  /** Other clients may claim the key with the same value, so a read cannot tell who has it. */
  isClaim: boolean;
}

interface Held extends Own {
  version: bigint;
  /** It is taken to have expired. */
  isAbsent: boolean;
  /** The milliseconds since its last successful write was first sent. */
  age: () => number;
}

interface Batch {
  items: (CheckedItem & Own)[];
  /** Undefined in a renewal. */
  put: Pair | undefined;
  /** The milliseconds since it was first sent. */
  age: () => number;
  /** After an unknown outcome, unless the cluster has forgotten it. */
  requestId?: string | undefined;
}

export class SessionGroup {
  /** The key whose last write is oldest is first. */
  readonly #keys = new Map<string, Held>();
  #unanswered: Batch | undefined;
  #isWriting = false;
  #isRenewing = false;
  /** Wakes the calls that wait for their turn. */
  readonly #waiting: (() => void)[] = [];

  constructor(
    private readonly engine: Engine,
    private readonly owner: Owner,
  ) {}

  get isDue(): boolean {
    if (this.#isRenewing) return false;
    const [oldest] = this.#keys.values();
    return this.#unanswered !== undefined || (oldest?.age() ?? 0) >= this.owner.ttl / 3;
  }

  put(budget: Budget, put: Pair, onlyIfAbsent: boolean): Promise<WriteResult> {
    const write = { put, ttlMs: BigInt(this.owner.ttl), ...(onlyIfAbsent && { ifExists: false }) };
    return this.#inTurn(budget, async () => {
      this.owner.admit(put, this);
      const result = await this.#send(
        { items: [{ ...put, write, isClaim: onlyIfAbsent }], put, age: stopwatch() },
        budget,
      );
      return result.written ? result : { written: false, actualVersion: result.actualVersion };
    });
  }

  /** Renews or restores all keys. It goes before the writes that wait, which may be many. */
  async renew(budget: Budget): Promise<void> {
    const renewAll = async () => {
      for (let mayRead = true; this.#keys.size > 0;) {
        const result = await this.#send(this.#newRenewal(), budget);
        if (result.written) return;
        mayRead = await this.#onFailedRenewal(result, mayRead, budget);
      }
    };
    this.#isRenewing = true;
    await this.#inTurn(budget, renewAll, "first").finally(() => (this.#isRenewing = false));
  }

  /** Gives up a key, or else all, and deletes what nobody else has written. */
  remove(budget: Budget, only?: Buffer): Promise<void> {
    return this.#inTurn(budget, async () => {
      let own = [...this.#keys.values()].filter(({ key }) => only?.equals(key) ?? true);
      for (const { key } of own) this.#drop(key);
      for (let mayRead = true; own.length > 0;) {
        const items = own.map(({ key, version }) => ({
          key,
          write: { delete: {}, ifVersion: version },
        }));
        const result = await this.engine.run(atomic("batch", items, {}), budget);
        if (result.written) return;
        own = own.filter(({ key }) => !key.equals(result.failedKey));
        if (!mayRead) continue;
        const versions = await this.#versionsOf(own, budget);
        if (versions) own = own.filter(({ version }, at) => version === versions[at]);
        else mayRead = false;
      }
    });
  }

  /** Calls `work` once all earlier writes of the group are answered. */
  async #inTurn<T>(budget: Budget, work: () => Promise<T>, place?: "first"): Promise<T> {
    const notWritten = (): unknown =>
      budget.aborted?.reason ??
      new TimeoutError("an earlier write of the session has no answer yet; not written; try again");
    if (this.#isWriting) {
      const { promise: turn, resolve: wake }: PromiseWithResolvers<void> = Promise.withResolvers();
      this.#waiting[place ? "unshift" : "push"](wake);
      await budget.race(turn);
      const at = this.#waiting.indexOf(wake);
      if (at >= 0) {
        this.#waiting.splice(at, 1);
        throw notWritten();
      }
    }
    this.#isWriting = true;
    try {
      await this.#settle(budget).catch((error: unknown) => {
        throw error instanceof OutcomeUnknownError ? notWritten() : error;
      });
      return await work();
    } finally {
      const wake = this.#waiting.shift();
      this.#isWriting = wake !== undefined;
      wake?.();
    }
  }

  #newRenewal(): Batch {
    const ttlMs = BigInt(this.owner.ttl);
    const touch = { ifEnd: KeyWrite_Touch_IfEnd.IF_END_UNSPECIFIED };
    const items = [...this.#keys.values()].map(({ key, value, version, isAbsent, isClaim }) => {
      const write = isAbsent ? { put: { value }, ifVersion: 0n } : { touch, ifVersion: version };
      return { key, value, isClaim, write: { ...write, ttlMs } };
    });
    return { items, put: undefined, age: stopwatch() };
  }

  /** Sends a batch, or repeats it, and takes note of what it has written. */
  async #send(batch: Batch, budget: Budget): Promise<BatchResult> {
    const { items, put, requestId } = batch;
    let result;
    try {
      const advice = items[0]?.isClaim
        ? "delete it through the session, and claim it again"
        : "put it again";
      const operation = { ...atomic("batch", items, { requestId }), advice };
      result = (await this.engine.run(put ? operation : urgent(operation), budget)) as BatchResult;
    } catch (error) {
      if (!(error instanceof OutcomeUnknownError)) {
        // A refusal of a repetition says nothing about the first attempt.
        if (requestId === undefined) this.#finish(batch);
        throw error;
      }
      this.#unanswered = Object.assign(batch, { requestId: error.requestId });
      throw new OutcomeUnknownError(error.message, undefined, { cause: error.cause });
    }
    if (result.written) for (const item of items) this.#onWritten(batch, item, result.version);
    this.#finish(batch);
    return result;
  }

  #finish({ put }: Batch): void {
    this.#unanswered = undefined;
    if (put) this.owner.recount(put.key, this.#keys.get(nameOf(put.key)), this);
  }

  #onWritten({ age }: Batch, { key, value, isClaim }: Own, version: bigint): void {
    if (this.#keys.get(nameOf(key))?.isAbsent) this.owner.onRestored(key);
    this.#keys.delete(nameOf(key));
    this.#keys.set(nameOf(key), { key, value, isClaim, version, isAbsent: false, age });
  }

  /**
   * An answer names only one failed key, so this reads all the others. Returns false if the
   * session has no right to do that.
   */
  async #onFailedRenewal(
    { failedKey, actualVersion }: ItemFailed,
    mayRead: boolean,
    budget: Budget,
  ): Promise<boolean> {
    const failed = this.#keys.get(nameOf(failedKey));
    const others = [...this.#keys.values()].filter((held) => held !== failed);
    if (failed) this.#judge(failed, actualVersion);
    const versions = mayRead ? await this.#versionsOf(others, budget) : undefined;
    for (const [at, held] of others.entries()) {
      if (versions) this.#judge(held, versions[at] ?? 0n);
      else if (actualVersion === 0n && this.#mayHaveExpired(held)) held.isAbsent = true;
    }
    return versions !== undefined;
  }

  /** Tells a key that has expired from one that somebody else has written or deleted. */
  #judge(held: Held, actualVersion: bigint): void {
    if (actualVersion === held.version) {
      held.isAbsent = false;
    } else if (actualVersion === 0n && this.#mayHaveExpired(held)) {
      held.isAbsent = true;
    } else {
      this.#drop(held.key);
      this.owner.onDropped(held.key);
    }
  }

  #mayHaveExpired({ age }: Held): boolean {
    return age() >= 0.9 * this.owner.ttl;
  }

  /** An absent key has the version 0n. Returns undefined without the right to read the keys. */
  async #versionsOf(pairs: Pair[], budget: Budget): Promise<bigint[] | undefined> {
    if (pairs.length === 0) return [];
    const keys = pairs.map(({ key }) => key);
    try {
      const operation = urgent(read(keys, { omitValues: true, acceptsParts: true }));
      return (await this.engine.run(operation, budget)).entries.map((each) => each?.version ?? 0n);
    } catch (error) {
      if (refusedWith(error, "PERMISSION_DENIED")) return undefined;
      throw error;
    }
  }

  #drop(key: Buffer): void {
    this.#keys.delete(nameOf(key));
    this.owner.recount(key, undefined, this);
  }

  /** Repeats a batch of unknown outcome, or else adopts the readable keys with its values. */
  async #settle(budget: Budget): Promise<void> {
    const batch = this.#unanswered;
    if (batch?.requestId !== undefined) {
      await this.#send(batch, budget).catch((error: unknown) => {
        if (batch.requestId !== undefined && !(error instanceof RefusedError)) throw error;
      });
    }
    if (!batch || !this.#unanswered) return;
    await this.#adopt(batch, budget);
    this.#finish(batch);
  }

  async #adopt(batch: Batch, budget: Budget): Promise<void> {
    const items = batch.items.filter(({ isClaim }) => !isClaim);
    const reads = items.map(({ key }) =>
      this.engine.run(get(key, {}, { acceptsParts: true }), budget),
    );
    const entries = await Promise.all(reads).catch((error: unknown) => {
      if (refusedWith(error, "PERMISSION_DENIED", "KEY_TOO_LARGE")) return [];
      throw error;
    });
    items.forEach((item, at) => {
      const entry = entries[at];
      const isNew = entry?.expiresAt && entry.version !== this.#keys.get(nameOf(item.key))?.version;
      if (isNew && hasValue(entry, item.value)) this.#onWritten(batch, item, entry.version);
    });
  }
}
