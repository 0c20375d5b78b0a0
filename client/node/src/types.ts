// The arguments and results of the operations on keys. All durations are in milliseconds.

/** A key or a value. A string is taken as UTF-8. */
export type Bytes = string | Uint8Array;

export interface CallOptions {
  /** The time for connecting and all attempts. 0 or Infinity: no limit. */
  timeout?: number | undefined;
  /** Rejects the call with the signal's reason, or a write in flight with OutcomeUnknownError. */
  signal?: AbortSignal | undefined;
}

export interface ReadOptions extends CallOptions {
  /** Lets any replica answer, even without a majority. The result may be out of date. */
  stale?: boolean | undefined;
}

export interface AtomicOptions extends CallOptions {
  /**
   * By default a call shows one state of the store, but goes on without that promise beyond its
   * limits, and during an upgrade from 0.13.0. With true it fails instead, and cannot be stale.
   * With false it handles each key, or each partition of a page, at its own moment. It then needs
   * no snapshot, and survives any restart.
   */
  atomic?: boolean | undefined;
}

export interface RepeatOptions extends CallOptions {
  /** OutcomeUnknownError.requestId, to repeat that write. It is applied at most once. */
  requestId?: string | undefined;
}

/** A write is applied only if all of its conditions hold. One that is undefined is an error. */
export interface Conditions {
  /** The key has this version. 0n: it is absent. */
  ifVersion?: bigint;
  ifValue?: Bytes;
  ifExists?: boolean;
}

/** Set one at most. Without any, a put removes the expiry time, and an increment keeps it. */
export interface Expiry {
  ttl?: number | undefined;
  /** A Date or a Unix time in milliseconds. A time in the past deletes the key. */
  expiresAt?: Date | number | undefined;
  keepTtl?: boolean | undefined;
  /** As `ttl` if the write creates the key, otherwise as `keepTtl`. */
  ttlIfNew?: number | undefined;
}

export interface TouchTerms extends Conditions, Pick<Expiry, "ttl" | "expiresAt"> {
  /** The key has no expiry time, has one, or has one before or after the new one. */
  ifEnd?: "none" | "set" | "before" | "after";
}

export interface WriteOptions extends RepeatOptions, Conditions, Expiry {}
export interface PutManyOptions extends CallOptions, Pick<Expiry, "ttl"> {}
export interface DeleteOptions extends RepeatOptions, Conditions {}
export interface TouchOptions extends RepeatOptions, TouchTerms {}

/** Set one at most. It applies to the event, never to the counter of its log. */
export type EventExpiry = Pick<Expiry, "ttl" | "expiresAt">;

export interface AppendOptions extends RepeatOptions, EventExpiry {}

/**
 * One key of a batch or a transaction, or an event for the log `key`. All logs of one call must
 * have the same {tag}, and all events for one log the same expiry.
 */
export type Item =
  | ({ action: "put"; key: Bytes; value: Bytes } & Conditions & Expiry)
  | ({ action: "delete" | "check"; key: Bytes } & Conditions)
  | ({ action: "increment"; key: Bytes; by?: bigint | number | undefined } & Conditions & Expiry)
  | ({ action: "touch"; key: Bytes } & TouchTerms)
  /** The conditions test the log's counter before all appends of the list. */
  | ({ action: "append"; key: Bytes; value: Bytes } & Conditions & EventExpiry);

/** The keys that satisfy each field that is given. */
export interface Range {
  prefix?: Bytes | undefined;
  /** Inclusive. */
  start?: Bytes | undefined;
  /** Exclusive. */
  end?: Bytes | undefined;
}

/** A prefix, a range, or up to 16 of them. */
export type Ranges = Bytes | Range | readonly (Bytes | Range)[];

/** The condition of a transaction that a range has no key before the transaction's own writes. */
export interface EmptyRange extends Range {
  action: "empty";
}

export interface Entry {
  key: Buffer;
  value: Buffer;
  version: bigint;
  /** The time left when the key was read, by the cluster's clock. Not set in a Mirror. */
  expiresIn?: number | undefined;
  expiresAt?: Date | undefined;
  /** Set for a large collection or string of the Redis port. Reading `value` then throws. */
  hasParts?: boolean | undefined;
}

export interface Written {
  written: true;
  version: bigint;
}

export interface Incremented extends Written {
  value: bigint;
}

/** A condition failed, or the key to delete or touch is absent. */
export interface NotWritten {
  written: false;
  /** The version that the key has. 0n: it is absent. */
  actualVersion: bigint;
}

export interface ItemFailed extends NotWritten {
  failedKey: Buffer;
  /** Set if a range was not empty. `failedKey` is then its start. */
  rangeFailed?: true;
}

export interface Appended {
  /** Set if there were appends: each log in the order of the items, with its last position. */
  positions?: { key: Buffer; position: bigint }[];
}

export type WriteResult = Written | NotWritten;
export type BatchResult = (Written & Appended) | ItemFailed;
export type TransactResult = ({ written: true } & Appended) | ItemFailed;

/** `result` is what the function has returned. If it is not committed, it never will be. */
export type Settled<T = unknown> = { committed: true; result: T } | { committed: false };
