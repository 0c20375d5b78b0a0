// Reads and trims event logs. tests/clients/rules.md has the rules, under "Event logs".

import { now } from "./budget";
import type { Engine } from "./engine";
import { KvdError } from "./errors";
import type { ReadEventsRequest, ReadEventsResponse } from "./generated/kvd/v1/kv";
import { CALL, checkOptions, toKey, toPosition } from "./input";
import { type Operation, expect } from "./operations";
import { MAX_PAGE_BYTES, MAX_PAGE_KEYS, SLOW_PAGE, readingAhead } from "./pager";
import { toLimit } from "./scan";
import type { Bytes, CallOptions } from "./types";

export interface LogEvent {
  /** The first event of a log has the position 1n, and there are no gaps. */
  position: bigint;
  value: Buffer;
}

/** The timeout applies to each page. */
export interface EventsOptions extends CallOptions {
  /**
   * The position of the last event that the caller has, or 0n if it needs the first event ever.
   * Without it, reading starts at the oldest event that exists.
   */
  after?: bigint | number | undefined;
  /** Reading ends after so many events. */
  limit?: number | undefined;
}

/** The timeout applies to each request, which deletes up to 2000 events. */
export interface TrimOptions extends CallOptions {
  /** The position of the last event to delete. */
  through: bigint | number;
}

/** Consecutive events, of which the first has the position `first`. */
export type EventPage = Pick<ReadEventsResponse, "first" | "values">;

/** The size of the first page, and the most that follows a slow page. */
const SHORT_PAGE_BYTES = 1 << 20;
const LEAST_PAGE_BYTES = 64 << 10;

type RunRead = (read: Operation<ReadEventsResponse>) => Promise<ReadEventsResponse>;

function readOf(request: ReadEventsRequest): Operation<ReadEventsResponse> {
  const { log, after } = request;
  return {
    name: "events",
    key: log,
    request: { readEvents: request },
    bytes: log.length,
    result: ({ readEvents: page }) =>
      expect(after === undefined || page?.first === after + 1n ? page : undefined),
  };
}

/** Keeps a reader's position in a log, and reads the pages that follow it. */
export class EventPager {
  #maxBytes = SHORT_PAGE_BYTES;

  constructor(
    private readonly log: Buffer,
    /** Of the last event that was read. It is undefined only before the first page. */
    public position: bigint | undefined,
    private readonly run: RunRead,
    /** Calls `attempt` until it gives up. By default, the first failure is final. */
    private readonly persist = (attempt: () => Promise<ReadEventsResponse>) => attempt(),
  ) {}

  /** Yields up to `limit` events, and none that were appended after its first page was read. */
  pages(limit = Infinity): AsyncGenerator<EventPage, void> {
    let missing = limit;
    const next = async () => {
      const wanted = Math.min(missing, MAX_PAGE_KEYS);
      const { first, values, last } = await this.persist(() => this.#read(wanted));
      missing = Math.min(missing, Number(last - first) + 1) - values.length;
      if (values.length === 0) missing = 0;
      return { first, values };
    };
    return readingAhead(next, () => missing <= 0);
  }

  async #read(limit: number): Promise<ReadEventsResponse> {
    const [began, maxBytes] = [now(), this.#maxBytes];
    const request = { log: this.log, after: this.position, limit, maxBytes };
    const page = await this.run(readOf(request)).catch((error: unknown) => {
      this.#maxBytes = Math.max(maxBytes >> 2, LEAST_PAGE_BYTES); // The link may be too slow.
      throw error;
    });
    const isSlow = now() - began > SLOW_PAGE;
    this.#maxBytes = isSlow
      ? Math.min(maxBytes, SHORT_PAGE_BYTES)
      : Math.min(2 * maxBytes, MAX_PAGE_BYTES);
    this.position = page.first + BigInt(page.values.length - 1);
    return page;
  }
}

export function toAfter({ after }: Pick<EventsOptions, "after">): bigint | undefined {
  return after === undefined ? undefined : toPosition("after", after);
}

/** The signal ends the loop also in the middle of a page. */
export async function* eventsOf(
  pages: AsyncIterable<EventPage>,
  options: CallOptions,
): AsyncGenerator<LogEvent, void> {
  for await (const { first, values } of pages) {
    let position = first;
    for (const value of values) {
      options.signal?.throwIfAborted();
      yield { position: position++, value };
    }
  }
}

export async function* existingPages(
  engine: Engine,
  log: Bytes,
  options: EventsOptions,
): AsyncGenerator<EventPage, void> {
  checkOptions("a read of events", options, ["after", "limit", ...CALL]);
  const limit = options.limit === undefined ? Infinity : toLimit(options.limit, "the read");
  const run: RunRead = (read) => engine.run(read, engine.budget(options));
  yield* new EventPager(toKey(log), toAfter(options), run).pages(limit);
}

/** Returns the number of deleted events. */
export async function trim(engine: Engine, given: Bytes, options: TrimOptions): Promise<number> {
  checkOptions("a trim", options, ["through", ...CALL]);
  const [log, through] = [toKey(given), toPosition("through", options.through)];
  const call = { name: "trim", key: log, bytes: log.length, advice: "call trim again" };
  let [deleted, from] = [0n, 0n];
  try {
    do {
      const request = { trimEvents: { log, through, from } };
      const step = await engine.run(
        { ...call, request, isIdempotentWrite: true, result: (got) => expect(got.trimEvents) },
        engine.budget(options),
      );
      [deleted, from] = [deleted + step.deleted, step.next];
    } while (from > 0n);
  } catch (error) {
    if (error instanceof KvdError && deleted > 0n && !engine.isClosed) {
      error.message += `; the oldest ${deleted} events are deleted already`;
    }
    throw error;
  }
  return Number(deleted);
}
