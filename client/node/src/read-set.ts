// What one run of a transaction function has read, and whether that is the state of one moment.

import { refusedWith } from "./errors";
import type { KeyRange } from "./generated/kvd/v1/kv";
import { MAX_VALUE_BYTES, nameOf } from "./input";
import { type CheckedItem, MAX_COMPARED_BYTES, MAX_ITEMS } from "./operations";
import { countOfAll, hasValue, sizeOfAll } from "./operations";
import type { Reservation } from "./reservation";
import type { Entry } from "./types";

interface Read {
  key: Buffer;
  entry: Entry | undefined;
}

/** Such a key is compared by its value, because a renewal changes its version. */
function isRenewable(read: Read): read is Read & { entry: Entry } {
  return read.entry?.expiresAt !== undefined && read.entry.value.length <= MAX_COMPARED_BYTES;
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

  /** The conditions for a run that does not commit. */
  get checks(): CheckedItem[] {
    const checks = [...this.used.values()].map(({ key, entry }) => ({
      key,
      write: { check: {}, ifVersion: entry?.version ?? 0n },
    }));
    return this.#toleratingRenewals(checks);
  }

  /** Returns `items`, which are by name, with the conditions that the reads still hold. */
  withChecks(items: ReadonlyMap<string, CheckedItem>): CheckedItem[] {
    const checked = new Map(items);
    const addCheck = ([name, { key, entry }]: [string, Read]) => {
      const write = items.get(name)?.write ?? { check: {} };
      checked.set(name, { key, write: { ...write, ifVersion: entry?.version ?? 0n } });
    };
    for (const read of this.used) addCheck(read);
    const needed = [...checked.values()];
    // These checks only end the reservation of their keys.
    for (const read of this.unused) if (!checked.has(read[0])) addCheck(read);
    const all = [...checked.values()];
    const fits = countOfAll(all) <= MAX_ITEMS && sizeOfAll(all) <= MAX_VALUE_BYTES;
    return this.#toleratingRenewals(fits ? all : needed);
  }

  /** Does nothing if the values are too large for one read. */
  async prefetch(keys: Buffer[], ranges: KeyRange[]): Promise<void> {
    try {
      const entries = await (ranges.length > 0
        ? this.reservation.readWithRanges(keys, ranges)
        : this.reservation.read(keys));
      if (entries && keys.length > 0) this.#note(keys, entries, this.unused);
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
    await this.track(this.#fetch(missing));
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
    // A value or an absence can come back, so these must be seen at one moment. The other keys are
    // read afterwards, and their equal versions prove their values for that moment too.
    const used = [...this.used.values()];
    const hasRenewable = used.some(isRenewable);
    const goesFirst = (read: Read): boolean => hasRenewable && (!read.entry || isRenewable(read));
    const changed = await this.#confirmValues(used.filter(goesFirst));
    const others = used.filter((read) => !goesFirst(read));
    const keys = this.#withUnused(others.map(({ key }) => key));
    if (keys.length === 0) return changed;
    const current = await this.reservation.readAndRelease(keys, { omitValues: true });
    return changed ?? others.find(({ entry }, at) => entry?.version !== current[at]?.version)?.key;
  }

  /** Ends the reservation, if there is one. Never fails. */
  async release(): Promise<void> {
    await this.reservation.release(this.#withUnused(this.keys));
  }

  /** Returns a key whose value or existence has changed. */
  async #confirmValues(reads: Read[]): Promise<Buffer | undefined> {
    const keys = reads.map(({ key }) => key);
    if (keys.length === 0) return undefined;
    try {
      const current = await this.reservation.readAndRelease(keys, { acceptsParts: true });
      return reads.find(({ entry }, at) => {
        const found = current[at];
        return entry && found ? !hasValue(found, entry.value) : entry !== found;
      })?.key;
    } catch (error) {
      if (!refusedWith(error, "VALUE_TOO_LARGE")) throw error;
      return keys[0]; // The old values would have fitted into one read.
    }
  }

  /** Compares the values of renewable keys that are only checked, while the commit has room. */
  #toleratingRenewals(items: CheckedItem[]): CheckedItem[] {
    let room = MAX_VALUE_BYTES - sizeOfAll(items);
    return items.map((item) => {
      const { key, write } = item;
      const read = write.check && (this.used.get(nameOf(key)) ?? this.unused.get(nameOf(key)));
      if (!read || !isRenewable(read)) return item;
      const { value } = read.entry;
      // The guard of a lock compares a value already, and must not be replaced by another one.
      if (write.ifValue ? !write.ifValue.equals(value) : value.length > room) return item;
      if (!write.ifValue) room -= value.length;
      return { key, write: { check: {}, ifValue: value } };
    });
  }

  /** Adds the keys that were only prefetched, as far as one read has room for them. */
  #withUnused(keys: Buffer[]): Buffer[] {
    const unused = [...this.unused.values()].slice(0, Math.max(0, MAX_ITEMS - keys.length));
    return [...keys, ...unused.map(({ key }) => key)];
  }

  async #fetch(keys: Buffer[]): Promise<void> {
    this.#note(keys, await this.reservation.read(keys), this.used);
  }

  #note(keys: Buffer[], entries: (Entry | undefined)[], into: Map<string, Read>): void {
    this.#moments++;
    keys.forEach((key, at) => {
      // Of two concurrent reads of a key the first counts, so that the run sees one value.
      if (!into.has(nameOf(key))) into.set(nameOf(key), { key, entry: entries[at] });
    });
  }
}
