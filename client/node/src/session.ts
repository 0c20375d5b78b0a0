// Keeps keys for as long as their process lives.

import type { Budget } from "./budget";
import type { Engine } from "./engine";
import { ClosedError, OutcomeUnknownError, RefusedError, isOutage } from "./errors";
import { CALL, MAX_VALUE_BYTES, checkFunction, checkOptions, nameOf } from "./input";
import { toFlag, toKey, toTtl } from "./input";
import { MAX_ITEMS, partitionOf, toValue } from "./operations";
import { tagOf } from "./partitions";
import { type Owner, type Pair, SessionGroup } from "./session-group";
import type { Bytes, CallOptions, WriteResult } from "./types";

export interface SessionOptions {
  /** Milliseconds that the keys outlive a dead process. Default: 10,000. */
  ttl?: number | undefined;
  /** Somebody else has written or deleted the key. The session no longer has it. */
  onDropped?: ((key: Buffer) => unknown) | undefined;
  /** The key has expired during an outage, and was put again. */
  onRestored?: ((key: Buffer) => unknown) | undefined;
}

export interface ClaimOptions extends CallOptions {
  /** The key is written only if it is absent. A key of this session counts as existing too. */
  ifExists: false;
}

/** Timers stand still during a suspend, so the keys are looked at this often. */
const LONGEST_NAP = 250;

const bytesOf = ({ key, value }: Pair) => key.length + value.length;

/**
 * Renews up to 1000 keys and 4 MiB after each third of its TTL. Keys with one {tag} are renewed
 * together. It keeps the process alive until it or its client is closed.
 */
export class Session {
  readonly #engine: Engine;
  readonly #owner: Owner;
  readonly #ended = new AbortController();
  /** By partition. */
  readonly #groups = new Map<number, SessionGroup>();
  /** By key, also of a put that is not answered yet. */
  readonly #homes = new Map<string, { group: SessionGroup; bytes: number }>();
  /** The sum of `bytes` of all homes. */
  #bytes = 0;
  #closing: Promise<void> | undefined;
  #hasWarned = false;

  /** @internal */
  constructor(engine: Engine, options: SessionOptions) {
    checkOptions("a session", options, ["ttl", "onDropped", "onRestored"]);
    const { ttl = 10_000, onDropped, onRestored } = options;
    if (onDropped !== undefined) checkFunction("onDropped", onDropped);
    if (onRestored !== undefined) checkFunction("onRestored", onRestored);
    this.#engine = engine;
    this.#owner = {
      ttl: Number(toTtl(ttl)),
      admit: this.#admit.bind(this),
      recount: this.#recount.bind(this),
      onDropped: this.#tell.bind(this, onDropped),
      onRestored: this.#tell.bind(this, onRestored),
    };
    void this.#keep(engine.budget({ signal: this.#ended.signal, timeout: Infinity }));
  }

  /**
   * Claims a key that nobody has. A claim can be lost in an outage, so it does not replace a lock.
   * After an OutcomeUnknownError, call delete() before you claim the key again.
   */
  put(key: Bytes, value: Bytes, options: ClaimOptions): Promise<WriteResult>;
  /** After an OutcomeUnknownError the session finds out by itself whether it has the key. */
  put(key: Bytes, value: Bytes, options?: CallOptions): Promise<void>;
  async put(
    key: Bytes,
    value: Bytes,
    options: CallOptions & { ifExists?: unknown } = {},
  ): Promise<unknown> {
    const pair = { key: toKey(key), value: toValue(value) };
    const budget = this.#begin(options, "ifExists");
    const ifExists = toFlag("ifExists", options.ifExists);
    if (ifExists) {
      throw new TypeError("ifExists of a session's put is true; give false, or leave it out");
    }
    const group = this.#homeOf(nameOf(pair.key)) ?? (await this.#locate(pair.key, budget));
    const result = await group.put(budget, pair, ifExists === false);
    return ifExists === false ? result : undefined;
  }

  /** Removes a key if it is still the session's. */
  async delete(key: Bytes, options: CallOptions = {}): Promise<void> {
    const [bytes, budget] = [toKey(key), this.#begin(options)];
    await this.#homes.get(nameOf(bytes))?.group.remove(budget, bytes);
  }

  /** Deletes the keys. After an error they stay for their TTL, as after Client.close(). */
  close(): Promise<void> {
    return this.#closing?.catch(() => undefined) ?? (this.#closing = this.#close());
  }

  /** Closes the session at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(): Promise<void> {
    this.#ended.abort(new ClosedError("the session is closed; make a new one"));
    const timeout = Math.min(this.#engine.settings.timeout, Math.max(this.#owner.ttl, 1000));
    const errors: unknown[] = [];
    const clear = async (group: SessionGroup) => group.remove(this.#engine.budget({ timeout }));
    const groups = [...this.#groups.values()];
    await Promise.all(groups.map((group) => clear(group).catch((e: unknown) => errors.push(e))));
    if (errors.length > 0) throw errors.find((e) => e instanceof OutcomeUnknownError) ?? errors[0];
  }

  #begin(options: CallOptions, ...further: string[]): Budget {
    checkOptions("a write of a session", options, [...CALL, ...further]);
    this.#ended.signal.throwIfAborted();
    return this.#engine.budget(options);
  }

  /** Undefined unless the session has the key, or another one with its tag. */
  #homeOf(name: string): SessionGroup | undefined {
    const [home, tag] = [this.#homes.get(name), this.#engine.nodes.ring?.keyTags && tagOf(name)];
    if (home ?? !tag) return home?.group;
    return this.#homes.entries().find(([other]) => tagOf(other) === tag)?.[1].group;
  }

  async #locate(key: Buffer, budget: Budget): Promise<SessionGroup> {
    const partition = await this.#engine.run(partitionOf(key), budget);
    const group = this.#groups.get(partition) ?? new SessionGroup(this.#engine, this.#owner);
    this.#groups.set(partition, group);
    return group;
  }

  /** Until the put is answered, the larger of the old and the new value counts. */
  #admit(put: Pair, group: SessionGroup): void {
    this.#ended.signal.throwIfAborted();
    const old = this.#homes.get(nameOf(put.key))?.bytes ?? 0;
    const bytes = Math.max(old, bytesOf(put));
    const total = this.#bytes + bytes - old;
    if (total > MAX_VALUE_BYTES || (old === 0 && this.#homes.size >= MAX_ITEMS)) {
      throw new RangeError(`a session has at most ${MAX_ITEMS} keys and 4 MiB; make another`);
    }
    this.#homes.set(nameOf(put.key), { group, bytes });
    this.#bytes = total;
  }

  #recount(key: Buffer, held: Pair | undefined, group: SessionGroup): void {
    this.#bytes += (held ? bytesOf(held) : 0) - (this.#homes.get(nameOf(key))?.bytes ?? 0);
    if (held) this.#homes.set(nameOf(key), { group, bytes: bytesOf(held) });
    else this.#homes.delete(nameOf(key));
  }

  /** What the callback throws is an uncaught error. */
  #tell(callback: SessionOptions["onDropped"], key: Buffer): void {
    queueMicrotask(() => {
      if (!this.#ended.signal.aborted && !this.#engine.isClosed) callback?.(Buffer.from(key));
    });
  }

  /** Starts the renewals that are due, each partition on its own. */
  async #keep(life: Budget): Promise<void> {
    const { ttl } = this.#owner;
    const stopLearning = this.#engine.nodes.keepLearning();
    while (!life.aborted) {
      for (const group of this.#groups.values()) {
        if (group.isDue) void this.#renew(group, life.atMost(Math.max(ttl, 1000)));
      }
      await life.sleep(Math.min(ttl / 12, LONGEST_NAP));
    }
    stopLearning();
  }

  async #renew(group: SessionGroup, budget: Budget): Promise<void> {
    try {
      await group.renew(budget);
      this.#hasWarned = false;
    } catch (error) {
      if (!(error instanceof RefusedError) || this.#hasWarned) return;
      const warning = `a session cannot renew its keys, and goes on trying: ${error.message}`;
      if ((this.#hasWarned = !isOutage(error))) process.emitWarning(warning, "KvdOutage");
    }
  }
}
