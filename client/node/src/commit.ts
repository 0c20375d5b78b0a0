// Sends the commit of a transaction function, and sends it again to settle an unknown outcome.

import type { Budget } from "./budget";
import type { Engine } from "./engine";
import { OutcomeUnknownError, TimeoutError, messageOf } from "./errors";
import { type AnyItem, atomic } from "./operations";
import { LEAST_TIME } from "./retry";
import type { Settled, TransactResult } from "./types";

interface Commit {
  items: AnyItem[];
  /** What the function has returned. */
  result: unknown;
}

const advice = "pass this error to settle()";

/** Not a property of the error, because a logged error must not show values. */
const unsettled = new WeakMap<OutcomeUnknownError, Commit>();

export async function sendCommit(
  engine: Engine,
  commit: Commit,
  reservation: Buffer,
  budget: Budget,
): Promise<TransactResult> {
  if (budget.left < LEAST_TIME / 2) {
    throw new TimeoutError(
      "the time of the transaction was up before its function returned; not written; " +
        "allow it more time",
    );
  }
  try {
    const operation = atomic("transaction", commit.items, {}, reservation);
    return await engine.run({ ...operation, advice }, budget);
  } catch (error) {
    if (error instanceof OutcomeUnknownError) unsettled.set(error, commit);
    throw error;
  }
}

export async function settle(
  engine: Engine,
  unknown: OutcomeUnknownError,
  budget: Budget,
): Promise<Settled> {
  const commit = unsettled.get(unknown);
  if (!commit) {
    throw new TypeError(
      "settle takes the OutcomeUnknownError of a transaction function; " +
        "repeat another write with its requestId",
    );
  }
  const { requestId } = unknown;
  if (requestId === undefined) throw unknown;
  try {
    const operation = atomic("transaction", commit.items, { requestId });
    const { written } = await engine.run({ ...operation, advice }, budget);
    return written ? { committed: true, result: commit.result } : { committed: false };
  } catch (cause) {
    const error = stillUnknown(cause, requestId);
    unsettled.set(error, commit);
    throw error;
  }
}

/** The other classes of errors would say that nothing was applied. */
function stillUnknown(cause: unknown, requestId: string): OutcomeUnknownError {
  if (cause instanceof OutcomeUnknownError) return cause;
  const message = `${messageOf(cause)}; the first commit may or may not be applied; ${advice}`;
  return new OutcomeUnknownError(message, requestId, { cause });
}
