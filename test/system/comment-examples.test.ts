// The examples in the doc comments of the package's exports compile in a user's project.
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { ENTRY_POINTS, surfaceOf } from "../house/declarations.js";
import { addOrmPackages } from "../orms/packages.js";
import { ROOT } from "../support/checkout.js";
import { Example } from "../support/example.js";
import { start } from "../support/process.js";

const MAIN_FUNCTIONS = [
  "openDatabase",
  "connectDatabase",
  "createNode",
  "jsonObject",
  "createReplica",
  "jsonMachine",
  "testCluster",
  "simulate",
  "connect",
];

test("each main function has an example in its doc comment, and all examples compile", async (t) => {
  const exported = ENTRY_POINTS.flatMap(({ types }) => [...surfaceOf(types)]);
  const examples = exported.flatMap(([name, declarations]) =>
    declarations
      .flatMap(({ comment }) => [...comment.matchAll(/^```ts\n(.*?)^```/gms)])
      .map(([, code]) => ({ name, code: code! })),
  );
  for (const main of MAIN_FUNCTIONS)
    assert.ok(
      examples.some(({ name, code }) => name === main && code.includes(`${main}(`)),
      `${main} has no example`,
    );

  const project = await Example.prepare(t, "none");
  await addOrmPackages(project.folder);
  const files = examples.map(({ name, code }, index) => {
    const file = `${name}-${index}.ts`;
    project.write(file, code);
    return file;
  });
  const tsc = join(ROOT, "node_modules/typescript/bin/tsc");
  const settings = ["--strict", "--noEmit", "--skipLibCheck", "--module", "nodenext", "--types", "node"];
  await start(process.execPath, [tsc, ...settings, ...files], { cwd: project.folder }).succeeded();
});
