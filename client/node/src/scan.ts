// Reads a range page by page. Only one page is held, and the next one is fetched meanwhile.

import type { Engine } from "./engine";
import { quote } from "./errors";
import { type ScanRequest, type ScanResponse, ScanRequest_Want } from "./generated/kvd/v1/kv";
import { CALL, EMPTY, checkOptions, toBound, toFlag } from "./input";
import { consistencyOf, expect } from "./operations";
import type { Bytes, ReadOptions } from "./types";

/** A key must satisfy each of `prefix`, `start` and `end`. The timeout applies to each page. */
export interface ScanOptions extends ReadOptions {
  prefix?: Bytes | undefined;
  /** Inclusive. */
  start?: Bytes | undefined;
  /** Exclusive. */
  end?: Bytes | undefined;
  /** The keys in one page, up to 10,000. Default: 1000. */
  pageSize?: number | undefined;
  /** Reads partition after partition, which is faster for many keys. */
  unordered?: boolean | undefined;
}

export const { WANT_COUNT, WANT_KEYS, WANT_VALUES } = ScanRequest_Want;

const OPTIONS = ["prefix", "start", "end", "pageSize", "unordered", "stale", ...CALL];

function requestOf(options: ScanOptions, want: ScanRequest_Want): ScanRequest {
  checkOptions("a scan", options, OPTIONS);
  const prefix = toBound("the prefix", options.prefix ?? EMPTY);
  const start = toBound("the start", options.start ?? EMPTY);
  const end = toBound("the end", options.end ?? EMPTY);
  if (end.length > 0 && start.compare(end) > 0) {
    throw new RangeError(
      `the range is upside down: its start ${quote(start)} comes after its end ${quote(end)}; ` +
        "swap them",
    );
  }
  const limit = options.pageSize ?? 1000;
  if (!Number.isInteger(limit) || limit < 1 || limit > 10_000) {
    throw new RangeError(`a page of ${limit} entries is asked for; give 1 to 10000`);
  }
  const consistency = consistencyOf(options.stale);
  return { prefix, start, end, limit, want, consistency, after: EMPTY, maxBytes: 0 };
}

export async function* pages(
  engine: Engine,
  options: ScanOptions,
  want: ScanRequest_Want,
): AsyncGenerator<ScanResponse, void> {
  const first = requestOf(options, want);
  const fetch = (scan: ScanRequest) => {
    const bytes = scan.prefix.length + scan.start.length + scan.end.length + scan.after.length;
    const page = engine.run(
      { name: "scan", key: scan.prefix, request: { scan }, bytes, result: (a) => expect(a.scan) },
      engine.budget(options),
    );
    page.catch(() => undefined); // The error is thrown when the page is due, if it ever is.
    return page;
  };

  const isUnordered = toFlag("unordered", options.unordered) ?? want === WANT_COUNT;
  const partitions = isUnordered ? await engine.partitions(engine.budget(options)) : undefined;
  let partition = partitions === undefined ? undefined : 0;
  for (let next: Promise<ScanResponse> | undefined = fetch({ ...first, partition }); next;) {
    const page: ScanResponse = await next;
    const goesOn =
      page.next.length > 0 || (partition !== undefined && ++partition < Number(partitions));
    next = goesOn ? fetch({ ...first, partition, after: page.next }) : undefined;
    yield page;
  }
}
