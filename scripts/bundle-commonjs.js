// Converts what package.json exports into CommonJS, in `FOLDER/cjs`, for tools that cannot `require` an ES module, such
// as Jest. Node.js itself never loads it. Every module stays a file of its own, so that all exports share it.
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { build } from "esbuild";

const folder = process.argv[2];
const source = join(folder, "src");
const target = join(folder, "cjs");
const entries = Object.values(JSON.parse(readFileSync("package.json", "utf8")).exports)
  .flatMap((entry) => entry.default ?? [])
  .map((path) => join(folder, relative("dist", path)))
  .filter(existsSync);

const options = {
  outbase: source,
  outdir: target,
  format: "cjs",
  platform: "node",
  target: "node20.19",
  supported: { "dynamic-import": false },
  // It would crash programs that are bundled as CommonJS, too.
  logOverride: { "empty-import-meta": "error" },
  logLevel: "warning",
};

/** Copies the declarations of these modules and of all that they import. */
function copyDeclarations(modules) {
  const wanted = new Set(modules);
  for (const module of wanted) {
    const path = module.replace(/\.js$/, ".d.ts");
    const text = readFileSync(path, "utf8");
    const copy = join(target, relative(source, path));
    mkdirSync(dirname(copy), { recursive: true });
    writeFileSync(copy, text);
    for (const [, name] of text.matchAll(/(?:^(?:import|export) .* from |import\()"(\.[^"]*)"/gm)) {
      wanted.add(join(dirname(module), name));
    }
  }
}

if (entries.length > 0) {
  const { metafile } = await build({
    ...options,
    entryPoints: entries,
    bundle: true,
    packages: "external",
    metafile: true,
    write: false,
  });
  await build({ ...options, entryPoints: Object.keys(metafile.inputs) });
  copyDeclarations(entries);
  writeFileSync(join(target, "package.json"), '{ "type": "commonjs", "sideEffects": false }\n');
}
