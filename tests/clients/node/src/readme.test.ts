// Runs every example of the package's README. A comment behind console.log() is what it prints.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { PACKAGE, runScript, startNode } from "./support.js";

test("the examples of the README print what they say, and let the process end", async (t) => {
  const node = await startNode();
  t.after(() => node.stop());
  const page = readFileSync(join(PACKAGE, "README.md"), "utf8");
  const blocks = [...page.matchAll(/^```js\n(.*?)^```/gms)].map(([, code = ""]) => code);
  assert.ok(blocks.length > 10);
  let beginning = "";
  for (const block of blocks) {
    const lines = [...block.matchAll(/console\.log\(.*\); \/\/ (.*)/g)].map(
      ([, line = ""]) => line,
    );
    if (lines.length === 0) beginning = block;
    const source = block.startsWith("import") ? block : beginning + block;
    const printed = await runScript(
      source.replaceAll("127.0.0.1:7400", node.address),
      node.address,
    );
    assert.equal(printed, lines.map((line) => `${line}\n`).join(""), block);
  }
});
