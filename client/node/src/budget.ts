// How long something may wait: until a deadline, and until one of some signals aborts.

import { performance } from "node:perf_hooks";

const LONGEST_TIMER = 2 ** 31 - 1;
const listeners = new WeakMap<AbortSignal, Set<() => void>>();

export const now = (): number => performance.now();

export const between = (low: number, high: number): number => low + Math.random() * (high - low);

function onAbort({ target }: Event): void {
  for (const listener of listeners.get(target as AbortSignal) ?? []) listener();
}

/** Adds one listener to a signal however many calls share it, because Node warns of eleven. */
function listen(signal: AbortSignal, listener: () => void): void {
  if (!listeners.has(signal)) signal.addEventListener("abort", onAbort);
  listeners.set(signal, (listeners.get(signal) ?? new Set()).add(listener));
}

/** Node never frees a signal of AbortSignal.any() that still has a listener. */
function stopListening(signal: AbortSignal, listener: () => void): void {
  const all = listeners.get(signal);
  if (!all?.delete(listener) || all.size > 0) return;
  listeners.delete(signal);
  signal.removeEventListener("abort", onAbort);
}

export class Budget {
  readonly begun = now();
  readonly deadline: number;

  constructor(
    readonly timeout: number,
    readonly signals: readonly AbortSignal[],
  ) {
    this.deadline = this.begun + timeout;
  }

  get left(): number {
    return this.deadline - now();
  }

  /** The signal that has aborted, if any. */
  get aborted(): AbortSignal | undefined {
    return this.signals.find((signal) => signal.aborted);
  }

  get isOver(): boolean {
    return this.aborted !== undefined || this.left <= 0;
  }

  /** A part of this budget. */
  atMost(timeout: number): Budget {
    return new Budget(Math.min(timeout, this.left), this.signals);
  }

  /** What is left of this budget, until `signal` aborts. */
  until(signal: AbortSignal): Budget {
    return new Budget(this.left, [...this.signals, signal]);
  }

  /** As `promise`, but resolves to undefined when the budget is over. */
  race<T>(promise: Promise<T>): Promise<T | undefined> {
    return new Promise((resolve, reject) => {
      const stop = this.#whenOver(resolve);
      promise.then(resolve, reject).then(stop, stop);
    });
  }

  /** Resolves early when the budget is over. */
  sleep(milliseconds: number): Promise<void> {
    return new Promise((resolve) => this.atMost(milliseconds).#whenOver(resolve));
  }

  /** Returns a function that calls the wait off. */
  #whenOver(callback: (nothing: undefined) => void): () => void {
    let timer: NodeJS.Timeout | undefined;
    const stop = () => {
      clearTimeout(timer);
      for (const signal of this.signals) stopListening(signal, look);
    };
    // Timers can fire a millisecond early, and cannot last longer than 24 days.
    const look = () => {
      if (this.isOver) {
        stop();
        callback(undefined);
      } else {
        timer = setTimeout(look, Math.min(Math.ceil(this.left), LONGEST_TIMER));
      }
    };
    for (const signal of this.signals) listen(signal, look);
    look();
    return stop;
  }
}
