// Paces the attempts of a watch or a follower during an outage, and tells the program about it.

import { between, now } from "./budget";
import { type KvdError, RefusedError, refusedWith } from "./errors";
import type { Nodes } from "./nodes";

/** With a longer timeout, a caller that has never reached a node warns after WARN_AFTER. */
const LONG_TIMEOUT = 5000;
const WARN_AFTER = 1000;

export function warnOfOutage(what: string, error: Error): void {
  process.emitWarning(`${what} waits for the cluster, and goes on: ${error.message}`, "KvdOutage");
}

export class OutageReporter {
  #pause = 0;
  #hasWarned = false;
  #outage: { since: number; cause: KvdError; isReported: boolean } | undefined;

  /** `what` names the caller in warnings. An outage is reported after each `timeout` of it. */
  constructor(
    private readonly what: string,
    private readonly nodes: Nodes,
    private readonly timeout: number,
    private readonly onOutage: ((error: KvdError) => void) | undefined,
  ) {}

  /** Throws `error`, unless another node, or the same one later, may serve the caller. */
  onFailure(error: KvdError, failingSince = now()): void {
    if (!refusedWith(error, "DATA_DAMAGED") && !this.#isWorthWaiting(error)) throw error;
    const outage = (this.#outage ??= { since: failingSince, cause: error, isReported: false });
    // A refusal says more than the silence of the other nodes.
    if (error instanceof RefusedError || !(outage.cause instanceof RefusedError)) {
      outage.cause = error;
    }
    if (now() - outage.since >= WARN_AFTER) this.#warnIfNeverReached(error);
    if (now() - outage.since < this.timeout) return;
    if (this.onOutage) this.onOutage(outage.cause);
    else if (!outage.isReported) warnOfOutage(this.what, outage.cause);
    this.#outage = { since: now(), cause: error, isReported: true };
  }

  onRecovery(): void {
    this.#outage = undefined;
    this.#pause = 0;
  }

  /** The pause is random, so that the clients of a failed node do not all return at once. */
  nextPause(): number {
    this.#pause = Math.min(Math.max(2 * this.#pause, 50), 1000);
    return between(this.#pause / 2, this.#pause);
  }

  #isWorthWaiting(error: KvdError): boolean {
    return this.nodes.guard.isWorthWaiting(error);
  }

  #warnIfNeverReached(error: KvdError): void {
    if (this.#hasWarned || this.nodes.wasEverReached || this.timeout <= LONG_TIMEOUT) return;
    this.#hasWarned = true;
    warnOfOutage(this.what, error);
  }
}
