// Waits until a node says that all partitions are available. Any right suffices to ask that.

import type { StatusObject } from "@grpc/grpc-js";
import { type Budget, between } from "./budget";
import type { Connection } from "./connection";
import { type KvdError, RefusedError, isOutage } from "./errors";
import type { Nodes } from "./nodes";
import { brokenOff, fromCall } from "./status";

const SILENCE_LIMIT = 1000;

export async function waitReady(nodes: Nodes, budget: Budget): Promise<void> {
  const asked = new Set<string>();
  let cause: KvdError | undefined;
  while (!budget.isOver) {
    const connection = await nodes.connect(asked, budget);
    if (connection) {
      const state = await budget.race(stateOf(connection));
      if (state === "ready") return;
      cause = state ?? cause;
      asked.add(connection.address);
    } else {
      if (nodes.rejectsTlsSince(budget.begun)) throw nodes.unreachable();
      if (asked.size === 0) cause = undefined;
      asked.clear();
      await budget.sleep(between(50, 150));
    }
  }
  budget.aborted?.throwIfAborted();
  cause ??= nodes.unreachable();
  cause.message = `not ready after ${budget.timeout} ms: ${cause.message}; see kvctl doctor`;
  throw cause;
}

/** Returns an error that waiting can end, and throws any other. */
async function stateOf(connection: Connection): Promise<"ready" | KvdError> {
  const { address, pipeline } = connection;
  if (!connection.isOpen) return brokenOff(address, "the connection is closed");
  try {
    const { waitingFor, leaderless } = await connection.status(pipeline.extend(SILENCE_LIMIT));
    if (waitingFor) return new RefusedError(`${address}: ${waitingFor}`, "NODE_JOINING");
    if (leaderless === 0) return "ready";
    return new RefusedError(`${address} knows no owner of ${leaderless} partitions`, "NO_MAJORITY");
  } catch (status) {
    connection.retire();
    const error = fromCall(status as StatusObject, address);
    if (isOutage(error)) return error;
    throw error as KvdError;
  }
}
