// Turns gRPC's statuses into errors.

import { type StatusObject, status as Code } from "@grpc/grpc-js";
import { type KvdError, RefusedError, TimeoutError, UnreachableError } from "./errors";
import { ErrorInfo, RetryInfo } from "./generated/google/rpc/error_details";
import { Status } from "./generated/google/rpc/status";

function tooOld(address: string): RefusedError {
  const message =
    `${address} runs a release that does not know this operation or its options, and nothing ` +
    "was written; upgrade kvd on every node";
  return new RefusedError(message, "NODE_TOO_OLD");
}

/** The error of one attempt. Only a RefusedError says that the attempt applied nothing. */
export function fromStatus({ message, details }: Status, address: string): KvdError {
  const detail = (type: string) => details.find((any) => any.typeUrl.endsWith(type))?.value;
  const packedInfo = detail("/google.rpc.ErrorInfo");
  const info = packedInfo && ErrorInfo.decode(packedInfo);
  if (info?.domain !== "kvd") return brokenOff(address, message);
  if (info.reason === "OUTCOME_UNKNOWN") return new TimeoutError(message);
  if (info.reason === "BAD_REQUEST" && "unknown_to_node" in info.metadata) return tooOld(address);
  const packedRetry = detail("/google.rpc.RetryInfo");
  const delay = packedRetry && RetryInfo.decode(packedRetry).retryDelay;
  const retryAfter = delay && Number(delay.seconds) * 1000 + delay.nanos / 1e6;
  return new RefusedError(message, info.reason, info.metadata, retryAfter);
}

/** The error with which a call or a stream has ended. */
export function fromCall({ code, details, metadata }: StatusObject, address: string): KvdError {
  const [packed] = metadata.get("grpc-status-details-bin");
  try {
    if (packed instanceof Buffer) return fromStatus(Status.decode(packed), address);
  } catch {
    // The details are not kvd's, so the code must do.
  }
  return fromTransport(code, details, address);
}

export function brokenOff(address: string, why: string): UnreachableError {
  return new UnreachableError(`${address} broke off without an answer (${why})`);
}

/** The node's gRPC has cancelled the call to free memory. A write may have been applied. */
export class ShedError extends UnreachableError {}

function fromTransport(code: Code, message: string, address: string): KvdError {
  // gRPC has the same code for a message that is too large.
  if (code === Code.RESOURCE_EXHAUSTED && !message.includes("larger than max")) {
    return new ShedError(`${address} is short of memory and cancelled the call; send less at once`);
  }
  switch (code) {
    case Code.UNIMPLEMENTED:
      return tooOld(address);
    case Code.UNAUTHENTICATED:
      return new RefusedError(`not authenticated: ${message}`, "UNAUTHENTICATED");
    case Code.PERMISSION_DENIED:
      return new RefusedError(`permission denied: ${message}`, "PERMISSION_DENIED");
    case Code.DEADLINE_EXCEEDED:
      return new TimeoutError(`no answer from ${address}`);
    default:
      return brokenOff(address, message);
  }
}

/** Why a connection could not be made. `isLasting`: another try would end in the same way. */
export interface Trouble {
  why: string;
  isLasting: boolean;
  /** The TLS settings of the client and the node do not fit. */
  isOfTls?: boolean;
  /** gRPC's connection was closed right after its TLS handshake. */
  isHangUp?: boolean;
  /** Set if a node has answered, but is not in the cluster of the client. */
  refusal?: RefusedError;
}

export const NO_ANSWER: Trouble = { why: "no answer", isLasting: false };

const OF_TLS: [RegExp, string][] = [
  [/altnames/, "has a certificate for another host; dial it by a name that is in the certificate"],
  [/EHOSTUNCHECKED/, "has a certificate that this runtime does not let the client check; use Node"],
  [/alert.*certificate|alert unknown ca/, "wants a client certificate of the cluster's authority"],
  [/certificate has expired/, "has a certificate that has expired"],
  [/certificate/, "has a certificate that the CA given (tls.caFile) did not sign"],
  [/wrong version number/, "does not speak TLS; leave out tls and KVCTL_CACERT"],
];

const LASTING: [RegExp, string][] = [
  [/ECONNREFUSED/, "connection refused"],
  [/ENOTFOUND/, "has a name that is not known"],
  ...OF_TLS,
  [
    /this port is for the nodes/,
    "is the port between nodes; clients have another, as a rule the one below it",
  ],
  [/UNIMPLEMENTED/, "is not a node of kvd"],
];

/** gRPC passes on the errors of sockets only as text. */
export function troubleOf(error: unknown, hasTls: boolean): Trouble {
  const text = `${String((error as { code?: unknown }).code)} ${String(error)}`;
  const known = LASTING.find(([pattern]) => pattern.test(text));
  if (known) return { why: known[1], isLasting: true, isOfTls: OF_TLS.includes(known) };
  if (/DEADLINE_EXCEEDED|RESOURCE_EXHAUSTED|ETIMEDOUT|EAI_AGAIN/.test(text)) return NO_ANSWER;
  if (/E(HOST|NET)UNREACH/.test(text)) return { why: "no route to host", isLasting: false };
  const wish = hasTls
    ? "a client certificate of the cluster's authority (tls.certFile, tls.keyFile)"
    : "TLS (tls.caFile)";
  return {
    why: `closes the connection: not kvd, stopping, or it wants ${wish}`,
    isLasting: false,
    isHangUp: hasTls && text.includes("No connection established"),
  };
}
