// What one run of a transaction function has read, and whether that is the state of one moment.

import { refusedWith } from "./errors";
import { nameOf } from "./input";
import { type CheckedItem, MAX_ITEMS } from "./operations";
import type { Reservation } from "./reservation";
import type { Entry } from "./types";

/** A reservation has ended by itself after this time. */
const LONGEST_RELEASE = 1000;

interface Read {
  key: Buffer;
  entry: Entry | undefined;
}

export class ReadSet {
  /** The keys that the function has asked for. */
  readonly used = new Map<string, Read>();
  /** The keys that were only prefetched. */
  readonly unused = new Map<string, Read>();
  /** The errors of the function's reads. */
  readonly errors: unknown[] = [];
  readonly #fetches: Promise<unknown>[] = [];
  #moments = 0;

  constructor(private readonly reservation: Reservation) {}

  get keys(): Buffer[] {
    return [...this.used.values()].map(({ key }) => key);
  }

  get checks(): CheckedItem[] {
    return [...this.used.values()].map(({ key, entry }) => ({
      key,
      write: { check: {}, ifVersion: entry?.version ?? 0n },
    }));
  }

  /** Does nothing if the values are too large for one read. */
  async prefetch(keys: Buffer[]): Promise<void> {
    try {
      await this.#fetch(keys, this.unused);
    } catch (error) {
      if (!refusedWith(error, "VALUE_TOO_LARGE", "BAD_REQUEST")) throw error;
    }
  }

  /** Adds the keys to `used`, with one request at most. */
  async load(keys: Buffer[]): Promise<void> {
    for (const name of keys.map(nameOf)) {
      const prefetched = this.unused.get(name);
      if (prefetched) this.used.set(name, prefetched);
      this.unused.delete(name);
    }
    const missing = keys.filter((key) => !this.used.has(nameOf(key)));
    if (missing.length === 0) return;
    await this.track(this.#fetch(missing, this.used));
  }

  /** The run waits for this read, and fails if it does. */
  track<T>(read: Promise<T>): Promise<T> {
    this.#fetches.push(read.catch((error: unknown) => this.errors.push(error)));
    return read;
  }

  /** Waits for the reads in flight. Never fails. */
  async finish(): Promise<void> {
    await Promise.all(this.#fetches);
  }

  /** Ends the reservation. Returns a key that has changed, if the reads were at several moments. */
  async confirm(): Promise<Buffer | undefined> {
    if (this.#moments <= 1) {
      await this.release();
      return undefined;
    }
    const current = await this.reservation.release(this.#keysToRelease());
    const used = [...this.used.values()];
    return used.find(({ entry }, at) => entry?.version !== current[at]?.version)?.key;
  }

  /** Ends the reservation, if there is one. Never fails. */
  async release(): Promise<void> {
    if (!this.reservation.hasToken || this.#moments === 0) return;
    await this.reservation.release(this.#keysToRelease(), LONGEST_RELEASE).catch(() => undefined);
  }

  /** The used keys come first. */
  #keysToRelease(): Buffer[] {
    const unused = [...this.unused.values()].slice(0, Math.max(0, MAX_ITEMS - this.used.size));
    return [...this.keys, ...unused.map(({ key }) => key)];
  }

  async #fetch(keys: Buffer[], into: Map<string, Read>): Promise<void> {
    const entries = await this.reservation.read(keys);
    this.#moments++;
    keys.forEach((key, at) => {
      // Of two concurrent reads of a key the first counts, so that the run sees one value.
      if (!into.has(nameOf(key))) into.set(nameOf(key), { key, entry: entries[at] });
    });
  }
}
