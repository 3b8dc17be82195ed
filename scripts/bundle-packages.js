// Bundles the packages that the server uses into `FOLDER/src/packages`, so that users of Synod need not install them.
// These are the packages that `src` imports and package.json lists under devDependencies. A package that must be
// installed (such as ffi-rs) is not a devDependency, and its import is left alone, as is that of a peer dependency.
// The bundles keep the names of the packages' functions, and LICENSES.txt has their licences.
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { basename, dirname, join, relative, sep } from "node:path";
import { build } from "esbuild";
import { embedEngine } from "./embed-engine.js";
import { embedStatusPage } from "./embed-status-page.js";
import { licencesOf } from "./licences.js";

const folder = process.argv[2];
const source = join(folder, "src");
const target = join(source, "packages");
const entries = join(folder, "entries");
const { devDependencies, peerDependencies = {} } = JSON.parse(readFileSync("package.json", "utf8"));

/**
 * Packages in the older module format (CommonJS) call `require` for the modules of Node.js. Those of the library must
 * do without: users bundle it into that format, which has no `import.meta`.
 */
const REQUIRE = 'const require = process.getBuiltinModule("node:module").createRequire(import.meta.url);';

/** lmdb finds its native part, `@lmdb/lmdb-SYSTEM-CPU`, by the name in the package.json beside its code. */
const MANIFEST = { name: "lmdb", type: "module", sideEffects: false };

/** lmdb's cache, which the store does not use, and whose package has no text of its licence to pass on. */
const withoutCache = {
  name: "without-cache",
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /^weak-lru-cache$/ }, ({ path }) => ({ path, namespace: "unused" }));
    onLoad({ filter: /./, namespace: "unused" }, () => ({ contents: "export const WeakLRUCache = null;" }));
  },
};

const packageOf = (specifier) => /^(?:@[^/]+\/)?[^/]+/.exec(specifier)[0];
const isBundled = (specifier) =>
  Object.hasOwn(devDependencies, packageOf(specifier)) &&
  !Object.hasOwn(peerDependencies, packageOf(specifier));
const bundleOf = (specifier) => `${specifier.replace(/^@|\.js$/g, "").replaceAll("/", "-")}.js`;

/** For example, `a, { b as c }` imports the names `default` and `b`. */
function namesIn(clause) {
  const [, standard, list = ""] = /^(\w+)?,? ?(?:\{ (.*?),? \})?$/.exec(clause) ?? [];
  const names = list.split(", ").map((name) => name.split(" as ")[0]);
  return [standard && "default", ...names].filter(Boolean);
}

/** The names that are imported from each package. */
const wanted = new Map();
/** The packages that are not only for the program `synod`. */
const ofLibrary = new Set();

/** Redirects the imports of the compiled files to the bundles. */
function redirectImports() {
  for (const name of readdirSync(source, { recursive: true })) {
    if (!name.endsWith(".js") || /\.test\.|-contract\.|-for-tests\./.test(name)) continue;
    const path = join(source, name);
    const text = readFileSync(path, "utf8");
    const redirected = text.replace(/^import (.*) from "([^."][^"]*)";$/gm, (line, clause, specifier) => {
      if (!isBundled(specifier)) return line;
      const names = namesIn(clause);
      if (names.length === 0) throw new Error(`${path}: import names of ${specifier}, not ${clause}`);
      wanted.set(specifier, new Set([...(wanted.get(specifier) ?? []), ...names]));
      if (!/^(?:cli|server)\b/.test(name)) ofLibrary.add(specifier);
      const bundle = relative(dirname(path), join(target, bundleOf(specifier))).replaceAll(sep, "/");
      return `import ${clause} from "${bundle.startsWith(".") ? bundle : `./${bundle}`}";`;
    });
    if (redirected !== text) writeFileSync(path, redirected);
  }
}

/** Returns the files that went into the bundles. */
async function bundleAll(specifiers, banner) {
  const { metafile } = await build({
    entryPoints: specifiers.map((specifier) => join(entries, bundleOf(specifier))),
    outdir: target,
    chunkNames: "shared-[hash]",
    bundle: true,
    splitting: true,
    format: "esm",
    platform: "node",
    target: "node24",
    banner: { js: banner },
    // Optional for lmdb, and only for values in MessagePack.
    external: ["msgpackr-extract"],
    plugins: [withoutCache],
    metafile: true,
    logLevel: "warning",
  });
  dropUnusedHelpers(metafile.outputs);
  return Object.keys(metafile.inputs);
}

/** esbuild imports the chunk of its helpers into bundles that use none of them. A user's bundler would warn of that. */
function dropUnusedHelpers(outputs) {
  const helpers = Object.keys(outputs).filter((path) => Object.keys(outputs[path].inputs).length === 0);
  const unused = new Set(helpers.map((path) => `import "./${basename(path)}";`));
  for (const path of Object.keys(outputs)) {
    const lines = readFileSync(path, "utf8").split("\n");
    writeFileSync(path, lines.filter((line) => !unused.has(line)).join("\n"));
  }
}

if (existsSync(source)) redirectImports();
await embedStatusPage(source);
if (wanted.size > 0) {
  mkdirSync(entries);
  for (const [specifier, names] of wanted) {
    writeFileSync(
      join(entries, bundleOf(specifier)),
      `export { ${[...names].join(", ")} } from "${specifier}";\n`,
    );
  }
  const ofProgram = [...wanted.keys()].filter((specifier) => !ofLibrary.has(specifier));
  const inputs = await Promise.all([bundleAll([...ofLibrary], ""), bundleAll(ofProgram, REQUIRE)]);
  rmSync(entries, { recursive: true });
  writeFileSync(join(target, "package.json"), JSON.stringify(MANIFEST));
  // The replica's thread imports some of these bundles.
  inputs.push(await embedEngine(source));
  const opening = "The files beside this one contain other packages, under these licences.";
  writeFileSync(join(target, "LICENSES.txt"), licencesOf(inputs.flat(), opening));
}
