// Follows keys without a gap: when its node fails or falls silent, a watch resumes at another.

import type { StatusObject } from "@grpc/grpc-js";
import { type Budget, now } from "./budget";
import type { Connection } from "./connection";
import type { Engine } from "./engine";
import { KvdError, RefusedError, TimeoutError } from "./errors";
import * as pb from "./generated/kvd/v1/kv";
import { CALL, EMPTY, checkFunction, checkOptions, toBound, toBytes, toFlag, toKey } from "./input";
import type { Nodes } from "./nodes";
import { OpenUpdate } from "./open-update";
import { markParts } from "./operations";
import { OutageReporter } from "./outages";
import { brokenOff, fromCall } from "./status";
import type { Bytes } from "./types";
import { WatchFilter, nodeToken } from "./watch-filter";

export interface WatchOptions {
  /** Give `prefix` or `key`. Without either, all keys are watched. */
  prefix?: Bytes | undefined;
  key?: Bytes | undefined;
  /** No state, only changes. All that begin after the first `caughtUp` are reported. */
  fromNow?: boolean | undefined;
  /** WatchUpdate.resume of an earlier watch of the same keys, to go on behind that update. */
  resume?: Uint8Array | undefined;
  omitValues?: boolean | undefined;
  /** Deliver every change once caught up, or fail with HISTORY_LOST. Implies `sameHistory`. */
  strict?: boolean | undefined;
  /** Fail with HISTORY_LOST if the cluster may lack changes that the watch has seen. */
  sameHistory?: boolean | undefined;
  /**
   * The loop handles "restart" events. Otherwise it gets deletions with the version 0 in their
   * place. A watch of a prefix cannot know those if it has `resume`, `fromNow`, or more than 4 MiB
   * of names, and then fails with HISTORY_LOST.
   */
  restarts?: boolean | undefined;
  /**
   * Each update ends at a state that the keys have had, so no transaction is in two of them.
   * Without `strict`, an update of more than 4 MiB may have only the last event of a key.
   */
  atomic?: boolean | undefined;
  /** Milliseconds of an outage after which `onOutage` is called, and called again. */
  timeout?: number | undefined;
  /** The watch goes on unless this throws. Default: one warning of the process for each outage. */
  onOutage?: ((error: KvdError) => void) | undefined;
  /** Ends the loop by throwing the signal's reason. */
  signal?: AbortSignal | undefined;
}

export interface WatchEvent {
  /**
   * "restart" comes only with the option `restarts`. Forget the keys of `partition` from `key` up
   * to `end`. Those that exist follow.
   */
  kind: "put" | "deleted" | "expired" | "restart";
  key: Buffer;
  value: Buffer;
  version: bigint;
  expiresAt: Date | undefined;
  partition: number;
  /** The event is from the stored state or is merged, so earlier changes may be left out. */
  catchingUp: boolean;
  /** Only for "restart". Exclusive; empty: no bound. */
  end: Buffer;
  /** Set for a large collection or string of the Redis port. Reading `value` then throws. */
  hasParts?: boolean | undefined;
  /** Set if the put is known to have changed only the expiry time. */
  renewal?: boolean | undefined;
}

/** Comes at least once a second, without events if there are none. */
export interface WatchUpdate {
  events: WatchEvent[];
  resume: Buffer;
  /** Every write that was acknowledged before the watch last connected has been reported. */
  caughtUp: boolean;
  /** The cluster's time up to which changes have been reported, if it is known. */
  asOf: Date | undefined;
  /**
   * Only with `atomic`: a key whose `expiresAt` is not after the time of its partition is absent,
   * although its event may come later. A partition that is left out has its earlier time.
   */
  times?: Map<number, Date>;
}

/** @internal What the client's own watches set beside the options of a program. */
export interface WatchUse {
  /** Names the watch in warnings. */
  what: string;
  withEvents?: boolean;
  /** Called each time that a call ends or no node can be reached. */
  onFailure?: () => void;
}

const OPTIONS = [
  "prefix",
  "key",
  "fromNow",
  "resume",
  "omitValues",
  "strict",
  "sameHistory",
  "restarts",
  "atomic",
  "onOutage",
];
const KINDS = [undefined, "put", "deleted", "expired", "restart"] as const;
export const PROGRESS = 1000;
const LEAST_SILENCE = 3 * PROGRESS;
const CONNECT_WITHIN = 2000;

/** A call that has lasted this long ends an outage, even if it is still catching up. */
const STEADY_AFTER = 5000;

function requestOf(options: WatchOptions, { withEvents = false }: WatchUse): pb.WatchRequest {
  checkOptions("a watch", options, [...OPTIONS, ...CALL]);
  if (options.onOutage !== undefined) checkFunction("onOutage", options.onOutage);
  const prefix = toBound("the prefix", options.prefix ?? EMPTY);
  const key = options.key === undefined ? EMPTY : toKey(options.key);
  if (key.length > 0 && prefix.length > 0) throw new TypeError("watch a prefix or a key, not both");
  const { FROM_NOW, FROM_STATE } = pb.WatchRequest_From;
  return {
    prefix,
    key,
    from: toFlag("fromNow", options.fromNow) ? FROM_NOW : FROM_STATE,
    resume: toBytes("resume", options.resume ?? EMPTY),
    omitValues: toFlag("omitValues", options.omitValues) ?? false,
    progressMs: PROGRESS,
    strict: toFlag("sameHistory", options.sameHistory) ?? false,
    atomic: toFlag("atomic", options.atomic) ?? false,
    acceptsParts: true,
    intervalMs: 0,
    snapshotForParts: false,
    withEvents,
  };
}

function toEvent(event: pb.WatchResponse_Event, { omitValues }: pb.WatchRequest): WatchEvent {
  const { key, value, version, partition, catchingUp, end, expiresAtMs } = event;
  const kind = KINDS[event.kind];
  if (!kind)
    throw new KvdError(`watch: an event is of the kind ${event.kind}; upgrade this client`);
  const expiresAt = expiresAtMs === undefined ? undefined : new Date(Number(expiresAtMs));
  const made: WatchEvent = { kind, key, value, version, expiresAt, partition, catchingUp, end };
  if (event.renewal) made.renewal = true;
  if (event.hasParts) made.hasParts = true;
  return omitValues ? made : markParts(made, event);
}

function toUpdate(events: WatchEvent[], last: pb.WatchResponse): WatchUpdate {
  const { resume, caughtUp, asOfMs, timesMs } = last;
  const update = { events, resume, caughtUp, asOf: asOfMs ? new Date(Number(asOfMs)) : undefined };
  if (!last.atomic) return update;
  const times = Object.entries(timesMs).map(([at, ms]) => [+at, new Date(Number(ms))] as const);
  return { ...update, times: new Map(times) };
}

/** @internal */
export async function* watch(
  engine: Engine,
  options: WatchOptions,
  use: WatchUse = { what: "a watch" },
): AsyncGenerator<WatchUpdate, void> {
  const request = requestOf(options, use);
  const strict = toFlag("strict", options.strict) ?? false;
  const restarts = toFlag("restarts", options.restarts) ?? false;
  const filter = new WatchFilter(request, { strict, restarts });
  request.strict ||= strict;
  request.resume = nodeToken(request.resume);
  const { timeout } = engine.budget(options);
  const budget = engine.budget({ signal: options.signal, timeout: Infinity });
  const pool = engine.watchPool();
  const stopLearning = pool.nodes.keepLearning();
  const outages = new OutageReporter(use.what, pool.nodes, timeout, options.onOutage);
  try {
    yield* new Session(pool.nodes, request, filter, budget, outages, use).run();
  } finally {
    stopLearning();
    pool.watches--;
  }
}

class Session {
  readonly #passedOver = new Set<string>();
  #mostSilence = LEAST_SILENCE;

  constructor(
    private readonly nodes: Nodes,
    private readonly request: pb.WatchRequest,
    private readonly filter: WatchFilter,
    private readonly budget: Budget,
    private readonly outages: OutageReporter,
    private readonly use: WatchUse,
  ) {}

  async *run(): AsyncGenerator<WatchUpdate, void> {
    for (;;) {
      const within = this.budget.atMost(CONNECT_WITHIN);
      const connection = await this.nodes.connect(this.#passedOver, within);
      this.budget.aborted?.throwIfAborted();
      if (!connection) {
        this.#onFailure(this.nodes.unreachable());
        this.#passedOver.clear();
        await this.budget.sleep(this.outages.nextPause());
      } else if (connection.isOpen) {
        const error = yield* this.#follow(connection);
        this.#passedOver.add(connection.address);
        if (!(error instanceof RefusedError) || error.reason === "UNAUTHENTICATED") {
          connection.retire();
        }
        this.#onFailure(error);
      }
    }
  }

  /** Yields the updates of one call, and returns why it has ended. */
  async *#follow(connection: Connection): AsyncGenerator<WatchUpdate, KvdError> {
    const stream = connection.watch(this.request).on("error", () => undefined);
    const responses = stream[Symbol.asyncIterator]() as AsyncIterator<pb.WatchResponse, undefined>;
    const failed = (status: unknown) => fromCall(status as StatusObject, connection.address);
    const calledAt = now();
    // The stream must end with the client, even if nobody asks for the next update.
    void this.budget.race(new Promise((ended) => stream.on("status", ended))).then(() => {
      stream.cancel();
    });
    try {
      for (let update = new OpenUpdate(); ;) {
        const next = await this.budget
          .atMost(this.#mostSilence)
          .race(responses.next().catch(failed));
        this.budget.aborted?.throwIfAborted();
        if (!next) return this.#onSilence(connection.address);
        if (next instanceof KvdError) return next;
        if (next.done) return brokenOff(connection.address, "the stream has ended");
        if (!this.nodes.guard.isCurrent(connection)) {
          return brokenOff(connection.address, "the client has followed to another cluster");
        }
        for (const event of next.value.events) update.add(toEvent(event, this.request));
        if (next.value.more) {
          if (this.request.atomic && !this.filter.isStrict) update.mergeIfLarge();
          continue;
        }
        const { resume, caughtUp } = next.value;
        this.#onUpdate(resume, caughtUp || now() - calledAt >= STEADY_AFTER);
        yield this.filter.apply(toUpdate(update.events, next.value));
        update = new OpenUpdate();
      }
    } finally {
      stream.cancel();
    }
  }

  #onUpdate(resume: Buffer, isSteady: boolean): void {
    this.request.resume = Buffer.from(resume);
    this.#mostSilence = LEAST_SILENCE;
    if (!isSteady) return;
    this.outages.onRecovery();
    this.#passedOver.clear();
  }

  /** The limit doubles, because a large update on a slow link looks like silence too. */
  #onSilence(address: string): KvdError {
    this.#mostSilence = Math.min(2 * this.#mostSilence, 16 * LEAST_SILENCE);
    return new TimeoutError(`no answer from ${address}`);
  }

  #onFailure(error: KvdError): void {
    this.use.onFailure?.();
    this.outages.onFailure(error);
  }
}
