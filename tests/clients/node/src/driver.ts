// The driver of the conformance suite. ../../README.md describes the requests.

import { once } from "node:events";
import { createInterface } from "node:readline";
import * as kvd from "kvd-client";

/** Has the fields of all requests. Each request uses only its own. */
interface Request {
  id: number;
  op: string;
  client: string;
  target: number;
  timeout_ms?: number;
  endpoints?: string[];
  cluster_id?: string;
  ca_file?: string;
  cert_file?: string;
  key_file?: string;
  insecure?: boolean;
  record_attempts?: boolean;
  action: kvd.Item["action"] | "empty" | "get" | "scan" | "delete_prefix";
  key?: string;
  value?: string;
  keys: string[];
  entries: Request[];
  items: Request[];
  steps: Request[];
  ranges: Request[];
  snapshot?: number;
  stop_at?: number;
  atomic?: boolean;
  record_updates?: boolean;
  stale?: boolean;
  by: string;
  times: number;
  if_version?: string;
  if_value?: string;
  if_exists?: boolean;
  if_end?: kvd.TouchTerms["ifEnd"];
  ttl_ms?: number;
  expires_at_ms?: number;
  keep_ttl?: boolean;
  ttl_if_new_ms?: number;
  request_id?: string;
  from: string;
  to: string;
  amount: number;
  gated?: boolean;
  gate_between?: boolean;
  gate_after?: number;
  take?: number;
  summary?: boolean;
  total?: string;
  count?: string;
  guard?: number;
  reverse?: boolean;
  limit: number;
  cursor?: string;
  prefix?: string;
  start?: string;
  end?: string;
  strict?: boolean;
  restarts?: boolean;
  same_history?: boolean;
  from_now?: boolean;
  resume?: string;
  wait_ms: number;
  what: string;
  after?: string;
  through: string;
  mirrored?: boolean;
}

interface Call {
  cancel: AbortController;
  proceed: AbortController;
}

class WrongTotalError extends Error {}

type Handler = (client: kvd.Client, request: Request, call: Call) => Promise<object>;

const clients = new Map<string, kvd.Client>();
const mirrors = new Map<string, kvd.Mirror>();
const calls = new Map<number, Call>();
const locks = new Map<number | undefined, kvd.Lock>();
const unknowns = new Map<number, kvd.OutcomeUnknownError>();
const snapshots = new Map<number | undefined, kvd.Snapshot>();
const sessions = new Map<number, kvd.Session>();
const updates = new Map<string, object[]>();
const attempts = new Map<string, object[]>();

const bytes = (text = "") => Buffer.from(text, "base64");
const maybeBytes = (text?: string) => (text === undefined ? undefined : bytes(text));
const text = (data: Buffer) => data.toString("base64");

function print(line: object): void {
  const replacer = (_: string, value: unknown) => (typeof value === "bigint" ? `${value}` : value);
  process.stdout.write(`${JSON.stringify(line, replacer)}\n`);
}

async function aborted({ signal }: AbortController): Promise<void> {
  if (!signal.aborted) await once(signal, "abort");
}

function limits(request: Request, call: Call): kvd.CallOptions {
  return { timeout: request.timeout_ms, signal: call.cancel.signal };
}

function atomically(request: Request, call: Call): kvd.AtomicOptions {
  return { ...limits(request, call), atomic: request.atomic };
}

function terms(request: Request) {
  return {
    ...(request.if_version !== undefined && { ifVersion: BigInt(request.if_version) }),
    ...(request.if_value !== undefined && { ifValue: maybeBytes(request.if_value) }),
    ...(request.if_exists !== undefined && { ifExists: request.if_exists }),
    ...(request.if_end !== undefined && { ifEnd: request.if_end }),
    ttl: request.ttl_ms,
    expiresAt: request.expires_at_ms,
    keepTtl: request.keep_ttl,
    ttlIfNew: request.ttl_if_new_ms,
  };
}

function options(request: Request, call: Call): kvd.WriteOptions {
  return { ...limits(request, call), ...terms(request), requestId: request.request_id };
}

function items(request: Request): kvd.Item[] {
  const all = request.items.map((item) => {
    if (item.action === "empty") return { action: item.action, ...bounds(item) } as never;
    const fields = { action: item.action, key: bytes(item.key), value: maybeBytes(item.value) };
    const by = item.action === "increment" ? BigInt(item.by) : undefined;
    return { ...fields, by, ...terms(item) } as kvd.Item;
  });
  const guard = locks.get(request.guard)?.guard;
  return guard ? [...all, guard] : all;
}

function bounds({ prefix, start, end }: Request): kvd.Range {
  return { prefix: bytes(prefix), start: bytes(start), end: bytes(end) };
}

function range(request: Request): kvd.PageOptions {
  return { ...bounds(request), reverse: request.reverse, limit: request.limit };
}

function entry(found: kvd.Entry | undefined): object {
  if (!found) return { found: false };
  const { key, version, expiresIn: expires_in_ms, hasParts: has_parts } = found;
  const head = { found: true, key: text(key), version, expires_in_ms, has_parts };
  try {
    return { ...head, value: text(found.value) };
  } catch (error) {
    if (!(error instanceof kvd.RefusedError)) throw error;
    return { ...head, value_refused: error.reason };
  }
}

function outcome(result: kvd.WriteResult | kvd.Incremented | kvd.TransactResult): object {
  if (result.written) {
    if ("value" in result) return { written: true, sum: result.value };
    const positions = "positions" in result ? result.positions : undefined;
    return { ...result, positions: positions?.map((each) => ({ ...each, key: text(each.key) })) };
  }
  const failed_key = "failedKey" in result ? text(result.failedKey) : undefined;
  const range_failed = "rangeFailed" in result;
  return { written: false, actual_version: result.actualVersion, failed_key, range_failed };
}

const transfer: Handler = async (client, request, call) => {
  const [from, to, amount] = [bytes(request.from), bytes(request.to), BigInt(request.amount)];
  let run = 0;
  const required = locks.get(request.guard);
  const note = async () => {
    print({ id: request.id, note: { run } });
    if ((request.gated || request.gate_between) && run === 1) await aborted(call.proceed);
  };
  const body = async (tx: kvd.Transaction) => {
    const notesBetween = ++run === 1 && request.gate_between;
    if (required) tx.require(required);
    const left = BigInt((await tx.getText(from)) ?? 0) - amount;
    if (notesBetween) await note();
    const sum = BigInt((await tx.getText(to)) ?? 0) + amount;
    if (!notesBetween) await note();
    if (request.total && left + sum !== BigInt(request.total)) throw new WrongTotalError();
    tx.put(from, `${left}`);
    tx.put(to, `${sum}`);
    if (request.count) tx.increment(bytes(request.count));
  };
  await client.transact(body, limits(request, call));
  return {};
};

async function perform(tx: kvd.Transaction, steps: Request[]): Promise<object> {
  const scans = [];
  for (const step of steps) {
    if (step.action === "put") tx.put(bytes(step.key), bytes(step.value), { ttl: step.ttl_ms });
    if (step.action === "get") await tx.get(bytes(step.key));
    if (step.action === "append") tx.append(bytes(step.key), bytes(step.value), terms(step));
    if (step.action === "delete") tx.delete(bytes(step.key));
    if (step.action === "increment") tx.increment(bytes(step.key), BigInt(step.by));
    if (step.action === "delete_prefix") await tx.deletePrefix(bytes(step.prefix));
    if (step.action !== "scan") continue;
    const found = await tx.scan(range(step));
    scans.push(found.map(entry));
    if (found.length >= (step.stop_at ?? Infinity)) return { scans, stopped: true };
  }
  return { scans, stopped: false };
}

const runFunction: Handler = (client, request, call) => {
  let run = 0;
  const required = locks.get(request.guard);
  const body = async (tx: kvd.Transaction) => {
    if (required) tx.require(required);
    const result = await perform(tx, request.steps);
    print({ id: request.id, note: { run: ++run } });
    if (request.gated && run === 1) await aborted(call.proceed);
    return result;
  };
  return client.transact(body, limits(request, call));
};

async function gate({ id, gate_after: delivered }: Request, call: Call): Promise<void> {
  print({ id, note: { delivered } });
  await Promise.race([aborted(call.proceed), aborted(call.cancel)]);
}

function reading(request: Request, call: Call): kvd.FollowOptions {
  const after = request.after === undefined ? undefined : BigInt(request.after);
  return { ...limits(request, call), after };
}

const events: Handler = async (client, request, call) => {
  const all = [];
  const summary = { count: 0, bytes: 0 };
  const options = { ...reading(request, call), limit: request.limit };
  for await (const { position, value } of client.events(bytes(request.key), options)) {
    summary.count++;
    if (request.summary) summary.bytes += value.length;
    else all.push({ position, value: text(value) });
  }
  return request.summary ? summary : { events: all };
};

const follow: Handler = async (client, request, call) => {
  let delivered = 0;
  try {
    for await (const event of client.follow(bytes(request.key), reading(request, call))) {
      print({ id: request.id, note: { position: event.position, value: text(event.value) } });
      if (++delivered === request.gate_after) await gate(request, call);
    }
  } catch (error) {
    if (error !== call.cancel.signal.reason) throw error;
  }
  return {};
};

const scan: Handler = async (client, request, call) => {
  const entries = [];
  const summary = { count: 0, bytes: 0 };
  const reader = snapshots.get(request.snapshot) ?? client;
  for await (const each of reader.scan({ ...range(request), ...atomically(request, call) })) {
    if (request.summary) summary.bytes += each.value.length;
    else entries.push(entry(each));
    if (++summary.count === request.gate_after) await gate(request, call);
    if (summary.count === request.take) break;
  }
  return request.summary ? summary : { entries };
};

const snapshot: Handler = (client, request, call) => {
  const hold = async (taken: kvd.Snapshot) => {
    snapshots.set(request.id, taken);
    print({ id: request.id, note: { open: true } });
    await aborted(call.cancel);
    return {};
  };
  return client.snapshot(request.ranges.map(bounds), hold, limits(request, call));
};

const session: Handler = async (client, { id, ttl_ms: ttl }, call) => {
  const note = (what: string) => (key: Buffer) => {
    print({ id, note: { [what]: text(key) } });
  };
  const opened = client.session({ ttl, onDropped: note("dropped"), onRestored: note("restored") });
  sessions.set(id, opened);
  print({ id, note: { open: true } });
  await aborted(call.cancel);
  await opened.close();
  return {};
};

const mirror: Handler = async (client, request, call) => {
  const recorded: object[] = [];
  const record = (changed: kvd.MirrorChange[], map: kvd.Mirror) => {
    const changes = changed.map((each) => ({ ...entry(each.entry), key: text(each.key) }));
    recorded.push({ changes, entries: [...map].map(entry) });
  };
  updates.set(request.client, recorded);
  const onUpdate = request.record_updates ? record : undefined;
  const all = { ...limits(request, call), atomic: request.atomic, onUpdate };
  mirrors.set(request.client, await client.mirror(bytes(request.prefix), all));
  return {};
};

const watch: Handler = async (client, request, call) => {
  const updates = client.watch({
    prefix: maybeBytes(request.prefix),
    key: maybeBytes(request.key),
    strict: request.strict,
    restarts: request.restarts,
    sameHistory: request.same_history,
    atomic: request.atomic,
    fromNow: request.from_now,
    resume: maybeBytes(request.resume),
    ...limits(request, call),
  });
  try {
    for await (const update of updates) {
      const events = update.events.map((event) => ({
        kind: event.kind,
        catching_up: event.catchingUp,
        renewal: event.renewal,
        ...entry(event),
      }));
      const note = { events, caught_up: update.caughtUp, resume: text(update.resume) };
      print({ id: request.id, note });
    }
  } catch (error) {
    if (error !== call.cancel.signal.reason) throw error;
  }
  return {};
};

const lock: Handler = async (client, { id, key, ttl_ms: ttl, wait_ms: wait }, call) => {
  let held;
  try {
    held = await client.lock(bytes(key), { ttl, wait, signal: call.cancel.signal });
  } catch (error) {
    if (error instanceof kvd.LockHeldError) return { acquired: false };
    throw error;
  }
  locks.set(id, held);
  print({ id, note: { token: held.token } });
  const noteLoss = () => {
    print({ id, note: { lost: true } });
  };
  const { signal } = held; // Each use of the property looks at the clock, and may abort it.
  if (signal.aborted) noteLoss();
  else signal.addEventListener("abort", noteLoss);
  await aborted(call.cancel);
  await held.release();
  return { acquired: true };
};

const handlers: Record<string, Handler> = {
  transfer,
  function: runFunction,
  snapshot,
  session,
  mirror,
  session_put: async (_, r, call) => {
    const [session, key, value] = [sessions.get(r.target), bytes(r.key), bytes(r.value)];
    if (r.if_exists === undefined) {
      await session?.put(key, value, limits(r, call));
      return { written: true };
    }
    const claim = { ...limits(r, call), ifExists: r.if_exists as false };
    return { written: (await session?.put(key, value, claim))?.written };
  },
  mirror_sync: async (_, r, call) => {
    await mirrors.get(r.client)?.sync(limits(r, call));
    return {};
  },
  holder: async (client, r, call) => ({
    holder: r.mirrored
      ? mirrors.get(r.client)?.lockHolder(bytes(r.key))
      : await client.lockHolder(bytes(r.key), limits(r, call)),
  }),
  append: async (client, r, call) => ({
    position: await client.append(bytes(r.key), bytes(r.value), options(r, call)),
  }),
  events,
  follow,
  trim: async (client, r, call) => ({
    deleted: await client.trim(bytes(r.key), { ...limits(r, call), through: BigInt(r.through) }),
  }),
  session_delete: async (_, r, call) => {
    await sessions.get(r.target)?.delete(bytes(r.key), limits(r, call));
    return {};
  },
  count: async (client, r, call) => ({
    count: await (snapshots.get(r.snapshot) ?? client).count({
      ...bounds(r),
      ...atomically(r, call),
    }),
  }),
  watch,
  lock,
  get: async (client, r, call) =>
    entry(await client.getEntry(bytes(r.key), { ...limits(r, call), stale: r.stale })),
  put: async (client, r, call) =>
    outcome(await client.put(bytes(r.key), bytes(r.value), options(r, call))),
  delete: async (client, r, call) => outcome(await client.delete(bytes(r.key), options(r, call))),
  touch: async (client, r, call) => outcome(await client.touch(bytes(r.key), options(r, call))),
  increment: async (client, r, call) =>
    outcome(await client.increment(bytes(r.key), BigInt(r.by), options(r, call))),
  increments: async (client, r, call) => {
    const one = async () => (await client.increment(bytes(r.key), 1, limits(r, call))).value;
    return { sums: await Promise.all(Array.from({ length: r.times }, one)) };
  },
  get_many: async (client, r, call) => ({
    entries: (await client.getMany(r.keys.map(bytes), atomically(r, call))).map(entry),
  }),
  read: async (client, r, call) => ({
    entries: (await client.read(r.keys.map(bytes), limits(r, call))).map(entry),
  }),
  put_many: async (client, r, call) => {
    const entries = r.entries.map(({ key, value }) => [bytes(key), bytes(value)] as const);
    await client.putMany(entries, { ...limits(r, call), ttl: r.ttl_ms });
    return {};
  },
  delete_many: async (client, r, call) => ({
    deleted: await client.deleteMany(r.keys.map(bytes), limits(r, call)),
  }),
  batch: async (client, r, call) => outcome(await client.batch(items(r), options(r, call))),
  transact: async (client, r, call) => outcome(await client.transact(items(r), options(r, call))),
  scan,
  scan_page: async (client, r, call) => {
    const page = await (snapshots.get(r.snapshot) ?? client).scanPage({
      ...range(r),
      ...atomically(r, call),
      cursor: maybeBytes(r.cursor),
    });
    return { entries: page.entries.map(entry), cursor: page.cursor && text(page.cursor) };
  },
  delete_prefix: async (client, r, call) => ({
    deleted: await client.deletePrefix(bytes(r.prefix), atomically(r, call)),
  }),
  settle: (client, r, call) =>
    client.settle(unknowns.get(r.target) as kvd.OutcomeUnknownError, limits(r, call)),
  wait_ready: (client, r, call) => client.waitReady(limits(r, call)).then(() => ({})),
  wrong_type: (client, { what }) => {
    const seven = 7 as unknown as string;
    return what === "key" ? client.put(seven, "v") : client.put("k", seven);
  },
};

function recorder(client: string): (attempt: kvd.Attempt) => void {
  const all: object[] = [];
  attempts.set(client, all);
  return ({ error, ...attempt }) => all.push({ ...attempt, failed: error !== undefined });
}

function open(request: Request): kvd.Client {
  const { endpoints, timeout_ms, ca_file, cert_file, key_file, cluster_id: clusterId } = request;
  const onAttempt = request.record_attempts ? recorder(request.client) : undefined;
  const hasTls = (ca_file ?? cert_file ?? key_file) !== undefined;
  const tls = hasTls ? { caFile: ca_file, certFile: cert_file, keyFile: key_file } : undefined;
  const { insecure } = request;
  return new kvd.Client({ endpoints, timeout: timeout_ms, tls, insecure, clusterId, onAttempt });
}

async function handle(request: Request, call: Call): Promise<object> {
  const [client, handler] = [clients.get(request.client), handlers[request.op]];
  const target = calls.get(request.target);
  if (client && handler) return handler(client, request, call);
  if (request.op === "held") return { held: locks.get(request.target)?.held ?? false };
  if (request.op === "attempts") return { attempts: attempts.get(request.client) };
  if (request.op === "mirror_updates") return { updates: updates.get(request.client)?.splice(0) };
  if (request.op === "mirrored")
    return { entries: [...(mirrors.get(request.client) ?? [])].map(entry) };
  if (request.op === "open") clients.set(request.client, open(request));
  else if (request.op === "close") client?.close();
  else if (request.op === "cancel" || request.op === "proceed") target?.[request.op].abort();
  else throw new Error(`unknown operation ${request.op}, or client ${request.client}`);
  return {};
}

function failure(error: unknown, call: Call): object {
  const message = error instanceof Error ? error.message : String(error);
  if (error instanceof kvd.RefusedError) {
    return { kind: "refused", message, reason: error.reason, next_position: error.nextPosition };
  }
  if (error instanceof kvd.OutcomeUnknownError) {
    return { kind: "unknown", message, request_id: error.requestId };
  }
  if (error instanceof kvd.UnreachableError) return { kind: "unreachable", message };
  if (error instanceof kvd.TimeoutError) return { kind: "timed_out", message };
  if (error instanceof kvd.LockLostError) return { kind: "lock_lost", message };
  if (error instanceof WrongTotalError) return { kind: "function", message };
  if ([TypeError, RangeError, kvd.ClosedError].some((type) => error instanceof type)) {
    return { kind: "bad_input", message };
  }
  return { kind: error === call.cancel.signal.reason ? "cancelled" : "fault", message };
}

async function serve(request: Request): Promise<void> {
  const call = { cancel: new AbortController(), proceed: new AbortController() };
  calls.set(request.id, call);
  try {
    print({ id: request.id, ok: await handle(request, call) });
  } catch (error) {
    if (error instanceof kvd.OutcomeUnknownError) unknowns.set(request.id, error);
    print({ id: request.id, error: failure(error, call) });
  }
  calls.delete(request.id);
}

for await (const line of createInterface(process.stdin)) void serve(JSON.parse(line) as Request);

// No process.exit(): the suite also proves that closed clients let the process end.
for (const client of clients.values()) client.close();
