// Knows the endpoints and the members of the cluster, and chooses the connection for an attempt.

import { Budget, now } from "./budget";
import type { ClusterGuard } from "./cluster-guard";
import { Connection, NodeState } from "./connection";
import { RefusedError, UnreachableError } from "./errors";
import type { GetRingResponse } from "./generated/kvd/v1/cluster";
import { probe } from "./probe";
import type { Endpoint, Settings } from "./settings";
import { NO_ANSWER, type Trouble, troubleOf } from "./status";

/** How long an endpoint may take before the next one is dialled too. */
const HEAD_START = 250;
const FIRST_HANDSHAKE_LIMIT = 1000;
const LONGEST_HANDSHAKE_LIMIT = 4000;

/** While a node is connected, little time goes into finding another. */
const SPARE_SEARCH_LIMIT = 400;
const SPARE_REDIAL_AFTER = 500;
const REDIAL_AFTER = 25;
const PROBE_LIFETIME = 2000;
const ASK_FOR_MEMBERS_EVERY = 2000;

/** A node that rejects a client's certificate only hangs up, as one that stops does once. */
const MOST_HANG_UPS = 5;

interface Place {
  endpoint: Endpoint;
  connection?: Connection | undefined;
  dialling?: Promise<void> | undefined;
  node?: NodeState;
  /**
   * What the probe of a failed dial has found. The next dial goes without a probe, because a
   * balancer with two targets would give each probe the live one, and gRPC the dead one.
   */
  probed?: string | undefined;
  failure?: (Trouble & { at: number; limit: number; hangUps: number }) | undefined;
}

/** The places in the order in which to try them: those that have failed last come last. */
function ranked(places: Map<string, Place>): [string, Place][] {
  return [...places].sort(([, a], [, b]) => (a.node?.failedAt ?? 0) - (b.node?.failedAt ?? 0));
}

export class Nodes {
  readonly #places = new Map<string, Place>();
  #current: Connection | undefined;
  #ring: GetRingResponse | undefined;
  /** The watches and locks that need to know the members. */
  #learners = 0;
  #isLearning = false;

  constructor(
    private readonly settings: Settings,
    private readonly closing: AbortSignal,
    readonly guard: ClusterGuard,
    private readonly onRing: (ring: GetRingResponse | undefined) => void,
  ) {
    for (const endpoint of settings.endpoints) this.#places.set(endpoint.address, { endpoint });
  }

  get ring(): GetRingResponse | undefined {
    return this.#ring;
  }

  get wasEverReached(): boolean {
    return (this.#current ?? this.#ring) !== undefined;
  }

  /** An open connection that is not in `passedOver`. The last one is preferred until it fails. */
  pick(passedOver?: ReadonlySet<string>): Connection | undefined {
    const last = this.#current;
    if (last?.isOpen && !last.node.failedAt && !passedOver?.has(last.address)) return last;
    for (const [address, { connection }] of ranked(this.#places)) {
      if (!connection?.isOpen || passedOver?.has(address)) continue;
      if (connection.node.failedAt) this.#dialSpares();
      return (this.#current = connection);
    }
    return undefined;
  }

  /**
   * Dials in order, and returns the first connection. Undefined: see unreachable(). If the time
   * runs out, all remaining places are dialled for later calls.
   */
  async connect(passedOver: ReadonlySet<string>, whole: Budget): Promise<Connection | undefined> {
    const isSpare = this.#places.values().some((at) => at.connection?.isOpen);
    const budget = isSpare ? whole.atMost(SPARE_SEARCH_LIMIT) : whole;
    const failedBefore = now() - (isSpare ? SPARE_REDIAL_AFTER : REDIAL_AFTER);
    const dials = new Set<Promise<unknown>>();
    for (const [address, place] of ranked(this.#places)) {
      if (budget.aborted || this.pick(passedOver)) break;
      if (passedOver.has(address) || (place.failure && place.failure.at > failedBefore)) continue;
      place.dialling ??= this.#dial(place);
      const dial: Promise<unknown> = place.dialling.then(() => dials.delete(dial));
      dials.add(dial);
      await budget.atMost(HEAD_START).race(Promise.race(dials));
    }
    while (dials.size > 0 && !budget.isOver && !this.pick(passedOver)) {
      await budget.race(Promise.race(dials));
    }
    return this.pick(passedOver);
  }

  /** Whether no node was ever reached, and each endpoint has failed for good after `time`. */
  isHopelessSince(time: number): boolean {
    const hasFailed = ({ failure }: Place) => failure?.isLasting && failure.at >= time;
    return !this.#current && this.#places.values().every(hasFailed);
  }

  /** Whether no node was ever reached, and after `time` one did not fit the TLS settings. */
  rejectsTlsSince(time: number): boolean {
    const rejects = ({ failure }: Place) =>
      failure && failure.at >= time && (failure.isOfTls || failure.hangUps >= MOST_HANG_UPS);
    return !this.#current && this.#places.values().some(rejects);
  }

  /** Why connect() has found no node. NODE_TOO_OLD only if no node at all was admitted. */
  unreachable(): UnreachableError | RefusedError {
    const failures = [...this.#places.values()].map((at) => at.failure);
    const refusals = failures.flatMap((failure) => failure?.refusal ?? []);
    const isTooOld = ({ reason }: RefusedError) => reason === "NODE_TOO_OLD";
    const refusal =
      (failures.every(Boolean) ? refusals.find(isTooOld) : undefined) ??
      refusals.find((each) => !isTooOld(each));
    if (refusal) return new RefusedError(refusal.message, refusal.reason, refusal.metadata);
    const whys = [...this.#places].map(([name, at]) => `${name} ${(at.failure ?? NO_ANSWER).why}`);
    return new UnreachableError(`no endpoint answered: ${whys.join(", ")}`);
  }

  /** Takes the members of `ring` as further endpoints, in place of the earlier members. */
  learn(ring: GetRingResponse | undefined): void {
    if (!ring || ring === this.#ring) return;
    if (this.#ring?.clusterId.equals(ring.clusterId) && ring.epoch < this.#ring.epoch) return;
    this.#ring = ring;
    const members = ring.nodes.map((node) => node.address);
    for (const [address, place] of this.#places) {
      const isInUse = place.connection?.isOpen === true || place.dialling !== undefined;
      if (!members.includes(address) && !this.#isGiven(place) && !isInUse) {
        this.#places.delete(address);
      }
    }
    for (const address of members.filter((member) => !this.#places.has(member))) {
      try {
        this.#places.set(address, { endpoint: this.settings.parse(address) });
      } catch {
        // Plaintext to this member is not allowed.
      }
    }
  }

  /**
   * Asks for the members until the returned function is called. tests/clients/rules.md has the
   * rule, under "Endpoints". The pauses do not keep the process alive.
   */
  keepLearning(): () => void {
    this.#learners++;
    if (!this.#isLearning) this.#askLater();
    return () => {
      this.#learners--;
    };
  }

  /** Takes the members from a connection that was greeted again, if it is still admitted. */
  onGreeted(connection: Connection): void {
    if (this.guard.troubleWith(connection)) connection.retire();
    else this.onRing(connection.ring);
  }

  retireOtherClusters(): void {
    for (const { connection } of this.#places.values()) {
      if (connection && !this.guard.isCurrent(connection)) connection.retire();
    }
  }

  close(): void {
    for (const { connection } of this.#places.values()) connection?.retire();
  }

  #dialSpares(): void {
    for (const place of this.#places.values()) {
      const isLeftAlone = place.failure && place.failure.at > now() - SPARE_REDIAL_AFTER;
      if (!place.connection?.isOpen && !isLeftAlone) place.dialling ??= this.#dial(place);
    }
  }

  #askLater(): void {
    this.#isLearning = true;
    setTimeout(() => {
      this.#isLearning = this.#learners > 0 && !this.closing.aborted;
      if (this.#isLearning) void this.#askForMembers();
    }, ASK_FOR_MEMBERS_EVERY).unref();
  }

  async #askForMembers(): Promise<void> {
    try {
      const budget = new Budget(ASK_FOR_MEMBERS_EVERY, [this.closing]);
      const connection = await this.connect(new Set(), budget);
      if (connection?.clusterId) {
        this.onRing(await connection.getRing(ASK_FOR_MEMBERS_EVERY));
      } else if (connection) {
        await connection.greet(ASK_FOR_MEMBERS_EVERY); // The node may be in a cluster by now.
        this.onGreeted(connection);
      }
    } catch {
      // The calls on the connection judge it.
    }
    this.#askLater();
  }

  #isGiven(place: Place): boolean {
    return this.settings.endpoints.includes(place.endpoint);
  }

  async #dial(place: Place): Promise<void> {
    const limit = place.failure?.limit ?? FIRST_HANDSHAKE_LIMIT;
    const context = this.settings.secureContext();
    const budget = new Budget(Infinity, [this.closing]);
    let connection, trouble;
    try {
      const isRecent = place.failure && now() - place.failure.at < PROBE_LIFETIME;
      let target = isRecent ? place.probed : undefined;
      place.probed = undefined;
      target ??= place.probed = await probe(place.endpoint, context, limit, budget);
      place.node ??= new NodeState();
      connection = new Connection(place.endpoint, target, context, place.node);
      await budget.race(connection.open(limit));
      trouble = this.closing.aborted ? NO_ANSWER : this.guard.troubleWith(connection);
    } catch (error) {
      trouble = troubleOf(error, context !== undefined);
    }
    place.dialling = undefined;
    if (trouble) {
      connection?.retire();
      const next = trouble === NO_ANSWER ? Math.min(2 * limit, LONGEST_HANDSHAKE_LIMIT) : limit;
      const hangUps = trouble.isHangUp ? (place.failure?.hangUps ?? 0) + 1 : 0;
      place.failure = { ...trouble, at: now(), limit: next, hangUps };
    } else {
      place.connection = connection;
      place.failure = undefined;
      this.#current ??= connection;
      this.onRing(connection?.ring);
    }
  }
}
