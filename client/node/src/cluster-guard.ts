// Decides which connections a client may use. tests/clients/rules.md has the rules, under
// "Keeping to one cluster" and "Refusing an old node".

import { Budget } from "./budget";
import { Connection, NodeState } from "./connection";
import { type KvdError, RefusedError, isOutage, quote, refusedWith } from "./errors";
import { probe } from "./probe";
import type { Endpoint, Settings } from "./settings";
import type { Trouble } from "./status";

const SURVEY_TIMEOUT = 1500;
const LOWEST_LEVEL = 10;

/** Behind a tunnel it is normal that the members' own addresses lead elsewhere. */
const ELSEWHERE: Trouble = { why: "belongs to another cluster", isLasting: true };
const UNDECIDED: Trouble = {
  why: "has a new cluster id, and another endpoint may still lead to the old one",
  isLasting: false,
};

export class ClusterGuard {
  readonly #endpoints: Set<string>;
  readonly #haveLedToIt = new Set<string>();
  readonly #leadElsewhere = new Set<string>();
  readonly #isPinned: boolean;
  #id: string;
  #name = "";
  #isSurveying = false;

  constructor(
    private readonly settings: Settings,
    private readonly closing: AbortSignal,
    private readonly onChange: () => void,
  ) {
    this.#endpoints = new Set(settings.endpoints.map(({ address }) => address));
    this.#isPinned = settings.clusterId !== undefined;
    this.#id = settings.clusterId ?? "";
  }

  /** Whether the cluster is pinned, and each endpoint has last led to another one. */
  get rejectsAllEndpoints(): boolean {
    return this.#isPinned && this.#leadElsewhere.size === this.#endpoints.size;
  }

  /** Another cluster counts as an outage, unless no endpoint leads to the pinned one. */
  isWorthWaiting(error: unknown): error is KvdError {
    return refusedWith(error, "WRONG_CLUSTER") ? !this.rejectsAllEndpoints : isOutage(error);
  }

  /** Whether a connection that was admitted may still be used. */
  isCurrent({ clusterId }: Connection): boolean {
    return clusterId === this.#id || !clusterId;
  }

  /** Undefined admits the connection, which has been greeted. */
  troubleWith(connection: Connection): Trouble | undefined {
    const { address, clusterId, clusterName } = connection;
    if (!this.#endpoints.has(address)) {
      return clusterId && clusterId === this.#id ? checkLevel(connection) : ELSEWHERE;
    }
    const followsAny = this.#endpoints.size === 1 && !this.#isPinned;
    if (!clusterId) return checkLevel(connection) ?? (followsAny ? undefined : notFounded(address));
    if (clusterId !== this.#id && (!this.#id || followsAny)) this.#moveTo(connection);
    if (clusterId === this.#id) {
      this.#haveLedToIt.add(address);
      this.#leadElsewhere.delete(address);
      return checkLevel(connection);
    }
    if (this.#isPinned || (clusterName !== this.#name && !this.#haveLedToIt.has(address))) {
      this.#leadElsewhere.add(address);
      return wrongCluster(connection, this.#id);
    }
    if (!this.#isSurveying) void this.#survey(connection);
    return UNDECIDED;
  }

  #moveTo({ clusterId, clusterName }: Connection): void {
    [this.#id, this.#name] = [clusterId, clusterName];
    this.#haveLedToIt.clear();
    this.onChange();
  }

  /** Follows to the cluster of `successor`, unless another endpoint still has the old id. */
  async #survey(successor: Connection): Promise<void> {
    this.#isSurveying = true;
    const others = this.settings.endpoints.filter(({ address }) => address !== successor.address);
    const ids = await Promise.all(others.map((endpoint) => this.#clusterAt(endpoint)));
    this.#isSurveying = false;
    if (!ids.includes(this.#id)) this.#moveTo(successor);
  }

  async #clusterAt(endpoint: Endpoint): Promise<string | undefined> {
    const budget = new Budget(SURVEY_TIMEOUT, [this.closing]);
    const context = this.settings.secureContext();
    let connection;
    try {
      const target = await probe(endpoint, context, SURVEY_TIMEOUT, budget);
      connection = new Connection(endpoint, target, context, new NodeState());
      await connection.greet(budget.left);
      return connection.clusterId;
    } catch {
      return undefined;
    } finally {
      connection?.retire();
    }
  }
}

/** Refuses a node that may silently ignore options that it does not know. */
function checkLevel({ address, version, featureLevel }: Connection): Trouble | undefined {
  if (featureLevel >= LOWEST_LEVEL) return undefined;
  const why =
    `runs kvd ${version} at feature level ${featureLevel}, but this client needs level ` +
    `${LOWEST_LEVEL}; upgrade every node to 0.13.0 and finish an upgrade that is held open, or ` +
    "use a client of the node's release";
  return { why, isLasting: true, refusal: new RefusedError(`${address} ${why}`, "NODE_TOO_OLD") };
}

function notFounded(address: string): Trouble {
  const why = "is not in a cluster yet; kvctl status says what it waits for";
  return { why, isLasting: false, refusal: new RefusedError(`${address} ${why}`, "NODE_JOINING") };
}

function wrongCluster({ address, clusterId, clusterName }: Connection, expected: string): Trouble {
  const why =
    `leads to cluster ${quote(clusterName)} with the id ${clusterId}, not to the cluster with ` +
    `the id ${expected}; check the endpoints, and any tunnel or balancer`;
  const metadata = { expected, actual: clusterId };
  const refusal = new RefusedError(`${address} ${why}`, "WRONG_CLUSTER", metadata);
  return { why, isLasting: true, refusal };
}
