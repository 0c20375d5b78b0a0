// Runs operations to their end: through failovers, under one deadline and one request id.

import { Budget, now } from "./budget";
import { ClusterGuard } from "./cluster-guard";
import type { Connection } from "./connection";
import { ClosedError, KvdError, RefusedError, refusedWith } from "./errors";
import { Consistency } from "./generated/kvd/v1/kv";
import { toTimeout } from "./input";
import { Nodes } from "./nodes";
import type { Answer, Operation } from "./operations";
import { RequestIds } from "./request-ids";
import { Retry } from "./retry";
import type { Settings } from "./settings";
import type { CallOptions } from "./types";
import { type Feedback, SMALL_WRITE_BYTES, type Slot } from "./window";

/** Further operations wait for their turn. Large writes wait in a SendWindow instead. */
const MOST_IN_FLIGHT = 1000;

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

export class Engine {
  readonly nodes: Nodes;
  readonly #closing = new AbortController();
  readonly #ids = new RequestIds();
  readonly #watchPools: { nodes: Nodes; watches: number }[] = [];
  readonly #waiting = new Set<() => void>();
  /** A new iterator would step over all entries that were deleted, which is slow in a burst. */
  readonly #turns = this.#waiting.values();
  #inFlight = 0;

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
    const takesTurn = needsTurn(operation);
    if (takesTurn && this.#inFlight < MOST_IN_FLIGHT) this.#inFlight++;
    else if (takesTurn) await this.#awaitTurn(operation, budget);
    const retry = new Retry(operation, budget);
    let answer;
    try {
      while (!answer && retry.mayGoOn) answer = await this.#attempt(operation, retry, budget);
    } finally {
      const ownId = operation.givenId ? undefined : retry.id;
      if (ownId && !answer && retry.isUnanswered) this.#ids.abandon(ownId);
      else if (ownId) this.#ids.finish(ownId);
      if (takesTurn) this.#passTurn();
    }
    if (!answer) throw retry.conclude();
    return operation.result(answer);
  }

  /** The number of partitions. Undefined if no node tells it. */
  async partitions(budget: Budget): Promise<number | undefined> {
    if (!this.nodes.ring) await this.nodes.connect(new Set(), budget);
    return this.nodes.ring?.partitions.length;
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
      this.#report(operation, connection, retry, sentAt);
      if (!isStaleRead(operation)) connection.node.failedAt = 0;
      feedback = "answered";
      return answer;
    } catch (error) {
      if (!(error instanceof KvdError)) throw error;
      if (refusedWith(error, "UNAUTHENTICATED")) connection.retire();
      feedback = feedbackOf(error, budget);
      pause = retry.onError(error, connection.address, now() - sentAt);
      this.#report(operation, connection, retry, sentAt, error);
    } finally {
      if (slot) connection.node.window.leave(slot, feedback, now());
    }
    await budget.sleep(pause);
    return undefined;
  }

  #report(
    { name }: Operation,
    { address }: Connection,
    retry: Retry,
    sentAt: number,
    error?: KvdError,
  ): void {
    const { onAttempt } = this.settings;
    if (!onAttempt) return;
    const [number, duration] = [++retry.attempts, now() - sentAt];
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

  async #awaitTurn(operation: Operation, budget: Budget): Promise<void> {
    const { promise: turn, resolve: wake }: PromiseWithResolvers<void> = Promise.withResolvers();
    this.#waiting.add(wake);
    await budget.race(turn);
    if (this.#waiting.delete(wake)) throw new Retry(operation, budget).conclude();
  }

  #passTurn(): void {
    // An iterator that has reached the end stays there.
    const wake = this.#waiting.size > 0 ? this.#turns.next().value : undefined;
    if (wake) {
      this.#waiting.delete(wake);
      wake();
    } else {
      this.#inFlight--;
    }
  }
}
