// Writes the modules of `synod/database` that have no source: SQLite's binary, and the programs of its threads. All are
// texts in JavaScript, so they get into the CommonJS copy and into users' bundles like any other module.
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { build } from "esbuild";

const BINARY = "node_modules/@sqlite.org/sqlite-wasm/dist/sqlite3.wasm";

/** `source` is the compiled `src`. Returns the files of other packages that have gone into it. */
export async function embedEngine(source) {
  const folder = join(source, "database");
  if (!existsSync(folder)) return [];
  const embed = (path, name, text) =>
    writeFileSync(join(folder, path), `export const ${name} = ${JSON.stringify(text)};\n`);
  embed("engine/binary.js", "SQLITE_BASE64", readFileSync(BINARY, "base64"));
  embed("replica/workers/worker-source.js", "WORKER_SOURCE", await scriptOf(source, "worker"));
  embed("program/replica-source.js", "REPLICA_SOURCE", await scriptOf(source, "replica"));
  return [BINARY];
}

/** It has a name, and its functions keep theirs, so that stack traces can be read. */
async function scriptOf(source, thread) {
  const { outputFiles } = await build({
    absWorkingDir: resolve(source),
    entryPoints: [`database/${thread}/main.js`],
    bundle: true,
    format: "iife",
    platform: "node",
    target: "node24",
    logLevel: "warning",
    footer: { js: `//# sourceURL=synod-${thread}-thread.js` },
    minifyWhitespace: true,
    lineLimit: 200,
    write: false,
  });
  // For one wide character in a comment, V8 would take two bytes for each of the others.
  return outputFiles[0].text.replace(
    /[\u0080-\uffff]/g,
    (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}
