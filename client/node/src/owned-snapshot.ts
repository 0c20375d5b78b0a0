// A snapshot that this process has taken: its renewals, its release, and what follows its loss.

import { type Budget, between } from "./budget";
import type { Engine } from "./engine";
import { type RefusedError, isOutage, refusedWith } from "./errors";
import type { KeyRange, SnapshotRequest } from "./generated/kvd/v1/kv";
import { EMPTY } from "./input";
import { type Operation, expect, urgent } from "./operations";
import type { CallOptions } from "./types";

const LONGEST_RELEASE = 500;

/** Nodes drop a snapshot after an idle minute, so two renewals in a row may fail. */
const RENEW_EVERY = 20_000;
const RENEWAL_TIMEOUT = 5000;
const RENEW_AFTER_OUTAGE = 1000;

/** Ends the renewals for a user that was garbage collected without being closed. */
const abandoned = new FinalizationRegistry<() => unknown>((end) => end());

function operationOf(fields: Partial<SnapshotRequest>): Operation<Buffer> {
  const snapshot = { ranges: [], release: EMPTY, renew: EMPTY, replicated: false, ...fields };
  const key = snapshot.ranges[0]?.prefix ?? EMPTY;
  const result: Operation<Buffer>["result"] = (answer) => expect(answer.snapshot).token;
  return { name: "snapshot", key, request: {}, snapshot, bytes: 0, result };
}

export class OwnedSnapshot {
  #isDetached = false;
  #timer: NodeJS.Timeout | undefined;
  #released: Promise<void> | undefined;

  private constructor(
    private readonly engine: Engine,
    readonly token: Buffer,
  ) {}

  static async take(
    engine: Engine,
    request: { ranges: KeyRange[]; replicated: boolean },
    call: CallOptions,
  ): Promise<OwnedSnapshot> {
    return new OwnedSnapshot(engine, await engine.run(operationOf(request), engine.budget(call)));
  }

  /**
   * Renews the snapshot until it is detached or released, without keeping the process alive. If
   * `user` is garbage collected before that, the method that `whenAbandoned` names is called.
   */
  keepAlive(user: object, whenAbandoned: "detach" | "release"): void {
    abandoned.register(user, this[whenAbandoned].bind(this), this);
    this.#renewIn(RENEW_EVERY);
  }

  /** Leaves the snapshot to expire. */
  detach(): void {
    this.#isDetached = true;
    clearTimeout(this.#timer);
    abandoned.unregister(this);
  }

  /** Does not release a detached snapshot. Never fails, because the nodes drop an idle one. */
  async release(): Promise<void> {
    if (!this.#isDetached) {
      this.detach();
      this.#released = this.#send({ release: this.token }, LONGEST_RELEASE).catch(() => undefined);
    }
    await this.#released;
  }

  #renewIn(milliseconds: number): void {
    if (this.#isDetached || this.engine.isClosed) return;
    this.#timer = setTimeout(() => void this.#renew(), milliseconds).unref();
  }

  async #renew(): Promise<void> {
    try {
      await this.#send({ renew: this.token }, RENEWAL_TIMEOUT);
      this.#renewIn(RENEW_EVERY);
    } catch (error) {
      // Only a cluster below feature level 11 refuses a renewal, and it may be upgraded.
      this.#renewIn(isOutage(error) ? RENEW_AFTER_OUTAGE : RENEW_EVERY);
    }
  }

  async #send(request: Partial<SnapshotRequest>, timeout: number): Promise<void> {
    await this.engine.run(urgent(operationOf(request)), this.engine.budget({ timeout }));
  }
}

/** Whether a read from a snapshot has failed because no node has that state any more. */
export function isLost(error: unknown): error is RefusedError {
  return refusedWith(error, "NOT_FOUND");
}

/**
 * Lets a read start again after it has lost its snapshot, for one timeout from the first loss. The
 * time does not count from the start of the call, because the timeout is for each request.
 */
export class RestartBudget {
  #budget: Budget | undefined;

  constructor(
    private readonly engine: Engine,
    private readonly call: CallOptions,
  ) {}

  /** Pauses briefly, or returns false if the time is over. */
  async awaitRestart(): Promise<boolean> {
    if (this.#budget) await this.#budget.sleep(between(10, 50));
    this.#budget ??= this.engine.budget(this.call);
    return this.#budget.left > 0;
  }
}
