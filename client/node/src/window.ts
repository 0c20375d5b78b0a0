// Limits the bytes of the large writes that one node has not answered. tests/clients/rules.md
// states the rule. Does no I/O, and the caller passes the time.

/** Up to this size, a write neither counts nor waits. */
export const SMALL_WRITE_BYTES = 8 << 10;

const SMALLEST = 256 << 10;
const LARGEST = 32 << 20;
const QUICK_WITHIN = 200;
const MOST_EXTRA_DELAY = 500;
const LONGEST_LOSS = 10_000;

/** What the end of an attempt says about the node and the link to it. */
export type Feedback = "none" | "answered" | "congested";

/** The place of one attempt in a window, or in its queue. */
export interface Slot {
  readonly bytes: number;
  readonly deadline: number;
  /** `load`: the bytes in flight, with this write. */
  admitted?: { at: number; load: number };
  onAdmitted?: () => void;
}

export class SendWindow {
  readonly #waiting: Slot[] = [];
  #size = 4 << 20;
  #inFlight = 0;
  #writeTime = 500;
  /** At which the write time was measured. */
  #usualLoad = this.#size;
  /** Of the answers since the window was halved. */
  #shortest = Infinity;
  #halvedAt = -Infinity;

  /** How long the admitted writes may delay an answer. */
  get delay(): number {
    if (this.#inFlight === 0) return 0;
    return Math.min(this.#expectedTime(this.#inFlight), this.#writeTime + MOST_EXTRA_DELAY);
  }

  /** Admits or queues a write. Call leave() for the slot exactly once. */
  enter(slot: Slot, isUnanswered: boolean, time: number): void {
    if (this.#waiting.length === 0 && this.#fits(slot)) this.#admit(slot, time);
    else if (isUnanswered) this.#waiting.unshift(slot);
    else this.#waiting.push(slot);
    this.#admitWaiting(time);
  }

  leave(slot: Slot, feedback: Feedback, time: number): void {
    if (!slot.admitted) {
      this.#waiting.splice(this.#waiting.indexOf(slot), 1);
    } else {
      const { at, load } = slot.admitted;
      this.#inFlight -= slot.bytes;
      if (feedback === "answered") this.#onAnswered(slot.bytes, load, time - at);
      if (feedback === "congested") this.#onCongested(at, time);
    }
    this.#admitWaiting(time);
  }

  #onAnswered(bytes: number, load: number, took: number): void {
    if (this.#shortest === Infinity) [this.#writeTime, this.#usualLoad] = [took, load];
    this.#usualLoad += (load - this.#usualLoad) / 4;
    this.#writeTime += (took - this.#writeTime) / 4;
    this.#shortest = Math.min(this.#shortest, took);
    if (this.#waiting.length > 0 && took <= this.#shortest + QUICK_WITHIN) {
      this.#size = Math.min(this.#size + bytes / 4, LARGEST);
    }
  }

  #onCongested(sentAt: number, time: number): void {
    if (sentAt < this.#halvedAt) return;
    this.#size = Math.max(this.#size / 2, SMALLEST);
    this.#writeTime = Math.max(this.#writeTime, Math.min(time - sentAt, LONGEST_LOSS));
    this.#shortest = Infinity;
    this.#halvedAt = time;
  }

  #expectedTime(load: number): number {
    return this.#writeTime * Math.max(1, load / this.#usualLoad);
  }

  #fits({ bytes }: Slot): boolean {
    return this.#inFlight === 0 || this.#inFlight + bytes <= this.#size;
  }

  #admit(slot: Slot, time: number): void {
    this.#inFlight += slot.bytes;
    slot.admitted = { at: time, load: this.#inFlight };
    slot.onAdmitted?.();
  }

  #admitWaiting(time: number): void {
    const hasTime = (slot?: Slot) =>
      slot && slot.deadline >= time + 2 * this.#expectedTime(this.#inFlight + slot.bytes);
    for (;;) {
      const end = hasTime(this.#waiting[0]) ? 0 : -1;
      const next = this.#waiting.at(end);
      if (!next || !this.#fits(next) || (this.#inFlight > 0 && !hasTime(next))) return;
      this.#waiting.splice(end, 1);
      this.#admit(next, time);
    }
  }
}
