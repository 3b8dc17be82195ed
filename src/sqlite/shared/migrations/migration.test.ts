// What makes two migrations the same, and the SQL of other migrators that runs here.
import assert from "node:assert/strict";
import { test } from "node:test";
import { sumOf } from "../../../sql/migrations/migration.js";
import { anySql, column, execute, ORDERS, prismaFolder } from "../../machines-for-tests.js";

test("layout, comments and line ends do not make a migration another one, but everything else does", () => {
  const sql = "INSERT INTO notes\nVALUES ('a\nb', 1 - 2);\nDELETE FROM tags";
  for (const same of [
    `\ufeff${sql.replaceAll("\n", "\r\n")}`,
    `-- why\n${sql.replace(";", "; /* ; */ ;")};`,
    `BEGIN; ${sql.replace("1 - 2", "1-2")}; COMMIT;`,
  ])
    assert.equal(sumOf(same), sumOf(sql), same);
  for (const other of [sql.replace("a\nb", "a b"), sql.replace("-", "+"), sql.replace(";\n", "; -- ")])
    assert.notEqual(sumOf(other), sumOf(sql), other);
});

test("a migration may have its own transaction, and tune the file", () => {
  const machine = anySql([
    `PRAGMA journal_mode = WAL; BEGIN IMMEDIATE TRANSACTION; ${ORDERS}; END TRANSACTION; VACUUM`,
    "COMMIT; PRAGMA foreign_keys = OFF; BEGIN; INSERT INTO orders (item) VALUES ('BEGIN; tea'); PRAGMA optimize",
  ]);
  assert.deepEqual(column(machine.query({ all: "SELECT item FROM orders" })), ["BEGIN; tea"]);
  assert.throws(() => anySql([`${ORDERS}; VACUUM INTO 'copy.db'`]), /VACUUM cannot be used/);
});

const QUOTED = {
  "1_tables": `
    CREATE TABLE "Setting" ("name" TEXT, "kind" TEXT CHECK ("kind" IN ("look", "name", "it's ""so""")));
    CREATE TABLE "Log" ("line" TEXT);
    CREATE INDEX "looks" ON "Setting" ("name") WHERE "kind" = "look";
    CREATE VIEW "Themes" AS SELECT "name", "fixed" AS "note" FROM "Setting" WHERE "name" = "theme";
    CREATE TRIGGER "logs" AFTER DELETE ON "Setting" BEGIN INSERT INTO "Log" VALUES ("gone " || old."name"); END;`,
  "2_rows": `
    INSERT INTO "Setting" ("name", "kind") VALUES ("theme", NULL), ("line", "it's ""so""");
    UPDATE "Setting" SET "kind" = "look" WHERE "name" = "theme";
    INSERT INTO "Log" SELECT "name" FROM "Setting" WHERE "name" = "line" AND NOT EXISTS (SELECT "line" FROM "Log");`,
};

test("in Prisma's migrations, a word in double quotes is text wherever no column has that name", () => {
  const machine = anySql(prismaFolder(QUOTED));
  assert.deepEqual(machine.query({ all: "SELECT * FROM Themes" }), [{ name: "theme", note: "fixed" }]);
  assert.deepEqual(column(machine.query({ all: "SELECT kind FROM Setting" })), ["look", 'it\'s "so"']);
  execute(machine, { exec: "DELETE FROM Setting WHERE name = 'theme'" });
  assert.deepEqual(column(machine.query({ all: "SELECT * FROM Log" })), ["line", "gone theme"]);
});

test("elsewhere it is a mistake, as in better-sqlite3: drizzle-kit can select a column that does not exist yet", () => {
  assert.throws(() => anySql(Object.values(QUOTED)), /no such column: "look"/);
  const machine = anySql(prismaFolder(QUOTED));
  assert.throws(() => machine.query({ all: 'SELECT "nam" FROM Setting' }), /no such column: "nam"/);
});
