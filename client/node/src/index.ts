import { restoreGlobals } from "./bundle"; // Must be the first import.

export type { Attempt } from "./attempts";
export { Client } from "./client";
export {
  ClosedError,
  KvdError,
  LockHeldError,
  LockLostError,
  OutcomeUnknownError,
  RefusedError,
  TimeoutError,
  UnreachableError,
} from "./errors";
export type { EventsOptions, LogEvent, TrimOptions } from "./event-log";
export type { FollowOptions } from "./follow";
export type { Guard, Lock, LockOptions } from "./lock";
export type { Mirror, MirrorChange, MirrorOptions } from "./mirror";
export type { Page, PageOptions, ScanOptions } from "./scan";
export type { ClaimOptions, Session, SessionOptions } from "./session";
export type { ClientOptions, TlsFiles } from "./settings";
export type { Snapshot } from "./snapshot";
export type { Transaction, TransactionScanOptions } from "./transaction";
export type * from "./types";
export type { WatchEvent, WatchOptions, WatchUpdate } from "./watch";

restoreGlobals();
