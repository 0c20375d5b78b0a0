// Reads ranges as they were at one moment.

import type { Engine } from "./engine";
import type { KeyRange } from "./generated/kvd/v1/kv";
import { CALL, checkOptions, toBytes, toRanges, withCopiedBytes } from "./input";
import { OwnedSnapshot } from "./owned-snapshot";
import type { Page, PageOptions, ScanOptions } from "./scan";
import { countKeys, scanEntries, scanKeys, scanPage } from "./scan";
import type { CallOptions, Entry, Ranges } from "./types";

/**
 * Scans as a Client does, within its ranges. If it has one, a scan without a range reads that.
 * Reads are refused with NOT_FOUND once it is lost: it was released, is a day old, was neither read
 * nor renewed for a minute, or all replicas of a partition have restarted. The client that took it
 * renews it until it is closed or detached. It does not keep the process alive.
 */
export class Snapshot {
  readonly #engine: Engine;
  readonly #token: Buffer;
  readonly #ranges: KeyRange[];
  /** Undefined if it was opened by its token. */
  #owned: OwnedSnapshot | undefined;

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
    const owned = await OwnedSnapshot.take(engine, { ranges, replicated: true }, options);
    const snapshot = new Snapshot(engine, owned.token, ranges);
    snapshot.#owned = owned;
    owned.keepAlive(snapshot, "detach"); // It is not released, because its token may be in use.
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

  /** Returns the token, and leaves the snapshot to expire a minute after its last use. */
  detach(): Buffer {
    this.#owned?.detach();
    return this.token;
  }

  /** Releases a snapshot that is owned, in half a second at most. Never fails. */
  async close(): Promise<void> {
    await this.#owned?.release();
  }

  #withRange<T extends ScanOptions>(options: T): T {
    const given: unknown = options; // JavaScript can pass anything.
    if (typeof given !== "object") return options; // The scan refuses it.
    const hasRange = [options.prefix, options.start, options.end].some(
      (bound) => (bound ?? "").length !== 0,
    );
    const copy = withCopiedBytes(options);
    return hasRange || this.#ranges.length !== 1 ? copy : { ...copy, ...this.#ranges[0] };
  }
}
