// Folders as drizzle-kit and Prisma write them, and what can go wrong with one on its way to a server.
import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { scratchFolder } from "../../../test/support/scratch-folder.js";
import { migrationsIn as writtenIn } from "./migration-folder.js";

const migrationsIn = (folder: string | URL): string[] => writtenIn(folder).map(({ sql }) => sql);

type Files = Record<string, string | Uint8Array>;

function folderWith(files: Files): string {
  const folder = scratchFolder();
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), content);
  }
  return folder;
}

const journal = (tags: string[], dialect = "sqlite"): Files => ({
  "meta/_journal.json": JSON.stringify({ dialect, entries: tags.map((tag, idx) => ({ idx, tag })) }),
});

test("a journal gives the order, and the folder may be a path or a URL", () => {
  const folder = folderWith({
    ...journal(["b", "a"]),
    "a.sql": "2",
    "b.sql": "1",
    "._a.sql": "",
    "x.js": "",
  });
  const url = pathToFileURL(folder);
  for (const given of [folder, relative(".", folder), url, url.href])
    assert.deepEqual(migrationsIn(given), ["1", "2"]);
});

test("a breakpoint ends a statement", () => {
  const folder = folderWith({ ...journal(["a"]), "a.sql": "SELECT 1\n--> statement-breakpoint\nSELECT 2" });
  assert.deepEqual(migrationsIn(folder), ["SELECT 1\n;\nSELECT 2"]);
});

test("folders of Prisma and of drizzle-kit 1.0 are in the order of their names, whatever the locale", () => {
  const files = { "2_a/migration.sql": "3", "2_B/migration.sql": "2", "0_init/migration.sql": "1" };
  for (const own of [
    { "migration_lock.toml": '# Do not edit\r\nprovider = "sqlite"\r\n' },
    { "0_init/snapshot.json": '{ "dialect": "sqlite" }' },
  ])
    assert.deepEqual(migrationsIn(folderWith({ ...files, ...own })), ["1", "2", "3"]);
});

test("a loose file in Prisma's folder is ignored, as by Prisma", () => {
  for (const lock of [{}, { "migration_lock.toml": 'provider = "sqlite"' }])
    assert.deepEqual(migrationsIn(folderWith({ ...lock, "1/migration.sql": "1", "undo.sql": "2" })), ["1"]);
});

test("line ends and byte-order marks make no difference", () => {
  const sql = "INSERT INTO notes\nVALUES ('é\n');\n";
  const ofWindows = `\ufeff${sql.replaceAll("\n", "\r\n")}`;
  for (const content of [sql, ofWindows, Buffer.from(ofWindows, "utf16le")])
    assert.deepEqual(migrationsIn(folderWith({ "1/migration.sql": content })), [sql]);
});

test("a folder that cannot be used is refused with the reason", () => {
  assert.throws(() => migrationsIn("CREATE TABLE a (b)"), /there is no folder .* or a list of SQL texts/);
  const cases: [Files, RegExp][] = [
    [{}, /has no migrations/],
    [journal([]), /has no migrations/],
    [journal(["a"]), /a\.sql is missing/],
    [{ ...journal(["a"]), "a.sql": "", "b.sql": "" }, /b\.sql is not in meta._journal\.json/],
    [{ "a.sql": "" }, /has a\.sql, but no meta._journal\.json/],
    [{ "a.sql": "", "migration_lock.toml": 'provider = "sqlite"' }, /has no migrations/],
    [{ "a.sql": "", "1/migration.sql": "--> statement-breakpoint" }, /a\.sql .* would never run/],
    [{ "1/snapshot.json": '{ "dialect": "sqlite" }' }, /migration\.sql is missing/],
    [{ "meta/_journal.json": "<<<<<<< HEAD" }, /_journal\.json is not JSON/],
    [{ "meta/_journal.json": '{ "dialect": "sqlite" }' }, /has no list of entries/],
    [journal([], "postgresql"), /are for postgresql/],
    [{ "1/snapshot.json": '{ "dialect": "mysql" }' }, /are for mysql/],
    [{ "migration_lock.toml": 'provider = "postgresql"' }, /are for postgresql/],
    [{ "1/migration.sql": Buffer.from("é", "latin1") }, /save it as UTF-8/],
  ];
  for (const [files, message] of cases)
    assert.throws(() => migrationsIn(folderWith(files)), { name: "TypeError", message });
});
