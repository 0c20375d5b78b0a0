// Names writes, so that each is applied at most once however often it is sent.

import { randomBytes } from "node:crypto";
import { quote } from "./errors";
import type { RequestId } from "./generated/kvd/v1/kv";

/** A partition remembers 1024 writes of each client number. */
const MOST_REMEMBERED = 1000n;

/** The writes of one client number. */
interface Series {
  next: bigint;
  doneBelow: bigint;
  open: Set<bigint>;
}

/** Later writes take a further client number before they could push a slow one out of memory. */
export class RequestIds {
  readonly #series = new Map<bigint, Series>();

  begin(base = 0n): RequestId {
    const [client, series] = this.#withRoom();
    const sequence = series.next++;
    series.open.add(sequence);
    return { client, sequence, doneBelow: series.doneBelow, base };
  }

  /** Lets the cluster forget the write. */
  finish(id: RequestId): void {
    const series = this.#series.get(id.client);
    if (!series) return;
    series.open.delete(id.sequence);
    while (series.doneBelow < series.next && !series.open.has(series.doneBelow)) series.doneBelow++;
  }

  /** Gives up the client number, so that the cluster remembers a write that may be repeated. */
  abandon(id: RequestId): void {
    this.#series.delete(id.client);
  }

  #withRoom(): [bigint, Series] {
    for (const [client, series] of this.#series) {
      if (series.next - series.doneBelow < MOST_REMEMBERED) return [client, series];
    }
    const client = randomBytes(8).readBigUInt64LE();
    const series = { next: 1n, doneBelow: 1n, open: new Set<bigint>() };
    this.#series.set(client, series);
    return [client, series];
  }
}

export function formatId({ client, sequence, base }: RequestId): string {
  return `${client.toString(16)}:${sequence}@${base}`;
}

export function parseId(text: unknown): RequestId {
  const parts = typeof text === "string" && /^([\da-f]{1,16}):([1-9]\d*)@(\d+)$/i.exec(text);
  if (parts) {
    const [, client = "", sequence = "", base = ""] = parts;
    const id = { client: BigInt(`0x${client}`), sequence: BigInt(sequence), base: BigInt(base) };
    if ((id.sequence | id.base) >> 64n === 0n) return { ...id, doneBelow: 0n };
  }
  throw new TypeError(
    `${quote(String(text))} is not a request id; give the requestId of an OutcomeUnknownError`,
  );
}
