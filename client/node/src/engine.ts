// Runs operations to their end: through failovers, under one deadline and one request id.

import { Budget, now } from "./budget";
import { ClusterGuard } from "./cluster-guard";
import type { Connection } from "./connection";
import { ClosedError, KvdError, RefusedError, refusedWith } from "./errors";
import type { GetRingResponse } from "./generated/kvd/v1/cluster";
import { Consistency } from "./generated/kvd/v1/kv";
import { toTimeout } from "./input";
import { Nodes } from "./nodes";
import type { Answer, Operation } from "./operations";
import { RequestIds } from "./request-ids";
import { Retry } from "./retry";
import type { Settings } from "./settings";
import { Turns } from "./turns";
import type { CallOptions } from "./types";
import { type Feedback, SMALL_WRITE_BYTES, type Slot } from "./window";

const RING_LIMIT = 1500;

/** A connection carries 1024 calls, and watches never end. */
const WATCHES_PER_CONNECTION = 1000;

function isLarge({ write, bytes }: Operation): boolean {
  return write !== undefined && bytes > SMALL_WRITE_BYTES;
}

/** The holder of a reservation must not wait behind the calls that wait for its keys. */
function needsTurn(operation: Operation): boolean {
  const { read, transact } = operation.request;
  const isOfHolder = operation.holdsReservation ?? (read ?? transact)?.reservation.length;
  return !operation.isUrgent && !isLarge(operation) && !isOfHolder;
}

function isStaleRead({ request: { get, scan } }: Operation): boolean {
  return (get ?? scan)?.consistency === Consistency.CONSISTENCY_STALE;
}

function feedbackOf(error: KvdError, budget: Budget): Feedback {
  const isLost = !(error instanceof RefusedError) && !budget.aborted;
  return isLost || refusedWith(error, "OVERLOADED") ? "congested" : "none";
}

function settled<T>(promise: Promise<T>): Promise<PromiseSettledResult<T>> {
  return promise.then(
    (value) => ({ status: "fulfilled", value }),
    (reason: unknown) => ({ status: "rejected", reason }),
  );
}

function resultOf<T>(operation: Operation<T>, answer: Answer): PromiseSettledResult<T> {
  try {
    return { status: "fulfilled", value: operation.result(answer) };
  } catch (reason) {
    return { status: "rejected", reason };
  }
}

export class Engine {
  readonly nodes: Nodes;
  /** Until this time, scans ask for the longest first page. See atomic-scan.ts. */
  longFirstPagesUntil = 0;
  readonly #closing = new AbortController();
  readonly #ids = new RequestIds();
  readonly #watchPools: { nodes: Nodes; watches: number }[] = [];
  readonly #turns = new Turns();

  constructor(readonly settings: Settings) {
    const guard = new ClusterGuard(settings, this.#closing.signal, () => {
      for (const { nodes } of [this, ...this.#watchPools]) nodes.retireOtherClusters();
    });
    this.nodes = this.#newPool(guard);
  }

  get isClosed(): boolean {
    return this.#closing.signal.aborted;
  }

  /** Throws if the client is closed, or the signal has aborted. */
  budget({ timeout, signal }: CallOptions): Budget {
    const signals = signal ? [signal, this.#closing.signal] : [this.#closing.signal];
    for (const each of signals) each.throwIfAborted();
    return new Budget(timeout === undefined ? this.settings.timeout : toTimeout(timeout), signals);
  }

  async run<T>(operation: Operation<T>, budget: Budget): Promise<T> {
    const turns = needsTurn(operation) ? 1 : 0;
    if (turns > 0 && !this.#turns.tryTake(turns)) await this.#awaitTurns(operation, turns, budget);
    return this.#finish(operation, new Retry(operation, budget), budget, turns);
  }

  /**
   * Runs operations of one kind, none of which has an id yet, and returns their outcomes in order.
   * Their first attempts share one message and one wait. Only a large write, or an operation whose
   * first attempt fails, takes the way of a single call.
   */
  async runRound<T>(all: Operation<T>[], budget: Budget): Promise<PromiseSettledResult<T>[]> {
    const small = all.filter((operation) => !isLarge(operation));
    const ofSmall = settled(this.#runTogether(small, budget));
    const ofLarge = await Promise.allSettled(all.filter(isLarge).map((it) => this.run(it, budget)));
    const together = await ofSmall;
    let [smalls, larges] = [0, 0];
    return all.map((operation) => {
      if (isLarge(operation)) return ofLarge[larges++];
      return together.status === "fulfilled" ? together.value[smalls++] : together;
    }) as PromiseSettledResult<T>[];
  }

  /** The number of partitions. Undefined if no node tells it. */
  async partitions(budget: Budget): Promise<number | undefined> {
    if (!this.nodes.ring) await this.nodes.connect(new Set(), budget);
    return this.nodes.ring?.partitions.length;
  }

  /** Asks for the ring if the client has none. Undefined if its node does not tell it. */
  async ring(budget: Budget): Promise<GetRingResponse | undefined> {
    const connection = this.nodes.ring ? undefined : this.nodes.pick();
    if (connection) {
      const asked = connection.getRing(RING_LIMIT).catch(() => undefined);
      this.nodes.learn(await budget.race(asked));
    }
    return this.nodes.ring;
  }

  /** Connections for one more watch. The watch counts itself out when it ends. */
  watchPool(): { nodes: Nodes; watches: number } {
    let pool = this.#watchPools.find(({ watches }) => watches < WATCHES_PER_CONNECTION);
    if (!pool) {
      pool = { nodes: this.#newPool(this.nodes.guard), watches: 0 };
      pool.nodes.learn(this.nodes.ring);
      this.#watchPools.push(pool);
    }
    pool.watches++;
    return pool;
  }

  close(): void {
    this.#closing.abort(new ClosedError("the client is closed; make a new one"));
    this.nodes.close();
    for (const { nodes } of this.#watchPools) nodes.close();
  }

  /** All pools share what one of them learns. */
  #newPool(guard: ClusterGuard): Nodes {
    return new Nodes(this.settings, this.#closing.signal, guard, (ring) => {
      for (const { nodes } of [this, ...this.#watchPools]) nodes.learn(ring);
    });
  }

  /** Makes the remaining attempts of an operation, and then releases its id and its turns. */
  async #finish<T>(
    operation: Operation<T>,
    retry: Retry,
    budget: Budget,
    turns: number,
  ): Promise<T> {
    let answer;
    try {
      while (!answer && retry.mayGoOn) answer = await this.#attempt(operation, retry, budget);
    } finally {
      const ownId = operation.givenId ? undefined : retry.id;
      if (ownId && !answer && retry.isUnanswered) this.#ids.abandon(ownId);
      else if (ownId) this.#ids.finish(ownId);
      this.#turns.release(turns);
    }
    if (!answer) throw retry.conclude();
    return operation.result(answer);
  }

  /** Throws the error of the first operation if none could be sent. */
  async #runTogether<T>(round: Operation<T>[], budget: Budget): Promise<PromiseSettledResult<T>[]> {
    const [first] = round;
    if (!first) return [];
    if (!this.#turns.tryTake(round.length)) await this.#awaitTurns(first, round.length, budget);
    const retry = new Retry(first, budget);
    while (retry.mayGoOn) {
      const connection = this.nodes.pick() ?? (await this.#connect(retry, budget));
      if (connection?.isStale) {
        const greeted = this.#greet(connection, retry.limit);
        if (first.write) await budget.race(greeted);
      }
      if (connection?.isOpen && !budget.isOver) {
        return this.#sendTogether(round, connection, retry.limit, budget);
      }
    }
    this.#turns.release(round.length);
    throw retry.conclude();
  }

  /** Handles the answers after an `await`, so that the hook runs in the context of the call. */
  async #sendTogether<T>(
    round: Operation<T>[],
    connection: Connection,
    limit: number,
    budget: Budget,
  ): Promise<PromiseSettledResult<T>[]> {
    for (const { write } of round) if (write) write.requestId = this.#ids.begin(connection.base);
    const ended: { index: number; outcome: Answer | KvdError }[] = [];
    let wake: (() => void) | undefined;
    const note = (outcome: Answer | KvdError, index: number) => {
      if (ended.push({ index, outcome }) === 1) wake?.();
    };
    const sentAt = now();
    connection.pipeline.sendEach(round, limit, budget, { onAnswer: note, onError: note });

    const outcomes = new Array<PromiseSettledResult<T>>(round.length);
    const goOn = async (operation: Operation<T>, error: KvdError) => {
      const retry = new Retry(operation, budget);
      retry.id = operation.write?.requestId;
      await budget.sleep(this.#onFailure(operation, connection, retry, sentAt, error));
      return this.#finish(operation, retry, budget, 1);
    };
    const retries = [];
    for (let open = round.length; open > 0;) {
      if (ended.length === 0) await new Promise<void>((resolve) => (wake = resolve));
      for (const { index, outcome } of ended.splice(0)) {
        const operation = round[index] as Operation<T>;
        open--;
        if (outcome instanceof KvdError) {
          retries.push(settled(goOn(operation, outcome)).then((last) => (outcomes[index] = last)));
          continue;
        }
        this.#onAnswer(operation, connection, 1, sentAt);
        if (operation.write?.requestId) this.#ids.finish(operation.write.requestId);
        this.#turns.release(1);
        outcomes[index] = resultOf(operation, outcome);
      }
    }
    await Promise.all(retries);
    return outcomes;
  }

  /** Takes the next step towards an answer: connects, fetches a base, or sends. */
  async #attempt(operation: Operation, retry: Retry, budget: Budget): Promise<Answer | undefined> {
    const connection = this.nodes.pick(retry.passedOver) ?? (await this.#connect(retry, budget));
    if (!connection) return undefined;
    const slot =
      isLarge(operation) && (await this.#awaitSlot(operation, connection, retry, budget));
    const needsBase =
      operation.write && !operation.givenId && !retry.id?.base && !retry.isUnanswered;
    if (connection.isStale) {
      const greeted = this.#greet(connection, retry.limit);
      if (needsBase) await budget.race(greeted);
    }
    const sentAt = now();
    let feedback: Feedback = "none";
    let pause;
    try {
      if (!connection.isOpen || !retry.mayGoOn) return undefined;
      if (needsBase) (retry.id ??= this.#ids.begin()).base = connection.base;
      if (operation.write) operation.write.requestId = retry.id;
      const pipeline = operation.isUrgent ? connection.urgentPipeline : connection.pipeline;
      const answer = await (operation.snapshot
        ? connection.snapshot(operation.snapshot, retry.limit, budget)
        : pipeline.send(operation, retry.limit, budget));
      this.#onAnswer(operation, connection, ++retry.attempts, sentAt);
      feedback = "answered";
      return answer;
    } catch (error) {
      if (!(error instanceof KvdError)) throw error;
      feedback = feedbackOf(error, budget);
      pause = this.#onFailure(operation, connection, retry, sentAt, error);
    } finally {
      if (slot) connection.node.window.leave(slot, feedback, now());
    }
    await budget.sleep(pause);
    return undefined;
  }

  /** `number` counts the attempts of the operation from 1. */
  #onAnswer(operation: Operation, connection: Connection, number: number, sentAt: number): void {
    this.#report(operation, connection, number, sentAt);
    if (!isStaleRead(operation)) connection.node.failedAt = 0;
  }

  /** Returns the pause before the next attempt. */
  #onFailure(
    operation: Operation,
    connection: Connection,
    retry: Retry,
    sentAt: number,
    error: KvdError,
  ): number {
    if (refusedWith(error, "UNAUTHENTICATED")) connection.retire();
    const pause = retry.onError(error, connection.address, now() - sentAt);
    this.#report(operation, connection, ++retry.attempts, sentAt, error);
    return pause;
  }

  #report(
    { name }: Operation,
    { address }: Connection,
    number: number,
    sentAt: number,
    error?: KvdError,
  ): void {
    const { onAttempt } = this.settings;
    if (!onAttempt) return;
    const duration = now() - sentAt;
    const startTime = Date.now() - duration;
    const operation = name === "transaction" ? "transact" : name; // As in the other clients.
    onAttempt({ operation, endpoint: address, number, startTime, duration, error });
  }

  /** The slot is admitted, unless the budget is over. */
  async #awaitSlot(
    { bytes }: Operation,
    connection: Connection,
    retry: Retry,
    budget: Budget,
  ): Promise<Slot> {
    const slot: Slot = { bytes, deadline: budget.deadline };
    connection.node.window.enter(slot, retry.isUnanswered, now());
    if (!slot.admitted) {
      await budget.race(new Promise<void>((resolve) => (slot.onAdmitted = resolve)));
      if (budget.isOver) retry.notSentTo = connection.address;
    }
    return slot;
  }

  async #connect(retry: Retry, budget: Budget): Promise<Connection | undefined> {
    const connection = await this.nodes.connect(retry.passedOver, budget);
    if (connection) return connection;
    const why = this.nodes.unreachable();
    const isTooOld = refusedWith(why, "NODE_TOO_OLD") && !retry.isUnanswered;
    const isHopeless = isTooOld || this.nodes.isHopelessSince(budget.begun);
    await budget.sleep(retry.onRoundOver(why, isHopeless));
    return undefined;
  }

  async #greet(connection: Connection, limit: number): Promise<void> {
    try {
      await connection.greet(connection.pipeline.extend(limit));
      this.nodes.onGreeted(connection);
    } catch {
      connection.retire();
    }
  }

  async #awaitTurns(operation: Operation, count: number, budget: Budget): Promise<void> {
    if (!(await this.#turns.wait(count, budget))) throw new Retry(operation, budget).conclude();
  }
}
