// Orders the callers of one client that want the same lock, so that they do not race each other.

import { type Budget, now } from "./budget";
import { nameOf } from "./input";

/** After so many holders in a row, and so much time, other clients get their chance. */
const STREAK_HOLDERS = 4;
const STREAK_TIME = 1000;

export class LockQueue {
  /** Resolves to true when this client's holder has released or lost the lock. */
  released: Promise<boolean> | undefined;
  readonly #waiters: (() => void)[] = [];
  #streak = 0;
  #streakBegun = 0;

  constructor(private readonly onIdle: () => void) {}

  get isStreakTooLong(): boolean {
    return this.#streak >= STREAK_HOLDERS && now() - this.#streakBegun >= STREAK_TIME;
  }

  endStreak(): void {
    this.#streak = 0;
  }

  /** Calls `acquire` when all earlier waiters are done, or for one try when `wait` is over. */
  async inTurn<T>(wait: Budget, acquire: () => Promise<T>): Promise<T> {
    let wake = (): void => undefined;
    const turn = new Promise<void>((resolve) => this.#waiters.push((wake = resolve)));
    try {
      if (this.#waiters.length > 1) await wait.race(turn);
      return await acquire();
    } finally {
      this.#waiters.splice(this.#waiters.indexOf(wake), 1);
      this.#advance();
    }
  }

  /** Notes a new holder, which calls the result once, at its end. */
  hold(): () => void {
    if (this.#streak++ === 0) this.#streakBegun = now();
    let end: (isReleased: boolean) => void;
    const released = (this.released = new Promise((resolve) => (end = resolve)));
    return () => {
      end(true);
      if (this.released !== released) return;
      this.released = undefined;
      this.#advance();
    };
  }

  #advance(): void {
    const [front] = this.#waiters;
    if (front) front();
    else if (!this.released) this.onIdle();
  }
}

/** Has a queue for each key with a holder or a waiter. */
export class LockQueues {
  readonly #queues = new Map<string, LockQueue>();

  of(key: Buffer): LockQueue {
    const name = nameOf(key);
    const queue = this.#queues.get(name) ?? new LockQueue(() => this.#queues.delete(name));
    this.#queues.set(name, queue);
    return queue;
  }
}
