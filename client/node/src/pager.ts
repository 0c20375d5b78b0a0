// Follows the cursors of a scan. Its pages show one state only if they are of a snapshot.

import { now } from "./budget";
import type { Engine } from "./engine";
import type { ScanRequest, ScanResponse } from "./generated/kvd/v1/kv";
import { type Operation, expect } from "./operations";
import type { CallOptions } from "./types";

export const MAX_PAGE_KEYS = 10_000;
export const MAX_PAGE_BYTES = 3 << 20;

/** After a page that has taken so many milliseconds, the longest one might not arrive in time. */
export const SLOW_PAGE = 500;

/** What a call wants to read. */
export interface Scan {
  engine: Engine;
  /** The timeout applies to each page. */
  call: CallOptions;
  /** For the first page. */
  request: ScanRequest;
  /** The call is complete after so many keys. */
  limit: number;
}

export function operationOf(scan: ScanRequest): Operation<ScanResponse> {
  return {
    name: "scan",
    key: scan.prefix,
    request: { scan },
    bytes: scan.prefix.length + scan.start.length + scan.end.length + scan.after.length,
    result: (answer) => expect(answer.scan),
  };
}

/** Yields pages until `isDone`. While the caller works on one, `fetch` gets the next. */
export async function* readingAhead<T>(
  fetch: () => Promise<T>,
  isDone: () => boolean,
): AsyncGenerator<T, void> {
  const start = () => {
    const page = isDone() ? undefined : fetch();
    page?.catch(() => undefined); // The error is thrown when the page is due, if it ever is.
    return page;
  };
  for (let next = start(); next;) {
    const page = await next;
    next = start();
    yield page;
  }
}

export class Pager {
  /** The page that completes the call has arrived. */
  isDone = false;
  wasPageSlow = false;
  readonly #request: ScanRequest;
  #left: number;
  #asksForLongestPages = false;

  /** With the number of `partitions`, it reads one partition after another. */
  constructor(
    readonly scan: Scan,
    private readonly partitions?: number,
  ) {
    this.#request = { ...scan.request, partition: partitions === undefined ? undefined : 0 };
    this.#left = scan.limit;
  }

  /** Starts the scan again in a snapshot, where each page costs a seek in every partition. */
  restartedIn(snapshot: Buffer): Pager {
    const request = { ...this.scan.request, snapshot, limit: MAX_PAGE_KEYS };
    const pager = new Pager({ ...this.scan, request });
    pager.wasPageSlow = this.wasPageSlow;
    pager.#asksForLongestPages = true;
    return pager;
  }

  /** Reads the next page. `changes` apply only to this one. */
  async next(changes: Partial<ScanRequest> = {}): Promise<ScanResponse> {
    const { engine, call } = this.scan;
    const request = { ...this.#request, ...changes };
    request.limit = Math.min(request.limit, this.#left);
    if (this.#asksForLongestPages && !this.wasPageSlow) request.maxBytes = MAX_PAGE_BYTES;
    const began = now();
    const page = await engine.run(operationOf(request), engine.budget(call));
    this.wasPageSlow = now() - began > SLOW_PAGE;
    this.#left -= Number(page.count);
    this.#request.after = page.next;
    this.isDone = this.#left <= 0 || (page.next.length === 0 && !this.#turnToNextPartition());
    return page;
  }

  /** Yields the remaining pages, which it gets with `fetch`. */
  rest(fetch = () => this.next()): AsyncGenerator<ScanResponse, void> {
    return readingAhead(fetch, () => this.isDone);
  }

  #turnToNextPartition(): boolean {
    const request = this.#request;
    return request.partition !== undefined && ++request.partition < Number(this.partitions);
  }
}
