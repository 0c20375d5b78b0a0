// Holds back the updates of a mirror while keys that have expired during an outage are missing, so
// that their sessions have time to put them again. It does no I/O and has no timer. The rules are
// in tests/clients/rules.md, under "The mirror".

import { nameOf } from "./input";
import type { Entry } from "./types";
import { PROGRESS, type WatchEvent, type WatchUpdate } from "./watch";

const SHORTEST_OUTAGE = 1000;
const LONGEST_HOLD = 5000;

/** A key that expires so soon after an outage is taken to have expired because of it. */
const MARGIN = 1000;

/** A key of the state that the mirror shows. */
export interface ShownKey {
  entry: Entry;
  partition: number;
}

/** What the hold needs to know of its mirror. */
export interface ShownState {
  isAtomic: boolean;
  keys: ReadonlyMap<string, ShownKey>;
  /** The keys that a watch from the state has yet to report. */
  unconfirmed: ReadonlySet<string>;
  /** False for a key that has expired, but whose event has not come yet. */
  isShown(entry: Entry): boolean;
}

/** The time after an outage in which updates may be held. */
interface Aftermath {
  until: number;
  /** False while a new watch is still catching up. */
  hasOutageEnded: boolean;
  /** The cluster's time at the end of the outage. It rises until `isEndTimeFinal`. */
  endTime: number;
  isEndTimeFinal: boolean;
  /** The names of the keys that may go missing, so that an update need not look at all keys. */
  atRisk?: Set<string>;
}

export function covers(restart: WatchEvent, name: string, partition: number): boolean {
  if (partition !== restart.partition) return false;
  return name >= nameOf(restart.key) && (restart.end.length === 0 || name < nameOf(restart.end));
}

/** Several updates as one, with only the last event of each key. */
class MergedUpdate {
  readonly #restarts: WatchEvent[] = [];
  readonly #events = new Map<string, WatchEvent>();
  readonly #times = new Map<number, Date>();
  #asOf: Date | undefined;

  constructor(
    readonly since: number,
    private last: WatchUpdate,
  ) {}

  get update(): WatchUpdate {
    const events = [...this.#restarts, ...this.#events.values()];
    return { ...this.last, events, asOf: this.#asOf, times: this.#times };
  }

  add(update: WatchUpdate): void {
    this.last = update;
    this.#asOf = update.asOf ?? this.#asOf;
    for (const [partition, time] of update.times ?? []) this.#times.set(partition, time);
    for (const event of update.events) {
      if (event.kind === "restart") {
        this.#restarts.push(event);
        for (const [name, { partition }] of this.#events) {
          if (covers(event, name, partition)) this.#events.delete(name);
        }
      } else {
        const name = nameOf(event.key);
        if (this.#events.delete(name)) delete event.renewal;
        this.#events.set(name, event);
      }
    }
  }

  /** Whether the update removes or hides the key, other than by a client's deletion. */
  loses(name: string, shown: ShownKey, { isAtomic, unconfirmed }: ShownState): boolean {
    const event = this.#events.get(name);
    if (event && event.kind !== "put") return event.kind === "expired" || event.catchingUp;
    if (!event && unconfirmed.has(name)) return true;
    if (!event && this.#restarts.some((each) => covers(each, name, shown.partition))) return true;
    const time = isAtomic ? this.#times.get(shown.partition) : this.#asOf;
    const { expiresAt } = event ?? shown.entry;
    return time !== undefined && expiresAt !== undefined && expiresAt <= time;
  }
}

/** The argument `at` of each method is the present time of a monotonic clock. */
export class OutageHold {
  /** When the last update arrived. */
  heardAt = Infinity;
  /** When the watch first failed since it last caught up. */
  #brokeAt: number | undefined;
  /** The highest cluster time of the last update that had one, and when that arrived. */
  #known: { time: number; at: number } | undefined;
  /** The `asOf` of the last update, and when it first came. */
  #asOf: { time: number; at: number } | undefined;
  #aftermath: Aftermath | undefined;
  #held: MergedUpdate | undefined;

  constructor(private readonly state: ShownState) {}

  /** When the mirror must call release(). Undefined if nothing is held. */
  get deadline(): number | undefined {
    if (!this.#held || !this.#aftermath) return undefined;
    return Math.min(this.#aftermath.until, this.#held.since + LONGEST_HOLD);
  }

  onFailure(at: number): void {
    this.#brokeAt ??= at;
  }

  /** Returns what the mirror applies now: the update, all that were held with it, or nothing. */
  take(update: WatchUpdate, at: number): WatchUpdate | undefined {
    this.#follow(update, at);
    const aftermath = this.#aftermath;
    if (!aftermath || (!this.#held && at >= aftermath.until)) return update;
    const held = (this.#held ??= new MergedUpdate(at, update));
    held.add(update);
    aftermath.atRisk ??= new Set(this.state.keys.keys());
    for (const { key, expiresAt } of update.events) {
      if (expiresAt) aftermath.atRisk.add(nameOf(key));
    }
    const isOver = at >= (this.deadline ?? 0);
    return isOver || !this.#isAnyMissing(aftermath, held) ? this.release() : undefined;
  }

  /** Returns the held updates as one, and forgets them. */
  release(): WatchUpdate | undefined {
    const update = this.#held?.update;
    this.#held = undefined;
    return update;
  }

  /** Notices an outage and its end. */
  #follow({ caughtUp, asOf, times }: WatchUpdate, at: number): void {
    const wasSilent = at - this.heardAt >= PROGRESS + SHORTEST_OUTAGE;
    const wasBroken = at - (this.#brokeAt ?? at) >= SHORTEST_OUTAGE;
    // A node without a majority goes on reporting progress for a while, but its time stands still.
    const wasStalled = at - (this.#asOf?.at ?? at) >= PROGRESS + 2 * SHORTEST_OUTAGE;
    if ((wasSilent || wasBroken || wasStalled) && this.#aftermath?.hasOutageEnded !== false) {
      this.#aftermath = { until: at, hasOutageEnded: false, endTime: 0, isEndTimeFinal: false };
    }
    let time = asOf?.getTime() ?? 0;
    if (time !== this.#asOf?.time) this.#asOf = time > 0 ? { time, at } : undefined;
    for (const each of times?.values() ?? []) time = Math.max(time, each.getTime());

    const aftermath = this.#aftermath;
    if (aftermath && !aftermath.isEndTimeFinal) {
      // A node that was frozen first repeats its old time, although at least this much has passed.
      const earliest = this.#known ? this.#known.time + at - this.#known.at : 0;
      aftermath.endTime = Math.max(aftermath.endTime, time, earliest);
      if (!aftermath.hasOutageEnded) aftermath.until = at + LONGEST_HOLD;
      if (!aftermath.hasOutageEnded && (caughtUp || this.#brokeAt === undefined)) {
        aftermath.hasOutageEnded = true;
        delete aftermath.atRisk;
      }
      aftermath.isEndTimeFinal = aftermath.hasOutageEnded && time > 0;
    }
    this.heardAt = at;
    if (time > 0 && time !== this.#known?.time) this.#known = { time, at };
    if (caughtUp) this.#brokeAt = undefined;
  }

  #isAnyMissing({ atRisk, endTime, isEndTimeFinal }: Aftermath, held: MergedUpdate): boolean {
    for (const name of atRisk ?? []) {
      const shown = this.state.keys.get(name);
      if (!shown || !this.state.isShown(shown.entry)) continue;
      const end = shown.entry.expiresAt?.getTime() ?? Infinity;
      if (end <= endTime + MARGIN && held.loses(name, shown, this.state)) return true;
      if (end === Infinity || (end > endTime + MARGIN && isEndTimeFinal)) atRisk?.delete(name);
    }
    return false;
  }
}
