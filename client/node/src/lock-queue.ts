// Orders the callers of one client that want the same lock, so that they do not race each other.

import { type Budget, now } from "./budget";
import { nameOf } from "./input";

/** After so many holders in a row, and so much time, other clients get their chance. */
const STREAK_HOLDERS = 4;
const STREAK_TIME = 1000;

export class LockQueue {
  /** Whom this client's holder wakes at its end. A promise would keep those that gave up. */
  #onRelease: Set<(isReleased: boolean) => void> | undefined;
  readonly #waiters: (() => void)[] = [];
  #streak = 0;
  #streakBegun = 0;

  constructor(private readonly onIdle: () => void) {}

  get hasHolder(): boolean {
    return this.#onRelease !== undefined;
  }

  get isStreakTooLong(): boolean {
    return this.#streak >= STREAK_HOLDERS && now() - this.#streakBegun >= STREAK_TIME;
  }

  endStreak(): void {
    this.#streak = 0;
  }

  /** Calls `acquire` when all earlier waiters are done, or for one try when `wait` is over. */
  async inTurn<T>(wait: Budget, acquire: () => Promise<T>): Promise<T> {
    const { promise: turn, resolve: wake }: PromiseWithResolvers<void> = Promise.withResolvers();
    this.#waiters.push(wake);
    try {
      if (this.#waiters.length > 1) await wait.race(turn);
      return await acquire();
    } finally {
      this.#waiters.splice(this.#waiters.indexOf(wake), 1);
      this.#advance();
    }
  }

  /** Whether this client has a holder that releases or loses the lock within `wait`. */
  async awaitRelease(wait: Budget): Promise<boolean> {
    const onRelease = this.#onRelease;
    if (!onRelease) return false;
    const { promise: released, resolve: wake } = Promise.withResolvers<boolean>();
    onRelease.add(wake);
    const isReleased = await wait.race(released);
    onRelease.delete(wake);
    return isReleased ?? false;
  }

  /** Notes a new holder, which calls the result once, at its end. */
  hold(): () => void {
    if (this.#streak++ === 0) this.#streakBegun = now();
    const onRelease = (this.#onRelease = new Set<(isReleased: boolean) => void>());
    return () => {
      for (const wake of onRelease) wake(true);
      if (this.#onRelease !== onRelease) return;
      this.#onRelease = undefined;
      this.#advance();
    };
  }

  #advance(): void {
    const [front] = this.#waiters;
    if (front) front();
    else if (!this.hasHolder) this.onIdle();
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
