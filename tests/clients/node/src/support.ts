// What the tests share: a node of `kvd --dev`, a relay that can fall silent, and child processes.

import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import * as net from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { TestContext } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { Client, type ClientOptions, type WatchEvent } from "kvd-client";

export const HERE = join(import.meta.dirname, "..");
export const PACKAGE = join(HERE, "../../../client/node");
export const PATIENCE = 60_000;

// The tests must not reach the cluster of whoever runs them.
for (const name of Object.keys(process.env)) {
  if (/^(KVCTL_|npm_(?!config_)|NODE_TEST)/.test(name)) Reflect.deleteProperty(process.env, name);
}

export function temporaryFolder(t: TestContext): string {
  const folder = mkdtempSync(join(tmpdir(), "kvd-node-"));
  t.after(() => {
    rmSync(folder, { recursive: true, force: true });
  });
  return folder;
}

async function listen(server: net.Server): Promise<number> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  return (server.address() as net.AddressInfo).port;
}

export interface DevNode {
  address: string;
  stop(): Promise<void>;
}

export async function startNode(): Promise<DevNode> {
  const kvd = spawn(process.env.KVD_BIN ?? "kvd", ["--dev", "--listen", "127.0.0.1:0"]);
  const kill = () => kvd.kill();
  process.once("exit", kill);
  let log = "";
  kvd.stderr.on("data", (data: Buffer) => (log += data.toString()));
  await once(kvd, "spawn");
  const ended = once(kvd, "close");
  const stop = async () => {
    kill();
    await ended;
  };
  for await (const address of createInterface(kvd.stdout)) return { address, stop };
  await ended;
  assert.fail(log);
}

/** Passes connections on to `target`. Without a target it accepts them and says nothing. */
export async function startRelay(t: TestContext, target?: string) {
  const sockets: net.Socket[] = [];
  const answers: net.Socket[] = [];
  let holdsAnswers = false;
  const server = net.createServer((near) => {
    sockets.push(near.on("error", () => undefined));
    if (target === undefined) return;
    const far = net.connect(Number(target.split(":")[1]), "127.0.0.1");
    sockets.push(far.on("error", () => undefined));
    near.setNoDelay().pipe(far.setNoDelay()).pipe(near);
    answers.push(far);
    if (holdsAnswers) far.pause();
  });
  t.after(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return {
    address: `127.0.0.1:${await listen(server)}`,
    /** The present connections stay open, and pass nothing on. */
    fallSilent: () => {
      for (const socket of sockets) socket.unpipe();
    },
    /** Requests pass, and answers wait for as long as `holds` is true. */
    holdAnswers: (holds: boolean) => {
      holdsAnswers = holds;
      for (const far of answers) far[holds ? "pause" : "resume"]();
    },
  };
}

export function clientAt(t: TestContext, endpoints: string, options: ClientOptions = {}): Client {
  const client = new Client({ endpoints, timeout: PATIENCE, ...options });
  t.after(() => {
    client.close();
  });
  return client;
}

export async function eventually(holds: () => boolean | Promise<boolean>): Promise<void> {
  const end = Date.now() + PATIENCE;
  while (!(await holds())) {
    assert.ok(Date.now() < end, `not so after ${PATIENCE} ms: ${holds.toString()}`);
    await sleep(10);
  }
}

export async function collect<T>(items: AsyncIterable<T>): Promise<T[]> {
  const all = [];
  for await (const item of items) all.push(item);
  return all;
}

/** An event of the partition 0, for the tests of what handles a watch's updates. */
export function eventOf(
  kind: WatchEvent["kind"],
  key: string,
  fields: Partial<WatchEvent> = {},
): WatchEvent {
  const rest = { value: Buffer.of(), end: Buffer.of(), expiresAt: undefined, catchingUp: false };
  return { kind, key: Buffer.from(key), version: 1n, partition: 0, ...rest, ...fields };
}

/** Fails unless the program ends by itself, with 0. */
export function run(cwd: string, [program = "", ...args]: string[], env: NodeJS.ProcessEnv = {}) {
  const options = { cwd, env: { ...process.env, ...env }, timeout: 3 * PATIENCE };
  return promisify(execFile)(program, args, options);
}

/** Runs an ES module with a client of `endpoints`. Returns its output, and allows no warnings. */
export async function runScript(source: string, endpoints: string, cwd = HERE): Promise<string> {
  const env = { KVCTL_ENDPOINTS: endpoints, KVCTL_TIMEOUT: "60s" };
  const { stdout, stderr } = await run(cwd, ["node", "--input-type=module", "-e", source], env);
  assert.equal(stderr, "");
  return stdout;
}
