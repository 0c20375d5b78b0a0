// Refuses the client's own reads in a transaction function, because no commit would check them.
//
// Only the part of a function before its first `await` is covered. AsyncLocalStorage would reach
// further, but it slows down every promise of the process, and timers and callbacks inherit it.

import type { ReadOptions } from "./types";

interface Run {
  /** Stands for the client. */
  engine: object;
  errors: unknown[];
}

/** The runs whose functions are on the call stack, innermost first. */
let runs: readonly Run[] = [];

/** Calls a transaction function. The error of each refused read is added to `errors`. */
export function refusingReads<T>(engine: object, errors: unknown[], body: () => T): T {
  return within([{ engine, errors }, ...runs], body);
}

export function allowingReads<T>(read: () => T): T {
  return within([], read);
}

/**
 * Fails the run, if a function of this client makes the call. The error recommends `tx[instead]`.
 * The read itself succeeds, because a rejection that is not awaited at once would end the process.
 */
export function checkRead(
  engine: object,
  call: string,
  instead: string,
  options?: ReadOptions | null,
): void {
  const run = runs.find((each) => each.engine === engine);
  if (!run || options?.stale) return;
  const error = new TypeError(
    `client.${call} is called in a transaction function, whose commit would not check it; ` +
      `use tx.${instead}, or tx.unchecked(() => client.${call}(...))`,
  );
  run.errors.push(error);
}

function within<T>(inner: readonly Run[], body: () => T): T {
  const outer = runs;
  runs = inner;
  try {
    return body();
  } finally {
    runs = outer;
  }
}
