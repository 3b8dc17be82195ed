// The bundle in the installed package: its size, what an import loads, and that it has the same names and classes as
// the modules that it was made from.

import assert from "node:assert/strict";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath, pathToFileURL } from "node:url";
import { ROOT, readText } from "../support/checkout.js";
import { scratchFolder } from "../support/scratch-folder.js";
import { pack, run } from "./packing.js";

const MAX_PACKAGE_BYTES = 25_000_000;
const MAX_LOADED_FILES = 100;

const project = scratchFolder();
const installed = join(project, "node_modules/synod");
const { filename, paths, unpackedSize } = pack(project);
mkdirSync(installed, { recursive: true });
run(project, "tar", "-xzf", filename, "-C", installed, "--strip-components=1");

const { exports } = JSON.parse(readText("package.json")) as { exports: object };
/** Such as `./client`. Drizzle is not installed. */
const ENTRIES = Object.keys(exports).filter((path) => !path.endsWith(".json") && path !== "./drizzle");

const MODULES = join(ROOT, "dist/src");
const FORMS = { "ES modules": join(installed, "dist/program"), CommonJS: join(installed, "dist/cjs") };

const require = createRequire(import.meta.url);

/** The URLs of all that Node.js loads for an import of `name`. */
function loadedBy(name: string): string[] {
  writeFileSync(
    join(project, "hooks.mjs"),
    `import { writeSync } from "node:fs";
    export function load(url, context, next) {
      writeSync(1, url + "\\n");
      return next(url, context);
    }`,
  );
  writeFileSync(
    join(project, "load.mjs"),
    `import { register } from "node:module";
    register("./hooks.mjs", import.meta.url);
    await import("${name}");`,
  );
  return run(project, process.execPath, "load.mjs").trim().split("\n");
}

/** For each exported class or function: its name, and under which entry points and names it is exported. */
function identitiesIn(folder: string): string[] {
  const places = new Map<{ name: string }, string[]>();
  for (const entry of ENTRIES) {
    for (const [key, value] of Object.entries(require(join(folder, entry, "index.js")))) {
      if (typeof value === "function") places.set(value, [...(places.get(value) ?? []), `${entry} ${key}`]);
    }
  }
  return [...places].map(([{ name }, keys]) => `${name}: ${keys.join(", ")}`).sort();
}

/** The functions in the stack traces of a wrong option, and of a function that SQL calls. */
function framesIn(folder: string): string[] {
  const urlOf = (path: string): string => JSON.stringify(pathToFileURL(join(folder, path)));
  writeFileSync(
    join(project, "frames.mjs"),
    `import { createReplica } from ${urlOf("index.js")};
    import { openDatabase } from ${urlOf("database/index.js")};
    Error.stackTraceLimit = 100;
    try {
      createReplica({ id: 1, dataDir: "data" });
    } catch (error) {
      console.log(error.stack);
    }
    const database = openDatabase({ dataDir: ":memory:" });
    await database.ready();
    const connection = database.connectSync();
    connection.function("trace", () => new Error().stack);
    console.log(connection.prepare("SELECT trace()").pluck().get());
    await database.close();`,
  );
  return run(project, process.execPath, "frames.mjs").match(/(?<=^ +at ).*(?= \(.*\bdist\b)/gm) ?? [];
}

test("the package has at most 25 MB", () => {
  assert.ok(unpackedSize <= MAX_PACKAGE_BYTES, `it has ${unpackedSize} bytes`);
});

test("an import loads few files, and no package that only the program needs", () => {
  for (const name of ["synod", "synod/database", "synod/objects"]) {
    const files = loadedBy(name).filter((url) => url.startsWith("file:"));
    assert.ok(files.length <= MAX_LOADED_FILES, `${name} loads ${files.length} files`);
    for (const url of files) assert.match(url, /\/synod\/dist\/program\//);
  }
});

test("synod/paxos loads nothing but the protocol", () => {
  const layers = loadedBy("synod/paxos").flatMap((url) => {
    assert.match(url, /\/synod\/dist\/program\//);
    return readFileSync(fileURLToPath(url), "utf8").match(/(?<=^\/\/ src\/)[^/]+/gm) ?? [];
  });
  assert.deepEqual([...new Set(layers)].sort(), ["base", "paxos"]);
});

for (const [form, folder] of Object.entries(FORMS)) {
  test(`${form}: exports keep their names, and errors their classes across entry points`, () => {
    const identities = identitiesIn(folder);
    assert.ok(identities.some((line) => /^CommandRefused: \. .*\.\/objects /.test(line)));
    assert.deepEqual(identities, identitiesIn(MODULES));
  });
}

test("stack traces have the same functions as without a bundle", () => {
  const frames = framesIn(FORMS["ES modules"]);
  assert.ok(frames.includes("Statement.get"), frames.join("\n"));
  assert.deepEqual(frames, framesIn(MODULES));
});

test("classes that refer to themselves keep their names in the bundle", () => {
  for (const path of paths.filter((name) => /^dist\/program\/.*\.js$/.test(name))) {
    const renamed = readFileSync(join(installed, path), "utf8").match(/^var \w+ = class _\w+/gm);
    assert.equal(renamed, null, `${path}: ${renamed}`);
  }
});
