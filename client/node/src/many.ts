// Calls that put, delete or get each key by itself, in rounds. tests/clients/rules.md has the
// rules, under "Calls with many keys".

import type { Engine } from "./engine";
import { OutcomeUnknownError, quote } from "./errors";
import * as input from "./input";
import * as operations from "./operations";
import type { Operation } from "./operations";
import type { Bytes, CallOptions, Entry, PutManyOptions, ReadOptions } from "./types";

const ROUND_BYTES = 1 << 20;

type StableKey = string | Buffer;

interface Put {
  key: Buffer;
  value: Bytes;
}

/** How the operation of an input is built, and what happens with its result or its error. */
interface Handlers<I, T> {
  build: (input: I) => Operation<T>;
  onResult?: (result: T, input: I) => void;
  /** Returns true if the call goes on in spite of the error. */
  recovers?: (error: unknown, input: I) => boolean;
}

/**
 * Builds only the operations of the next round, and passes on their results in order. It fails only
 * when no operation is in flight any more, and prefers to report an unknown outcome.
 */
export async function runInRounds<I, T>(
  engine: Engine,
  call: CallOptions,
  inputs: readonly I[],
  { build, onResult, recovers }: Handlers<I, T>,
): Promise<void> {
  for (let next = 0; next < inputs.length;) {
    const first = next;
    const round: Operation<T>[] = [];
    const end = Math.min(first + operations.MAX_ITEMS, inputs.length);
    for (let bytes = 0; next < end && bytes < ROUND_BYTES; next++) {
      const operation = build(inputs[next] as I);
      round.push(operation);
      bytes += operation.bytes;
    }
    const errors: unknown[] = [];
    (await engine.runRound(round, engine.budget(call))).forEach((outcome, at) => {
      const each = inputs[first + at] as I;
      if (outcome.status === "fulfilled") onResult?.(outcome.value, each);
      else if (!recovers?.(outcome.reason, each)) errors.push(outcome.reason);
    });
    if (errors.length > 0) throw errors.find((e) => e instanceof OutcomeUnknownError) ?? errors[0];
  }
}

export async function getEach(
  engine: Engine,
  keys: readonly Buffer[],
  options: ReadOptions,
): Promise<(Entry | undefined)[]> {
  const consistency = operations.consistencyOf(options.stale);
  const how = { consistency, omitValue: false, acceptsParts: true };
  const entries: (Entry | undefined)[] = [];
  await runInRounds(engine, options, keys, {
    build: (key) => operations.checkedGet(key, how),
    onResult: (entry) => entries.push(entry),
  });
  return entries;
}

/** Returns how many of the keys existed. */
export async function deleteEach(
  engine: Engine,
  given: readonly Bytes[],
  call: CallOptions,
): Promise<number> {
  const keys = input.toArray("the list of keys", given).map(toStableKey);
  let deleted = 0;
  await runInRounds(engine, call, keys, {
    build: (key) => operations.checkedWrite("delete", bufferOf(key), { delete: {} }),
    onResult: ({ written }) => (deleted += Number(written)),
  });
  return deleted;
}

/** The last value of a repeated key wins. */
export async function putEach(
  engine: Engine,
  entries: Iterable<readonly [Bytes, Bytes]>,
  options: PutManyOptions,
): Promise<void> {
  const ttlMs = options.ttl === undefined ? undefined : input.toTtl(options.ttl);
  const { keys, values } = collect(entries);
  for (let first = 0; first < keys.length; first += operations.MAX_ITEMS) {
    // The writes of a round are applied in any order, so it must have each key only once.
    const lastOf = new Map<string, Put>();
    keys.slice(first, first + operations.MAX_ITEMS).forEach((given, at) => {
      const key = bufferOf(given);
      lastOf.set(input.nameOf(key), { key, value: values[first + at] as Bytes });
    });
    await runInRounds(engine, options, [...lastOf.values()], {
      build: ({ key, value }) =>
        operations.checkedWrite("put", key, { put: { value: Buffer.from(value) }, ttlMs }),
    });
  }
}

/** Checks a key, and copies its bytes. A string cannot change, and needs less memory than they. */
function toStableKey(given: unknown): StableKey {
  const key = input.toKey(given);
  return typeof given === "string" ? given : key;
}

function bufferOf(key: StableKey): Buffer {
  return typeof key === "string" ? Buffer.from(key) : key;
}

/** Checks a value without copying it. */
function checkValue(key: StableKey, value: unknown): asserts value is Bytes {
  const isBytes = typeof value === "string" || value instanceof Uint8Array;
  if (isBytes && Buffer.byteLength(value) <= input.MAX_VALUE_BYTES) return;
  const what = `the value of ${quote(key)}`;
  input.checkSize(what, "value", input.toBytes(what, value).length);
}

/**
 * Checks all entries. The values of a Map or an array are not copied yet, because that would double
 * the memory. Those of another iterable are, because a generator may reuse its buffer.
 */
function collect(entries: unknown): { keys: StableKey[]; values: Bytes[] } {
  if (typeof entries !== "object" || entries === null || !(Symbol.iterator in entries)) {
    const wanted = "a Map or an iterable of [key, value], such as Object.entries(object)";
    throw input.wrongType("the argument with the entries", entries, wanted);
  }
  const mayBeReused = !(entries instanceof Map || Array.isArray(entries));
  const [keys, values]: [StableKey[], Bytes[]] = [[], []];
  for (const entry of entries as Iterable<unknown>) {
    if (!Array.isArray(entry) || entry.length !== 2) {
      throw new TypeError(`the entry at index ${keys.length} is not a pair; give [key, value]`);
    }
    const key = toStableKey(entry[0]);
    const value: unknown = entry[1];
    checkValue(key, value);
    keys.push(key);
    values.push(mayBeReused && typeof value !== "string" ? Buffer.from(value) : value);
  }
  return { keys, values };
}
