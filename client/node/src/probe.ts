// Finds the address at which an endpoint accepts connections. gRPC cannot abort a TCP or TLS
// handshake, so its socket to a machine that is down would keep the process alive for minutes.

import { once } from "node:events";
import * as net from "node:net";
import * as tls from "node:tls";
import type { Budget } from "./budget";
import type { Endpoint } from "./settings";

/**
 * Returns a target for gRPC that needs no further name resolution. `limit` is for the handshake
 * alone, because a name takes seconds to resolve while the first name server is down.
 */
export async function probe(
  { host, port }: Endpoint,
  secureContext: tls.SecureContext | undefined,
  limit: number,
  budget: Budget,
): Promise<string> {
  const to = { host, port, autoSelectFamily: true };
  const servername = net.isIP(host) ? undefined : host;
  const socket = secureContext
    ? tls.connect({ ...to, secureContext, servername, ALPNProtocols: ["h2"] })
    : net.connect(to);
  const addresses: string[] = [];
  socket.on("error", () => undefined);
  socket.on("lookup", (_error, address: string) => addresses.push(address));
  try {
    const connected = once(socket, secureContext ? "secureConnect" : "connect");
    if (servername) await budget.race(Promise.race([connected, once(socket, "lookup")]));
    if (!(await budget.atMost(limit).race(connected))) throw new Error("ETIMEDOUT");
    if (!socket.remoteAddress) throw new Error("ECONNRESET");
    return targetOf(socket.remoteAddress, addresses, port);
  } finally {
    socket.destroy();
  }
}

/** gRPC goes on to the other addresses if the first one accepts and then stays silent. */
function targetOf(first: string, others: string[], port: number): string {
  const family = net.isIP(first);
  const all = [...new Set([first, ...others])].filter((each) => net.isIP(each) === family);
  const withPort = (address: string) => `${family === 6 ? `[${address}]` : address}:${port}`;
  return `ipv${family}:${all.map(withPort).join(",")}`;
}
