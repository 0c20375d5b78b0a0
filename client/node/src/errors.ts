// The class of an error says what is known about the operation's effect. Wrong arguments are
// TypeErrors and RangeErrors, as in Node itself.

type Metadata = Readonly<Record<string, string>>;

export class KvdError extends Error {
  override name = "KvdError";
}

/** A node said no. Nothing was applied. */
export class RefusedError extends KvdError {
  override name = "RefusedError";

  constructor(
    message: string,
    /** A reason of errors.md, such as "NO_MAJORITY". */
    readonly reason: string,
    readonly metadata: Metadata = {},
    /** The milliseconds that the node suggests to wait. */
    readonly retryAfter?: number,
  ) {
    super(message);
  }

  /**
   * Only if a reader of an event log gets HISTORY_LOST: the position of the next event that it can
   * get. To go on there, give `after: nextPosition - 1n`.
   */
  get nextPosition(): bigint | undefined {
    const position = this.metadata.next_position ?? "";
    return /^\d+$/.test(position) ? BigInt(position) : undefined;
  }
}

/** The write may have been applied, or may still be applied. */
export class OutcomeUnknownError extends KvdError {
  override name = "OutcomeUnknownError";

  constructor(
    message: string,
    /**
     * Repeats the write safely. Undefined if the cluster has forgotten it, so read the key. A trim
     * has none either, because it can simply be called again.
     */
    readonly requestId: string | undefined,
    options?: { cause?: unknown },
  ) {
    super(message, options);
  }
}

/** No endpoint could be reached. Nothing was applied. */
export class UnreachableError extends KvdError {
  override name = "UnreachableError";
}

/** A read got no answer in time, or a write was not begun in time. Nothing was applied. */
export class TimeoutError extends KvdError {
  override name = "TimeoutError";
}

/** The client is closed. Nothing was applied. */
export class ClosedError extends KvdError {
  override name = "ClosedError";
}

/** Somebody else still held the lock when the wait was over. */
export class LockHeldError extends KvdError {
  override name = "LockHeldError";
}

/** The lock could not be renewed, so somebody else may hold it. */
export class LockLostError extends KvdError {
  override name = "LockLostError";
}

/** After these refusals, later calls avoid the node. */
export const CANNOT_SERVE = ["NO_MAJORITY", "NODE_DRAINING", "NODE_JOINING", "NOT_OWNER"];

export function refusedWith(error: unknown, ...reasons: string[]): error is RefusedError {
  return error instanceof RefusedError && reasons.includes(error.reason);
}

/** Whether the cluster or the way to it is out of service, so that a later call may succeed. */
export function isOutage(error: unknown): error is KvdError {
  return (
    refusedWith(error, ...CANNOT_SERVE, "OVERLOADED") ||
    error instanceof UnreachableError ||
    error instanceof TimeoutError ||
    error instanceof OutcomeUnknownError
  );
}

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** Bytes for a message: in quotes, escaped, and cut short. */
export function quote(bytes: Buffer | string): string {
  const all = Buffer.from(bytes);
  const hex = (char: string) => `\\x${char.charCodeAt(0).toString(16).padStart(2, "0")}`;
  const text = all
    .toString("latin1", 0, 64)
    .replace(/["\\]/g, "\\$&")
    .replace(/[^ -~]/g, hex);
  return `"${text}"${all.length > 64 ? "..." : ""}`;
}
