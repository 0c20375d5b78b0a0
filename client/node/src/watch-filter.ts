// Makes sure that a watch reports every deletion, and a strict one every change, or else fails.
// The rules are in tests/clients/rules.md, under "Watching".

import { RefusedError } from "./errors";
import * as pb from "./generated/kvd/v1/kv";
import { EMPTY } from "./input";
import type { WatchEvent, WatchUpdate } from "./watch";

const MAX_KNOWN_BYTES = 4 << 20;
const BYTES_PER_KEY = 16;

/** This byte marks the tokens of a strict watch until it has caught up. */
const FIRST_STATE = 0;

/** Returns the token as the node has sent it. */
export function nodeToken(resume: Buffer): Buffer {
  return resume[0] === FIRST_STATE ? resume.subarray(1) : resume;
}

/** Names have one character for each byte, so they sort as the keys do. */
const nameOf = (key: Buffer): string => key.toString("latin1");
const isRestart = (event: WatchEvent): boolean => event.kind === "restart";

function historyLost({ partition }: WatchEvent, history: string, consequence: string): Error {
  return new RefusedError(
    `the nodes no longer have all changes of partition ${partition}, ${consequence}`,
    "HISTORY_LOST",
    { partition: String(partition), history },
  );
}

function deletionOf(name: string, partition: number): WatchEvent {
  return {
    kind: "deleted",
    key: Buffer.from(name, "latin1"),
    value: EMPTY,
    version: 0n,
    expiresAt: undefined,
    partition,
    catchingUp: true,
    end: EMPTY,
  };
}

/** The names of the keys that the program may have. */
class KnownKeys {
  readonly #byPartition = new Map<number, Set<string>>();
  #bytes = 0;

  /** The program may have `unseenKey`, the single watched key, from earlier. It may be empty. */
  constructor(private unseenKey: Buffer) {}

  get isTooLarge(): boolean {
    return this.#bytes > MAX_KNOWN_BYTES;
  }

  /** Notes the events, and returns them with deletions in place of their restarts. */
  track(events: WatchEvent[]): WatchEvent[] {
    if (this.unseenKey.length > 0 && events[0]) {
      this.#note({ ...deletionOf(nameOf(this.unseenKey), events[0].partition), kind: "put" });
      this.unseenKey = EMPTY;
    }
    const lastPut = new Map<string, number>();
    if (events.some(isRestart)) {
      for (const [at, { kind, key }] of events.entries()) {
        if (kind === "put") lastPut.set(nameOf(key), at);
      }
    }
    const told: WatchEvent[] = [];
    for (const [at, event] of events.entries()) {
      if (!isRestart(event)) {
        told.push(this.#note(event));
        continue;
      }
      const [start, end] = [nameOf(event.key), nameOf(event.end)];
      const gone = [...this.#namesIn(event.partition)].filter(
        (name) => name >= start && (end === "" || name < end) && (lastPut.get(name) ?? -1) < at,
      );
      for (const name of gone.sort()) told.push(this.#note(deletionOf(name, event.partition)));
    }
    return told;
  }

  #namesIn(partition: number): Set<string> {
    let names = this.#byPartition.get(partition);
    if (!names) this.#byPartition.set(partition, (names = new Set()));
    return names;
  }

  #note(event: WatchEvent): WatchEvent {
    const names = this.#namesIn(event.partition);
    const before = names.size;
    if (event.kind === "put") names.add(nameOf(event.key));
    else names.delete(nameOf(event.key));
    this.#bytes += (names.size - before) * (BYTES_PER_KEY + event.key.length);
    return event;
  }
}

/** Checks the updates of one watch, and replaces their restarts by deletions. */
export class WatchFilter {
  #hasCaughtUp: boolean;
  /** Undefined if the keys that the program may have are not all known. */
  #known: KnownKeys | undefined;

  constructor(
    { key, resume, from }: pb.WatchRequest,
    private readonly options: { strict: boolean; restarts: boolean },
  ) {
    const hasState = resume.length === 0 && from !== pb.WatchRequest_From.FROM_NOW;
    this.#hasCaughtUp = resume.length > 0 && resume[0] !== FIRST_STATE;
    if (!options.restarts && (hasState || key.length > 0)) {
      this.#known = new KnownKeys(hasState ? EMPTY : key);
    }
  }

  get isStrict(): boolean {
    return this.options.strict;
  }

  /** Changes `update` to what the program gets, or throws HISTORY_LOST. */
  apply(update: WatchUpdate): WatchUpdate {
    const { strict, restarts } = this.options;
    const restart = update.events.find(isRestart);
    if (strict && this.#hasCaughtUp) {
      const merged = restart ?? update.events.find((event) => event.catchingUp);
      if (merged) {
        throw historyLost(
          merged,
          "merged",
          "so a strict watch cannot deliver every change; to go on with the newest state of each " +
            "key, resume with the option sameHistory instead of strict",
        );
      }
    }
    if (this.#known) {
      update.events = this.#known.track(update.events);
      if (this.#known.isTooLarge) this.#known = undefined;
    } else if (restart && !restarts) {
      throw historyLost(
        restart,
        "restarted",
        "and this watch cannot tell which keys were deleted, because it did not begin with the " +
          "state or has more than 4 MiB of names; discard what you have of these keys and watch " +
          "from the state, or handle the event restart and set the option restarts",
      );
    }
    this.#hasCaughtUp ||= update.caughtUp;
    if (strict && !this.#hasCaughtUp) {
      update.resume = Buffer.concat([Buffer.of(FIRST_STATE), update.resume]);
    }
    return update;
  }
}
