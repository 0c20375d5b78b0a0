// Installs the package outside the checkout, in the two ways of its README. Only `check` runs this.

import assert from "node:assert/strict";
import { cpSync, existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { PACKAGE, run, runScript, startNode, temporaryFolder } from "./support.js";

const PROGRAM = `
  import { createRequire } from "node:module";
  import { Client } from "kvd-client";
  const required = createRequire(process.cwd() + "/")("kvd-client");
  await new Client().put("greeting", "hello");
  console.log(await new required.Client().getText("greeting"), required.Client === Client);`;

async function installAndUse(t: TestContext, what: string): Promise<string> {
  const project = temporaryFolder(t);
  writeFileSync(join(project, "package.json"), "{}");
  await run(project, ["npm", "install", "--prefer-offline", "--no-audit", "--no-fund", what]);
  const node = await startNode();
  t.after(() => node.stop());
  assert.equal(await runScript(PROGRAM, node.address, project), "hello true\n");
  return project;
}

test("the archive works with import and require, and brings its types", async (t) => {
  const folder = temporaryFolder(t);
  await run(PACKAGE, ["npm", "pack", "--ignore-scripts", "--pack-destination", folder]);
  const project = await installAndUse(t, join(folder, "kvd-client-0.15.0.tgz"));
  assert.ok(existsSync(join(project, "node_modules/kvd-client/dist/index.d.ts")));
});

test("the package builds itself when it is installed from a git address", async (t) => {
  // A repository of its own, so that the files are those of now and not of the last commit.
  const repository = temporaryFolder(t);
  mkdirSync(join(repository, "client"));
  const filter = (path: string) => path !== join(PACKAGE, "node_modules");
  cpSync(PACKAGE, join(repository, "client/node"), { recursive: true, filter });
  const git = ["git", "-c", "user.name=test", "-c", "user.email=test@kvd.invalid"];
  for (const words of [["init"], ["add", "."], ["commit", "--no-gpg-sign", "-m", "The package"]]) {
    await run(repository, [...git, ...words]);
  }
  await run(repository, [...git, "subtree", "split", "--prefix=client/node", "--branch=node"]);
  await installAndUse(t, `git+file://${repository}#node`);
});
