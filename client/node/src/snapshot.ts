// Reads ranges as they were at one moment.

import type { Engine } from "./engine";
import type { KeyRange, SnapshotRequest } from "./generated/kvd/v1/kv";
import { CALL, EMPTY, checkOptions, toBytes, toRanges, withCopiedBytes } from "./input";
import { type Operation, expect } from "./operations";
import type { Page, PageOptions, ScanOptions } from "./scan";
import { countKeys, scanEntries, scanKeys, scanPage } from "./scan";
import type { CallOptions, Entry, Ranges } from "./types";

const LONGEST_RELEASE = 500;

function operationOf(snapshot: SnapshotRequest): Operation<Buffer> {
  const key = snapshot.ranges[0]?.prefix ?? EMPTY;
  const result: Operation<Buffer>["result"] = (answer) => expect(answer.snapshot).token;
  return { name: "snapshot", key, request: {}, snapshot, bytes: 0, result };
}

/**
 * Scans as a Client does, within its ranges. If it has one, a scan without a range reads that.
 * Reads are refused with NOT_FOUND once it is lost: it was released, is a minute idle or ten
 * minutes old, or an owner has changed. It does not keep the process alive.
 */
export class Snapshot {
  readonly #engine: Engine;
  readonly #token: Buffer;
  readonly #ranges: KeyRange[];
  #isOwned = false;

  /** @internal */
  constructor(engine: Engine, token: unknown, ranges: KeyRange[]) {
    this.#engine = engine;
    this.#token = toBytes("the token of the snapshot", token);
    this.#ranges = ranges;
    if (this.#token.length === 0) {
      throw new RangeError("the token of the snapshot is empty; give Snapshot.token");
    }
  }

  /** @internal */
  static async take(engine: Engine, given: Ranges, options: CallOptions): Promise<Snapshot> {
    checkOptions("a snapshot", options, CALL);
    const ranges = toRanges(given);
    const token = await engine.run(operationOf({ ranges, release: EMPTY }), engine.budget(options));
    const snapshot = new Snapshot(engine, token, ranges);
    snapshot.#isOwned = true;
    return snapshot;
  }

  /** For openSnapshot() of any client. */
  get token(): Buffer {
    return Buffer.from(this.#token);
  }

  scan(options: ScanOptions = {}): AsyncGenerator<Entry, void> {
    return scanEntries(this.#engine, this.#withRange(options), this.#token);
  }

  keys(options: ScanOptions = {}): AsyncGenerator<Buffer, void> {
    return scanKeys(this.#engine, this.#withRange(options), this.#token);
  }

  async scanPage(options: PageOptions): Promise<Page> {
    return scanPage(this.#engine, this.#withRange(options), this.#token);
  }

  async count(options: ScanOptions = {}): Promise<number> {
    return countKeys(this.#engine, this.#withRange(options), this.#token);
  }

  /** Gives up the snapshot without releasing it, and returns its token. */
  detach(): Buffer {
    this.#isOwned = false;
    return this.token;
  }

  /** Releases a snapshot that is owned, in half a second at most. Never fails. */
  async close(): Promise<void> {
    if (!this.#isOwned || this.#engine.isClosed) return;
    const release = operationOf({ ranges: [], release: this.detach() });
    const budget = this.#engine.budget({ timeout: LONGEST_RELEASE });
    await this.#engine.run(release, budget).catch(() => undefined); // The nodes drop an idle one.
  }

  #withRange<T extends ScanOptions>(options: T): T {
    if (typeof options !== "object") return options; // The scan refuses it.
    const hasRange = [options.prefix, options.start, options.end].some(
      (bound) => (bound ?? "").length !== 0,
    );
    const copy = withCopiedBytes(options);
    return hasRange || this.#ranges.length !== 1 ? copy : { ...copy, ...this.#ranges[0] };
  }
}
