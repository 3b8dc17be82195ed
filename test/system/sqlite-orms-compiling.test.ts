// The types of `connectSync` fit where @types/better-sqlite3, and the libraries for that package, expect its own.
import { join } from "node:path";
import { test } from "node:test";
import { addOrmPackages } from "../orms/packages.js";
import { ROOT } from "../support/checkout.js";
import { Example } from "../support/example.js";
import { start } from "../support/process.js";

/** Knex is missing, because it has no types for a driver. */
const PROGRAM = `
import { SqliteSaver } from "@langchain/langgraph-checkpoint-sqlite";
import { betterAuth } from "better-auth";
import type Native from "better-sqlite3";
import { drizzle } from "drizzle-orm/better-sqlite3";
import { drizzle as drizzle1 } from "drizzle-orm-1/better-sqlite3";
import { SqliteDialect } from "kysely";
import { openDatabase } from "synod/database";

const database = openDatabase({ dataDir: "data" });
declare const options: Native.Options;
const db = database.connectSync(options);

db satisfies Native.Database;
database.betterSqlite3 satisfies typeof Native;
new database.betterSqlite3("app.db", { fileMustExist: true, verbose: console.log }) satisfies Native.Database;
db.prepare("") satisfies Native.Statement;
db.prepare("").run() satisfies Native.RunResult;
db.prepare<{ id: number }, string>("") satisfies Native.Statement<{ id: number }, string>;
db.transaction((id: number) => String(id)) satisfies Native.Transaction<(id: number) => string>;
db.aggregate("total", { start: 0, step: (total, next) => total + next });
(error: unknown) => error instanceof database.betterSqlite3.SqliteError && error.code;

drizzle(db).$client.pragma("foreign_keys");
drizzle({ client: db });
drizzle1({ client: db });
new SqliteDialect({ database: db });
betterAuth({ database: db });
new SqliteSaver(db);

// All of that would also compile if a side had lost its types.
type IsTyped<Type> = unknown extends Type ? false : true;
true satisfies IsTyped<typeof db>;
true satisfies IsTyped<SqliteSaver["db"]>;
`;

test("a synchronous connection compiles where libraries expect the Database of better-sqlite3", async (t) => {
  const project = await Example.prepare(t, "types.ts");
  await addOrmPackages(project.folder);
  project.write("types.ts", PROGRAM);
  const tsc = join(ROOT, "node_modules/typescript/bin/tsc");
  const settings = "--strict --exactOptionalPropertyTypes --noEmit --skipLibCheck --module nodenext".split(
    " ",
  );
  await start(process.execPath, [tsc, ...settings, "types.ts"], { cwd: project.folder }).succeeded();
});
