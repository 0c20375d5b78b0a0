// Holds a lock: renews its key, and tells the holder before anybody else can get it.

import { uptime } from "node:os";
import { type Budget, now } from "./budget";
import type { Engine } from "./engine";
import { LockLostError, OutcomeUnknownError, messageOf, quote, refusedWith } from "./errors";
import * as operations from "./operations";
import type { Conditions } from "./types";

export interface LockOptions {
  /** Milliseconds that the lock outlives a dead holder. Default: 10,000. */
  ttl?: number | undefined;
  /** Milliseconds to wait while the lock is held or the cluster is away. Default: no limit. */
  wait?: number | undefined;
  /** Describes the holder. lockHolder() of a client or a mirror returns it. */
  holder?: string | undefined;
  /** Ends the wait. */
  signal?: AbortSignal | undefined;
}

/** An item of a batch or transaction, whose condition holds while the key is this holder's. */
export interface Guard {
  action: "check";
  key: Buffer;
  ifValue: Buffer;
}

/** @internal */
export interface Lease {
  key: Buffer;
  value: Buffer;
  ttl: number;
  version: bigint;
  /** The milliseconds since the last successful write was first sent. */
  age: () => number;
}

const RENEWAL_PAUSE = 50;
const WHY_GONE = "its key has expired, or was changed by somebody else";

/** Timers stand still during a suspend, so the lease is looked at this often. */
const LONGEST_NAP = 250;

/** @internal Only the uptime runs during a suspend, but some systems give it in whole seconds. */
export function stopwatch(): () => number {
  const [began, beganUp] = [now(), uptime()];
  return () => {
    const up = uptime();
    const step = Number.isInteger(beganUp) && Number.isInteger(up) ? 1 : 0.01;
    return Math.max(now() - began, (up - beganUp - step) * 1000);
  };
}

/** @internal */
export function guardFailed(key: Buffer): LockLostError {
  return new LockLostError(
    `the transaction requires the lock ${quote(key)}, which is lost or released; not written; ` +
      "take the lock again",
  );
}

/** @internal The name in a lock's value, which ends in a space and a random number. */
export function holderOf(value: string | undefined): string | undefined {
  return value?.replace(/ [\da-f]{16}$/, "");
}

/** A lock that this process has taken. It keeps the process alive until it is released or lost. */
export class Lock {
  /** The fencing token, which is higher than those of all earlier holders. */
  readonly token: bigint;
  readonly #engine: Engine;
  readonly #lease: Lease;
  readonly #onEnd: () => void;
  readonly #lost = new AbortController();
  readonly #ended = new AbortController();
  #lastError = "";

  /** @internal */
  constructor(engine: Engine, lease: Lease, onEnd: () => void) {
    this.#engine = engine;
    this.#lease = lease;
    this.#onEnd = onEnd;
    this.token = lease.version;
    this.#ended.signal.addEventListener("abort", engine.nodes.keepLearning());
    this.#keep().catch((error: unknown) => {
      this.#lose(messageOf(error));
    });
  }

  /** Aborts with a LockLostError when the lock is lost, but not when it is released. */
  get signal(): AbortSignal {
    this.#look();
    return this.#lost.signal;
  }

  /** Asks the clock, not a node. Once it is false, it stays false. */
  get held(): boolean {
    return this.timeLeft > 0;
  }

  /** The milliseconds for which the lock stays held without another renewal. */
  get timeLeft(): number {
    return this.#look();
  }

  /** Makes a batch or transaction conditional on this lock. It stays valid through renewals. */
  get guard(): Guard {
    const { key, value } = this.#lease;
    return { action: "check", key: Buffer.from(key), ifValue: Buffer.from(value) };
  }

  /** False: the lock was lost or released before. After an error the key stays for its TTL. */
  async release(): Promise<boolean> {
    if (!this.held) return false;
    this.#ended.abort();
    if (await this.#deleteKey().finally(this.#onEnd)) return true;
    this.#tellLoss(WHY_GONE);
    return false;
  }

  async #deleteKey(): Promise<boolean> {
    const { key, value, ttl, version } = this.#lease;
    const timeout = Math.min(this.#engine.settings.timeout, ttl);
    const remove = (condition: Conditions) =>
      this.#engine.run(
        operations.urgent(operations.remove(key, condition)),
        this.#engine.budget({ timeout }),
      );
    try {
      // A renewal that is still in flight may change the version, but not the value.
      return (await remove({ ifValue: value })).written;
    } catch (error) {
      if (!refusedWith(error, "PERMISSION_DENIED")) throw error;
      return (await remove({ ifVersion: version })).written; // Needs no right to read.
    }
  }

  /** Returns the time left, and gives the lock up if there is none. */
  #look(): number {
    const left = 0.9 * this.#lease.ttl - this.#lease.age();
    if (this.#engine.isClosed) this.#lose("the client is closed");
    if (left <= 0) this.#lose(`it was not renewed in time${this.#lastError}`);
    return this.#ended.signal.aborted ? 0 : left;
  }

  #lose(why: string): void {
    if (this.#ended.signal.aborted) return;
    this.#ended.abort();
    this.#onEnd();
    this.#tellLoss(why);
  }

  #tellLoss(why: string): void {
    this.#lost.abort(new LockLostError(`the lock ${quote(this.#lease.key)} is lost: ${why}`));
  }

  async #keep(): Promise<void> {
    const budget = this.#engine.budget({ signal: this.#ended.signal, timeout: Infinity });
    let renewal: Promise<void> | undefined;
    while (this.held) {
      const dueIn = this.#lease.ttl / 3 - this.#lease.age();
      if (dueIn <= 0) renewal ??= this.#renew(budget).finally(() => (renewal = undefined));
      const nap = budget.atMost(Math.min(LONGEST_NAP, renewal ? this.timeLeft : dueIn));
      await (renewal ? nap.race(renewal) : nap.sleep(Infinity));
      budget.aborted?.throwIfAborted();
    }
  }

  async #renew(budget: Budget): Promise<void> {
    const { key, ttl, version } = this.#lease;
    let requestId: string | undefined;
    for (let age = stopwatch(); this.held && !budget.aborted;) {
      if (requestId === undefined) age = stopwatch();
      try {
        const touch = operations.urgent(
          operations.touch(key, { ifVersion: version, ttl, requestId }),
        );
        const result = await this.#engine.run(touch, budget.atMost(this.timeLeft));
        if (!result.written) this.#lose(WHY_GONE);
        else if (this.#look() > 0) Object.assign(this.#lease, { version: result.version, age });
        this.#lastError = "";
        return;
      } catch (error) {
        this.#lastError = ` (${messageOf(error)})`;
        if (error instanceof OutcomeUnknownError) requestId ??= error.requestId;
        await budget.sleep(RENEWAL_PAUSE);
      }
    }
  }
}
