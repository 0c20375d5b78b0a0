// Finds the partitions of keys by the rule of GetRingResponse.

import { type IHasher, createXXHash3 } from "hash-wasm";
import type { GetRingResponse } from "./generated/kvd/v1/cluster";
import { nameOf } from "./input";

let xxh3: Promise<IHasher | undefined> | undefined;

/** The tag in the name of a key, if it has one. */
export const tagOf = (name: string): string | undefined => /^[^{]*\{([^}]+)\}/.exec(name)?.[1];

/**
 * Each group has the items of one partition. Each item is a group by itself if the client may not
 * read the ring, or if the process has no WebAssembly, as with --jitless.
 */
export async function groupByPartition<T extends { key: Buffer }>(
  ring: GetRingResponse | undefined,
  items: T[],
): Promise<T[][]> {
  const partitions = ring?.partitions.length ?? 0;
  const hasher =
    partitions > 0 && items.length > 1 && (await (xxh3 ??= createXXHash3().catch(() => undefined)));
  if (!hasher) return items.map((item) => [item]);
  const partitionOf = ({ key }: T) => {
    const tag = ring?.keyTags ? tagOf(nameOf(key)) : undefined;
    const hash = hasher.init().update(tag === undefined ? key : Buffer.from(tag, "latin1"));
    const digest = hash.digest("binary"); // It begins with the top bits.
    let top = 0;
    for (let at = 0; at < 4; at++) top = top * 256 + (digest[at] ?? 0);
    return Math.floor((top / 2 ** 32) * partitions);
  };
  return [...Map.groupBy(items, partitionOf).values()];
}
