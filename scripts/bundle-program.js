// Bundles the program and what package.json exports into `FOLDER/program`, because a few files load faster than several
// hundred. They share their chunks, so each module is there once. What a command or an export does not need stays in
// files that it does not load. A comment above the code of each module says where it comes from.
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { build } from "esbuild";
import { EXPORTS } from "./exports.js";
import { restoreNames } from "./restore-names.js";

const folder = resolve(process.argv[2]);

/** All but the first are started in processes or threads of their own. */
const PROGRAMS = [
  "src/cli/main.js",
  "src/cli/run/keeper.js",
  "src/server/lmdb/check.js",
  "src/server/inspect/store-child.js",
  "src/server/backup/check-thread.js",
  "src/server/etcd/auth/bcrypt-thread.js",
  "src/objects/shards/threads/hub-thread.js",
  "src/objects/shards/threads/host-thread.js",
];

const REQUIRED = /^node:(?:http|tls)$/;

/**
 * An `import` of one of Node's modules evaluates all its exports, even those that Node.js would load on first use: a
 * whole WebSocket client for `node:http`, the root certificates for `node:tls`. `createRequire` would need
 * `import.meta`, which is missing when users bundle the library into CommonJS.
 */
const requiring = {
  name: "requiring",
  setup({ onResolve, onLoad }) {
    onResolve({ filter: REQUIRED }, ({ path }) => ({ path, namespace: "required" }));
    onLoad({ filter: REQUIRED, namespace: "required" }, ({ path }) => ({
      contents: `module.exports = process.getBuiltinModule("${path}");`,
    }));
  },
};

const IMPORTS_OF_BASE = readdirSync(join(folder, "src/base"))
  .filter((name) => name.endsWith(".js") && !/\.test\.|-contract\.|-for-tests\./.test(name))
  .map((name) => `import {} from ${JSON.stringify(join(folder, "src/base", name))};\n`);

/**
 * Modules share a chunk if the same entry points import them. Nearly every module of `base` would get one of its own,
 * which takes longer to load than its few lines. So all entry points import all of them, except `synod/paxos`.
 */
const sharingBase = (entries) => ({
  name: "sharing-base",
  setup({ onLoad }) {
    const paths = entries.filter((path) => path !== "src/paxos/index.js").map((path) => join(folder, path));
    onLoad({ filter: /\.js$/ }, ({ path }) =>
      paths.includes(path) ? { contents: readFileSync(path, "utf8") + IMPORTS_OF_BASE.join("") } : null,
    );
  },
});

/** esbuild adds these for side effects, which no module has. Users' bundlers would warn that they drop them. */
const UNUSED_IMPORT = /^import "\.[^"]*";\n/gm;

const exported = new Map(EXPORTS.map((name) => [`src/${name}.js`, name]));

const bundle = (modules) =>
  build({
    absWorkingDir: folder,
    entryPoints: modules.map((path) => ({ in: path, out: exported.get(path) ?? basename(path, ".js") })),
    outdir: "program",
    bundle: true,
    splitting: true,
    format: "esm",
    platform: "node",
    target: "node24",
    // Packages are either bundled already, or installed beside Synod.
    packages: "external",
    external: ["./src/packages/*"],
    plugins: [requiring, sharingBase(modules)],
    logLevel: "warning",
    metafile: true,
    write: false,
  });

// A running program loads some modules only when it needs them, perhaps after another build. As entry points, they have
// the same name in every build.
const { metafile } = await bundle([...exported.keys(), ...PROGRAMS]);
const { outputFiles } = await bundle(
  Object.values(metafile.outputs).flatMap(({ entryPoint }) => entryPoint ?? []),
);
for (const { path, text } of outputFiles) {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, restoreNames(text.replace(UNUSED_IMPORT, ""), folder));
}
