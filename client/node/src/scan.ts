// Reads a range page by page. Only one page is held, and the next one is fetched meanwhile.

import type { Engine } from "./engine";
import { type ScanRequest, type ScanResponse, ScanRequest_Want } from "./generated/kvd/v1/kv";
import { CALL, EMPTY, checkOptions, toBytes, toFlag, toRange } from "./input";
import { type Operation, consistencyOf, expect, toEntry } from "./operations";
import type { Entry, Range, ReadOptions } from "./types";

/** The timeout applies to each page. */
export interface ScanOptions extends Range, ReadOptions {
  /** In descending order. The range means the same. */
  reverse?: boolean | undefined;
  /** The scan ends after so many keys. */
  limit?: number | undefined;
  /** The keys in one page, up to 10,000. Default: 1000. */
  pageSize?: number | undefined;
  /** Reads partition after partition, which is faster for many keys. */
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

export const { WANT_COUNT, WANT_KEYS, WANT_VALUES } = ScanRequest_Want;

const OPTIONS = ["prefix", "start", "end", "reverse", "limit", "pageSize", "stale", ...CALL];

export function requestOf(options: ScanOptions, want: ScanRequest_Want): ScanRequest {
  checkOptions("a scan", options, [...OPTIONS, "unordered"]);
  const range = toRange(options);
  const limit = options.pageSize ?? 1000;
  if (!Number.isInteger(limit) || limit < 1 || limit > 10_000) {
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
  };
  return { ...range, limit, want, consistency, reverse, ...fixed };
}

export function toLimit(limit: number): number {
  if (Number.isInteger(limit) && limit >= 1) return limit;
  throw new RangeError(`the limit of the scan is ${limit}; give a whole number, 1 or more`);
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

/** Needs an answer of every partition. */
export function scanOfFirstKey(): Operation<ScanResponse> {
  return operationOf(requestOf({ pageSize: 1 }, WANT_KEYS));
}

export async function* pages(
  engine: Engine,
  options: ScanOptions,
  want: ScanRequest_Want,
  snapshot: Buffer = EMPTY,
  cursor: Buffer = EMPTY,
): AsyncGenerator<ScanResponse, void> {
  const first = requestOf(options, want);
  let left = options.limit === undefined ? Infinity : toLimit(options.limit);
  const fetch = (partition: number | undefined, after: Buffer) => {
    const scan = { ...first, snapshot, partition, after, limit: Math.min(first.limit, left) };
    const page = engine.run(operationOf(scan), engine.budget(options));
    page.catch(() => undefined); // The error is thrown when the page is due, if it ever is.
    return page;
  };

  const wish = toFlag("unordered", options.unordered) ?? want === WANT_COUNT;
  const isUnordered = wish && snapshot.length === 0; // A snapshot may have only some partitions.
  const partitions = isUnordered ? await engine.partitions(engine.budget(options)) : undefined;
  let partition = partitions === undefined ? undefined : 0;
  for (let next: Promise<ScanResponse> | undefined = fetch(partition, cursor); next;) {
    const page: ScanResponse = await next;
    left -= Number(page.count);
    const goesOn =
      page.next.length > 0 || (partition !== undefined && ++partition < Number(partitions));
    next = goesOn && left > 0 ? fetch(partition, page.next) : undefined;
    yield page;
  }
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
