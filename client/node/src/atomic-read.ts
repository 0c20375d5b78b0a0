// Reads named keys at one moment. tests/clients/rules.md has the rules, under "Reading many keys".

import type { Engine } from "./engine";
import { refusedWith } from "./errors";
import type { GetResponse, ReadResponse } from "./generated/kvd/v1/kv";
import { EMPTY, nameOf } from "./input";
import { type Operation, PLAIN_READ, expect, toEntry } from "./operations";
import { RestartBudget, isLost } from "./owned-snapshot";
import type { CallOptions, Entry } from "./types";

const MAX_READ_KEYS = 16_384;

/** Of all keys together, so that the request fits into a message. */
const MAX_READ_KEY_BYTES = 4 << 20;

/** Has a result for each position of `asked`. With `maySplit`, too many keys take several reads. */
export async function readKeys(
  engine: Engine,
  asked: Buffer[],
  call: CallOptions,
  maySplit: boolean,
): Promise<(Entry | undefined)[]> {
  engine.budget(call); // Even a read of no keys fails if the client is closed.
  const distinct = [...new Map(asked.map((key) => [nameOf(key), key])).values()];
  const groups = split(distinct);
  if (groups.length > 1 && !maySplit) {
    throw new RangeError(
      `an atomic read has at most ${MAX_READ_KEYS} keys and 4 MiB of keys, this one has ` +
        `${distinct.length} keys; read them from a snapshot`,
    );
  }
  const byName = new Map<string, GetResponse | undefined>();
  for (const keys of groups) {
    const values = await readAtOneMoment(engine, keys, call);
    keys.forEach((key, at) => byName.set(nameOf(key), values[at]));
  }
  return asked.map((key) => {
    const got = expect(byName.get(nameOf(key)));
    return got.found ? toEntry(key, got) : undefined;
  });
}

/**
 * Whether a read was refused for its size, which only a cluster below that feature level does. The
 * level of a connection's Ping cannot tell, because it may have risen.
 */
export function needsLevel11(error: unknown): boolean {
  if (refusedWith(error, "BAD_REQUEST")) return error.metadata.field === "keys";
  return refusedWith(error, "VALUE_TOO_LARGE", "NODE_TOO_OLD");
}

function split(keys: Buffer[]): Buffer[][] {
  const groups: Buffer[][] = [];
  let bytes = 0;
  for (const key of keys) {
    const last = groups.at(-1);
    bytes += key.length;
    if (last && last.length < MAX_READ_KEYS && bytes <= MAX_READ_KEY_BYTES) {
      last.push(key);
    } else {
      groups.push([key]);
      bytes = key.length;
    }
  }
  return groups;
}

/** Joins the pieces of one read, and starts again if their snapshot is lost. */
async function readAtOneMoment(
  engine: Engine,
  keys: Buffer[],
  call: CallOptions,
): Promise<GetResponse[]> {
  const restarts = new RestartBudget(engine, call);
  for (let values: GetResponse[] = [], snapshot: Buffer = EMPTY; ;) {
    try {
      const operation = pieceOf(keys.slice(values.length), snapshot);
      const piece = await engine.run(operation, engine.budget(call));
      [values, snapshot] = [values.concat(piece.values), piece.snapshot];
      if (snapshot.length === 0) return values;
    } catch (error) {
      if (!isLost(error) || !(await restarts.awaitRestart())) throw error;
      [values, snapshot] = [[], EMPTY];
    }
  }
}

function pieceOf(keys: Buffer[], snapshot: Buffer): Operation<ReadResponse> {
  return {
    name: "read",
    key: keys[0] ?? EMPTY,
    request: { read: { ...PLAIN_READ, keys, snapshot, acceptsParts: true, acceptsPieces: true } },
    bytes: keys.reduce((sum, key) => sum + key.length, 0),
    result: ({ read }) => expect(read?.values.length ? read : undefined),
  };
}
