// Finds the addresses at which an endpoint accepts connections. gRPC cannot abort a TCP or TLS
// handshake, so its socket to a machine that is down would keep the process alive for minutes.

import { once } from "node:events";
import * as net from "node:net";
import * as tls from "node:tls";
import { type Budget, now } from "./budget";
import type { Endpoint } from "./settings";

/** How much longer than the first address of a name a further one may take to accept. */
const SPARES_MAY_LAG = 50;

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
  const addresses = new Set<string>();
  socket.on("error", () => undefined);
  socket.on("lookup", (_error, address: string) => addresses.add(address));
  try {
    const connected = once(socket, secureContext ? "secureConnect" : "connect");
    if (servername) await budget.race(Promise.race([connected, once(socket, "lookup")]));
    const handshake = budget.atMost(limit);
    if (!(await handshake.race(connected))) throw new Error("ETIMEDOUT");
    const first = socket.remoteAddress;
    if (!first) throw new Error("ECONNRESET");
    // A frozen node accepts connections too, so in plaintext gRPC needs the others to go on to.
    const family = net.isIP(first);
    const isSpare = (each: string) => !secureContext && each !== first && net.isIP(each) === family;
    const wait = budget.atMost(now() - handshake.begun + SPARES_MAY_LAG);
    const spares = await accepting([...addresses].filter(isSpare), port, wait);
    return targetOf([first, ...spares], family, port);
  } finally {
    socket.destroy();
  }
}

/** Returns those of `hosts` that accept a connection in time. */
async function accepting(hosts: string[], port: number, budget: Budget): Promise<string[]> {
  const accepts = async (host: string) => {
    const socket = net.connect({ host, port }).on("error", () => undefined);
    const connected = await budget.race(once(socket, "connect")).catch(() => undefined);
    socket.destroy();
    return connected ? [host] : [];
  };
  return (await Promise.all(hosts.map(accepts))).flat();
}

function targetOf(addresses: string[], family: number, port: number): string {
  const withPort = (address: string) => `${family === 6 ? `[${address}]` : address}:${port}`;
  return `ipv${family}:${addresses.map(withPort).join(",")}`;
}
