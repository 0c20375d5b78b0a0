// Limits the operations that a client has in flight. Large writes wait in a SendWindow instead.

import type { Budget } from "./budget";

const MOST_IN_FLIGHT = 1000;

/** A round takes all its turns as soon as one is free, so it may exceed the limit once. */
export class Turns {
  /** Each waiter has the number of turns that it needs. */
  readonly #waiting = new Map<() => void, number>();
  /** A new iterator would step over all entries that were deleted, which is slow in a burst. */
  readonly #queue = this.#waiting.entries();
  #inFlight = 0;

  /** Returns false if the caller has to wait. */
  tryTake(count: number): boolean {
    if (this.#inFlight >= MOST_IN_FLIGHT) return false;
    this.#inFlight += count;
    return true;
  }

  /** Waits for the turns after tryTake() has failed. Returns false if the budget is over first. */
  async wait(count: number, budget: Budget): Promise<boolean> {
    const { promise: turn, resolve: wake }: PromiseWithResolvers<void> = Promise.withResolvers();
    this.#waiting.set(wake, count);
    await budget.race(turn);
    return !this.#waiting.delete(wake);
  }

  release(count: number): void {
    this.#inFlight -= count;
    // An iterator that has reached the end stays there, so the size is checked first.
    while (this.#inFlight < MOST_IN_FLIGHT && this.#waiting.size > 0) {
      const [wake, needed] = this.#queue.next().value as [() => void, number];
      this.#waiting.delete(wake);
      this.#inFlight += needed;
      wake();
    }
  }
}
