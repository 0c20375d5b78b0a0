// Waits until every partition has an owner with a majority.

import type { StatusObject } from "@grpc/grpc-js";
import { type Budget, between } from "./budget";
import type { Connection } from "./connection";
import { type KvdError, RefusedError, isOutage, refusedWith } from "./errors";
import { NodeState, type RingNode, type RingPartition } from "./generated/kvd/v1/cluster";
import type { Nodes } from "./nodes";
import { scanOfFirstKey } from "./scan";
import { brokenOff, fromCall } from "./status";

const SILENCE_LIMIT = 1000;
const SCAN_SILENCE_LIMIT = 3000;

export async function waitReady(nodes: Nodes, budget: Budget): Promise<void> {
  const asked = new Set<string>();
  let cause: KvdError | undefined;
  while (!budget.isOver) {
    const connection = await nodes.connect(asked, budget);
    if (connection) {
      const state = await budget.race(stateOf(connection, budget));
      if (state === "ready") return;
      cause = state ?? cause;
      asked.add(connection.address);
    } else {
      const isWrongCluster = nodes.guard.rejectsAllEndpoints && nodes.isHopelessSince(budget.begun);
      const isTooOld = refusedWith(nodes.unreachable(), "NODE_TOO_OLD");
      if (isWrongCluster || isTooOld || nodes.rejectsTlsSince(budget.begun)) {
        throw nodes.unreachable();
      }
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
async function stateOf(connection: Connection, budget: Budget): Promise<"ready" | KvdError> {
  try {
    await checkRing(connection);
    await confirmByScan(connection, budget);
    return "ready";
  } catch (error) {
    if (isOutage(error)) return error;
    throw error;
  }
}

/** Any right will do for the ring, but it is only the view of one node. */
async function checkRing(connection: Connection): Promise<void> {
  checkOpen(connection);
  const { address, pipeline } = connection;
  const ring = await connection.getRing(pipeline.extend(SILENCE_LIMIT)).catch((status: unknown) => {
    const error = fromCall(status as StatusObject, address);
    if (!refusedWith(error, "NODE_JOINING")) connection.retire();
    throw error;
  });
  const unserved = ring.partitions.findIndex((partition) => !isServed(partition, ring.nodes));
  if (unserved < 0) return;
  throw new RefusedError(`partition ${unserved} has no owner with a majority`, "NO_MAJORITY");
}

/** A node reports only its own partitions as leaderless, and may name former owners of others. */
function isServed({ leaderless, replicas }: RingPartition, nodes: RingNode[]): boolean {
  const answers = (node: number) =>
    nodes[node]?.state === NodeState.NODE_STATE_UP ||
    nodes[node]?.state === NodeState.NODE_STATE_DRAINING;
  return !leaderless && 2 * replicas.filter(answers).length > replicas.length;
}

/** Does nothing if the client may not scan all keys. */
async function confirmByScan(connection: Connection, budget: Budget): Promise<void> {
  checkOpen(connection);
  try {
    await connection.pipeline.send(scanOfFirstKey(), SCAN_SILENCE_LIMIT, budget);
  } catch (error) {
    if (!refusedWith(error, "PERMISSION_DENIED")) throw error;
  }
}

function checkOpen({ isOpen, address }: Connection): void {
  if (!isOpen) throw brokenOff(address, "the connection is closed");
}
