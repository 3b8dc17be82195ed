// Follows docs/library/production.md in one shell, with each of its three applications.
import assert from "node:assert/strict";
import { mkdirSync, readdirSync, symlinkSync } from "node:fs";
import { dirname, join } from "node:path";
import { describe, test } from "node:test";
import { parse } from "yaml";
import { ormPackages } from "../orms/packages.js";
import { PROGRAM, ROOT, readText } from "../support/checkout.js";
import { blocksOf, programsOf } from "../support/document-examples.js";
import { Example } from "../support/example.js";
import { start } from "../support/process.js";
import { followPage } from "../support/shell-page.js";

const DOCUMENT = "docs/library/production.md";
const [database, objects, machine] = blocksOf(DOCUMENT, "ts").filter((block) =>
  block.startsWith("// app.ts\n"),
);
const APPS = {
  "a database": database!,
  // One shard is a replica like the other two.
  "objects in shards": objects!.replace(
    "objects: { counter }",
    "$&, shards: 2, ...(options.backups && { backups: { ...options.backups, logEveryMs: undefined } })",
  ),
  "a state machine": machine!,
};

describe("Going to production can be followed to the end", () => {
  assert.notEqual(APPS["objects in shards"], objects);
  for (const [product, app] of Object.entries(APPS)) {
    test(`with ${product}`, { timeout: 400_000 }, async (t) => {
      const project = await Example.prepare(t, "service.ts");
      for (const name of ["pino", "@types"])
        symlinkSync(join(ROOT, "node_modules", name), join(project.folder, "node_modules", name));
      symlinkSync(join(await ormPackages(), "@libsql"), join(project.folder, "node_modules/@libsql"));
      mkdirSync(join(project.folder, "node_modules/.bin"));
      symlinkSync(PROGRAM, join(project.folder, "node_modules/.bin/synod"));
      const programs = programsOf(DOCUMENT)
        .set("app.ts", app)
        .set("counter.ts", programsOf("docs/state-machines/quick-start.md").get("counter.ts")!);
      for (const [name, text] of programs) project.write(name, text);
      const settings =
        "--strict --noEmit --skipLibCheck --module nodenext --allowImportingTsExtensions --types node";
      const tsc = [join(ROOT, "node_modules/typescript/bin/tsc"), ...settings.split(" "), ...programs.keys()];
      await start(process.execPath, tsc, { cwd: project.folder }).succeeded();

      const commands = blocksOf(DOCUMENT, "sh")
        .join("")
        .replace("npm install pino\n", "")
        // A digit alone would also be found in other output.
        .replaceAll(/ +# (\d)$/gm, " | sed 's/.*/<&>/' # <$1>")
        .replaceAll(/\b70([012])\$1/g, (_, row) => `$((70${row}0 + $1))`);
      const env = { PATH: `${dirname(process.execPath)}:${process.env.PATH}`, NODE_TEST_CONTEXT: undefined };
      await followPage(t, project.onFreePorts(commands), { env, cwd: project.folder });
    });
  }
});

test("the metrics, alarms and codes that it names are those of the code", () => {
  const sources = readdirSync(join(ROOT, "src"), { recursive: true, encoding: "utf8" })
    .filter((name) => /^(?:library|objects|database)\/.*(?<!\.test)\.ts$/.test(name))
    .map((name) => readText(`src/${name}`))
    .join("\n")
    .replaceAll(/\$\{quorumName\(.*?\)\}/g, "majority");
  const page = readText(DOCUMENT);
  assert.equal(parse(blocksOf(DOCUMENT, "yaml")[0]!).groups[0].rules.length, 4);
  for (const metric of page.match(/\bsynod_\w+/g)!) assert.ok(sources.includes(`"${metric}"`), metric);

  const alarms = page.split("\n## Alarms\n")[1]!;
  const firstCells = [...alarms.matchAll(/^\| (.*?) \|/gm)].map(([, cell]) => cell!).join();
  for (const [, words] of firstCells.matchAll(/`([^`]+)`/g)) assert.ok(sources.includes(words!), words);
  const codes = [...readText("src/library/faults/fault-code.ts").matchAll(/\| "([A-Z_]+)"/g)];
  assert.ok(codes.length >= 12);
  for (const [, code] of codes) assert.ok(alarms.includes(`\`${code}\``), `no row for ${code}`);
});
