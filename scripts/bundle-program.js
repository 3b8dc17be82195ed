// Bundles the program into `FOLDER/program`, because it starts faster from a few files than from several hundred. What
// a command does not need stays in files that it does not load. Functions keep their names, and a comment above the
// code of each module says where it comes from.
import { resolve } from "node:path";
import { build } from "esbuild";

/** The program starts all but the first in processes or threads of their own. */
const PROGRAMS = [
  "src/cli/main.js",
  "src/server/lmdb/check.js",
  "src/server/inspect/store-child.js",
  "src/server/backup/check-thread.js",
  "src/server/etcd/auth/bcrypt-thread.js",
];

/** Node's own modules. */
const REQUIRED = /^node:/;

/**
 * Loads these with `require`. An `import` of one of Node's modules evaluates all its exports, even those that Node.js
 * would load on first use: a whole WebSocket client for `node:http`, the root certificates for `node:tls`.
 */
const requiring = {
  name: "requiring",
  setup({ onResolve, onLoad }) {
    onResolve({ filter: REQUIRED }, ({ path, kind }) =>
      kind === "import-statement" ? { path, namespace: "required" } : { path, external: true },
    );
    onLoad({ filter: REQUIRED, namespace: "required" }, ({ path }) => ({
      contents: `module.exports = require("${path}");`,
    }));
  },
};

const bundle = (entryPoints, write) =>
  build({
    absWorkingDir: resolve(process.argv[2]),
    entryPoints,
    entryNames: "[name]",
    outdir: "program",
    bundle: true,
    splitting: true,
    format: "esm",
    platform: "node",
    target: "node20.19",
    // Packages are bundled already.
    external: ["@node-rs/crc32", "ffi-rs", "./src/packages/*"],
    banner: { js: 'const require = process.getBuiltinModule("node:module").createRequire(import.meta.url);' },
    plugins: [requiring],
    logLevel: "warning",
    metafile: true,
    write,
  });

// A running program loads some modules only when it needs them, perhaps after another build. As entry points, they have
// the same name in every build.
const { metafile } = await bundle(PROGRAMS, false);
const entryPoints = Object.values(metafile.outputs).flatMap(({ entryPoint }) => entryPoint ?? []);
await bundle(entryPoints, true);
