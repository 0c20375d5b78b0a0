// Turns the options of a client and the variables of kvctl into checked settings.

import { readFileSync, statSync } from "node:fs";
import { isIPv4, isIPv6 } from "node:net";
import { type SecureContext, createSecureContext } from "node:tls";
import { type AttemptHook, isolate } from "./attempts";
import { messageOf, quote } from "./errors";
import { checkFunction, checkOptions, toArray, toFlag, toTimeout } from "./input";

/** Paths of PEM files. They are read for each new connection, so they may be renewed. */
export interface TlsFiles {
  /** The trusted authorities. Default: those of Node. */
  caFile?: string | undefined;
  certFile?: string | undefined;
  keyFile?: string | undefined;
}

export interface ClientOptions {
  /** "host:port", as an array or with commas. Default: KVCTL_ENDPOINTS, or 127.0.0.1:7400. */
  endpoints?: string | readonly string[] | undefined;
  /** Milliseconds for one operation. 0 or Infinity: no limit. Default: KVCTL_TIMEOUT, or 5000. */
  timeout?: number | undefined;
  /** Default: KVCTL_CACERT, KVCTL_CERT and KVCTL_KEY, and without these plaintext. */
  tls?: TlsFiles | undefined;
  /** Allows plaintext to other addresses than loopback. */
  insecure?: boolean | undefined;
  /** Pins the cluster, by the id that `kvctl ping -o json` shows. Default: the first reached. */
  clusterId?: string | undefined;
  /** Called after each attempt, in the caller's async context. Its errors change no call. */
  onAttempt?: AttemptHook | undefined;
}

export interface Endpoint {
  address: string;
  host: string;
  port: number;
}

const OPTIONS = ["endpoints", "timeout", "tls", "insecure", "clusterId", "onAttempt"];

export class Settings {
  readonly endpoints: Endpoint[];
  readonly timeout: number;
  readonly clusterId: string | undefined;
  readonly onAttempt: AttemptHook | undefined;
  readonly #tls: TlsFiles | undefined;
  readonly #insecure: boolean;
  #context: SecureContext | undefined;

  constructor(options: ClientOptions, env: NodeJS.ProcessEnv) {
    checkOptions("a client", options, OPTIONS);
    this.clusterId = toClusterId(options.clusterId);
    if (options.onAttempt !== undefined) checkFunction("onAttempt", options.onAttempt);
    this.onAttempt = options.onAttempt && isolate(options.onAttempt);
    this.timeout = toTimeout(options.timeout ?? timeoutOf(env));
    this.#insecure = toFlag("insecure", options.insecure) ?? false;
    this.#tls = options.tls ?? tlsOf(env);
    if (this.#tls !== undefined) this.#context = readTls(this.#tls);
    const given = options.endpoints ?? endpointsOf(env);
    const list = typeof given === "string" ? given.split(/[,\s]+/).filter(Boolean) : given;
    this.endpoints = toArray("endpoints", list).map((text) => this.parse(String(text)));
    if (this.endpoints.length === 0) throw new TypeError("no endpoint given; write host:port");
  }

  /** Throws unless `address` is valid, and may be dialled with these settings. */
  parse(address: string): Endpoint {
    const endpoint = parseEndpoint(address);
    if (this.#tls !== undefined || this.#insecure || isLoopback(endpoint.host)) return endpoint;
    throw new TypeError(
      `${address} is not a loopback address, and without TLS keys and values can be read on the ` +
        "way; give a CA (tls.caFile or KVCTL_CACERT), or allow plaintext (insecure: true)",
    );
  }

  /** The certificates as they are on disk now. Undefined: plaintext. */
  secureContext(): SecureContext | undefined {
    if (this.#tls === undefined) return undefined;
    const { caFile, certFile, keyFile } = this.#tls;
    try {
      // A pipe delivers its content once, and a second read may block.
      const files = [caFile, certFile, keyFile].filter((file) => file !== undefined);
      if (files.every((file) => statSync(file).isFile())) this.#context = readTls(this.#tls);
    } catch {
      // A renewal is half done. The old files serve until the next connection.
    }
    return this.#context;
  }
}

function toClusterId(id: unknown): string | undefined {
  if (id === undefined) return undefined;
  if (typeof id !== "string") throw new TypeError("clusterId must be a string");
  if (/^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i.test(id)) return id.toLowerCase();
  throw new TypeError(`clusterId ${quote(id)} is not a UUID; kvctl ping -o json shows the id`);
}

/** An empty variable counts as unset. */
function variable(env: NodeJS.ProcessEnv, name: string): string | undefined {
  return env[name] === "" ? undefined : env[name];
}

function endpointsOf(env: NodeJS.ProcessEnv): string {
  const endpoints = variable(env, "KVCTL_ENDPOINTS");
  const other = ["KVCTL_CONTEXT", "KVCTL_CLUSTER_FILE"].find((name) => variable(env, name));
  if (endpoints !== undefined || other === undefined) return endpoints ?? "127.0.0.1:7400";
  throw new TypeError(`${other} names the cluster, but only kvctl reads it; set KVCTL_ENDPOINTS`);
}

function tlsOf(env: NodeJS.ProcessEnv): TlsFiles | undefined {
  const caFile = variable(env, "KVCTL_CACERT");
  const certFile = variable(env, "KVCTL_CERT");
  const keyFile = variable(env, "KVCTL_KEY");
  return (caFile ?? certFile ?? keyFile) === undefined ? undefined : { caFile, certFile, keyFile };
}

const UNITS: Record<string, number> = { ms: 1, s: 1e3, m: 60e3, h: 3600e3, d: 86_400e3 };

function timeoutOf(env: NodeJS.ProcessEnv): number {
  const text = variable(env, "KVCTL_TIMEOUT") ?? "5s";
  if (text === "0") return 0;
  const [, count, unit = ""] = /^(\d+(?:\.\d+)?)(ms|[smhd])$/.exec(text) ?? [];
  const factor = UNITS[unit];
  if (factor !== undefined) return Number(count) * factor;
  throw new TypeError(
    `KVCTL_TIMEOUT ${quote(text)} is not a duration (examples: 250ms, 5s, 10m, 2h, 7d)`,
  );
}

function parseEndpoint(address: string): Endpoint {
  const bad = (why: string) => new TypeError(`endpoint ${quote(address)} ${why}`);
  if (address.includes("://")) {
    throw bad("is a URL; write host:port, without what is before and behind that");
  }
  const [, v6, name = "", digits] = /^(?:\[(.*)\]|(.*)):(\d+)$/.exec(address) ?? [];
  if (digits === undefined) throw bad("has no port; write host:port, [v6]:port or name:port");
  if (v6 !== undefined) {
    if (!isIPv6(v6)) throw bad("does not hold an IPv6 address between its brackets");
  } else if (name.includes(":")) {
    throw bad("needs brackets around its IPv6 address, like [fd00::3]:7400");
  } else if (/^[\d.]*$/.test(name) ? !isIPv4(name) : !/^[\w.-]+$/.test(name)) {
    throw bad("does not begin with a host name or an address; write host:port");
  }
  const port = Number(digits);
  if (port < 1 || port > 65_535) throw bad("has no valid port: 1..65535");
  return { address, host: v6 ?? name.toLowerCase(), port };
}

function isLoopback(host: string): boolean {
  return host === "localhost" || host === "::1" || (isIPv4(host) && host.startsWith("127."));
}

function readTls(files: TlsFiles): SecureContext {
  checkOptions("tls", files, ["caFile", "certFile", "keyFile"]);
  if ((files.certFile === undefined) !== (files.keyFile === undefined)) {
    throw new TypeError("a client certificate needs both its certificate and its key file");
  }
  const [ca, cert, key] = [files.caFile, files.certFile, files.keyFile].map(readPem);
  try {
    return createSecureContext({ ca, cert, key });
  } catch (cause) {
    const names = `${String(files.certFile)} and ${String(files.keyFile)}`;
    throw new TypeError(`${names} are not a certificate and its key: ${messageOf(cause)}`, {
      cause,
    });
  }
}

function readPem(file: string | undefined): string | undefined {
  if (file === undefined) return undefined;
  if (typeof file !== "string" || file.includes("-----BEGIN ")) {
    throw new TypeError("tls takes the paths of PEM files, not their content");
  }
  let text;
  try {
    text = readFileSync(file, "utf8");
  } catch (cause) {
    const why = /^\w+: ([^,]+)/.exec(messageOf(cause))?.[1] ?? messageOf(cause);
    throw new TypeError(`read ${file}: ${why.replace(/^./, (c) => c.toUpperCase())}`, { cause });
  }
  if (text.includes("-----BEGIN ")) return text;
  throw new TypeError(`read ${file}: not a PEM file (no -----BEGIN line)`);
}
