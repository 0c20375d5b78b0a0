// Runs a transaction function until a run has no conflict. Only such a run commits its writes, or
// passes its result or its error on to the caller.

import { type Budget, between, now } from "./budget";
import { sendCommit } from "./commit";
import type { Engine } from "./engine";
import { LockLostError, RefusedError, isOutage, quote } from "./errors";
import { nameOf } from "./input";
import { guardFailed } from "./lock";
import * as operations from "./operations";
import { ReadSet } from "./read-set";
import { type HotKeys, Reservation } from "./reservation";
import { LEAST_TIME } from "./retry";
import { Transaction } from "./transaction";

interface Conflict {
  changed: Buffer;
  isAtCommit: boolean;
}

type Outcome<T> = { result: T } | Conflict;

export class TransactCall<T> {
  readonly #reservation: Reservation;

  constructor(
    private readonly engine: Engine,
    private readonly hotKeys: HotKeys,
    private readonly body: (tx: Transaction) => T | Promise<T>,
    private readonly budget: Budget,
  ) {
    this.#reservation = new Reservation(engine, hotKeys, budget);
  }

  async run(): Promise<T> {
    let toPrefetch: Buffer[] = [];
    for (let runs = 1; ; runs++) {
      const reads = new ReadSet(this.#reservation);
      if (toPrefetch.length > 0) await reads.prefetch(toPrefetch);
      const begun = now();
      const outcome = await this.#runOnce(reads);
      if ("result" in outcome) return outcome.result;
      // Reads that could not be confirmed are repeated as one read, which needs no confirmation.
      // If that does not help, the function chooses keys by what it reads, and has to reserve.
      const onlyRereads = !outcome.isAtCommit && runs === 1;
      const reserves = !onlyRereads && this.#reservation.isPossible;
      toPrefetch = reserves || !outcome.isAtCommit ? reads.keys : [];
      if (!onlyRereads) this.hotKeys.add(reads.keys);
      else if (this.budget.left > LEAST_TIME) continue;
      const took = now() - begun;
      const pause = reserves ? 0 : backOff(runs, took);
      if (pause + 2 * took + LEAST_TIME >= this.budget.left) {
        await reads.release();
        throw tooManyConflicts(outcome.changed, runs);
      }
      await this.budget.sleep(pause);
      this.budget.aborted?.throwIfAborted();
    }
  }

  async #runOnce(reads: ReadSet): Promise<Outcome<T>> {
    const tx = new Transaction(reads);
    let result;
    try {
      result = await tx.run(this.body);
    } catch (error) {
      return this.#onFailure(tx, reads, error);
    }
    const items = tx.items();
    if (items.length > 0) {
      const committed = this.#commit(tx, reads, items, result);
      return committed.catch((error: unknown) => this.#onFailedCommit(tx, reads, error));
    }
    const changed = await reads.confirm();
    await this.#checkGuards(tx);
    return changed ? { changed, isAtCommit: false } : { result };
  }

  async #commit(
    tx: Transaction,
    reads: ReadSet,
    items: operations.CheckedItem[],
    result: T,
  ): Promise<Outcome<T>> {
    const { token } = this.#reservation;
    const changed = await sendCommit(this.engine, { items, result }, token, this.budget);
    if (!changed) return { result };
    if (tx.guards.has(nameOf(changed))) {
      if (!reads.used.has(nameOf(changed))) throw guardFailed(changed);
      await this.#checkGuards(tx); // The key was also read, and may only have been renewed.
    }
    return { changed, isAtCommit: true };
  }

  /** Only a written commit ends the reservation. A refused one may be made of torn reads. */
  async #onFailedCommit(tx: Transaction, reads: ReadSet, error: unknown): Promise<Conflict> {
    if (error instanceof LockLostError) await reads.release();
    const isRefused = error instanceof RefusedError || error instanceof RangeError;
    if (!isRefused || isOutage(error)) throw error;
    return this.#onFailure(tx, reads, error);
  }

  /** Throws `error`, unless the function may have made it of a state that never existed. */
  async #onFailure(tx: Transaction, reads: ReadSet, error: unknown): Promise<Conflict> {
    if (this.budget.aborted || reads.errors.some(isOutage)) throw error;
    const changed = await reads.confirm().catch((failure: unknown) => {
      if (failure instanceof Error && !this.budget.aborted) failure.cause = error;
      throw failure;
    });
    if (!changed) throw error;
    await this.#checkGuards(tx);
    return { changed, isAtCommit: false };
  }

  /** A lock's value never comes back, so a lock that is held now was held during the run. */
  async #checkGuards(tx: Transaction): Promise<void> {
    for (const { key, ifValue } of tx.guards.values()) {
      const entry = await this.engine.run(operations.get(key, {}), this.budget);
      if (!entry?.value.equals(ifValue)) throw guardFailed(key);
    }
  }
}

function backOff(runs: number, took: number): number {
  return between(0, Math.min(took * 2 ** Math.min(runs - 1, 3), 500));
}

function tooManyConflicts(key: Buffer, runs: number): RefusedError {
  const message =
    `the transaction ran ${runs} times, and each time another write came first, last of key ` +
    `${quote(key)}; not written; allow it more time`;
  return new RefusedError(message, "OVERLOADED", { conflicts: `${runs}` });
}
