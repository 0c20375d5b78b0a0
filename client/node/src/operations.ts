// Builds the request of each operation from the caller's arguments, and its result from the answer.

import { isDeepStrictEqual } from "node:util";
import { KvdError, OutcomeUnknownError, RefusedError, quote } from "./errors";
import * as pb from "./generated/kvd/v1/kv";
import * as input from "./input";
import { formatId, parseId } from "./request-ids";
import type * as api from "./types";

export type Answer = pb.PipelineResponse_Answer & { snapshot?: pb.SnapshotResponse };
type Request = Omit<pb.PipelineRequest_Operation, "tag" | "timeoutMs">;
type Terms = api.Conditions & api.Expiry & api.TouchTerms;
type Write = Pick<pb.WriteRequest, "requestId">;

export interface CheckedItem {
  key: Buffer;
  write: pb.KeyWrite;
}

/** A condition on a range, or what is done with one key. */
export type AnyItem = CheckedItem | pb.RangeCheck;

export interface ReadResult extends Pick<pb.ReadResponse, "reservation" | "contended"> {
  entries: (api.Entry | undefined)[];
}

export interface Operation<T = unknown> {
  /** `name` and `key` begin the messages of errors. */
  name: string;
  key: Buffer;
  request: Request;
  /** Instead of `request`, because no pipeline carries it. */
  snapshot?: pb.SnapshotRequest;
  /** About the size of the request. */
  bytes: number;
  /** Only for a write: the part of `request` that takes the id. */
  write?: Write;
  givenId?: pb.RequestId | undefined;
  /** It writes, but is safe to repeat without an id. */
  isIdempotentWrite?: boolean;
  /** What to do after an unknown outcome, if not to repeat the write with its id. */
  advice?: string;
  /** It does not wait behind the other calls of the client. */
  isUrgent?: boolean;
  /** Set for a scan of a transaction function, because its request does not show that. */
  holdsReservation?: boolean;
  result(answer: Answer): T;
}

export const MAX_ITEMS = 1000;
export const EXPIRY = ["ttl", "expiresAt", "keepTtl", "ttlIfNew"];
export const EVENT_EXPIRY = ["ttl", "expiresAt"];
export const MAX_COMPARED_BYTES = 4096;
export const PLAIN_READ: pb.ReadRequest = {
  keys: [],
  omitValues: false,
  reserve: false,
  reservation: input.EMPTY,
  acceptsParts: false,
  acceptsPieces: false,
  snapshot: input.EMPTY,
  ranges: [],
  excludesWriters: false,
};
const CONDITIONS = ["ifVersion", "ifValue", "ifExists"] as const;
const REPEAT = [...input.CALL, "requestId"];
const READ = [...input.CALL, "stale"];
const TERMS = {
  put: [...CONDITIONS, ...EXPIRY],
  increment: [...CONDITIONS, ...EXPIRY],
  touch: [...CONDITIONS, "ttl", "expiresAt", "ifEnd"],
  delete: CONDITIONS,
  check: CONDITIONS,
  append: EVENT_EXPIRY,
};
const IF_END = new Map<Terms["ifEnd"], pb.KeyWrite_Touch_IfEnd>([
  [undefined, pb.KeyWrite_Touch_IfEnd.IF_END_UNSPECIFIED],
  ["none", pb.KeyWrite_Touch_IfEnd.IF_END_NONE],
  ["set", pb.KeyWrite_Touch_IfEnd.IF_END_SET],
  ["before", pb.KeyWrite_Touch_IfEnd.IF_END_BEFORE],
  ["after", pb.KeyWrite_Touch_IfEnd.IF_END_AFTER],
]);

export function consistencyOf(stale: unknown): pb.Consistency {
  const { CONSISTENCY_STALE, CONSISTENCY_UNSPECIFIED } = pb.Consistency;
  return input.toFlag("stale", stale) ? CONSISTENCY_STALE : CONSISTENCY_UNSPECIFIED;
}

/**
 * A node sends only the root of a key with parts, so reading its `value` throws. The property is
 * not enumerable, so that logging or comparing the entry does not read it.
 */
export function markParts<T extends api.Entry>(entry: T, source: Pick<api.Entry, "hasParts">): T {
  if (!source.hasParts) return entry;
  const get = () => {
    throw new RefusedError(
      `key ${quote(entry.key)} is a large collection or string of the Redis port, whose value ` +
        "this client cannot read; read it with a Redis client, or check hasParts and skip it",
      "BAD_REQUEST",
      { field: "accepts_parts" },
    );
  };
  return Object.defineProperty({ ...entry, hasParts: true }, "value", { get, enumerable: false });
}

/** False for a key with parts. */
export function hasValue(entry: api.Entry, value: Buffer): boolean {
  return !entry.hasParts && entry.value.equals(value);
}

export function toEntry(key: Buffer, found: pb.GetResponse | pb.ScanResponse_Entry): api.Entry {
  const entry: api.Entry = { key, value: found.value, version: found.version };
  if (found.expiresInMs !== undefined) entry.expiresIn = Number(found.expiresInMs);
  if (found.expiresAtMs !== undefined) entry.expiresAt = new Date(Number(found.expiresAtMs));
  return markParts(entry, found);
}

/** Throws if the node has answered another operation than it was asked for. */
export function expect<T>(part: T | undefined, write?: Write): T {
  if (part !== undefined) return part;
  const message = "the node's answer does not fit the request; check that the endpoint is kvd";
  if (!write?.requestId) throw new KvdError(message);
  throw new OutcomeUnknownError(message, formatId(write.requestId));
}

export function urgent<T>(operation: Operation<T>): Operation<T> {
  return { ...operation, isUrgent: true };
}

export function get(
  key: api.Bytes,
  options: api.ReadOptions,
  { omitValue = false, acceptsParts = false } = {},
): Operation<api.Entry | undefined> {
  input.checkOptions("a get", options, READ);
  const how = { omitValue, acceptsParts, consistency: consistencyOf(options.stale) };
  return checkedGet(input.toKey(key), how);
}

/** Takes a key that is checked and copied. */
export function checkedGet(
  key: Buffer,
  { omitValue, acceptsParts, consistency }: Omit<pb.GetRequest, "key">,
): Operation<api.Entry | undefined> {
  const request = { get: { key, omitValue, acceptsParts, consistency } };
  const result = (answer: Answer) => {
    const got = expect(answer.get);
    return got.found ? toEntry(key, got) : undefined;
  };
  return { name: "get", key, request, bytes: key.length, result };
}

/** A repeated key is read once, and has an entry at each of its positions. */
export function read(asked: Buffer[], how: Partial<pb.ReadRequest> = {}): Operation<ReadResult> {
  const keys = [...new Map(asked.map((key) => [input.nameOf(key), key])).values()];
  const key = keys[0] ?? how.ranges?.[0]?.prefix;
  if (!key || keys.length > MAX_ITEMS) {
    throw new RangeError(`an atomic read has 1 to ${MAX_ITEMS} keys, this one has ${keys.length}`);
  }
  const bytes = keys.reduce((sum, each) => sum + each.length, 0);
  const result = (answer: Answer) => {
    const { values, reservation, contended } = expect(answer.read);
    const byName = new Map(keys.map((each, at) => [input.nameOf(each), values[at]]));
    const entries = asked.map((each) => {
      const got = expect(byName.get(input.nameOf(each)));
      return got.found ? toEntry(each, got) : undefined;
    });
    return { entries, reservation, contended };
  };
  const request = { read: { ...PLAIN_READ, keys, ...how } };
  return { name: "read", key, request, bytes, result };
}

export function toValue(given: unknown): Buffer {
  const value = input.toBytes("the value", given);
  input.checkSize("the value", "value", value.length);
  return value;
}

function toIfValue(given: unknown): Buffer {
  const value = input.toBytes("ifValue", given);
  if (value.length <= MAX_COMPARED_BYTES) return value;
  throw new RangeError(
    `the value to compare is ${value.length} bytes, the limit is 4 KiB; ` +
      "compare the version instead",
  );
}

function touchOf({ ifEnd }: Terms): pb.KeyWrite {
  const known = IF_END.get(ifEnd);
  if (known !== undefined) return { touch: { ifEnd: known } };
  throw new TypeError(`ifEnd is ${quote(String(ifEnd))}; give none, set, before or after`);
}

/** Adds the conditions and the expiry to `write`. */
function withTerms(write: pb.KeyWrite, terms: Terms): pb.KeyWrite {
  const { ifVersion, ifValue, ifExists, ttl, expiresAt, keepTtl, ttlIfNew } = terms;
  if (ifVersion !== undefined) write.ifVersion = input.toVersion(ifVersion);
  if (ifValue !== undefined) write.ifValue = toIfValue(ifValue);
  if (ifExists !== undefined) write.ifExists = input.toFlag("ifExists", ifExists);
  if (ttl !== undefined) write.ttlMs = input.toTtl(ttl);
  if (expiresAt !== undefined) write.expiresAtMs = input.toEnd(expiresAt);
  if (input.toFlag("keepTtl", keepTtl)) write.keepTtl = true;
  if (ttlIfNew !== undefined) write.ttlIfNewMs = input.toTtl(ttlIfNew);
  if ([ttl, expiresAt, write.keepTtl, ttlIfNew].filter((set) => set !== undefined).length > 1) {
    throw new TypeError(`a write has one expiry; give only one of ${EXPIRY.join(", ")}`);
  }
  return write;
}

/** Whether the plain requests, such as `put`, can express the write. */
function isPlain(write: pb.KeyWrite): boolean {
  const { touch, check, ifValue, ifExists, ttlMs, expiresAtMs, keepTtl, ttlIfNewMs } = write;
  const expiry = ttlMs ?? expiresAtMs ?? keepTtl ?? ttlIfNewMs;
  return (touch ?? check ?? write.append ?? ifValue ?? ifExists ?? expiry) === undefined;
}

function requestFor(key: Buffer, write: pb.KeyWrite): Request {
  const { put, increment, ifVersion } = write;
  if (!isPlain(write) || (increment && ifVersion !== undefined)) return { write: { key, write } };
  if (put) return { put: { key, value: put.value, ifVersion } };
  return increment ? { increment: { key, by: increment.by } } : { delete: { key, ifVersion } };
}

/** Each appended value counts as an item with the key of its event. */
function sizeOf(key: Buffer, { put, append, ifValue }: pb.KeyWrite): number {
  const compared = ifValue?.length ?? 0;
  if (!append) return key.length + (put?.value.length ?? 0) + compared;
  const eventKey = key.length + 1 + input.POSITION_DIGITS;
  return append.values.reduce((sum, value) => sum + eventKey + value.length, compared);
}

export function countOfAll(items: CheckedItem[]): number {
  return items.reduce((sum, { write }) => sum + (write.append?.values.length ?? 1), 0);
}

export function sizeOfAll(items: CheckedItem[]): number {
  return items.reduce((sum, { key, write }) => sum + sizeOf(key, write), 0);
}

function givenIdOf({ requestId }: api.RepeatOptions): pb.RequestId | undefined {
  return requestId === undefined ? undefined : parseId(requestId);
}

function keyWrite(
  name: keyof typeof TERMS,
  given: api.Bytes,
  action: pb.KeyWrite,
  options: api.RepeatOptions & Terms,
): Operation<api.WriteResult | api.Incremented> {
  input.checkOptions(name, options, [...TERMS[name], ...REPEAT]);
  return checkedWrite(name, input.toKey(given), withTerms(action, options), givenIdOf(options));
}

/** Takes a key and an action that are checked and copied. */
export function checkedWrite(
  name: keyof typeof TERMS,
  key: Buffer,
  action: pb.KeyWrite,
  givenId?: pb.RequestId,
): Operation<api.WriteResult | api.Incremented> {
  const request = requestFor(key, action);
  const write = expect(request.put ?? request.delete ?? request.increment ?? request.write);
  const result = (answer: Answer): api.WriteResult | api.Incremented => {
    if (answer.increment) {
      return { written: true, version: answer.increment.version, value: answer.increment.value };
    }
    const got = expect(answer.put ?? answer.delete ?? answer.write, write);
    if (!got.written) return { written: false, actualVersion: got.actualVersion ?? 0n };
    if (!action.increment) return { written: true, version: got.version };
    return { written: true, version: got.version, value: expect(answer.write?.sum, write) };
  };
  return { name, key, request, bytes: sizeOf(key, action), write, givenId, result };
}

export function put(key: api.Bytes, value: api.Bytes, options: api.WriteOptions) {
  return keyWrite("put", key, { put: { value: toValue(value) } }, options);
}

export function remove(key: api.Bytes, options: api.DeleteOptions) {
  return keyWrite("delete", key, { delete: {} }, options);
}

/** A deletion that never writes. Unlike a get, it needs no right to read. */
export function partitionOf(key: Buffer): Operation<number> {
  const result = (answer: Answer) => expect(answer.delete?.served).partition;
  return {
    name: "put",
    key,
    request: { delete: { key, ifVersion: 0n } },
    bytes: key.length,
    result,
  };
}

export function touch(key: api.Bytes, options: api.TouchOptions) {
  return keyWrite("touch", key, touchOf(options), options);
}

export function increment(key: api.Bytes, by: bigint | number, options: api.WriteOptions) {
  return keyWrite("increment", key, { increment: { by: input.toAmount(by) } }, options);
}

export function append(
  log: api.Bytes,
  value: api.Bytes,
  options: api.AppendOptions,
): Operation<bigint> {
  const operation = keyWrite("append", log, { append: { values: [toValue(value)] } }, options);
  const result = ({ write }: Answer) =>
    expect(write?.position ? write.position : undefined, operation.write);
  return { ...operation, result };
}

function actionOf(item: api.Item): pb.KeyWrite {
  switch (item.action) {
    case "put":
      return { put: { value: toValue(item.value) } };
    case "increment": {
      const { by = 1n } = item;
      return { increment: { by: input.toAmount(by) } };
    }
    case "touch":
      return touchOf(item);
    case "append":
      return { append: { values: [toValue(item.value)] } };
    case "delete":
      return { delete: {} };
    case "check":
      if (CONDITIONS.some((name) => name in item)) return { check: {} };
      throw new TypeError("the check has no condition; give it one at least");
    default:
      throw new TypeError(
        "an item has no action; give put, delete, increment, touch, check or append",
      );
  }
}

/** Checks an item, and copies its bytes. */
export function toItem(item: api.Item): CheckedItem {
  const action = actionOf(item);
  const fields = (action.put ?? action.append) ? ["action", "key", "value"] : ["action", "key"];
  if (action.increment) fields.push("by");
  if (action.append) fields.push(...CONDITIONS);
  input.checkOptions(`the item ${item.action}`, item, [...fields, ...TERMS[item.action]]);
  return { key: input.toKey(item.key), write: withTerms(action, item) };
}

function joinConditions(into: pb.KeyWrite, { key, write }: CheckedItem): void {
  for (const name of CONDITIONS) {
    if (write[name] === undefined) continue;
    if (into[name] !== undefined && !isDeepStrictEqual(into[name], write[name])) {
      throw new TypeError(
        `the appends to the log ${quote(key)} differ in ${name}; not written; conditions test ` +
          "the counter before all appends, so give only one",
      );
    }
    Object.assign(into, { [name]: write[name] });
  }
}

/** Adds an item of toItem() to the one item that its log may have. `appends` is by name. */
export function mergeAppend(appends: Map<string, CheckedItem>, item: CheckedItem): void {
  const earlier = appends.get(input.nameOf(item.key))?.write;
  const { append, ttlMs, expiresAtMs } = item.write;
  if (!earlier) {
    appends.set(input.nameOf(item.key), item);
  } else if (earlier.ttlMs === ttlMs && earlier.expiresAtMs === expiresAtMs) {
    joinConditions(earlier, item);
    earlier.append?.values.push(...(append?.values ?? []));
  } else {
    throw new TypeError(
      `the appends to the log ${quote(item.key)} differ in their expiry; not written; give all ` +
        "of them the same one, or append them in separate calls",
    );
  }
}

/** The appends come first, because the partition of their logs must decide the transaction. */
export function toItems(items: readonly (api.Item | api.EmptyRange)[]): AnyItem[] {
  const appends = new Map<string, CheckedItem>();
  const others: AnyItem[] = [];
  for (const item of input.toArray("the list of items", items) as typeof items) {
    if (item.action === "empty") {
      input.checkOptions("the item empty", item, ["action", ...input.RANGE]);
      others.push({ empty: input.toRange(item) });
    } else if (item.action === "append") {
      mergeAppend(appends, toItem(item));
    } else {
      others.push(toItem(item));
    }
  }
  return [...appends.values(), ...others];
}

function toBatchItem({ key, write }: CheckedItem): pb.BatchItem {
  if (!isPlain(write) || write.increment) return { key, write };
  return { key, put: write.put, delete: write.delete, ifVersion: write.ifVersion };
}

export function atomic(
  name: "batch" | "transaction",
  all: AnyItem[],
  options: api.RepeatOptions,
  reservation: Buffer = input.EMPTY,
): Operation<api.TransactResult> {
  input.checkOptions(`a ${name}`, options, REPEAT);
  const writes = all.filter((item): item is CheckedItem => "key" in item);
  const ranges = all
    .filter((item): item is pb.RangeCheck => !("key" in item))
    .map((range) => ({ key: input.EMPTY, range }));
  if (name === "batch" && ranges.length > 0) {
    throw new TypeError("a batch takes no condition on a range; use transact");
  }
  const key = (writes[0] ?? ranges[0])?.key;
  if (!key) throw new RangeError(`the ${name} is empty; it has 1 operation to ${MAX_ITEMS}`);
  const count = countOfAll(writes);
  if (count > MAX_ITEMS) {
    throw new RangeError(`the ${name} has ${count} operations, the limit is ${MAX_ITEMS}`);
  }
  const bytes = sizeOfAll(writes);
  input.checkSize(`the ${name}`, "items", bytes);
  const write: pb.TransactRequest = { items: [...writes.map(toBatchItem), ...ranges], reservation };
  const result = (answer: Answer): api.BatchResult | api.TransactResult => {
    const {
      written,
      actualVersion = 0n,
      failedKey,
      positions: last,
    } = expect(answer.batch ?? answer.transact, write);
    if (answer.transact?.rangeFailed)
      return { written: false, actualVersion, failedKey, rangeFailed: true };
    if (!written) return { written, actualVersion, failedKey };
    const done = answer.batch ? { written, version: answer.batch.version } : { written };
    if (!writes[0]?.write.append) return done;
    const logs = writes.filter((item) => item.write.append);
    const positions = logs.map(({ key }, at) => ({ key, position: expect(last[at], write) }));
    return { ...done, positions };
  };
  const request = name === "batch" ? { batch: write } : { transact: write };
  return { name, key, request, bytes, write, givenId: givenIdOf(options), result };
}
