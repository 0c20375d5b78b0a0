// Takes a lock, and waits while somebody else holds it or the cluster is away.

import { randomBytes } from "node:crypto";
import { Budget, between } from "./budget";
import type { Engine } from "./engine";
import {
  type KvdError,
  LockHeldError,
  OutcomeUnknownError,
  TimeoutError,
  quote,
  refusedWith,
} from "./errors";
import { checkOptions, toBytes, toKey, toMilliseconds, toTtl } from "./input";
import { type Lease, Lock, type LockOptions, stopwatch } from "./lock";
import type { LockQueue, LockQueues } from "./lock-queue";
import * as operations from "./operations";
import { warnOfOutage } from "./outages";
import type { Bytes, Entry } from "./types";
import { watch } from "./watch";

const MOST_LATE_ANSWERS = 3;
const LONGEST_CALL = 5000;
const LONGEST_BACKOFF = 100;

/** Then a waiter races at once again, or newcomers would always come first. */
const MOST_LOST_RACES = 8;

/** Then a waiter asks the cluster, because the holder may have lost its key without knowing. */
const LOCAL_WAIT = 250;

export class Acquisition {
  readonly #key: Buffer;
  readonly #value: Buffer;
  readonly #ttl: number;
  readonly #wait: Budget;
  readonly #queue: LockQueue;
  #lostRaces = 0;
  #putTime = 0;
  #lateAnswers = 0;
  #outage: KvdError | undefined;
  /** The cluster has no watches yet, or too many. */
  #polls = false;
  /** A write of the key had an unknown outcome. */
  #mayLinger = false;

  constructor(
    private readonly engine: Engine,
    queues: LockQueues,
    key: Bytes,
    options: LockOptions,
  ) {
    checkOptions("a lock", options, ["ttl", "wait", "holder", "signal"]);
    const holder = toBytes("the holder", options.holder ?? "");
    if (holder.length > 1024) {
      throw new RangeError(`the name of the holder is ${holder.length} bytes, the limit is 1 KiB`);
    }
    this.#key = toKey(key);
    this.#value = Buffer.concat([holder, Buffer.from(` ${randomBytes(8).toString("hex")}`)]);
    this.#ttl = Number(toTtl(options.ttl ?? 10_000));
    const { signals } = engine.budget({ signal: options.signal });
    this.#wait = new Budget(toMilliseconds("the wait", options.wait ?? Infinity), signals);
    this.#queue = queues.of(this.#key);
  }

  async run(): Promise<Lock> {
    const stopLearning = this.engine.nodes.keepLearning();
    try {
      return await this.#queue.inTurn(this.#wait, () => this.#run());
    } catch (error) {
      if (this.#mayLinger) this.#deleteKey().catch(() => undefined); // Then the key expires.
      throw error;
    } finally {
      stopLearning();
    }
  }

  async #run(): Promise<Lock> {
    if (await this.#queue.awaitRelease(this.#wait.atMost(LOCAL_WAIT))) await this.#giveWay();
    let mayBeFree = true;
    do {
      try {
        const lease = mayBeFree ? await this.#take() : undefined;
        if (lease) return new Lock(this.engine, lease, this.#queue.hold());
        mayBeFree = await this.#awaitChance();
      } catch (error) {
        this.#mayLinger ||= error instanceof OutcomeUnknownError;
        this.#wait.aborted?.throwIfAborted();
        this.#onError(error);
        mayBeFree = false;
      }
      if (!mayBeFree) await this.#wait.sleep(between(20, 100));
    } while (mayBeFree || !this.#wait.isOver);
    this.#wait.aborted?.throwIfAborted();
    const message = `the lock ${quote(this.#key)} is held by somebody else; wait longer for it`;
    throw this.#outage ?? new LockHeldError(message);
  }

  #onError(error: unknown): void {
    const { guard } = this.engine.nodes;
    if (!guard.isWorthWaiting(error) || this.#lateAnswers === MOST_LATE_ANSWERS) throw error;
    const mayBeMisdirected = !this.engine.nodes.wasEverReached && !this.#wait.isOver;
    const isWorthWarning = mayBeMisdirected || this.#wait.timeout === Infinity;
    if (isWorthWarning && !this.#outage) warnOfOutage("a lock", error);
    this.#outage = error;
  }

  async #deleteKey(): Promise<void> {
    const budget = this.engine.budget({ timeout: Math.min(this.#ttl, LONGEST_CALL) });
    await this.engine.run(operations.remove(this.#key, { ifValue: this.#value }), budget);
  }

  /** One call does not run far past the end of the wait. */
  async #call<T>(operation: operations.Operation<T>): Promise<T> {
    const { timeout, left, signals } = this.#wait;
    const limit =
      timeout < 1000 ? this.engine.settings.timeout : Math.min(Math.max(left, 1e3), LONGEST_CALL);
    const result = await this.engine.run(operations.urgent(operation), new Budget(limit, signals));
    this.#outage = undefined;
    return result;
  }

  /** Creates the key, unless it exists. A lease that is half over when it arrives is given back. */
  async #take(): Promise<Lease | undefined> {
    const [key, value, ttl] = [this.#key, this.#value, this.#ttl];
    for (this.#lateAnswers = 0; this.#lateAnswers < MOST_LATE_ANSWERS; this.#lateAnswers++) {
      const age = stopwatch();
      const put = await this.#call(operations.put(key, value, { ifExists: false, ttl }));
      this.#putTime = age();
      if (!put.written) return undefined;
      if (age() < ttl / 2) return { key, value, ttl, age, version: put.version };
      await this.#call(operations.remove(key, { ifVersion: put.version }));
    }
    throw new TimeoutError(
      `the cluster answers too slowly to keep the lock ${quote(key)} with a TTL of ${ttl} ms; ` +
        "choose a longer TTL",
    );
  }

  /** Leaves the free lock to other clients for a moment, if this one has had it for long. */
  async #giveWay(): Promise<void> {
    if (!this.#queue.isStreakTooLong) return;
    this.#queue.endStreak();
    await this.#wait.sleep(LONGEST_BACKOFF);
  }

  /** Whether a put is worth trying. Waiters that have lost races spread out, so that few put. */
  async #awaitChance(): Promise<boolean> {
    if (!this.#queue.hasHolder) this.#queue.endStreak(); // Another client has the lock.
    while (!this.#wait.isOver && (await this.#awaitAbsence())) {
      await this.#giveWay();
      const lost = this.#lostRaces++ % MOST_LOST_RACES;
      if (lost === 0) return true;
      await this.#wait.sleep(between(0, Math.min(2 ** lost * this.#putTime, LONGEST_BACKOFF)));
      if (await this.#poll()) return true;
    }
    return false;
  }

  async #poll(): Promise<boolean> {
    return this.#isFree(await this.#call(operations.get(this.#key, {}, { acceptsParts: true })));
  }

  /** Whether the key is absent now. It reads, because even a failed put adds to the log. */
  async #awaitAbsence(): Promise<boolean> {
    if (this.#polls) return this.#poll();
    const stop = new AbortController();
    try {
      return (await this.#wait.race(this.#watch(stop.signal))) ?? false;
    } catch (error) {
      if (!refusedWith(error, "OVERLOADED")) throw error;
      this.#polls = true;
      return false;
    } finally {
      stop.abort();
    }
  }

  async #watch(signal: AbortSignal): Promise<boolean> {
    const onOutage = (error: KvdError) => {
      throw error;
    };
    const options = { key: this.#key, signal, timeout: 1000, onOutage, restarts: true };
    let holder: Entry | undefined;
    for await (const { events, caughtUp } of watch(this.engine, options)) {
      for (const event of events) holder = event.kind === "put" ? event : undefined;
      if (!caughtUp) continue;
      this.#outage = undefined;
      if (await this.#isFree(holder)) return true;
    }
    return false;
  }

  /** Deletes a key that a put of unknown outcome has created after all. */
  async #isFree(holder: Entry | undefined): Promise<boolean> {
    if (!holder || !operations.hasValue(holder, this.#value)) return !holder;
    await this.#call(operations.remove(this.#key, { ifVersion: holder.version }));
    return true;
  }
}
