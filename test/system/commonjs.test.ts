// Every export works in a bundle of CommonJS, and from its own CommonJS files. Copies recognize each other's errors.
import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { join } from "node:path";
import { test } from "node:test";
import { build } from "esbuild";
import { ROOT, readText } from "../support/checkout.js";
import { scratchFolder } from "../support/scratch-folder.js";

type Exports = Record<string, unknown>;
type ErrorClass = new () => Error;

const require = createRequire(import.meta.url);
const { exports } = JSON.parse(readText("package.json")) as { exports: Record<string, { require?: object }> };
const paths = Object.keys(exports).filter((path) => !path.endsWith(".json"));
const nameOf = (path: string): string => path.replace(".", "synod");

async function bundled(name: string): Promise<Exports> {
  const outfile = join(scratchFolder(), "bundle.cjs");
  const stdin = { contents: `export * from "${name}";`, resolveDir: join(ROOT, "dist") };
  const options = { bundle: true, minify: true, platform: "node", tsconfigRaw: {} } as const;
  assert.deepEqual((await build({ ...options, stdin, outfile })).warnings, []);
  return require(outfile);
}

function errorsOf(copy: Exports): Map<string, ErrorClass> {
  const all = Object.entries(copy) as [string, ErrorClass][];
  return new Map(all.filter(([, value]) => value.prototype instanceof Error));
}

const instanceOf = (type: ErrorClass): unknown => Object.create(type.prototype);

for (const path of paths) {
  const name = nameOf(path);
  test(`${name} is the same in a bundle and in CommonJS, with errors that belong to the same classes`, async () => {
    const file = `${path.slice(1)}/index`;
    assert.deepEqual(exports[path]!.require, {
      types: `./dist/cjs${file}.d.ts`,
      "module-sync": `./dist/program${file}.js`,
      default: `./dist/cjs${file}.js`,
    });
    const own: Exports = await import(name);
    for (const copy of [await bundled(name), require(join(ROOT, `dist/cjs${file}.js`)) as Exports]) {
      assert.deepEqual(Object.keys(copy).sort(), Object.keys(own));
      for (const [thrown, other] of errorsOf(copy)) {
        for (const [caught, type] of errorsOf(own)) {
          const expected = Object.prototype.isPrototypeOf.call(
            type.prototype,
            instanceOf(own[thrown] as ErrorClass) as object,
          );
          assert.equal(instanceOf(other) instanceof type, expected, `${thrown} instanceof ${caught}`);
        }
      }
    }
  });
}

test("errors are not mistaken for those of the same name, or for those of a program's subclass", async () => {
  const [library, client] = await Promise.all([
    import("../../src/index.js"),
    import("../../src/client/index.js"),
  ]);
  class Mine extends library.StateCorrupt {}
  assert.ok(!(new client.Closed() instanceof library.Closed));
  assert.ok(!(new library.StateCorrupt() instanceof Mine));
  assert.ok(new Mine() instanceof Mine && new Mine() instanceof library.StateCorrupt);
  for (const value of [null, undefined, "Closed", {}] as unknown[])
    assert.ok(!(value instanceof library.Closed));
});
