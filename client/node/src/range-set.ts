// The ranges that one run of a transaction function has scanned, and the stamps that check them.

import type { Budget } from "./budget";
import type { Engine } from "./engine";
import type { KeyRange, RangeCheck, ScanRequest } from "./generated/kvd/v1/kv";
import { nameOf } from "./input";
import { toEntry } from "./operations";
import { MAX_PAGE_BYTES, operationOf } from "./pager";
import { MOST_RESERVED_RANGES, type Reservation, nameOfRange } from "./reservation";
import { WANT_VALUES } from "./scan";
import type { Entry } from "./types";

export const MOST_STAMPS = 16;
const MOST_KEYS = 10_000;
const PAGE = { wantStamp: true, maxBytes: MAX_PAGE_BYTES, acceptsParts: false };

/** A range of which all keys are known. */
export interface Scanned {
  range: KeyRange;
  entries: Map<string, Entry>;
  hasValues: boolean;
  /** The number of keys of each. */
  stamps: Map<string, number>;
}

export function contains({ prefix, start, end }: KeyRange, key: Buffer): boolean {
  const isBeforeEnd = end.length === 0 || key.compare(end) < 0;
  return prefix.equals(key.subarray(0, prefix.length)) && key.compare(start) >= 0 && isBeforeEnd;
}

export class RangeSet {
  /** The latest is first. */
  readonly #scans: Scanned[] = [];
  readonly #asked = new Map<string, KeyRange>();
  #stamps = new Map<string, number>();

  constructor(
    private readonly engine: Engine,
    private readonly reservation: Reservation,
    private readonly budget: Budget,
  ) {}

  /** The ranges that the run has asked to scan, as far as one read can reserve them. */
  get asked(): KeyRange[] {
    return [...this.#asked.values()].slice(0, MOST_RESERVED_RANGES);
  }

  /** The names of the checked ranges. A reverse scan that ends early checks one with another. */
  get checkedNames(): Set<string> {
    return new Set(this.#scans.map(({ range }) => nameOfRange(range)));
  }

  get checks(): RangeCheck[] {
    return [...this.#stamps.keys()].map((stamp) => ({ unchanged: Buffer.from(stamp, "latin1") }));
  }

  /** Undefined unless a scan tells the key's value, or that it is absent. */
  find(key: Buffer): { entry: Entry | undefined } | undefined {
    const scan = this.#scans.find(({ range }) => contains(range, key));
    const entry = scan?.entries.get(nameOf(key));
    return scan && (scan.hasValues || !entry) ? { entry } : undefined;
  }

  /** Reads until the range ends, or `limit` keys are not among the `deleted` ones. */
  async read(scan: ScanRequest, limit: number, deleted: Set<string>): Promise<Scanned> {
    const asked = { prefix: scan.prefix, start: scan.start, end: scan.end };
    if (!this.#asked.has(nameOfRange(asked))) this.#asked.set(nameOfRange(asked), asked);
    await this.reservation.beforeScan(asked);
    const holdsReservation = this.reservation.hasToken;
    const [range, hasValues] = [{ ...asked }, scan.want === WANT_VALUES];
    const found: Scanned = { range, hasValues, entries: new Map(), stamps: new Map() };
    for (let [missing, deletions, after] = [limit, deleted.size, scan.after]; ;) {
      const request = { ...scan, ...PAGE, after, limit: Math.min(missing + deletions, MOST_KEYS) };
      const page = await this.engine.run(
        { ...operationOf(request), holdsReservation },
        this.budget,
      );
      checkLimits(found.stamps.set(nameOf(page.stamp), page.entries.length));
      for (const entry of page.entries) {
        found.entries.set(nameOf(entry.key), toEntry(entry.key, entry));
        if (deleted.has(nameOf(entry.key))) deletions--;
        else missing--;
      }
      const last = page.entries.at(-1)?.key;
      if ((after = page.next).length === 0) return found;
      if (missing > 0 || !last) continue;
      if (scan.reverse) range.start = last;
      else range.end = Buffer.concat([last, Buffer.of(0)]);
      return found;
    }
  }

  /** From now on the commit checks the range, and gets agree with it. */
  add(found: Scanned): void {
    const stamps = new Map([...this.#stamps, ...found.stamps]);
    checkLimits(stamps);
    this.#stamps = stamps;
    this.#scans.unshift(found);
  }
}

function checkLimits(stamps: Map<string, number>): void {
  const keys = stamps.values().reduce((sum, count) => sum + count, 0);
  if (stamps.size <= MOST_STAMPS && keys <= MOST_KEYS) return;
  throw new RangeError(
    `the scans of the transaction have ${keys} keys in ${stamps.size} pages, the limit is ` +
      `${MOST_KEYS} keys in ${MOST_STAMPS} pages of 3 MiB; not written; scan fewer or narrower ` +
      "ranges",
  );
}
