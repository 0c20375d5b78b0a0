// Decides which reads and scans of a transaction function reserve their keys and ranges.
// tests/clients/rules.md has the rules, under "Reservations".

import { type Budget, now } from "./budget";
import type { Engine } from "./engine";
import { refusedWith } from "./errors";
import type { KeyRange, ReadRequest } from "./generated/kvd/v1/kv";
import { EMPTY, nameOf } from "./input";
import * as operations from "./operations";
import type { Entry } from "./types";

const MOST_HOT_KEYS = 1024;
const HOT_FOR = 10_000;
export const MOST_RESERVED_RANGES = 16;

/** A reservation has ended by itself after this time. */
const LONGEST_RELEASE = 1000;

type Entries = (Entry | undefined)[];

/** Callers take turns at ranges that have the same first key. */
export function startOf({ prefix, start }: KeyRange): Buffer {
  return prefix.compare(start) > 0 ? prefix : start;
}

export const nameOfRange = (range: KeyRange): string => nameOf(startOf(range));

/** The keys at which the transactions of one client have recently met other writers. */
export class HotKeys {
  /** The oldest is first. */
  readonly #until = new Map<string, number>();

  hasAny(keys: Buffer[]): boolean {
    return keys.some((key) => (this.#until.get(nameOf(key)) ?? 0) > now());
  }

  add(keys: Buffer[]): void {
    this.forget(keys);
    for (const key of keys) this.#until.set(nameOf(key), now() + HOT_FOR);
    for (const name of this.#until.keys()) {
      if (this.#until.size <= MOST_HOT_KEYS) break;
      this.#until.delete(name);
    }
  }

  forget(keys: Buffer[]): void {
    for (const key of keys) this.#until.delete(nameOf(key));
  }
}

export class HotSpots {
  readonly keys = new HotKeys();
  /** Has the start of each range. */
  readonly ranges = new HotKeys();

  add(keys: Buffer[], ranges: KeyRange[]): void {
    this.keys.add(keys);
    this.ranges.add(ranges.map(startOf));
  }

  forget(keys: Buffer[], ranges: KeyRange[]): void {
    this.keys.forget(keys);
    this.ranges.forget(ranges.map(startOf));
  }
}

/** The place of one call in the queues of its keys and ranges, through all of its runs. */
export class Reservation {
  token: Buffer = EMPTY;
  /** False once the cluster has denied a reservation. */
  isPossible = true;
  #wereRangesRefused = false;
  #excludesWriters = false;
  /** The ranges at which the call has its turn, by name. */
  readonly #ranges = new Map<string, KeyRange>();
  /** The reads with which the present run has reserved ranges, by the name of each range. */
  readonly #readsOfRun = new Map<string, Promise<unknown>>();
  #first: Promise<unknown> | undefined;

  constructor(
    private readonly engine: Engine,
    private readonly hot: HotSpots,
    private readonly budget: Budget,
  ) {}

  get hasToken(): boolean {
    return this.token.length > 0;
  }

  get isPossibleForRanges(): boolean {
    return this.isPossible && !this.#wereRangesRefused;
  }

  beginRun(): void {
    this.#readsOfRun.clear();
  }

  /** A range that changes during the call's turn has writers that take no turns. */
  onRangeConflict(ranges: KeyRange[]): void {
    this.#excludesWriters ||= ranges.every((range) => this.#readsOfRun.has(nameOfRange(range)));
  }

  async read(keys: Buffer[]): Promise<Entries> {
    while (this.#first) await this.#first;
    const reserves = this.isPossible && (this.hasToken || this.hot.keys.hasAny(keys));
    const entries = reserves ? await this.#reserve(keys, []) : undefined;
    return entries ?? (await this.engine.run(operations.read(keys), this.budget)).entries;
  }

  /** Begins a run with its turn at the keys and ranges. Returns undefined if that is refused. */
  async readWithRanges(keys: Buffer[], ranges: KeyRange[]): Promise<Entries | undefined> {
    const entries = await this.#reserve(keys, ranges);
    for (const range of ranges) this.#readsOfRun.set(nameOfRange(range), Promise.resolve());
    return entries;
  }

  /** Waits for the call's turn at a range, if it needs one. */
  async beforeScan(range: KeyRange): Promise<void> {
    while (this.#first) await this.#first;
    const name = nameOfRange(range);
    const isWanted = this.hasToken || this.hot.ranges.hasAny([startOf(range)]);
    if (isWanted && this.isPossibleForRanges && !this.#readsOfRun.has(name)) {
      const all = new Set([name, ...this.#ranges.keys(), ...this.#readsOfRun.keys()]);
      if (all.size <= MOST_RESERVED_RANGES) this.#readsOfRun.set(name, this.#reserve([], [range]));
    }
    await this.#readsOfRun.get(name);
  }

  /** Reads the keys, and ends the turns at them and at all ranges. */
  async readAndRelease(keys: Buffer[], how: Partial<ReadRequest>): Promise<Entries> {
    return this.#end(keys, [...this.#ranges.values()], how, this.budget);
  }

  /** Ends the turns at the keys, and at all ranges but those named in `kept`. Never fails. */
  async release(keys: Buffer[], kept: ReadonlySet<string> = new Set()): Promise<void> {
    const ranges = [...this.#ranges.values()].filter((range) => !kept.has(nameOfRange(range)));
    if (!this.hasToken || keys.length + ranges.length === 0) return;
    const budget = this.budget.atMost(LONGEST_RELEASE);
    await this.#end(keys, ranges, { omitValues: true }, budget).catch(() => undefined);
  }

  async #end(keys: Buffer[], ranges: KeyRange[], how: Partial<ReadRequest>, budget: Budget) {
    const read = operations.read(keys, { ...how, ...this.#fieldsFor(ranges) });
    for (const range of ranges) this.#ranges.delete(nameOfRange(range));
    return (await this.engine.run(read, budget)).entries;
  }

  #fieldsFor(ranges: KeyRange[]): Partial<ReadRequest> {
    const excludesWriters = this.#excludesWriters && ranges.length > 0;
    return { reservation: this.token, ranges, excludesWriters };
  }

  /** Concurrent reads would each get a token, so the others wait for the first. */
  #reserve(keys: Buffer[], ranges: KeyRange[]): Promise<Entries | undefined> {
    const entries = this.#awaitTurn(keys, ranges);
    if (!this.hasToken) {
      this.#first = Promise.allSettled([entries]).then(() => (this.#first = undefined));
    }
    return entries;
  }

  /** Returns undefined if the cluster refuses such reservations. */
  async #awaitTurn(keys: Buffer[], ranges: KeyRange[]): Promise<Entries | undefined> {
    const read = operations.read(keys, { reserve: true, ...this.#fieldsFor(ranges) });
    try {
      const { entries, reservation, contended } = await this.engine.run(read, this.budget);
      if (reservation.length > 0) this.token = reservation;
      if (this.hasToken) for (const range of ranges) this.#ranges.set(nameOfRange(range), range);
      this.hot[contended ? "add" : "forget"](keys, ranges);
      return entries;
    } catch (error) {
      if (ranges.length === 0) {
        if (!refusedWith(error, "PERMISSION_DENIED")) throw error;
        this.isPossible = false;
      } else {
        if (!refusedWith(error, "PERMISSION_DENIED", "BAD_REQUEST", "NODE_TOO_OLD")) throw error;
        this.#wereRangesRefused = true;
        this.hot.forget([], ranges);
      }
      return undefined;
    }
  }
}
