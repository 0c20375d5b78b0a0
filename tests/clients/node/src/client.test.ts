// What is particular to Node. The conformance suite tests the rules that all clients share.

import assert from "node:assert/strict";
import dns from "node:dns";
import { getEventListeners, once } from "node:events";
import net from "node:net";
import { join } from "node:path";
import { type TestContext, after, before, describe, test } from "node:test";
import { inspect } from "node:util";
import { buildSync } from "esbuild";
import * as kvd from "kvd-client";
import { Budget } from "../../../../client/node/dist/budget.js";
import { markParts } from "../../../../client/node/dist/operations.js";
import { probe } from "../../../../client/node/dist/probe.js";
import { RequestIds } from "../../../../client/node/dist/request-ids.js";
import * as support from "./support.js";
import { clientAt, collect, eventually, runScript, startRelay } from "./support.js";

let node: support.DevNode;

/** After `delay` each name resolves to `hosts`, or fails with `error`. */
function mockLookup(t: TestContext, delay: number, error: Error | null, hosts = ["127.0.0.1"]) {
  const found = hosts.map((address) => ({ address, family: 4 }));
  const lookup = (_name: string, _options: object, done: (...result: unknown[]) => void) =>
    setTimeout(done, delay, error, found);
  return t.mock.method(dns, "lookup", lookup);
}

/** Opens a client, which does not connect, with these variables set. */
function openWith(variables: Record<string, string>, options?: kvd.ClientOptions): kvd.Client {
  Object.assign(process.env, variables);
  try {
    return new kvd.Client(options);
  } finally {
    for (const name of Object.keys(variables)) Reflect.deleteProperty(process.env, name);
  }
}

test("an entry with parts can be printed and compared, and only its value throws", () => {
  const sent = { key: Buffer.from("large"), value: Buffer.from("root"), version: 7n };
  const entry = markParts(sent, { hasParts: true });
  assert.match(inspect(entry), /hasParts: true/);
  assert.deepEqual(entry, { key: sent.key, version: 7n, hasParts: true });
  assert.throws(() => entry.value, { name: "RefusedError", message: /key "large"/ });
});

test("writes that overtake a slow one do not make the cluster forget it", () => {
  const ids = new RequestIds();
  const slow = ids.begin();
  const clients = Array.from({ length: 5000 }, () => {
    const id = ids.begin();
    ids.finish(id);
    return id.client;
  });
  assert.ok(clients.filter((client) => client === slow.client).length < 1024);
  assert.equal(new Set(clients).size, 2);
});

test("gRPC, which cannot abort a dial, gets no address that has not accepted one", async (t) => {
  const server = net.createServer();
  t.after(() => server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as net.AddressInfo;
  mockLookup(t, 0, null, ["127.0.0.1", "127.0.0.2"]);
  const endpoint = { address: `both.invalid:${port}`, host: "both.invalid", port };
  const target = await probe(endpoint, undefined, support.PATIENCE, new Budget(Infinity, []));
  assert.equal(target, `ipv4:127.0.0.1:${port}`);
});

describe("a client", { timeout: 5 * support.PATIENCE }, () => {
  before(async () => (node = await support.startNode()));
  after(() => node.stop());

  test("takes its endpoints from the options, else the environment, else the default", () => {
    const variables = { KVCTL_ENDPOINTS: "localhost:7410, [::1]:7420" };
    assert.deepEqual(openWith({}).endpoints, ["127.0.0.1:7400"]);
    assert.deepEqual(openWith(variables).endpoints, ["localhost:7410", "[::1]:7420"]);
    assert.deepEqual(openWith(variables, { endpoints: node.address }).endpoints, [node.address]);
    assert.throws(() => openWith({ KVCTL_CONTEXT: "prod" }), /only kvctl reads it/);
    assert.throws(() => openWith({ KVCTL_TIMEOUT: "5" }), /"5" is not a duration/);
    assert.throws(() => openWith({}, { endpoints: "" }), /no endpoint given/);
  });

  test("refuses what only a compiler would catch, and writes nothing", async (t) => {
    const client = clientAt(t, node.address);
    const calls: [Promise<unknown>, RegExp][] = [
      [client.put("bad", "v", { ifversion: 1n } as object), /^TypeError.*no option "ifversion"/],
      [client.put("bad", "v", 60 as never), /^TypeError.*type number; give an object/],
      [client.put("bad", "v", { ttl: "60" as never }), /^TypeError: the TTL has the type string/],
      [client.put("bad", "v", { ttl: NaN }), /^RangeError: the TTL is NaN/],
      [client.put("bad", "v", { ttl: 1, keepTtl: true }), /^TypeError.*one expiry/],
      [client.put("bad", "v", { ifVersion: -1n }), /^RangeError: ifVersion is -1/],
      [client.put("bad", "v", { ifVersion: null as never }), /^TypeError.*is null/],
      [client.put("bad", "v", { requestId: "7" }), /^TypeError: "7" is not a request id/],
      [client.put("bad", undefined as never), /^TypeError: the value has the type undefined/],
      [client.put("bad\ud800", "v"), /^TypeError: the key has a lone surrogate/],
      [client.increment("bad", 2 ** 53), /^RangeError.*not an exact integer/],
      [client.increment("bad", 2n ** 63n), /^RangeError: the amount is 9223372036854775808/],
      [client.deleteMany("bad" as never), /^TypeError.*give an array/],
      [client.put("bad", "v", { expiresAt: Date.now() / 1000 }), /^RangeError.*like seconds/],
      [client.touch("bad", { expiresAt: new Date(2e9) }), /^RangeError.*like seconds/],
      [client.deletePrefix(undefined as never), /^TypeError: the prefix/],
      [client.scanPage({} as never), /^RangeError: the limit of the scan is undefined/],
      [client.scan({ reverse: true, unordered: true }).next(), /^TypeError.*not both/],
      [client.settle(new kvd.OutcomeUnknownError("", "1:1@1")), /^TypeError: settle takes/],
      [client.count({ atomic: true, stale: true }), /^TypeError: a stale read cannot be atomic/],
      [client.getMany(["bad"], { atomic: true, stale: true }), /^TypeError: a stale read/],
      [client.deletePrefix("bad", { atomic: 0 as never }), /^TypeError: atomic has the type/],
      [client.deletePrefix("bad", { limit: 1 } as never), /^TypeError.*no option "limit"/],
      [client.count("bad" as never), /^TypeError.*give an object/],
      [client.mirror(undefined as never), /^TypeError: the prefix/],
    ];
    await Promise.all(calls.map(([call, error]) => assert.rejects(call, error)));
    assert.equal(await client.count({ prefix: "bad" }), 0);
  });

  test("writes the bytes that a buffer had at the call", async (t) => {
    const [client, value] = [clientAt(t, node.address), Buffer.from("before")];
    const put = client.put("copied", value);
    value.fill(0);
    await put;
    assert.equal(await client.getText("copied"), "before");
  });

  test("scans, lists and counts a range, also partition by partition", async (t) => {
    const client = clientAt(t, node.address);
    const keys = Array.from({ length: 50 }, (_, at) => `range/${100 + at}`);
    await Promise.all([...keys, "rangf"].map((key) => client.put(key, key)));
    const range = { prefix: "range/", pageSize: 7, atomic: false };
    assert.deepEqual((await collect(client.keys(range))).map(String), keys);
    const unordered = await collect(client.scan({ ...range, unordered: true }));
    assert.notDeepEqual(
      unordered.map(({ key }) => String(key)),
      keys,
    );
    assert.deepEqual(unordered.map(({ value }) => String(value)).sort(), keys);
    assert.equal(await clientAt(t, node.address).count({ ...range, start: "range/110" }), 40);
    assert.equal(await client.count({ ...range, limit: 9 }), 9);
    assert.equal(await client.count({ ...range, unordered: true }), 50);
    assert.equal((await collect(client.keys({ ...range, limit: 9, unordered: true }))).length, 9);
    assert.deepEqual([await client.exists("rangf"), await client.exists("range")], [true, false]);
  });

  test("adds one listener to a signal that many calls share", async (t) => {
    const client = clientAt(t, (await startRelay(t)).address);
    const [stop, reason] = [new AbortController(), new Error("enough")];
    const puts = Array.from({ length: 1100 }, () => client.put("k", "v", { signal: stop.signal }));
    assert.equal(getEventListeners(stop.signal, "abort").length, 1);
    stop.abort(reason);
    await Promise.all(puts.map((put) => assert.rejects(put, (error) => error === reason)));
  });

  test("leaves no listener on a signal, which would keep it in memory", async (t) => {
    const { signal } = new AbortController();
    await clientAt(t, node.address).get("k", { signal });
    assert.deepEqual(getEventListeners(signal, "abort"), []);
  });

  test("gives each call its turn, in one burst after another", async (t) => {
    const client = clientAt(t, node.address);
    const burst = () => Promise.all(Array.from({ length: 1100 }, () => client.increment("turns")));
    await burst();
    await burst();
    assert.equal(await client.getText("turns"), "2200");
  });

  test("reports the unknown outcome of deleteMany before another error", async (t) => {
    const relay = await startRelay(t, node.address);
    const [client, stop] = [clientAt(t, relay.address), new AbortController()];
    await client.put("many", "v");
    relay.fallSilent();
    // The first key takes the last turn and is sent. The second waits, and fails first.
    const reads = Array.from({ length: 999 }, () => client.get("many", { signal: stop.signal }));
    const deleted = client.deleteMany(["many", "more"], { signal: stop.signal });
    stop.abort();
    await Promise.all([
      Promise.allSettled(reads),
      assert.rejects(deleted, kvd.OutcomeUnknownError),
    ]);
  });

  test("says of a write in flight at close() that its outcome is unknown", async (t) => {
    const relay = await startRelay(t, node.address);
    const client = clientAt(t, relay.address);
    await client.get("closing");
    relay.fallSilent();
    const [read, write] = [client.get("closing"), client.put("closing", "v")];
    await new Promise(setImmediate);
    client.close();
    await Promise.all([
      assert.rejects(read, kvd.ClosedError),
      assert.rejects(write, kvd.OutcomeUnknownError),
    ]);
  });

  test("leaves a silent node even if every call has a short timeout", async (t) => {
    const relay = await startRelay(t, node.address);
    const client = clientAt(t, relay.address);
    await client.put("short", "v");
    relay.fallSilent();
    await assert.rejects(client.exists("short", { timeout: 50 }), kvd.TimeoutError);
    const begun = Date.now();
    await eventually(() => client.exists("short", { timeout: 50 }).catch(() => false));
    assert.ok(Date.now() - begun < 8000, "sooner than gRPC's keepalive");
  });

  test("lets the process end while an endpoint hangs in its TLS handshake", async (t) => {
    const script = `import { Client } from "kvd-client";
      const client = new Client({ tls: {}, timeout: 300 });
      console.log((await client.get("k").catch((error) => error)).name);`;
    assert.equal(await runScript(script, (await startRelay(t)).address), "UnreachableError\n");
  });

  test("lets the process end at close(), with a watch that nobody reads", async () => {
    const script = `import { Client } from "kvd-client";
      const client = new Client();
      await client.watch({ prefix: "unread/" }).next();
      await client.mirror("unread/");
      const lock = await client.lock("unread/lock");
      client.close();
      console.log(lock.held);`;
    assert.equal(await runScript(script, node.address), "false\n");
  });

  test("tells a watch of an outage, and a mirror does not open in one", async (t) => {
    const client = clientAt(t, (await startRelay(t)).address, { timeout: 1 });
    const onOutage = (error: Error) => {
      throw error;
    };
    await Promise.all([
      assert.rejects(client.watch({ onOutage }).next(), kvd.UnreachableError),
      assert.rejects(client.mirror(""), kvd.UnreachableError),
    ]);
  });

  test("tells a mirror's changes when the whole batch is applied", async (t) => {
    const client = clientAt(t, node.address);
    const seen: string[] = [];
    const mirror: kvd.Mirror = await client.mirror("{m}", {
      onChange: (key, entry) => seen.push(`${String(key)} ${!!entry} ${[...mirror].length}`),
    });
    await client.batch(["{m}a", "{m}b"].map((key) => ({ action: "put", key, value: "v" })));
    await eventually(() => seen.length === 2);
    await client.delete("{m}a");
    await eventually(() => seen.length === 3);
    assert.deepEqual(seen, ["{m}a true 2", "{m}b true 2", "{m}a false 1"]);
  });

  test("lets the first callbacks of a mirror read it", async (t) => {
    const [client, seen] = [clientAt(t, node.address), [] as unknown[]];
    await client.put("first/k", "v");
    await client.mirror("first/", { onChange: (key, _, own) => seen.push(own.getText(key)) });
    assert.equal(seen.join(), "v");
    const mirror: kvd.Mirror = await client.mirror("first/", {
      onChange: (key) => seen.push(mirror.getText(key)),
    });
    await eventually(() => seen.join() === "v,v");
  });

  test("tells no change of a mirror after its close()", async (t) => {
    const client = clientAt(t, node.address);
    const onChange = t.mock.fn(() => {
      mirror.close();
    });
    const mirror: kvd.Mirror = await client.mirror("{c}", { onChange });
    await client.batch(["{c}a", "{c}b"].map((key) => ({ action: "put", key, value: "v" })));
    await eventually(() => onChange.mock.callCount() > 0);
    assert.equal(onChange.mock.callCount(), 1);
  });

  test("scans and watches the prefix that a buffer had at the call", async (t) => {
    const [client, prefix] = [clientAt(t, node.address), Buffer.from("reused")];
    await client.put(prefix, "v");
    const [entries, updates] = [client.scan({ prefix }), client.watch({ prefix })];
    prefix.fill(0);
    assert.equal((await collect(entries)).length, 1);
    for await (const { events, caughtUp } of updates) {
      if (events.length > 0) break;
      assert.ok(!caughtUp);
    }
  });

  test("warns if a lock, a watch or a mirror waits and no node was ever reached", async (t) => {
    const warn = t.mock.method(process, "emitWarning", () => undefined);
    mockLookup(t, 0, new Error("ENOTFOUND"));
    const client = clientAt(t, "localhost:1", { timeout: 0 });
    const waits = [client.lock("k", { wait: 600_000 }), client.watch().next(), client.mirror("")];
    await eventually(() => warn.mock.callCount() === waits.length);
    client.close();
    await Promise.all(waits.map((wait) => assert.rejects(wait, kvd.ClosedError)));
  });

  test("waits for a name that takes longer than a handshake may", async (t) => {
    const lookup = mockLookup(t, 1100, null);
    const endpoint = node.address.replace("127.0.0.1", "slow.invalid");
    await clientAt(t, endpoint, { insecure: true }).get("k");
    assert.equal(lookup.mock.callCount(), 1);
  });

  test("leaves no socket at close() to a machine that has vanished", async (t) => {
    const relay = await startRelay(t, node.address);
    const client = clientAt(t, relay.address);
    await client.get("k");
    relay.fallSilent();
    const { mock } = t.mock.method(net, "connect", () => new net.Socket()); // It never connects.
    const call = client.get("k");
    const ports = () => mock.calls.map((each) => (each.arguments[0] as { port?: number }).port);
    await eventually(() => ports().includes(Number(relay.address.split(":")[1])));
    client.close();
    await assert.rejects(call, kvd.ClosedError);
    await eventually(() => mock.calls.every(({ result }) => result?.destroyed));
  });

  test("goes on if its hook fails, and warns once", async (t) => {
    const warn = t.mock.method(process, "emitWarning", () => undefined);
    for (const onAttempt of [() => assert.fail(), () => Promise.reject(new Error())]) {
      const client = clientAt(t, node.address, { onAttempt });
      await client.put("hooked", "v");
      assert.equal(await client.getText("hooked"), "v");
    }
    assert.equal(warn.mock.callCount(), 2);
  });

  test("the end of a using block closes a client, a mirror and a session", async () => {
    const script = `import { Client } from "kvd-client";
    const client = new Client();
    {
      using mirror = await client.mirror("using/"); // An open one would keep the process alive.
      await using session = client.session({ ttl: 3_600_000 });
      await session.put("using/member", "here");
    }
    console.log(await client.exists("using/member"));
    {
      using closing = client;
    }
    console.log(await client.exists("using/member").catch((error) => error.name));`;
    assert.equal(await support.runScript(script, node.address), "false\nClosedError\n");
  });

  test("works in an ES module that esbuild has bundled, and leaves no global", async (t) => {
    const contents = `import { Client } from "kvd-client";
    const client = new Client({ endpoints: "${node.address}", timeout: 0 });
    console.log(await client.exists("bundled"), "require" in globalThis);`;
    const outfile = join(support.temporaryFolder(t), "bundle.mjs");
    const stdin = { contents, resolveDir: support.HERE };
    buildSync({ stdin, outfile, bundle: true, platform: "node", format: "esm" });
    assert.equal((await support.run(support.HERE, ["node", outfile])).stdout, "false false\n");
  });
});
