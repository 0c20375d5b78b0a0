// A map in memory that follows a prefix.

import { now } from "./budget";
import type { Engine } from "./engine";
import { ClosedError, KvdError, RefusedError } from "./errors";
import { CALL, EMPTY, checkFunction, checkOptions, nameOf, toBound, toFlag, toKey } from "./input";
import { hasValue, markParts } from "./operations";
import type { Bytes, CallOptions, Entry } from "./types";
import { type WatchEvent, type WatchUpdate, warnOfOutage, watch } from "./watch";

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

/** Reading never waits. It keeps its state through outages, and the process alive until close(). */
export class Mirror implements Iterable<Entry> {
  readonly #held = new Map<string, { entry: Entry; partition: number }>();
  readonly #stop = new AbortController();
  readonly #engine: Engine;
  readonly #prefix: Buffer;
  readonly #options: MirrorOptions;
  readonly #isAtomic: boolean;
  #resume: Buffer | undefined;
  /** After a refused token: the keys that the new watch has not reported yet. */
  #unconfirmed = new Set<string>();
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

  /** All entries, in no order. */
  *[Symbol.iterator](): Iterator<Entry> {
    for (const { entry } of this.#held.values()) if (this.#isShown(entry)) yield entry;
  }

  /** Stops following. The last state can still be read. */
  close(): void {
    this.#stop.abort(new ClosedError("the mirror is closed"));
  }

  /** Closes the mirror at the end of a `using` block. */
  [Symbol.dispose](): void {
    this.close();
  }

  #isShown({ expiresAt }: Entry): boolean {
    return !expiresAt || this.#isAtomic || expiresAt.getTime() > this.#asOf;
  }

  async #run(opened: () => void): Promise<void> {
    const { signal } = this.#stop;
    const budget = this.#engine.budget({ signal, timeout: Infinity });
    const { timeout } = this.#options;
    const [atomic, onOutage] = [this.#isAtomic, this.#report];
    const options = { prefix: this.#prefix, signal, timeout, atomic, onOutage, restarts: true };
    while (!budget.aborted) {
      try {
        for await (const update of watch(this.#engine, { ...options, resume: this.#resume })) {
          this.#apply(update);
          this.#isOpen ||= update.caughtUp;
          if (this.#isOpen) this.#tellUpdate(this.#takeChanges());
          if (update.caughtUp) opened();
        }
      } catch (error) {
        if (!this.#isOpen || error instanceof ClosedError) throw error;
        if (error instanceof RefusedError && error.metadata.field === "resume") {
          this.#resume = undefined;
          this.#unconfirmed = new Set(this.#held.keys());
        } else {
          // A refusal may pass too: rights come back, and an upgrade is finished.
          this.#report(error instanceof KvdError ? error : new KvdError(String(error)));
          await budget.sleep(PAUSE_AFTER_REFUSAL);
        }
      }
    }
  }

  readonly #report = (error: KvdError): void => {
    if (!this.#isOpen) throw error;
    const { onError } = this.#options;
    if (onError) this.#later(onError.bind(undefined, error));
    else if (!this.#hasWarned) warnOfOutage("a mirror", error);
    this.#hasWarned = true;
  };

  #apply({ events, resume, caughtUp, asOf, times }: WatchUpdate): void {
    this.#resume = resume;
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
      this.#currentAt = now();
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
    const [start, end] = [nameOf(restart.key), nameOf(restart.end)];
    for (const [name, { partition }] of this.#held) {
      if (partition === restart.partition && name >= start && (!end || name < end)) yield name;
    }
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
