// Follows an event log for ever. tests/clients/rules.md has the rules, under "Event logs".

import { type Budget, now } from "./budget";
import type { Engine } from "./engine";
import { KvdError, TimeoutError } from "./errors";
import { type EventPage, EventPager, type EventsOptions, toAfter } from "./event-log";
import { CALL, POSITION_DIGITS, checkFunction, checkOptions, toKey } from "./input";
import type { Operation } from "./operations";
import { OutageReporter } from "./outages";
import type { Bytes } from "./types";
import { type WatchEvent, type WatchOptions, type WatchUpdate, watch } from "./watch";

export interface FollowOptions
  extends Pick<EventsOptions, "after">, Pick<WatchOptions, "timeout" | "onOutage" | "signal"> {}

const WHAT = "the follower of an event log";

/** The time for a read doubles after each timeout, because a page may be slow on a slow link. */
const FIRST_READ_TIMEOUT = 2000;
const LONGEST_READ_TIMEOUT = 32_000;

export async function* followedPages(
  engine: Engine,
  given: Bytes,
  options: FollowOptions,
): AsyncGenerator<EventPage, void> {
  checkOptions("a follower", options, ["after", "onOutage", ...CALL]);
  const { signal, onOutage } = options;
  if (onOutage !== undefined) checkFunction("onOutage", onOutage);
  const [log, { timeout }] = [toKey(given), engine.budget(options)];
  const outages = new OutageReporter(WHAT, engine.nodes, timeout, onOutage);
  const ended = new AbortController();
  const life = engine.budget({ signal, timeout: Infinity }).until(ended.signal);
  const reads = new PatientReads(engine, life, outages);
  const pager = new EventPager(log, toAfter(options), reads.run, reads.persist);
  const stopLearning = engine.nodes.keepLearning();
  try {
    yield* pager.pages();
    const updates = new LogUpdates(log, pager.position ?? 0n);
    const watching = { key: log, restarts: true, signal, timeout, onOutage };
    for await (const update of watch(engine, watching, { what: WHAT, withEvents: true })) {
      const position = pager.position ?? 0n;
      const { values, needsRead } = updates.take(update, position);
      pager.position = position + BigInt(values.length);
      if (values.length > 0) yield { first: position + 1n, values };
      if (needsRead) yield* pager.pages();
    }
  } finally {
    stopLearning();
    ended.abort(); // Otherwise a page that is read ahead would wait through an outage.
  }
}

/** Repeats the read of a page through outages. */
class PatientReads {
  #timeout = FIRST_READ_TIMEOUT;

  constructor(
    private readonly engine: Engine,
    private readonly life: Budget,
    private readonly outages: OutageReporter,
  ) {}

  readonly run = <T>(read: Operation<T>): Promise<T> =>
    this.engine.run(read, this.life.atMost(this.#timeout));

  readonly persist = async <T>(attempt: () => Promise<T>): Promise<T> => {
    for (this.#timeout = FIRST_READ_TIMEOUT; ;) {
      const began = now();
      try {
        const page = await attempt();
        this.outages.onRecovery();
        return page;
      } catch (error) {
        if (this.life.aborted || !(error instanceof KvdError)) throw error;
        if (error instanceof TimeoutError) {
          this.#timeout = Math.min(2 * this.#timeout, LONGEST_READ_TIMEOUT);
        }
        this.outages.onFailure(error, began);
      }
      await this.life.sleep(this.outages.nextPause());
    }
  };
}

/** Decides what the updates of a log's watch mean for its follower. Does no I/O. */
export class LogUpdates {
  #counter: bigint;
  #hasSeenCounter = false;

  constructor(
    private readonly log: Buffer,
    position: bigint,
  ) {
    this.#counter = position;
  }

  /**
   * Returns the values that continue `position`, and whether the follower must read pages after
   * them. Only such a read can tell that the log has lost events.
   */
  take(
    { events, caughtUp }: WatchUpdate,
    position: bigint,
  ): { values: Buffer[]; needsRead: boolean } {
    const puts = new Map<string, Buffer>();
    let [hasRestart, last]: [boolean, WatchEvent?] = [false];
    for (const event of events) {
      if (event.kind === "restart") hasRestart = true;
      else if (event.key.equals(this.log)) last = event;
      else if (event.kind === "put" && !event.hasParts) {
        puts.set(event.key.toString("latin1", this.log.length + 1), event.value);
      }
    }
    const isAbsent = caughtUp && !this.#hasSeenCounter;
    if (!last && !isAbsent) return { values: [], needsRead: hasRestart };
    this.#hasSeenCounter = true;
    const [previous, counter] = [this.#counter, counterOf(last)];
    if (counter === undefined) return { values: [], needsRead: true };
    this.#counter = counter;
    // A merged event may hide that the counter had reached the position before it fell.
    const hasFallen = counter < previous || (last?.catchingUp && counter < position);
    if (hasRestart || hasFallen) return { values: [], needsRead: true };
    const values = [];
    for (let next = position + 1n; next <= counter; next++) {
      const value = puts.get(`${next}`.padStart(POSITION_DIGITS, "0"));
      if (!value) return { values, needsRead: true };
      values.push(value);
    }
    return { values, needsRead: false };
  }
}

/** An absent counter is 0. Returns undefined for one that is not a number. */
function counterOf(event: WatchEvent | undefined): bigint | undefined {
  if (event?.kind !== "put") return 0n;
  const text = event.hasParts ? "" : event.value.toString("latin1");
  return /^\d{1,20}$/.test(text) ? BigInt(text) : undefined;
}
