// Decides from the failed attempts of one operation whether, where and when to try again, and
// what the caller is told in the end. Does no I/O.

import { type Budget, between } from "./budget";
import {
  type KvdError,
  OutcomeUnknownError,
  RefusedError,
  TimeoutError,
  UnreachableError,
  isOutage,
  messageOf,
  quote,
  refusedWith,
} from "./errors";
import type { RequestId } from "./generated/kvd/v1/kv";
import { MAX_ITEMS, type Operation } from "./operations";
import { formatId } from "./request-ids";
import { ShedError } from "./status";

/** A write that is cut short has an unknown outcome, so it is not tried again with less time. */
export const LEAST_TIME = 50;

export function firstLimit(operation: Operation): number {
  const { read, scan, transact, readEvents, trimEvents } = operation.request;
  if (read?.reserve) return 3000;
  if (readEvents ?? trimEvents) return 1500;
  if (read && read.keys.length > MAX_ITEMS) return 1500;
  return (scan ?? operation.snapshot ?? transact?.items.at(-1)?.range) ? 1500 : 300;
}

export class Retry {
  /** Of a write. Unless the caller gave it, it is undefined until the first attempt. */
  id: RequestId | undefined;
  attempts = 0;
  readonly passedOver = new Set<string>();
  /** How much longer than usual the next attempt may take. */
  limit: number;
  /** An attempt of the write may have been applied. */
  isUnanswered = false;
  /** The node in whose window the write waited when its time ran out. */
  notSentTo: string | undefined;
  #last: KvdError | undefined;
  #refusal: RefusedError | undefined;
  /** Of the ClusterGuard, in the last round. */
  #notAdmitted: RefusedError | undefined;
  #isStopped = false;
  #hasReconnected = false;
  #pause = 5;

  constructor(
    private readonly operation: Operation,
    private readonly budget: Budget,
  ) {
    this.id = operation.givenId;
    this.limit = firstLimit(operation);
  }

  get mayGoOn(): boolean {
    const least = this.id && this.#refusal && !this.isUnanswered ? LEAST_TIME : 0;
    return !this.#isStopped && !this.budget.aborted && this.budget.left > least;
  }

  /** Returns the pause before the next attempt. `took`: how long this one has taken. */
  onError(error: KvdError, address: string, took: number): number {
    this.#last = error;
    if (took > this.limit / 2) this.limit = Math.min(2 * this.limit, 20_000);
    if (error instanceof RefusedError) return this.#onRefusal(error, address);
    if (this.id ?? this.operation.isIdempotentWrite) this.isUnanswered = true;
    this.passedOver.add(address);
    return error instanceof ShedError ? this.#backOff() : 0;
  }

  /** Every node has failed. Returns the pause before they are tried again. */
  onRoundOver(error: UnreachableError | RefusedError, isHopeless: boolean): number {
    this.#notAdmitted = error instanceof RefusedError ? error : undefined;
    if (!this.#last || this.#last instanceof UnreachableError) {
      this.#last = this.#notAdmitted ? new UnreachableError(error.message) : error;
    }
    this.#isStopped = isHopeless;
    this.passedOver.clear();
    return this.#backOff();
  }

  #backOff(): number {
    const pause = between(this.#pause / 2, this.#pause);
    this.#pause = Math.min(2 * this.#pause, 50);
    return pause;
  }

  conclude(): unknown {
    const what = `${this.operation.name} ${quote(this.operation.key)}`;
    const isForgotten = refusedWith(this.#last, "BASE_TOO_OLD");
    const wasSentBefore = this.operation.givenId && (!this.#isStopped || isForgotten);
    if (this.id && (this.isUnanswered || wasSentBefore)) {
      return this.#unknown(what, isForgotten ? undefined : formatId(this.id));
    }
    if (this.isUnanswered) return this.#unknown(what, undefined);
    if (this.budget.aborted) return this.budget.aborted.reason;
    const refusal = this.#refusal ?? this.#notAdmitted;
    if (refusal) {
      const { message, reason, metadata, retryAfter } = refusal;
      return new RefusedError(`${what}: ${message}`, reason, metadata, retryAfter);
    }
    if (this.notSentTo !== undefined) {
      const why = `not sent, because earlier writes to ${this.notSentTo} took all the time`;
      return new TimeoutError(`${what}: ${why}; send less at once, or raise the timeout`);
    }
    if (this.#last instanceof UnreachableError) {
      const advice = "check that kvd runs and that the endpoints are right";
      return new UnreachableError(`${what}: ${this.#last.message}; ${advice}`);
    }
    return new TimeoutError(`${what}: ${this.#noAnswer()}; try again, or raise the timeout`);
  }

  #onRefusal(error: RefusedError, address: string): number {
    this.#refusal = error;
    if (error.reason === "OVERLOADED" && error.retryAfter !== undefined) return error.retryAfter;
    if (
      error.reason === "BASE_TOO_OLD" &&
      this.id &&
      !this.isUnanswered &&
      !this.operation.givenId
    ) {
      const named = error.metadata.base ?? "";
      const base = /^\d{1,20}$/.test(named) ? BigInt(named) : 0n;
      if (base === 0n || base === this.id.base) this.passedOver.add(address);
      this.id.base = base;
    } else if (error.reason === "UNAUTHENTICATED" && !this.#hasReconnected) {
      this.#hasReconnected = true; // A new connection may have a renewed certificate.
    } else if (isOutage(error)) {
      this.passedOver.add(address);
    } else {
      this.#isStopped = true;
    }
    return 0;
  }

  #noAnswer(): string {
    const last = this.#last?.message ?? "not sent";
    return `no answer after ${Math.round(this.budget.timeout)} ms (${last})`;
  }

  #unknown(what: string, requestId: string | undefined): OutcomeUnknownError {
    const cause: unknown = this.budget.aborted?.reason ?? this.#last;
    const why = this.budget.aborted || this.#isStopped ? messageOf(cause) : this.#noAnswer();
    const mayRepeat = requestId ?? this.operation.isIdempotentWrite;
    const advice = mayRepeat
      ? (this.operation.advice ?? `repeat it with requestId "${requestId ?? ""}"`)
      : "read the key";
    const message = `${what}: ${why}; the write may or may not be applied; ${advice}`;
    return new OutcomeUnknownError(message, requestId, { cause });
  }
}
