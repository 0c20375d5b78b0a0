// Reports attempts to the program's hook, for traces and metrics.

import { type KvdError, messageOf } from "./errors";

/** One request that was sent to one node. */
export interface Attempt {
  /**
   * "get", "put", "delete", "increment", "touch", "batch", "transact", "read", "scan", "append",
   * "events" or "trim".
   */
  operation: string;
  endpoint: string;
  /** Counts the attempts of one operation from 1. */
  number: number;
  /** A Unix time in milliseconds. */
  startTime: number;
  duration: number;
  /** An absent key and a failed condition are not errors. */
  error: KvdError | undefined;
}

export type AttemptHook = (attempt: Attempt) => unknown;

/** The result never throws or rejects. The hook's first failure is a warning of the process. */
export function isolate(hook: AttemptHook): AttemptHook {
  let hasWarned = false;
  return async (attempt) => {
    try {
      await hook(attempt);
    } catch (error) {
      if (hasWarned) return;
      hasWarned = true;
      process.emitWarning(`onAttempt has failed, and calls go on: ${messageOf(error)}`, "KvdHook");
    }
  };
}
