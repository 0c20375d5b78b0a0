// The keys and values of the load, and the form of its calls.

/** A function for each operation. Its argument is the number of the call, from 0. */
export type Calls = Record<string, (number: number) => Promise<unknown>>;

export const KEY_COUNT = 10_000;
export const MANY_KEYS = 100;
export const WATCHED_KEYS = 2000;
export const LARGE_BYTES = 100_000;

const below = (limit: number) => Math.floor(Math.random() * limit);
const KEYS = Array.from({ length: KEY_COUNT }, (_, at) => `k/${String(at).padStart(5, "0")}`);
const LETTERS = Buffer.from(Array.from({ length: 3 * LARGE_BYTES }, () => 97 + below(26)));
const keyAt = (at: number) => KEYS[at] as string;

export const VALUE = LETTERS.subarray(0, 100);
export const LAST_KEY = keyAt(KEY_COUNT - 1);

export const anyKey = () => keyAt(below(KEY_COUNT));
export const prefixOfTen = () => anyKey().slice(0, -1);
export const prefixOfHundred = () => anyKey().slice(0, -2);
export const largeKey = (number: number) => `big/${number % 10}`;

export function anyKeys(): string[] {
  const first = below(KEY_COUNT - MANY_KEYS);
  return KEYS.slice(first, first + MANY_KEYS);
}

export function twoKeys(): [string, string] {
  const half = KEY_COUNT / 2;
  return [keyAt(below(half)), keyAt(half + below(half))];
}

/** Returns keys of one partition. */
export function taggedKeys(number: number): string[] {
  return Array.from({ length: MANY_KEYS }, (_, at) => `{b${number % 20}}/${at}`);
}

export function largeValue(): Buffer {
  const first = below(2 * LARGE_BYTES);
  return LETTERS.subarray(first, first + LARGE_BYTES);
}

export function expect(got: unknown, want: number | boolean): void {
  if (got !== want) throw new Error(`a call has returned ${String(got)} in place of ${want}`);
}

export function expectAllKeys(results: readonly unknown[]): void {
  expect(results.filter(Boolean).length, MANY_KEYS);
}
