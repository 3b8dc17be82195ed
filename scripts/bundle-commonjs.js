// Converts the library's bundles into CommonJS, in `FOLDER/cjs`, for tools that cannot `require` an ES module, such as
// Jest. Node.js itself never loads it. Every chunk stays a file of its own, so that all exports share it. Both forms
// get the declarations that the exports need.
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { transformSync } from "esbuild";
import { EXPORTS } from "./exports.js";

const folder = process.argv[2];
const IMPORT = /(?:^(?:import |export |\} )(?:.* )?from |\bimport\()"(\.[^"]*)\.js"/gm;

/** Calls `copy` for the exports and all that they import. It returns the text in which to look for imports. */
function copyAll(copy) {
  const wanted = new Set(EXPORTS.map((name) => join(name)));
  for (const name of wanted) {
    for (const [, imported] of copy(name).matchAll(IMPORT)) wanted.add(join(dirname(name), imported));
  }
}

function write(path, text) {
  mkdirSync(dirname(join(folder, path)), { recursive: true });
  writeFileSync(join(folder, path), text);
}

copyAll((name) => {
  const home = name.startsWith("packages") ? "src" : "program";
  const text = readFileSync(join(folder, home, `${name}.js`), "utf8").replaceAll(
    "../src/packages/",
    "./packages/",
  );
  const { code } = transformSync(text, {
    sourcefile: `${home}/${name}.js`,
    format: "cjs",
    platform: "node",
    target: "node24",
    supported: { "dynamic-import": false },
    // It would crash programs that are bundled as CommonJS, too.
    logOverride: { "empty-import-meta": "error" },
    logLevel: "warning",
  });
  write(`cjs/${name}.js`, code);
  return text;
});

copyAll((name) => {
  const text = readFileSync(join(folder, "src", `${name}.d.ts`), "utf8");
  for (const form of ["program", "cjs"]) write(`${form}/${name}.d.ts`, text);
  return text;
});

write("cjs/package.json", '{ "type": "commonjs", "sideEffects": false }\n');
