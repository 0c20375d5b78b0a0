// Holds the events of an update until its last response has come.
// The rules are in tests/clients/rules.md, under "Watching".

import { nameOf } from "./input";
import type { WatchEvent } from "./watch";

const LEAST_MERGED_BYTES = 4 << 20;

const sizeOf = (event: WatchEvent): number =>
  event.key.length + (event.hasParts ? 0 : event.value.length);

export class OpenUpdate {
  events: WatchEvent[] = [];
  #bytes = 0;
  #mergeAbove = LEAST_MERGED_BYTES;

  add(event: WatchEvent): void {
    this.events.push(event);
    this.#bytes += sizeOf(event);
  }

  /** Keeps only each key's last event, if the update has doubled since the last merge. */
  mergeIfLarge(): void {
    if (this.#bytes <= this.#mergeAbove) return;
    const lastOf = new Map<string, WatchEvent>();
    for (const event of this.events) {
      if (event.kind !== "restart") lastOf.set(nameOf(event.key), event);
    }
    this.events = this.events.filter((event) => {
      const last = event.kind === "restart" ? undefined : lastOf.get(nameOf(event.key));
      if (!last || last === event) return true;
      last.catchingUp = true;
      delete last.renewal;
      this.#bytes -= sizeOf(event);
      return false;
    });
    this.#mergeAbove = Math.max(2 * this.#bytes, LEAST_MERGED_BYTES);
  }
}
