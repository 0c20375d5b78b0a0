// The keys of a session in one partition. One batch writes them all, so they have one expiry time.

import type { Budget } from "./budget";
import type { Engine } from "./engine";
import { OutcomeUnknownError, RefusedError, TimeoutError, refusedWith } from "./errors";
import { KeyWrite_Touch_IfEnd } from "./generated/kvd/v1/kv";
import { nameOf } from "./input";
import { stopwatch } from "./lock";
import { type CheckedItem, atomic, get, hasValue, urgent } from "./operations";
import type { BatchResult, ItemFailed } from "./types";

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

interface Held extends Pair {
  version: bigint;
  /** It is taken to have expired. */
  isAbsent: boolean;
}

interface Batch {
  items: (CheckedItem & Pair)[];
  /** Undefined in a renewal. */
  put: Pair | undefined;
  /** The milliseconds since it was first sent. */
  age: () => number;
  /** After an unknown outcome, unless the cluster has forgotten it. */
  requestId?: string | undefined;
}

export class SessionGroup {
  readonly #keys = new Map<string, Held>();
  /** Of the last written batch. */
  #age = stopwatch();
  #unanswered: Batch | undefined;
  #turn: Promise<unknown> | undefined;

  constructor(
    private readonly engine: Engine,
    private readonly owner: Owner,
  ) {}

  get isDue(): boolean {
    if (this.#turn) return false;
    if (this.#unanswered) return true;
    return this.#keys.size > 0 && this.#age() >= this.owner.ttl / 3;
  }

  /** Renews or restores all keys, together with a put if there is one. */
  write(budget: Budget, put?: Pair): Promise<void> {
    return this.#inTurn(budget, async () => {
      while (put ?? this.#keys.size > 0) {
        if (put) this.owner.admit(put, this);
        if (await this.#send(this.#newBatch(put), budget)) return;
      }
    });
  }

  /** Gives up a key, or else all, and deletes what nobody else has written. */
  remove(budget: Budget, only?: Buffer): Promise<void> {
    return this.#inTurn(budget, async () => {
      let items = [...this.#keys.values()]
        .filter(({ key }) => only?.equals(key) ?? true)
        .map(({ key, version }) => ({ key, write: { delete: {}, ifVersion: version } }));
      for (const { key } of items) this.#drop(key);
      while (items.length > 0) {
        const result = await this.engine.run(atomic("batch", items, {}), budget);
        items = items.filter(({ key }) => !result.written && !key.equals(result.failedKey));
      }
    });
  }

  /** Calls `work` once all earlier writes of the group are answered. */
  async #inTurn(budget: Budget, work: () => Promise<void>): Promise<void> {
    const notWritten = (): unknown =>
      budget.aborted?.reason ??
      new TimeoutError("an earlier write of the session has no answer yet; not written; try again");
    while (this.#turn && !budget.isOver) await budget.race(this.#turn);
    if (this.#turn) throw notWritten();
    const done = this.#settle(budget).then(work, (error: unknown) => {
      throw error instanceof OutcomeUnknownError ? notWritten() : error;
    });
    const leave = () => (this.#turn = undefined);
    this.#turn = done.then(leave, leave);
    await done;
  }

  #newBatch(put: Pair | undefined): Batch {
    const ttlMs = BigInt(this.owner.ttl);
    const touch = { ifEnd: KeyWrite_Touch_IfEnd.IF_END_UNSPECIFIED };
    const items: Batch["items"] = put ? [{ ...put, write: { put, ttlMs } }] : [];
    for (const { key, value, version, isAbsent } of this.#keys.values()) {
      if (put?.key.equals(key)) continue;
      const write = isAbsent ? { put: { value }, ifVersion: 0n } : { touch, ifVersion: version };
      items.push({ key, value, write: { ...write, ttlMs } });
    }
    return { items, put, age: stopwatch() };
  }

  /** Sends a batch, or repeats it, and takes note of its outcome. Returns whether it is written. */
  async #send(batch: Batch, budget: Budget): Promise<boolean> {
    const { items, put, requestId } = batch;
    let result;
    try {
      const operation = { ...atomic("batch", items, { requestId }), advice: "put it again" };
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
    else this.#onFailed(result);
    this.#finish(batch);
    return result.written;
  }

  #finish({ put }: Batch): void {
    this.#unanswered = undefined;
    if (put) this.owner.recount(put.key, this.#keys.get(nameOf(put.key)), this);
  }

  #onWritten({ age }: Batch, { key, value }: Pair, version: bigint): void {
    if (this.#keys.get(nameOf(key))?.isAbsent) this.owner.onRestored(key);
    this.#keys.set(nameOf(key), { key, value, version, isAbsent: false });
    this.#age = age;
  }

  /** Tells a key that has expired from one that somebody else has written or deleted. */
  #onFailed({ failedKey, actualVersion }: ItemFailed): void {
    const held = this.#keys.get(nameOf(failedKey));
    if (held?.version === actualVersion) {
      held.isAbsent = false;
    } else if (actualVersion === 0n && this.#age() >= 0.9 * this.owner.ttl) {
      for (const each of this.#keys.values()) each.isAbsent = true;
    } else {
      this.#drop(failedKey);
      this.owner.onDropped(failedKey);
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
    const reads = batch.items.map(({ key }) =>
      this.engine.run(get(key, {}, { acceptsParts: true }), budget),
    );
    const entries = await Promise.all(reads).catch((error: unknown) => {
      if (refusedWith(error, "PERMISSION_DENIED", "KEY_TOO_LARGE")) return [];
      throw error;
    });
    batch.items.forEach((item, at) => {
      const entry = entries[at];
      const isNew = entry?.expiresAt && entry.version !== this.#keys.get(nameOf(item.key))?.version;
      if (isNew && hasValue(entry, item.value)) this.#onWritten(batch, item, entry.version);
    });
    this.#finish(batch);
  }
}
