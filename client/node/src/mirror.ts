// A map in memory that follows a prefix.

import { now } from "./budget";
import type { Engine } from "./engine";
import { ClosedError, KvdError, RefusedError, TimeoutError, quote } from "./errors";
import { CALL, EMPTY, checkFunction, checkOptions, nameOf, toBound, toFlag, toKey } from "./input";
import { holderOf } from "./lock";
import { hasValue, markParts } from "./operations";
import { OutageHold, type ShownKey, covers } from "./outage-hold";
import { warnOfOutage } from "./outages";
import type { Bytes, CallOptions, Entry } from "./types";
import { type WatchEvent, type WatchUpdate, watch } from "./watch";

/** A key whose value or existence has changed. */
export interface MirrorChange {
  key: Buffer;
  /** Undefined: the key is gone. */
  entry: Entry | undefined;
}

/** `timeout` and `signal` apply to opening the mirror. */
export interface MirrorOptions extends CallOptions {
  /**
   * Called for each key of the first state, and after each change. Undefined: the key is gone.
   * A call that fails before mirror() has returned is repeated afterwards.
   */
  onChange?: ((key: Buffer, entry: Entry | undefined, mirror: Mirror) => unknown) | undefined;
  /** Called for the first state, and then once after each update. Never without a change. */
  onUpdate?: ((changes: MirrorChange[], mirror: Mirror) => unknown) | undefined;
  /**
   * By default the mirror shows only states that the prefix has had, and may skip some. With false
   * it follows each partition by itself. It then updates sooner, and goes on while a partition has
   * no majority, but can show a part of a transaction.
   */
  atomic?: boolean | undefined;
  /** Called every few seconds while the mirror cannot follow. Default: a warning of the process. */
  onError?: ((error: KvdError) => void) | undefined;
}

const PAUSE_AFTER_REFUSAL = 2000;

/**
 * Reading never waits. A mirror keeps the process alive until close(). It keeps its state through
 * an outage, and then for up to five seconds, until the keys that expired meanwhile are back.
 */
export class Mirror implements Iterable<Entry> {
  readonly #held = new Map<string, ShownKey>();
  readonly #stop = new AbortController();
  readonly #engine: Engine;
  readonly #prefix: Buffer;
  readonly #options: MirrorOptions;
  readonly #isAtomic: boolean;
  readonly #outageHold: OutageHold;
  #holdTimer: NodeJS.Timeout | undefined;
  /** Ends the present watch, after which the mirror begins another unless it is closed. */
  #watchEnd = new AbortController();
  #hasWatchCaughtUp = false;
  /** Wakes each sync. It is true if the present watch began after that call. */
  readonly #syncs = new Map<(isSynced: true) => void, boolean>();
  #resume: Buffer | undefined;
  /** After a refused token: the keys that the new watch has not reported yet. */
  readonly #unconfirmed = new Set<string>();
  /** Until the caller has the mirror: repetitions of the callbacks that have failed for that. */
  #failedEarly: (() => void)[] | undefined = [];
  /** Of the keys that were written since the last onUpdate. */
  readonly #before = new Map<string, MirrorChange>();
  /** Only if atomic: the time of each partition. */
  readonly #times = new Map<number, number>();
  /** No key expires earlier. */
  #soonest = Infinity;
  #asOf = 0;
  #currentAt = now();
  #isOpen = false;
  #hasWarned = false;

  private constructor(engine: Engine, prefix: Buffer, options: MirrorOptions) {
    this.#engine = engine;
    this.#prefix = prefix;
    this.#options = options;
    this.#isAtomic = toFlag("atomic", options.atomic) ?? true;
    this.#outageHold = new OutageHold({
      isAtomic: this.#isAtomic,
      keys: this.#held,
      unconfirmed: this.#unconfirmed,
      isShown: this.#isShown.bind(this),
    });
  }

  /** @internal */
  static async open(engine: Engine, prefix: Bytes, options: MirrorOptions): Promise<Mirror> {
    checkOptions("a mirror", options, ["onChange", "onUpdate", "onError", "atomic", ...CALL]);
    if (options.onUpdate !== undefined) checkFunction("onUpdate", options.onUpdate);
    if (options.onChange !== undefined) checkFunction("onChange", options.onChange);
    if (options.onError !== undefined) checkFunction("onError", options.onError);
    const mirror = new Mirror(engine, toBound("the prefix", prefix), options);
    const budget = engine.budget({ signal: options.signal, timeout: Infinity });
    await budget.race(
      new Promise<void>((opened, failed) => void mirror.#run(opened).catch(failed)),
    );
    if (budget.aborted) mirror.close();
    budget.aborted?.throwIfAborted();
    setImmediate(mirror.#repeatFailed);
    return mirror;
  }

  /**
   * Milliseconds since the mirror last learned that it is up to date. That is at most 2000 while
   * all is well, unless the node serves very many busy prefixes.
   */
  get age(): number {
    return now() - this.#currentAt;
  }

  /** `key` includes the prefix. The Buffer is the mirror's own, so do not change it. */
  get(key: Bytes): Buffer | undefined {
    return this.getEntry(key)?.value;
  }

  getText(key: Bytes): string | undefined {
    return this.get(key)?.toString();
  }

  getEntry(key: Bytes): Entry | undefined {
    const entry = this.#held.get(nameOf(toKey(key)))?.entry;
    return entry && this.#isShown(entry) ? entry : undefined;
  }

  /** The `holder` of the lock `key`, or undefined if the lock is free. */
  lockHolder(key: Bytes): string | undefined {
    return holderOf(this.getText(key));
  }

  /** Waits until the mirror shows every write that was acknowledged before this call. */
  async sync(options: CallOptions = {}): Promise<void> {
    checkOptions("the sync of a mirror", options, CALL);
    const budget = this.#engine.budget(options).until(this.#stop.signal);
    const { promise: synced, resolve: wake } = Promise.withResolvers<true>();
    this.#syncs.set(wake, false);
    // A watch that is catching up goes on, because a stream of syncs would never let one finish.
    if (this.#hasWatchCaughtUp) this.#watchEnd.abort();
    const isSynced = await budget.race(synced);
    this.#syncs.delete(wake);
    if (isSynced) return;
    budget.aborted?.throwIfAborted();
    throw new TimeoutError(
      `the mirror of ${quote(this.#prefix)} has not caught up after ` +
        `${Math.round(budget.timeout)} ms, and shows an older state; check the cluster with ` +
        "kvctl status, or raise the timeout",
    );
  }

  /** All entries, in no order. */
  *[Symbol.iterator](): Iterator<Entry> {
    for (const { entry } of this.#held.values()) if (this.#isShown(entry)) yield entry;
  }

  /** Stops following. The last state can still be read. */
  close(): void {
    this.#stop.abort(new ClosedError("the mirror is closed"));
    this.#watchEnd.abort();
    clearTimeout(this.#holdTimer);
  }

  /** Closes the mirror at the end of a `using` block. */
  [Symbol.dispose](): void {
    this.close();
  }

  #isShown({ expiresAt }: Entry): boolean {
    return !expiresAt || this.#isAtomic || expiresAt.getTime() > this.#asOf;
  }

  async #run(opened: () => void): Promise<void> {
    const budget = this.#engine.budget({ signal: this.#stop.signal, timeout: Infinity });
    while (!budget.aborted) {
      try {
        await this.#watch(opened);
      } catch (error) {
        if (this.#watchEnd.signal.aborted) continue;
        if (!this.#isOpen || error instanceof ClosedError) throw error;
        this.#outageHold.onFailure(now());
        if (error instanceof RefusedError && error.metadata.field === "resume") {
          this.#resume = undefined;
          this.#outageHold.release(); // The new watch replaces these updates.
          for (const name of this.#held.keys()) this.#unconfirmed.add(name);
        } else {
          // A refusal may pass too: rights come back, and an upgrade is finished.
          this.#report(error instanceof KvdError ? error : new KvdError(String(error)));
          await budget.sleep(PAUSE_AFTER_REFUSAL);
        }
      }
    }
  }

  /** Returns when a sync needs a newer watch. */
  async #watch(opened: () => void): Promise<void> {
    const { signal } = (this.#watchEnd = new AbortController());
    this.#hasWatchCaughtUp = false;
    for (const wake of this.#syncs.keys()) this.#syncs.set(wake, true);
    const [prefix, resume, { timeout }] = [this.#prefix, this.#resume, this.#options];
    const [atomic, onOutage] = [this.#isAtomic, this.#report];
    const options = { prefix, resume, signal, timeout, atomic, onOutage, restarts: true };
    const onFailure = () => {
      this.#hasWatchCaughtUp = false;
      this.#outageHold.onFailure(now());
    };
    for await (const update of watch(this.#engine, options, { what: "a mirror", onFailure })) {
      this.#resume = update.resume;
      const synced = [...this.#syncs.keys()].filter((wake) => this.#syncs.get(wake));
      const mustShow = !this.#isOpen || (update.caughtUp && synced.length > 0);
      const due = this.#outageHold.take(update, now());
      this.#show(mustShow ? (due ?? this.#outageHold.release()) : due);
      if (!update.caughtUp) continue;
      this.#hasWatchCaughtUp = true;
      opened();
      for (const wake of synced) {
        this.#syncs.delete(wake);
        wake(true);
      }
      if (this.#syncs.size > 0) return;
    }
  }

  /** Without an update, the mirror is holding some back, and shows them when their time is up. */
  #show(update: WatchUpdate | undefined): void {
    clearTimeout(this.#holdTimer);
    const { deadline } = this.#outageHold;
    if (update) {
      this.#apply(update);
      this.#isOpen ||= update.caughtUp;
      if (this.#isOpen) this.#tellUpdate(this.#takeChanges());
    } else if (deadline !== undefined) {
      this.#holdTimer = setTimeout(
        () => {
          if (!this.#engine.isClosed) this.#show(this.#outageHold.release());
        },
        Math.max(1, deadline - now()),
      ).unref();
    }
  }

  readonly #report = (error: KvdError): void => {
    if (!this.#isOpen) throw error;
    const { onError } = this.#options;
    if (onError) this.#later(onError.bind(undefined, error));
    else if (!this.#hasWarned) warnOfOutage("a mirror", error);
    this.#hasWarned = true;
  };

  #apply({ events, caughtUp, asOf, times }: WatchUpdate): void {
    for (const [partition, time] of times ?? []) this.#times.set(partition, time.getTime());
    const gone = new Set<string>(); // Unless a put follows.
    for (const event of events) {
      const name = nameOf(event.key);
      if (event.kind === "put") {
        gone.delete(name);
        this.#unconfirmed.delete(name);
        this.#put(name, event);
      } else if (event.kind === "restart") {
        for (const restarted of this.#namesIn(event)) gone.add(restarted);
      } else {
        this.#erase(name);
      }
    }
    for (const name of caughtUp ? [...gone, ...this.#unconfirmed] : gone) this.#erase(name);
    if (caughtUp) this.#unconfirmed.clear();
    if (caughtUp && asOf?.getTime() !== this.#asOf) {
      this.#currentAt = this.#outageHold.heardAt;
      this.#hasWarned = false;
    }
    this.#asOf = asOf?.getTime() ?? this.#asOf;
    if ([...this.#times.values()].some((time) => time >= this.#soonest)) this.#expire();
  }

  /** Erases the keys whose time is up in their partition. */
  #expire(): void {
    this.#soonest = Infinity;
    for (const [name, { entry, partition }] of this.#held) {
      const end = entry.expiresAt?.getTime() ?? Infinity;
      if (end <= (this.#times.get(partition) ?? 0)) this.#erase(name);
      else this.#soonest = Math.min(this.#soonest, end);
    }
  }

  *#namesIn(restart: WatchEvent): Iterable<string> {
    for (const [name, { partition }] of this.#held)
      if (covers(restart, name, partition)) yield name;
  }

  #put(name: string, event: WatchEvent): void {
    const { key, version, expiresAt, partition } = event;
    const value = event.hasParts ? EMPTY : event.value;
    const old = this.#held.get(name)?.entry;
    const entry = markParts({ key, value, version, expiresAt }, event);
    if (!old || !event.renewal) this.#remember(name, key, old);
    this.#soonest = Math.min(this.#soonest, expiresAt?.getTime() ?? Infinity);
    this.#held.set(name, { entry, partition });
    if (old?.version !== version || (event.hasParts ? !old.hasParts : !hasValue(old, value))) {
      this.#tellChange(key, entry);
    }
  }

  #erase(name: string): void {
    const old = this.#held.get(name);
    this.#held.delete(name);
    if (!old) return;
    this.#remember(name, old.entry.key, old.entry);
    this.#tellChange(old.entry.key, undefined);
  }

  #remember(name: string, key: Buffer, entry: Entry | undefined): void {
    if (this.#options.onUpdate && !this.#before.has(name)) this.#before.set(name, { key, entry });
  }

  /** Only the version tells that the parts of a key have changed. */
  #takeChanges(): Buffer[] {
    const changed = [...this.#before].filter(([name, { entry: old }]) => {
      const entry = this.#held.get(name)?.entry;
      if (!old || !entry) return old !== entry;
      return old.hasParts || entry.hasParts
        ? old.version !== entry.version
        : !old.value.equals(entry.value);
    });
    this.#before.clear();
    return changed.map(([, { key }]) => key);
  }

  #tellUpdate(keys: Buffer[]): void {
    if (keys.length === 0) return;
    const changes = keys.map((key) => ({ key, entry: this.#held.get(nameOf(key))?.entry }));
    this.#tell(() => this.#options.onUpdate?.(changes, this), this.#tellUpdate.bind(this, keys));
  }

  #tellChange(key: Buffer, entry: Entry | undefined): void {
    const { onChange } = this.#options;
    if (!onChange) return;
    const repeat = () => {
      this.#tellChange(key, this.#held.get(nameOf(key))?.entry);
    };
    this.#tell(() => onChange(key, entry, this), repeat);
  }

  #tell(tell: () => unknown, repeat: () => void): void {
    this.#later(this.#failedEarly ? () => this.#tellEarly(tell, repeat) : tell);
  }

  async #tellEarly(tell: () => unknown, repeat: () => void): Promise<void> {
    try {
      await tell();
    } catch (error) {
      if (!this.#failedEarly) throw error;
      this.#failedEarly.push(repeat);
    }
  }

  readonly #repeatFailed = (): void => {
    const repetitions = this.#failedEarly ?? [];
    this.#failedEarly = undefined;
    for (const repeat of repetitions) repeat();
  };

  /** Calls back once the whole update is applied. What the callback throws is an uncaught error. */
  #later(callback: () => unknown): void {
    queueMicrotask(() => {
      if (!this.#stop.signal.aborted && !this.#engine.isClosed) callback();
    });
  }
}
