// Names writes, so that each is applied at most once however often it is sent.

import { randomBytes } from "node:crypto";
import { quote } from "./errors";
import type { RequestId } from "./generated/kvd/v1/kv";

const drawClient = () => randomBytes(8).readBigUInt64LE();

export class RequestIds {
  #client = drawClient();
  #next = 1n;
  #doneBelow = 1n;
  readonly #open = new Set<bigint>();

  begin(): RequestId {
    const sequence = this.#next++;
    this.#open.add(sequence);
    return { client: this.#client, sequence, doneBelow: this.#doneBelow, base: 0n };
  }

  /** Lets the cluster forget the write. */
  finish(id: RequestId): void {
    if (id.client !== this.#client) return;
    this.#open.delete(id.sequence);
    while (this.#doneBelow < this.#next && !this.#open.has(this.#doneBelow)) this.#doneBelow++;
  }

  /** Goes on as another client, so that the cluster remembers a write that may be repeated. */
  abandon(id: RequestId): void {
    if (id.client !== this.#client) return;
    this.#client = drawClient();
    this.#next = this.#doneBelow = 1n;
    this.#open.clear();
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
