// The pipeline alone, on a stream that never answers.

import assert from "node:assert/strict";
import { Writable } from "node:stream";
import { test } from "node:test";
import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import { Budget } from "../../../../client/node/dist/budget.js";
import type { PipelineRequest } from "../../../../client/node/dist/generated/kvd/v1/kv.js";
import * as operations from "../../../../client/node/dist/operations.js";
import { Pipeline } from "../../../../client/node/dist/pipeline.js";
import { SendWindow } from "../../../../client/node/dist/window.js";

/** Its stream takes a further message only after `drain()`, as under flow control. */
function blockedPipeline() {
  const seen = { keys: [] as string[], hasFailed: false, drain: (): void => undefined };
  const write = (message: PipelineRequest, _encoding: unknown, done: () => void) => {
    seen.keys.push(...message.operations.map(({ put }) => String(put?.key)));
    seen.drain = done;
  };
  const open = () => Object.assign(new Writable({ objectMode: true, write }), { cancel: () => 0 });
  const observer = { onBroken: () => undefined, onFailed: () => (seen.hasFailed = true) };
  const pipeline = new Pipeline("node", new SendWindow(), open as never, observer);
  const put = (key: string, timeout: number) =>
    assert.rejects(pipeline.send(operations.put(key, "v", {}), 0, new Budget(timeout, [])));
  return { seen, put };
}

test("a write that has ended behind a blocked message is not sent later", async () => {
  const { seen, put } = blockedPipeline();
  await put("first", 1);
  await put("given up", 1);
  const last = put("last", 1);
  seen.drain();
  await Promise.all([nextTurn(), last]);
  assert.deepEqual(seen.keys, ["first", "last"]);
});

test("silence also counts while no call waits", async () => {
  const { seen, put } = blockedPipeline();
  await put("first", 1);
  await sleep(1500);
  await put("second", 1);
  assert.ok(seen.hasFailed);
});
