// Runs a transaction function until a run has no conflict. Only such a run commits its writes, or
// passes its result or its error on to the caller.

import { type Budget, between, now } from "./budget";
import { sendCommit } from "./commit";
import type { Engine } from "./engine";
import { LockLostError, RefusedError, isOutage, quote } from "./errors";
import type { KeyRange } from "./generated/kvd/v1/kv";
import { nameOf } from "./input";
import { guardFailed } from "./lock";
import * as operations from "./operations";
import { RangeSet } from "./range-set";
import { ReadSet } from "./read-set";
import { type HotSpots, Reservation, nameOfRange } from "./reservation";
import { LEAST_TIME } from "./retry";
import { Transaction } from "./transaction";

interface Conflict {
  changed: Buffer;
  isAtCommit: boolean;
  /** `changed` is the start of a range. */
  isOfRange?: true | undefined;
}

type Outcome<T> = { result: T } | Conflict;

export class TransactCall<T> {
  readonly #reservation: Reservation;

  constructor(
    private readonly engine: Engine,
    private readonly hot: HotSpots,
    private readonly body: (tx: Transaction) => T | Promise<T>,
    private readonly budget: Budget,
  ) {
    this.#reservation = new Reservation(engine, hot, budget);
  }

  async run(): Promise<T> {
    let [keys, ranges]: [Buffer[], KeyRange[]] = [[], []]; // The next run begins with these.
    for (let runs = 1; ; runs++) {
      const reads = new ReadSet(this.#reservation);
      const scans = new RangeSet(this.engine, this.#reservation, this.budget);
      this.#reservation.beginRun();
      if (keys.length + ranges.length > 0) await reads.prefetch(keys, ranges);
      const begun = now();
      const outcome = await this.#runOnce(new Transaction(reads, scans), reads);
      if ("result" in outcome) return outcome.result;
      // Reads that could not be confirmed are repeated as one read, which needs no confirmation.
      // If that does not help, the function chooses keys by what it reads, and has to reserve.
      const { isAtCommit, isOfRange } = outcome;
      const rereads = !isAtCommit && !isOfRange;
      const onlyRereads = rereads && runs === 1;
      const { isPossible, isPossibleForRanges } = this.#reservation;
      const reserves = isOfRange ? isPossibleForRanges : isPossible && !onlyRereads;
      keys = reserves || rereads ? reads.keys : [];
      ranges = reserves && isOfRange ? scans.asked : [];
      if (ranges.length > 0) this.#reservation.onRangeConflict(ranges);
      await this.#reservation.release([], new Set(scans.asked.map(nameOfRange)));
      if (isOfRange && !reserves) await reads.release();
      else if (!onlyRereads) this.hot.add(reads.keys, ranges);
      else if (this.budget.left > LEAST_TIME) continue;
      const took = now() - begun;
      const pause = reserves ? 0 : backOff(runs, took);
      if (pause + 2 * took + LEAST_TIME >= this.budget.left) {
        await reads.release();
        throw tooManyConflicts(outcome, runs);
      }
      await this.budget.sleep(pause);
      this.budget.aborted?.throwIfAborted();
    }
  }

  async #runOnce(tx: Transaction, reads: ReadSet): Promise<Outcome<T>> {
    let result;
    try {
      result = await tx.run(this.engine, this.body);
    } catch (error) {
      return this.#onFailure(tx, reads, error);
    }
    const items = tx.items();
    if (items.length > 0) {
      const committed = this.#commit(tx, reads, [...items, ...tx.ranges.checks], result);
      return committed.catch((error: unknown) => this.#onFailedCommit(tx, reads, error));
    }
    const conflict = await this.#confirm(tx, reads);
    await this.#checkGuards(tx);
    return conflict ?? { result };
  }

  /** Ends a run that does not commit. A transaction of checks needs no request id. */
  async #confirm(tx: Transaction, reads: ReadSet): Promise<Conflict | undefined> {
    const { checks } = tx.ranges;
    if (checks.length === 0) {
      const changed = await reads.confirm();
      return changed && { changed, isAtCommit: false };
    }
    const { token } = this.#reservation;
    const operation = operations.atomic("transaction", [...reads.checks, ...checks], {}, token);
    delete operation.write;
    const answer = await this.engine.run(operation, this.budget).finally(() => reads.release());
    if (answer.written) return undefined;
    return { changed: answer.failedKey, isAtCommit: false, isOfRange: answer.rangeFailed };
  }

  async #commit(
    tx: Transaction,
    reads: ReadSet,
    items: operations.AnyItem[],
    result: T,
  ): Promise<Outcome<T>> {
    const { token } = this.#reservation;
    const answer = await sendCommit(this.engine, { items, result }, token, this.budget);
    if (answer.written) {
      await this.#reservation.release([], tx.ranges.checkedNames);
      return { result };
    }
    const { failedKey: changed, rangeFailed: isOfRange } = answer;
    if (!isOfRange && tx.guards.has(nameOf(changed))) {
      if (!reads.used.has(nameOf(changed))) throw guardFailed(changed);
      await this.#checkGuards(tx); // The key was also read, and may only have been renewed.
    }
    return { changed, isAtCommit: true, isOfRange };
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
    const conflict = await this.#confirm(tx, reads).catch((failure: unknown) => {
      if (failure instanceof Error && !this.budget.aborted) failure.cause = error;
      throw failure;
    });
    if (!conflict) throw error;
    await this.#checkGuards(tx);
    return conflict;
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

function tooManyConflicts({ changed, isOfRange }: Conflict, runs: number): RefusedError {
  const often = runs === 1 ? "once, and" : `${runs} times, and each time`;
  const message =
    `the transaction ran ${often} another write came first, last ` +
    `${isOfRange ? "in the range from" : "of key"} ${quote(changed)}; not written; ` +
    "allow it more time";
  return new RefusedError(message, "OVERLOADED", { conflicts: `${runs}` });
}
