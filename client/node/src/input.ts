// Checks the caller's arguments. JavaScript callers have no compiler that would do so.

import { types } from "node:util";
import { RefusedError, quote } from "./errors";
import type { KeyRange } from "./generated/kvd/v1/kv";
import type { AtomicOptions, Range, ReadOptions } from "./types";

export const EMPTY = Buffer.alloc(0);
export const MAX_KEY_BYTES = 4096;
export const MAX_VALUE_BYTES = 4 << 20;
/** The key of an event is the name of its log, a slash, and its position with so many digits. */
export const POSITION_DIGITS = 20;
export const CALL = ["timeout", "signal"];
export const RANGE = ["prefix", "start", "end"];

const INSTEAD_OF_UNDEFINED = new Map([
  ["ifVersion", 'a version, or 0n for "absent"'],
  ["ifValue", 'a value, or ifVersion: 0n for "absent"'],
  ["ifExists", 'true, or false for "absent"'],
  ["ifEnd", "none, set, before or after"],
]);

/** Stands for a key in a Map. Names sort as their keys do. */
export const nameOf = (key: Buffer): string => key.toString("latin1");

export function wrongType(what: string, value: unknown, wanted: string): TypeError {
  const type = value === null ? "null" : Array.isArray(value) ? "array" : typeof value;
  return new TypeError(`${what} has the type ${type}; give ${wanted}`);
}

/** Copies, because every attempt must send the same bytes, whatever the caller does meanwhile. */
export function toBytes(what: string, value: unknown): Buffer {
  if (typeof value === "string" || value instanceof Uint8Array) return Buffer.from(value);
  throw wrongType(what, value, "a string, a Buffer or a Uint8Array");
}

/** For a generator, which reads its options only when it is first iterated. */
export function withCopiedBytes<T>(options: T): T {
  const copies = Object.entries(options ?? {}).flatMap(([name, value]) =>
    value instanceof Uint8Array ? [[name, Buffer.from(value)] as const] : [],
  );
  return copies.length > 0 ? { ...options, ...Object.fromEntries(copies) } : options;
}

/** A prefix or a bound of a range: as a key, but it may be empty. */
export function toBound(what: string, value: unknown): Buffer {
  const bytes = toBytes(what, value);
  if (typeof value === "string" && /\p{Surrogate}/u.test(value)) {
    throw new TypeError(`${what} has a lone surrogate, which UTF-8 cannot hold; give a Buffer`);
  }
  if (bytes.length <= MAX_KEY_BYTES) return bytes;
  const message = `${what} ${quote(bytes)} is ${bytes.length} bytes, the limit is 4 KiB`;
  throw new RefusedError(message, "KEY_TOO_LARGE", { field: "key", limit: `${MAX_KEY_BYTES}` });
}

export function toRange(range: Range): KeyRange {
  const prefix = toBound("the prefix", range.prefix ?? EMPTY);
  const start = toBound("the start", range.start ?? EMPTY);
  const end = toBound("the end", range.end ?? EMPTY);
  if (end.length === 0 || start.compare(end) <= 0) return { prefix, start, end };
  throw new RangeError(
    `the range is upside down: its start ${quote(start)} comes after its end ${quote(end)}; ` +
      "swap them",
  );
}

export function toRanges(ranges: unknown): KeyRange[] {
  return [ranges].flat().map((range) => {
    if (typeof range === "string" || range instanceof Uint8Array) return toRange({ prefix: range });
    checkOptions("a range", range, RANGE);
    return toRange(range as Range);
  });
}

export function toKey(key: unknown): Buffer {
  const bytes = toBound("the key", key);
  if (bytes.length === 0) throw new RangeError("the key is empty; a key has at least 1 byte");
  return bytes;
}

export function toKeys(keys: unknown): Buffer[] {
  return toArray("the list of keys", keys).map(toKey);
}

export function toArray(what: string, list: unknown): unknown[] {
  if (Array.isArray(list)) return Array.from<unknown>(list);
  throw wrongType(what, list, "an array");
}

export function checkSize(what: string, field: string, bytes: number): void {
  if (bytes <= MAX_VALUE_BYTES) return;
  const message = `${what} is ${bytes} bytes, no cluster takes more than 4 MiB; send less`;
  throw new RefusedError(message, "VALUE_TOO_LARGE", { field, limit: `${MAX_VALUE_BYTES}` });
}

export function toFlag(what: string, value: unknown): boolean | undefined {
  if (value === undefined || typeof value === "boolean") return value;
  throw wrongType(what, value, "true or false");
}

/** Undefined is the default, which is atomic wherever it can be. A stale read never is. */
export function toAtomic(options: AtomicOptions & ReadOptions): boolean | undefined {
  const atomic = toFlag("atomic", options.atomic);
  if (!toFlag("stale", options.stale)) return atomic;
  if (!atomic) return false;
  throw new TypeError("a stale read cannot be atomic; leave out one of the two options");
}

export function toMilliseconds(what: string, value: unknown): number {
  if (typeof value !== "number") throw wrongType(what, value, "a number of milliseconds");
  if (value >= 0) return value;
  throw new RangeError(`${what} is ${value} ms; give 0 or more`);
}

export function toTimeout(value: unknown): number {
  return toMilliseconds("the timeout", value) || Infinity;
}

export function toTtl(ttl: unknown): bigint {
  if (typeof ttl !== "number") throw wrongType("the TTL", ttl, "a number of milliseconds");
  if (ttl >= 1 && ttl <= 100 * 365.25 * 86_400_000) return BigInt(Math.ceil(ttl));
  throw new RangeError(`the TTL is ${ttl} ms; a TTL is 1 ms to 100 years`);
}

export function toEnd(end: unknown): bigint {
  const time = end instanceof Date ? end.getTime() : end;
  if (typeof time !== "number") throw wrongType("the end", end, "a Date or milliseconds");
  if (time >= 1e9 && time < 1e11) {
    throw new RangeError(
      `expiresAt is ${time}, which looks like seconds and would delete the key; ` +
        "give milliseconds since 1970",
    );
  }
  if (time > 0 && time <= Number.MAX_SAFE_INTEGER) return BigInt(Math.ceil(time));
  throw new RangeError(
    `the end is ${time}; an end is a positive number of milliseconds since 1970`,
  );
}

function toInteger(what: string, value: unknown, lowest: bigint): bigint {
  if (typeof value !== "bigint" && typeof value !== "number") {
    throw wrongType(what, value, "a bigint");
  }
  if (typeof value === "number" && !Number.isSafeInteger(value)) {
    throw new RangeError(`${what} is ${value}, which is not an exact integer; give a bigint`);
  }
  const highest = lowest + 0xffff_ffff_ffff_ffffn;
  if (value >= lowest && value <= highest) return BigInt(value);
  throw new RangeError(`${what} is ${value}; give ${lowest} to ${highest}`);
}

export const toVersion = (value: unknown): bigint => toInteger("ifVersion", value, 0n);

export const toPosition = (what: string, value: unknown): bigint => toInteger(what, value, 0n);

export const toAmount = (value: unknown): bigint => toInteger("the amount", value, -(2n ** 63n));

export function checkFunction(what: string, value: unknown): void {
  if (typeof value !== "function") throw wrongType(what, value, "a function");
  if (types.isGeneratorFunction(value)) {
    throw new TypeError(
      `${what} is a generator, whose body would not run; give a plain or async function`,
    );
  }
}

/** Refuses unknown options and empty conditions, which would make a write unconditional. */
export function checkOptions(what: string, options: unknown, known: readonly string[]): void {
  if (typeof options !== "object" || options === null || Array.isArray(options)) {
    throw wrongType(`the argument with the options of ${what}`, options, "an object");
  }
  for (const [name, value] of Object.entries(options)) {
    const instead = INSTEAD_OF_UNDEFINED.get(name);
    if (instead && (value === undefined || value === null) && known.includes(name)) {
      throw new TypeError(
        `the condition ${name} of ${what} is ${value}; give ${instead}, ` +
          `or leave ${name} out to write without it`,
      );
    }
    if (value === undefined) continue;
    if (!known.includes(name)) {
      throw new TypeError(`${what} takes no option ${quote(name)}; it takes ${known.join(", ")}`);
    }
    if (name === "signal" && !(value instanceof AbortSignal)) {
      throw wrongType("the signal", value, "an AbortSignal");
    }
  }
}
