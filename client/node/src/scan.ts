// The scans of a program: checks their options, and chooses how their pages are read.

import { READ_AHEAD, firstPage, pagesOfSnapshot } from "./atomic-scan";
import type { Engine } from "./engine";
import { type ScanRequest, type ScanResponse, ScanRequest_Want } from "./generated/kvd/v1/kv";
import { CALL, EMPTY, RANGE, checkOptions, toAtomic, toBytes, toFlag, toRange } from "./input";
import { type Operation, consistencyOf, toEntry } from "./operations";
import { MAX_PAGE_KEYS, Pager, operationOf } from "./pager";
import type { AtomicOptions, Entry, Range, ReadOptions } from "./types";

/** The timeout applies to each page. */
export interface ScanOptions extends Range, ReadOptions, AtomicOptions {
  /** In descending order. The range means the same. */
  reverse?: boolean | undefined;
  /** The scan ends after so many keys. */
  limit?: number | undefined;
  /** The keys in one page, up to 10,000. Default: 1000. An atomic scan chooses its own pages. */
  pageSize?: number | undefined;
  /** Lets a scan that is not atomic read partition after partition, which is faster. */
  unordered?: boolean | undefined;
}

export interface PageOptions extends Omit<ScanOptions, "unordered"> {
  limit: number;
  /** Page.cursor of any client, for the same range and direction. */
  cursor?: Uint8Array | undefined;
}

export interface Page {
  /** As many as `limit`. Only the last page has fewer, and it may have none. */
  entries: Entry[];
  /** Undefined: this is the last page. */
  cursor: Buffer | undefined;
}

export const { WANT_COUNT, WANT_HEADS, WANT_KEYS, WANT_VALUES } = ScanRequest_Want;

const OPTIONS = [...RANGE, "reverse", "limit", "pageSize", "stale", "atomic", ...CALL];

export function requestOf(options: ScanOptions, want: ScanRequest_Want): ScanRequest {
  checkOptions("a scan", options, [...OPTIONS, "unordered"]);
  const range = toRange(options);
  const limit = options.pageSize ?? 1000;
  if (!Number.isInteger(limit) || limit < 1 || limit > MAX_PAGE_KEYS) {
    throw new RangeError(`a page of ${limit} entries is asked for; give 1 to 10000`);
  }
  const consistency = consistencyOf(options.stale);
  const reverse = toFlag("reverse", options.reverse) ?? false;
  if (reverse && options.unordered) throw new TypeError("scan in reverse or unordered, not both");
  const fixed = {
    after: EMPTY,
    maxBytes: 0,
    acceptsParts: true,
    snapshot: EMPTY,
    wantStamp: false,
    atomic: false,
  };
  return { ...range, limit, want, consistency, reverse, ...fixed };
}

export function toLimit(limit: number, of = "the scan"): number {
  if (Number.isInteger(limit) && limit >= 1) return limit;
  throw new RangeError(`the limit of ${of} is ${limit}; give a whole number, 1 or more`);
}

/** Needs an answer of every partition. */
export function scanOfFirstKey(): Operation<ScanResponse> {
  return operationOf(requestOf({ pageSize: 1 }, WANT_KEYS));
}

/** With a `cursor`, the call is one that returns all its entries at once. */
async function* pages(
  engine: Engine,
  options: ScanOptions,
  want: ScanRequest_Want,
  snapshot: Buffer = EMPTY,
  cursor?: Buffer,
): AsyncGenerator<ScanResponse, void> {
  const request = { ...requestOf(options, want), snapshot, after: cursor ?? EMPTY };
  const limit = options.limit === undefined ? Infinity : toLimit(options.limit);
  const [atomic, unordered] = [toAtomic(options), toFlag("unordered", options.unordered)];
  const pager = new Pager({ engine, call: options, request, limit });
  if (snapshot.length > 0) return yield* pager.rest(); // It may have only some partitions.

  if (atomic !== false) {
    const first = await firstPage(pager);
    // A cluster below feature level 11 has no atomic pages, and the default goes on without them.
    if (first.atomic ? !pager.isDone : atomic) {
      return yield* pagesOfSnapshot(pager, first.entries.length, cursor ? Infinity : READ_AHEAD);
    }
    if (pager.isDone || !unordered) {
      yield first;
      return yield* pager.rest();
    }
  } else if (!unordered) {
    return yield* pager.rest();
  }
  yield* new Pager(pager.scan, await engine.partitions(engine.budget(options))).rest();
}

export async function* scanEntries(
  engine: Engine,
  options: ScanOptions,
  snapshot?: Buffer,
): AsyncGenerator<Entry, void> {
  for await (const { entries } of pages(engine, options, WANT_VALUES, snapshot)) {
    for (const entry of entries) yield toEntry(entry.key, entry);
  }
}

export async function* scanKeys(
  engine: Engine,
  options: ScanOptions,
  snapshot?: Buffer,
): AsyncGenerator<Buffer, void> {
  for await (const { entries } of pages(engine, options, WANT_KEYS, snapshot)) {
    for (const { key } of entries) yield key;
  }
}

export async function countKeys(
  engine: Engine,
  options: ScanOptions,
  snapshot?: Buffer,
): Promise<number> {
  let count = 0;
  for await (const page of pages(engine, options, WANT_COUNT, snapshot))
    count += Number(page.count);
  return Math.min(count, options.limit ?? Infinity);
}

/** Joins the pages of the nodes, which may be short. */
export async function scanPage(
  engine: Engine,
  options: PageOptions,
  snapshot?: Buffer,
): Promise<Page> {
  checkOptions("a page of a scan", options, [...OPTIONS, "cursor"]);
  const { cursor = EMPTY, ...range } = { ...options, limit: toLimit(options.limit) };
  const entries: Entry[] = [];
  let next = toBytes("the cursor", cursor);
  for await (const page of pages(engine, range, WANT_VALUES, snapshot, next)) {
    for (const entry of page.entries) entries.push(toEntry(entry.key, entry));
    next = page.next;
  }
  return { entries, cursor: next.length > 0 ? next : undefined };
}
