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
export type { Lock, LockOptions } from "./lock";
export type { Mirror, MirrorOptions } from "./mirror";
export type { ScanOptions } from "./scan";
export type { ClientOptions, TlsFiles } from "./settings";
export type { Transaction } from "./transaction";
export type * from "./types";
export type { WatchEvent, WatchOptions, WatchUpdate } from "./watch";
