// One gRPC channel to one node. A connection is never repaired but replaced, so that each new one
// resolves the name and reads the certificates again.

import * as net from "node:net";
import * as tls from "node:tls";
import * as grpc from "@grpc/grpc-js";
import { type Budget, now } from "./budget";
import { CANNOT_SERVE, TimeoutError, refusedWith } from "./errors";
import { GetRingResponse, PingResponse } from "./generated/kvd/v1/cluster";
import {
  PipelineRequest,
  PipelineResponse,
  SnapshotRequest,
  SnapshotResponse,
  WatchRequest,
  WatchResponse,
} from "./generated/kvd/v1/kv";
import { EMPTY } from "./input";
import type { Answer } from "./operations";
import { Pipeline } from "./pipeline";
import { LEAST_TIME } from "./retry";
import type { Endpoint } from "./settings";
import { fromCall } from "./status";
import { SendWindow } from "./window";

const BASE_LIFETIME = 9000;

const CHANNEL: grpc.ChannelOptions = {
  "grpc.enable_channelz": 0,
  "grpc.enable_http_proxy": 0,
  "grpc.enable_retries": 0,
  "grpc.keepalive_time_ms": 10_000,
  "grpc.keepalive_timeout_ms": 5000,
  "grpc.max_receive_message_length": 20 << 20,
  "grpc.service_config_disable_resolution": 1,
  "grpc.use_local_subchannel_pool": 1,
  "grpc-node.flow_control_window": 1 << 20,
};

function encoder<T>(type: { encode(message: T): { finish(): Uint8Array } }) {
  return (message: T) => {
    const { buffer, byteOffset, byteLength } = type.encode(message).finish();
    return Buffer.from(buffer, byteOffset, byteLength);
  };
}

function decoder<T>(type: { decode(bytes: Uint8Array): T }) {
  return (bytes: Buffer) => type.decode(bytes);
}

function formatUuid(bytes: Buffer): string {
  return bytes.toString("hex").replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
}

function openChannel(
  { address, host }: Endpoint,
  target: string,
  context?: tls.SecureContext,
): grpc.Client {
  const options = { ...CHANNEL, "grpc.default_authority": address };
  if (!context) return new grpc.Client(target, grpc.credentials.createInsecure(), options);
  const credentials = grpc.credentials.createFromSecureContext(context, {
    checkServerIdentity: (_name, certificate) => tls.checkServerIdentity(host, certificate),
  });
  // gRPC would send an IP address as the server's name, which TLS forbids and Node warns of.
  const name = { "grpc.ssl_target_name_override": net.isIP(host) ? "kvd.invalid" : host };
  return new grpc.Client(target, credentials, { ...options, ...name });
}

/**
 * Some runtimes, such as Bun 1.2, verify the chain of a certificate but never call
 * `checkServerIdentity`. So the client also checks the certificate behind an answered call.
 */
function checkHost(host: string, call: grpc.ClientUnaryCall): Error | undefined {
  const certificate = call.getAuthContext()?.sslPeerCertificate;
  return certificate ? tls.checkServerIdentity(host, certificate) : new Error("EHOSTUNCHECKED");
}

/** What all connections to one node share. */
export class NodeState {
  readonly window = new SendWindow();
  /** 0 unless the node is avoided. tests/clients/rules.md has the rule, under "Avoiding a node". */
  failedAt = 0;
}

export class Connection {
  readonly address: string;
  readonly pipeline: Pipeline;
  /** A stream of its own, so that a lock's renewal does not wait behind large values. */
  readonly urgentPipeline: Pipeline;
  /** False once the connection takes no new calls. */
  isOpen = true;
  /** Empty while the node is in no cluster. */
  clusterId = "";
  clusterName = "";
  version = "";
  featureLevel = 0;
  ring: GetRingResponse | undefined;
  /** For the ids of new writes, unless `isStale`. */
  base = 0n;
  readonly #channel: grpc.Client;
  /** The host that the node's certificate must name. Undefined: plaintext. */
  readonly #tlsHost: string | undefined;
  #freshUntil = 0;
  #greeting: Promise<void> | undefined;

  constructor(
    endpoint: Endpoint,
    target: string,
    context: tls.SecureContext | undefined,
    readonly node: NodeState,
  ) {
    this.address = endpoint.address;
    this.#tlsHost = context && endpoint.host;
    this.#channel = openChannel(endpoint, target, context);
    this.pipeline = this.#newPipeline();
    this.urgentPipeline = this.#newPipeline();
  }

  get isStale(): boolean {
    return now() >= this.#freshUntil;
  }

  /** Connects, and retires the connection as soon as gRPC loses it. */
  async open(timeout: number): Promise<void> {
    await this.greet(timeout);
    const { READY } = grpc.connectivityState;
    this.#channel.getChannel().watchConnectivityState(READY, Infinity, () => {
      this.retire();
    });
    if (this.#channel.getChannel().getConnectivityState(false) !== READY) throw new Error("closed");
  }

  /** Asks the node for a base and for the members. Concurrent callers share one request. */
  greet(timeout: number): Promise<void> {
    return (this.#greeting ??= this.#greet(timeout).finally(() => (this.#greeting = undefined)));
  }

  getRing(timeout: number): Promise<GetRingResponse> {
    return this.#ask("GetRing", decoder(GetRingResponse), timeout);
  }

  watch(request: WatchRequest): grpc.ClientReadableStream<WatchResponse> {
    const [encode, decode] = [encoder(WatchRequest), decoder(WatchResponse)];
    return this.#channel.makeServerStreamRequest("/kvd.v1.KV/Watch", encode, decode, request);
  }

  /** Makes one attempt, as a pipeline does for other operations. */
  async snapshot(request: SnapshotRequest, limit: number, budget: Budget): Promise<Answer> {
    const attempt = budget.atMost(this.pipeline.extend(limit));
    const [encode, decode] = [encoder(SnapshotRequest), decoder(SnapshotResponse)];
    const [path, limits] = ["/kvd.v1.KV/Snapshot", { deadline: Date.now() + attempt.left }];
    let call: grpc.ClientUnaryCall | undefined;
    const outcome = await attempt.race(
      new Promise<SnapshotResponse | Error | undefined>((resolve) => {
        call = this.#channel.makeUnaryRequest(
          path,
          encode,
          decode,
          request,
          limits,
          (status, answer) => {
            resolve(status ? fromCall(status, this.address) : answer);
          },
        );
      }),
    );
    call?.cancel();
    if (outcome && "token" in outcome) return { tag: 0n, snapshot: outcome };
    const error = outcome ?? new TimeoutError(`no answer from ${this.address}`);
    const isSilent = error instanceof TimeoutError && budget.left > LEAST_TIME && !budget.aborted;
    if (isSilent || refusedWith(error, ...CANNOT_SERVE)) this.avoid();
    if (isSilent) this.retire();
    throw error;
  }

  avoid(): void {
    this.node.failedAt = now();
  }

  /** Lets the calls in flight end, and then closes the socket. */
  retire(): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    this.#channel.close();
  }

  #newPipeline(): Pipeline {
    const [encode, decode] = [encoder(PipelineRequest), decoder(PipelineResponse)];
    return new Pipeline(
      this.address,
      this.node.window,
      () => this.#channel.makeBidiStreamRequest("/kvd.v1.KV/Pipeline", encode, decode),
      { onBroken: this.retire.bind(this), onFailed: this.avoid.bind(this) },
    );
  }

  async #greet(timeout: number): Promise<void> {
    const askedAt = now();
    const [ping, ring] = await Promise.all([
      this.#ask("Ping", decoder(PingResponse), timeout),
      // A node that is joining has no ring, and the client may lack the right to read it.
      this.getRing(timeout).catch(() => this.ring),
    ]);
    this.ring = ring;
    this.base = ping.base;
    this.clusterId = formatUuid(ping.clusterId);
    this.clusterName = ping.cluster;
    this.version = ping.version;
    this.featureLevel = ping.featureLevel;
    const isJoining = ping.base === 0n;
    if (!isJoining) this.#freshUntil = askedAt + BASE_LIFETIME;
  }

  #ask<T>(method: string, decode: (bytes: Buffer) => T, timeout: number): Promise<T> {
    return new Promise((resolve, reject) => {
      const [path, limit] = [`/kvd.v1.Cluster/${method}`, { deadline: Date.now() + timeout }];
      const call: grpc.ClientUnaryCall = this.#channel.makeUnaryRequest(
        path,
        () => EMPTY,
        decode,
        null,
        limit,
        (error, answer) => {
          const failure = error ?? (this.#tlsHost && checkHost(this.#tlsHost, call));
          if (failure) reject(failure);
          else resolve(answer as T);
        },
      );
    });
  }
}
