// Deletes the keys of a prefix. tests/clients/rules.md has the rules, under "Deleting a prefix".

import { between, now } from "./budget";
import type { Engine } from "./engine";
import { CANNOT_SERVE, KvdError, RefusedError, TimeoutError, isOutage, quote } from "./errors";
import type { RangeCheck, ScanRequest, ScanResponse } from "./generated/kvd/v1/kv";
import { nameOf } from "./input";
import { runInRounds } from "./many";
import { MAX_ITEMS, type Operation, atomic as atomicWrite, checkedWrite } from "./operations";
import { MAX_PAGE_BYTES, MAX_PAGE_KEYS, Pager } from "./pager";
import { groupByPartition, tagOf } from "./partitions";
import { MOST_STAMPS } from "./range-set";
import { LEAST_TIME } from "./retry";
import { WANT_HEADS, WANT_KEYS, requestOf } from "./scan";
import type { CallOptions, TransactResult } from "./types";

const MOST_CONFLICTS = 3;
const MOST_PASSES = 3;
const LONGEST_PAUSE = 500;
const ADVICE = "call deletePrefix again";

/** These refusals would also stop single deletions, perhaps halfway. */
const STOPS_PASSES = [...CANNOT_SERVE, "PERMISSION_DENIED", "UNAUTHENTICATED", "WRONG_CLUSTER"];

const EVENT_SUFFIX = /\/\d{20}$/;
const LAST_EVENT_SUFFIX = Buffer.from("/" + "9".repeat(20));

/** A key that a pass has found. */
interface ScannedKey {
  key: Buffer;
  version: bigint;
}

function mayBeCounter(key: Buffer): boolean {
  const name = nameOf(key);
  return tagOf(name) !== undefined && !EVENT_SUFFIX.test(name);
}

/**
 * Holds back the keys of a pass that may be counters of event logs.
 *
 * A log that loses its counter but keeps an event begins again at 1, and then refuses appends. So a
 * counter is deleted after its events, and only if no append has changed it since the scan.
 */
class Counters {
  /** Between pages, these keys are prefixes of the last scanned key, so they are few. */
  #held: ScannedKey[] = [];

  /** Returns what can be deleted at once, and the counters that can be deleted after that. */
  split({ entries, next }: ScanResponse): { others: ScannedKey[]; due: ScannedKey[] } {
    const [others, due, held]: [ScannedKey[], ScannedKey[], ScannedKey[]] = [[], [], []];
    for (const entry of entries) (mayBeCounter(entry.key) ? this.#held : others).push(entry);
    const last = entries.at(-1)?.key;
    const isPassed = (key: Buffer) =>
      last !== undefined && last.compare(Buffer.concat([key, LAST_EVENT_SUFFIX])) >= 0;
    for (const each of this.#held)
      (next.length === 0 || isPassed(each.key) ? due : held).push(each);
    this.#held = held;
    return { others, due };
  }
}

/** Checks the version of each key, because a batch does not say which keys existed. */
function batchOf(keys: ScannedKey[]): Operation<TransactResult> {
  const items = keys.map(({ key, version }) => ({
    key,
    write: { delete: {}, ifVersion: version },
  }));
  return { ...atomicWrite("batch", items, {}), advice: ADVICE };
}

export class PrefixDeletion {
  /** By the passes. */
  #deleted = 0;

  constructor(
    private readonly engine: Engine,
    private readonly prefix: Buffer,
    private readonly call: CallOptions,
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
    const commit = atomicWrite("transaction", [...deletions, ...checks], {});
    // Without keys it only checks the range, so its outcome cannot be unknown.
    const write = keys.length > 0 ? commit.write : undefined;
    const operation = { ...commit, write, advice: ADVICE };
    return (await this.engine.run(operation, this.engine.budget(this.call))).written;
  }

  /** Deletes the keys of plain scans, until a scan finds none. */
  async #deleteInPasses(passes: number): Promise<number> {
    try {
      for (let foundKeys = true; foundKeys && passes > 0; passes--) {
        foundKeys = false;
        const counters = new Counters();
        // A longer page has more keys for each batch.
        const pager = this.#pager(Infinity, { want: WANT_HEADS, limit: MAX_PAGE_KEYS });
        for await (const page of pager.rest()) {
          foundKeys ||= page.entries.length > 0;
          const { others, due } = counters.split(page);
          await this.#deleteScanned(others, false);
          await this.#deleteScanned(due, true);
        }
      }
    } catch (error) {
      if (error instanceof KvdError && this.#deleted > 0) {
        error.message += `; at least ${this.#deleted} keys are deleted; ${ADVICE}`;
      }
      throw error;
    }
    return this.#deleted;
  }

  /**
   * Deletes keys with one batch for each partition. The keys of a batch that is not written are
   * deleted one by one. With `onlyUnchanged`, a key stays if it has been written since the scan.
   */
  async #deleteScanned(keys: ScannedKey[], onlyUnchanged: boolean): Promise<void> {
    if (keys.length === 0) return;
    const { engine, call } = this;
    const ring = await engine.ring(engine.budget(call));
    const [batches, singles]: [ScannedKey[][], ScannedKey[]] = [[], []];
    for (const group of await groupByPartition(ring, keys)) {
      for (let at = 0; at < group.length; at += MAX_ITEMS) {
        if (group.length === 1) singles.push(...group);
        else batches.push(group.slice(at, at + MAX_ITEMS));
      }
    }
    await runInRounds(engine, call, batches, {
      build: batchOf,
      onResult: ({ written }, batch) => {
        if (written) this.#deleted += batch.length;
        else singles.push(...batch);
      },
      recovers: (error, batch) => {
        if (!(error instanceof RefusedError) || isOutage(error)) return false;
        singles.push(...batch);
        return true;
      },
    });
    await runInRounds(engine, call, singles, {
      build: ({ key, version }) => {
        const action = { delete: {}, ifVersion: onlyUnchanged ? version : undefined };
        return { ...checkedWrite("delete", key, action), advice: ADVICE };
      },
      onResult: ({ written }) => (this.#deleted += Number(written)),
    });
  }

  #pager(limit: number, changes: Partial<ScanRequest>): Pager {
    const request = { ...requestOf({ prefix: this.prefix }, WANT_KEYS), ...changes };
    return new Pager({ engine: this.engine, call: this.call, request, limit });
  }
}
