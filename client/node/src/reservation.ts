// Decides which reads of a transaction function reserve their keys, by the rule in proto/README.md.

import { type Budget, now } from "./budget";
import type { Engine } from "./engine";
import { refusedWith } from "./errors";
import { EMPTY, nameOf } from "./input";
import * as operations from "./operations";
import type { Entry } from "./types";

const MOST_HOT_KEYS = 1024;
const HOT_FOR = 10_000;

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

/** The place of one call in the queues of its keys, through all of its runs. */
export class Reservation {
  token: Buffer = EMPTY;
  /** False once the cluster has denied a reservation. */
  isPossible = true;
  #first: Promise<unknown> | undefined;

  constructor(
    private readonly engine: Engine,
    private readonly hotKeys: HotKeys,
    private readonly budget: Budget,
  ) {}

  get hasToken(): boolean {
    return this.token.length > 0;
  }

  async read(keys: Buffer[]): Promise<(Entry | undefined)[]> {
    // Concurrent reads would each get a token, and the commit would wait behind all but one.
    while (this.#first) await this.#first;
    if (!this.isPossible) return this.#readPlainly(keys);
    if (this.hasToken) return this.#reserve(keys);
    if (!this.hotKeys.hasAny(keys)) return this.#readPlainly(keys);
    const entries = this.#reserve(keys);
    this.#first = Promise.allSettled([entries]).then(() => (this.#first = undefined));
    return entries;
  }

  /** Ends the reservation of the keys, if there is one. Returns their entries without values. */
  async release(keys: Buffer[], timeout = Infinity): Promise<(Entry | undefined)[]> {
    const read = operations.read(keys, { omitValues: true, reservation: this.token });
    return (await this.engine.run(read, this.budget.atMost(timeout))).entries;
  }

  async #readPlainly(keys: Buffer[]): Promise<(Entry | undefined)[]> {
    return (await this.engine.run(operations.read(keys), this.budget)).entries;
  }

  async #reserve(keys: Buffer[]): Promise<(Entry | undefined)[]> {
    const read = operations.read(keys, { reserve: true, reservation: this.token });
    try {
      const { entries, reservation, contended } = await this.engine.run(read, this.budget);
      this.token = reservation;
      if (contended) this.hotKeys.add(keys);
      else this.hotKeys.forget(keys);
      return entries;
    } catch (error) {
      if (!refusedWith(error, "PERMISSION_DENIED")) throw error;
      this.isPossible = false;
      return this.#readPlainly(keys);
    }
  }
}
