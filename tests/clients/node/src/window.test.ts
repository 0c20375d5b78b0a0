// The window alone, with writes of 1 MiB that enter at time 0.

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Feedback, SendWindow, type Slot } from "../../../../client/node/dist/window.js";

/** Returns a function that ends the writes in flight, and returns those that follow them. */
function burst(deadlines: number[]): (feedback: Feedback, time: number) => number[] {
  const window = new SendWindow();
  const slots = new Map(
    deadlines.map((deadline): Slot => ({ bytes: 1 << 20, deadline })).entries(),
  );
  for (const slot of slots.values()) window.enter(slot, false, 0);
  const inFlight = () => [...slots].filter(([, slot]) => slot.admitted !== undefined);
  return (feedback, time) => {
    for (const [number, slot] of inFlight()) {
      window.leave(slot, feedback, time);
      slots.delete(number);
    }
    return inFlight().map(([number]) => number);
  };
}

test("only quick answers widen the window", () => {
  const end = burst(Array<number>(20).fill(Infinity));
  assert.deepEqual(end("answered", 10), [4, 5, 6, 7, 8]);
  assert.deepEqual(end("answered", 1000), [9, 10, 11, 12, 13]);
});

test("writes that are lost together halve the window once", () => {
  assert.deepEqual(burst(Array<number>(20).fill(Infinity))("congested", 2000), [4, 5]);
});

test("without time for the oldest write the newest is sent", () => {
  const end = burst([...Array<number>(8).fill(2000), Infinity]);
  assert.deepEqual(end("answered", 1000), [8]);
  assert.deepEqual(end("none", 1000), [7]);
});

test("more bytes in flight are expected to take longer", () => {
  const [window, first] = [new SendWindow(), { bytes: 1 << 20, deadline: Infinity }];
  window.enter(first, false, 0);
  window.enter({ bytes: 3 << 20, deadline: Infinity }, false, 0);
  window.leave(first, "answered", 125);
  assert.equal(window.delay, 375);
});
