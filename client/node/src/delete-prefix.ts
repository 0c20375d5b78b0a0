// Deletes the keys of a prefix. proto/README.md has the rules, under "Deleting a prefix".

import { between, now } from "./budget";
import type { Engine } from "./engine";
import { CANNOT_SERVE, KvdError, RefusedError, TimeoutError, quote } from "./errors";
import type { RangeCheck, ScanRequest, ScanResponse } from "./generated/kvd/v1/kv";
import { MAX_ITEMS, atomic as transactionOf } from "./operations";
import { MAX_PAGE_BYTES, MAX_PAGE_KEYS, Pager } from "./pager";
import { MOST_STAMPS } from "./range-set";
import { LEAST_TIME } from "./retry";
import { WANT_HEADS, WANT_KEYS, requestOf } from "./scan";
import type { CallOptions } from "./types";

const MOST_CONFLICTS = 3;
const MOST_PASSES = 3;
const LONGEST_PAUSE = 500;

/** These refusals would also stop single deletions, perhaps halfway. */
const STOPS_PASSES = [...CANNOT_SERVE, "PERMISSION_DENIED", "UNAUTHENTICATED", "WRONG_CLUSTER"];

const TAG = /^[^{]*\{[^}]+\}/;
const EVENT_SUFFIX = /\/\d{20}$/;
const LAST_EVENT_SUFFIX = Buffer.from("/" + "9".repeat(20));

export interface Deletion {
  key: Buffer;
  ifVersion?: bigint;
}

function mayBeCounter(key: Buffer): boolean {
  const name = key.toString("latin1");
  return TAG.test(name) && !EVENT_SUFFIX.test(name);
}

/**
 * Holds back the keys of a pass that may be counters of event logs.
 *
 * A log that loses its counter but keeps an event begins again at 1, and then refuses appends. So a
 * counter is deleted after its events, and only if no append has changed it since the scan.
 */
class Counters {
  /** Between pages, these keys are prefixes of the last scanned key, so they are few. */
  #held: Deletion[] = [];

  /** Returns what can be deleted at once, and the counters that can be deleted after that. */
  split({ entries, next }: ScanResponse): { others: Deletion[]; due: Deletion[] } {
    const [others, due, held]: [Deletion[], Deletion[], Deletion[]] = [[], [], []];
    for (const { key, version } of entries) {
      if (mayBeCounter(key)) this.#held.push({ key, ifVersion: version });
      else others.push({ key });
    }
    const last = entries.at(-1)?.key;
    const isPassed = (key: Buffer) =>
      last !== undefined && last.compare(Buffer.concat([key, LAST_EVENT_SUFFIX])) >= 0;
    for (const each of this.#held)
      (next.length === 0 || isPassed(each.key) ? due : held).push(each);
    this.#held = held;
    return { others, due };
  }
}

export class PrefixDeletion {
  constructor(
    private readonly engine: Engine,
    private readonly prefix: Buffer,
    private readonly call: CallOptions,
    private readonly deleteKeys: (deletions: Deletion[]) => Promise<number>,
  ) {}

  /** Returns the number of deleted keys. */
  async run(atomic: boolean | undefined): Promise<number> {
    if (atomic === false) return this.#deleteInPasses(1);
    try {
      return await this.#deleteAtOnce(atomic ? Infinity : MOST_CONFLICTS);
    } catch (error) {
      const passesMaySucceed =
        error instanceof TimeoutError ||
        (error instanceof RefusedError && !STOPS_PASSES.includes(error.reason));
      if (atomic || !passesMaySucceed) throw error;
    }
    return this.#deleteInPasses(MOST_PASSES);
  }

  /** Deletes all keys in one transaction, or none. */
  async #deleteAtOnce(mostConflicts: number): Promise<number> {
    const budget = this.engine.budget(this.call);
    for (let runs = 1; ; runs++) {
      const began = now();
      const { keys, checks } = await this.#listKeys();
      if (await this.#commit(keys, checks)) return keys.length;
      const took = now() - began;
      const pause = between(0, Math.min(took * 2 ** Math.min(runs - 1, 3), LONGEST_PAUSE));
      if (runs === mostConflicts || pause + 2 * took + LEAST_TIME >= budget.left) {
        const often = runs === 1 ? "once, and" : `${runs} times, and each time`;
        throw new RefusedError(
          `the deletion of the prefix ${quote(this.prefix)} ran ${often} ` +
            "another write came first; nothing is deleted; allow it more time, or leave out atomic",
          "OVERLOADED",
          { conflicts: `${runs}` },
        );
      }
      await budget.sleep(pause);
    }
  }

  /** Returns all keys, and the checks that there are no others. */
  async #listKeys(): Promise<{ keys: Buffer[]; checks: RangeCheck[] }> {
    const stamped = { wantStamp: true, limit: MAX_PAGE_KEYS, maxBytes: MAX_PAGE_BYTES };
    const pager = this.#pager(MAX_ITEMS + 1, stamped);
    const [keys, checks]: [Buffer[], RangeCheck[]] = [[], []];
    while (!pager.isDone) {
      const { entries, stamp } = await pager.next();
      keys.push(...entries.map(({ key }) => key));
      checks.push({ unchanged: stamp });
      if (keys.length > MAX_ITEMS || checks.length > MOST_STAMPS) {
        throw new RefusedError(
          `the prefix ${quote(this.prefix)} is too large for one transaction, which deletes at ` +
            `most ${MAX_ITEMS} keys; nothing is deleted; leave out atomic`,
          "BAD_REQUEST",
          { field: "items" },
        );
      }
    }
    return { keys, checks };
  }

  /** Returns false after a conflict. */
  async #commit(keys: Buffer[], checks: RangeCheck[]): Promise<boolean> {
    const deletions = keys.map((key) => ({ key, write: { delete: {} } }));
    const commit = transactionOf("transaction", [...deletions, ...checks], {});
    // Without keys it only checks the range, so its outcome cannot be unknown.
    const write = keys.length > 0 ? commit.write : undefined;
    const operation = { ...commit, write, advice: "call deletePrefix again" };
    return (await this.engine.run(operation, this.engine.budget(this.call))).written;
  }

  /** Deletes the keys of plain scans one by one, until a scan finds none. */
  async #deleteInPasses(passes: number): Promise<number> {
    let deleted = 0;
    try {
      for (let foundKeys = true; foundKeys && passes > 0; passes--) {
        foundKeys = false;
        const counters = new Counters();
        for await (const page of this.#pager(Infinity, { want: WANT_HEADS }).rest()) {
          foundKeys ||= page.entries.length > 0;
          const { others, due } = counters.split(page);
          deleted += await this.deleteKeys(others);
          deleted += await this.deleteKeys(due);
        }
      }
    } catch (error) {
      if (error instanceof KvdError && deleted > 0) {
        error.message += `; ${deleted} keys of earlier pages are deleted; call deletePrefix again`;
      }
      throw error;
    }
    return deleted;
  }

  #pager(limit: number, changes: Partial<ScanRequest>): Pager {
    const request = { ...requestOf({ prefix: this.prefix }, WANT_KEYS), ...changes };
    return new Pager({ engine: this.engine, call: this.call, request, limit });
  }
}
