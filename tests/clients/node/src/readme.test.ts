// Runs every example of the package's README. A comment behind console.log() is what it prints.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { test } from "node:test";
import { HERE, PACKAGE, run, runScript, startNode } from "./support.js";

const page = readFileSync(join(PACKAGE, "README.md"), "utf8");
const examples = [...page.matchAll(/^```js\n(.*?)^```/gms)].map(([, code = ""]) => code);
const isFixture = (code: string) => code.includes('from "node:test"');

test("the fixture of the README starts a node, and stops it", async () => {
  const source = examples.find(isFixture) ?? "";
  const PATH = [dirname(process.env.KVD_BIN ?? "kvd"), process.env.PATH].join(delimiter);
  const command = ["node", "--test-reporter=tap", "--input-type=module", "-e", source];
  const { stdout } = await run(HERE, command, { PATH, KVCTL_TIMEOUT: "60s" });
  assert.match(stdout, /^# pass 1$/m);
});

test("the examples of the README print what they say, and let the process end", async (t) => {
  const node = await startNode();
  t.after(() => node.stop());
  const blocks = examples.filter((code) => !isFixture(code));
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
