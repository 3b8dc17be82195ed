// Drizzle's API on the machine, and what is refused at the start.
import assert from "node:assert/strict";
import { randomInt, randomUUID } from "node:crypto";
import { createRequire } from "node:module";
import { test } from "node:test";
import { count, eq, relations, sql, TransactionRollbackError } from "drizzle-orm";
import {
  alias,
  blob,
  customType,
  integer,
  numeric,
  real,
  type SQLiteColumnBuilderBase,
  sqliteTable,
  text,
} from "drizzle-orm/sqlite-core";
import { driver, execute, NOW } from "../sqlite/machines-for-tests.js";
import { simulate, testCluster } from "../testing/index.js";
import { drizzleMachine } from "./drizzle-machine.js";
import type { DrizzleDatabase } from "./session.js";
import { checkDrizzleVersion } from "./supported-version.js";

const users = sqliteTable("users", { id: integer().primaryKey(), name: text().notNull().unique() });
const pets = sqliteTable("pets", {
  id: integer().primaryKey(),
  name: text().notNull().default("Rex"),
  ownerId: integer(),
  shout: text().generatedAlwaysAs(sql`upper(name)`),
});
const schema = {
  users,
  pets,
  ofUsers: relations(users, ({ many }) => ({ pets: many(pets) })),
  ofPets: relations(pets, ({ one }) => ({
    owner: one(users, { fields: [pets.ownerId], references: [users.id] }),
  })),
};
const migrations = [
  `CREATE TABLE users (id INTEGER PRIMARY KEY, name TEXT NOT NULL UNIQUE);
  CREATE TABLE pets (id INTEGER PRIMARY KEY, name TEXT DEFAULT 'Rex', owner_id INTEGER, shout TEXT AS (upper(name)));
  INSERT INTO users VALUES (1, 'Ada'), (2, 'Bob'); INSERT INTO pets VALUES (7, 'Tom', 1)`,
];
const options = { driver, schema, migrations, casing: "snake_case", commands: {}, queries: {} } as const;
const ada = { id: 1, name: "Ada" };
const bob = { id: 2, name: "Bob" };
const tom = { id: 7, name: "Tom", ownerId: 1, shout: "TOM" };

function inCommand<T>(run: (db: DrizzleDatabase<typeof schema>) => T): T {
  return execute(drizzleMachine({ ...options, commands: { run: (db): unknown => run(db) } }), "run") as T;
}

test("joins keep columns of the same name apart", () =>
  inCommand((db) => {
    assert.deepEqual(
      db.select().from(users).leftJoin(pets, eq(pets.ownerId, users.id)).orderBy(users.id).all(),
      [
        { users: ada, pets: tom },
        { users: bob, pets: null },
      ],
    );
    const next = alias(users, "next");
    const pairs = db.select({ one: users.name, next }).from(users);
    assert.deepEqual(pairs.innerJoin(next, eq(next.id, sql`${users.id} + 1`)).get(), {
      one: "Ada",
      next: bob,
    });
  }));

test("relational queries, subqueries, unions and plain SQL", () =>
  inCommand((db) => {
    const owners = db.query.users.findMany({ with: { pets: { with: { owner: true } } }, orderBy: users.id });
    assert.deepEqual(owners.sync(), [
      { ...ada, pets: [{ ...tom, owner: ada }] },
      { ...bob, pets: [] },
    ]);
    assert.equal(db.query.users.findFirst({ where: eq(users.id, 3) }).sync(), undefined);
    const first = db.$with("first").as(db.select().from(users).where(eq(users.id, 1)));
    assert.deepEqual(db.with(first).select().from(first).all(), [ada]);
    const names = db
      .select({ name: users.name })
      .from(users)
      .union(db.select({ name: pets.name }).from(pets));
    assert.deepEqual(names.orderBy(sql`name`).values(), [["Ada"], ["Bob"], ["Tom"]]);
    assert.deepEqual(
      db
        .select({ n: count(), pets: db.$count(pets) })
        .from(users)
        .get(),
      { n: 2, pets: 1 },
    );
    assert.deepEqual(db.all(sql`SELECT * FROM ${users} WHERE id = ${2}`), [bob]);
    assert.deepEqual(db.get(sql`SELECT * FROM ${users} WHERE id = ${2}`), bob);
    assert.throws(() => db.run(sql`INSERT INTO users VALUES (3, 'Ada')`), /^\w+: UNIQUE constraint failed/);
    assert.deepEqual(db.delete(users).where(eq(users.id, 2)).toSQL(), {
      sql: 'delete from "users" where "users"."id" = ?',
      params: [2],
    });
  }));

test("inserts, upserts, updates and deletes", () =>
  inCommand((db) => {
    const added = db.insert(pets).values([{}, { name: "Kit" }]);
    assert.deepEqual(added.returning({ shout: pets.shout }).values(), [["REX"], ["KIT"]]);
    const upsert = db
      .insert(users)
      .values(bob)
      .onConflictDoUpdate({ target: users.id, set: { name: "Bo" } });
    assert.deepEqual(upsert.returning().get(), { id: 2, name: "Bo" });
    assert.equal(db.update(pets).set({ ownerId: null }).run().changes, 3);
    const copied = db.insert(users).select(db.select({ id: pets.id, name: pets.name }).from(pets));
    assert.equal(copied.run().lastInsertRowid, 9);
    assert.deepEqual(db.delete(pets).where(eq(pets.id, 7)).returning().all(), [{ ...tom, ownerId: null }]);
  }));

test("transactions nest, and one that is rolled back undoes only itself", () =>
  inCommand((db) => {
    const names = db.transaction((tx) => {
      tx.insert(users).values({ name: "Cy" }).run();
      const undone = () =>
        tx.transaction((inner) => {
          inner.transaction((innermost) => innermost.delete(users).run());
          inner.rollback();
        });
      assert.throws(undone, TransactionRollbackError);
      return tx.query.users.findMany({ orderBy: users.id }).sync();
    });
    assert.deepEqual(names, [ada, bob, { id: 3, name: "Cy" }]);
  }));

test("asynchronous habits are refused with the remedy", () => {
  const remedy = /end (it|each statement) with \.run\(\)/;
  assert.throws(() => inCommand((db) => db.transaction(async () => assert.fail("it has run"))), remedy);
  assert.throws(() => inCommand((db) => db.select().from(users)), remedy);
  assert.throws(() => inCommand((db) => db.transaction((tx) => tx.delete(users))), remedy);
  assert.throws(() => inCommand((db) => () => db.select().from(users).all())(), remedy);
  assert.throws(() => drizzleMachine({ ...options, queries: { all: async () => 1 } }), remedy);
});

test("every mode of a column reaches the caller as it was given, with its type", async () => {
  const things = sqliteTable("things", {
    seconds: integer({ mode: "timestamp" }).notNull(),
    ms: integer({ mode: "timestamp_ms" }).notNull(),
    flag: integer({ mode: "boolean" }).notNull(),
    json: text({ mode: "json" }).$type<{ a: number[] }>().notNull(),
    packed: blob({ mode: "json" }).$type<string[]>().notNull(),
    bytes: blob({ mode: "buffer" }).notNull(),
    big: blob({ mode: "bigint" }).notNull(),
    long: numeric({ mode: "bigint" }).notNull(),
    ratio: real().notNull(),
  });
  type Thing = typeof things.$inferSelect;
  const machine = () =>
    drizzleMachine({
      driver,
      schema: { things },
      migrations: [
        "CREATE TABLE things (seconds INT, ms INT, flag INT, json, packed, bytes, big, long NUMERIC, ratio)",
      ],
      commands: { add: (db, thing: Thing) => db.insert(things).values(thing).returning().get() },
      queries: { all: (db) => db.query.things.findMany().sync() },
    });
  const thing = {
    seconds: new Date(5000),
    ms: new Date(NOW),
    flag: true,
    json: { a: [1] },
    packed: ["é"],
    bytes: Buffer.from([0, 255]),
    big: 2n ** 80n,
    long: 2n ** 62n + 1n,
    ratio: 0.1,
  };
  const given = [thing, { ...thing, flag: false, bytes: Buffer.alloc(0) }];
  const world = await testCluster({ machine });
  for (const one of given) assert.deepEqual((await world.replica(1).commands.add(one)) satisfies Thing, one);
  assert.deepEqual((await world.replica(2).queries.all()) satisfies Thing[], given);
  await world.settled();
  await world.close();
});

const notes = sqliteTable("notes", {
  id: integer().primaryKey(),
  made: integer({ mode: "timestamp_ms" }).$defaultFn(() => new Date()),
  luck: real().$defaultFn(() => Math.random()),
  changed: integer().$onUpdateFn(() => Date.now()),
  day: text().$onUpdateFn(() => sql`CURRENT_DATE`),
});
/** Shared by all replicas of this process, and so also by those that restart. */
let shared: { get(): unknown } | undefined;
function notebook() {
  let own: { get(given: { id: number }): unknown } | undefined;
  return drizzleMachine({
    driver,
    schema: { notes },
    migrations: [
      "CREATE TABLE notes (id INTEGER PRIMARY KEY, made INTEGER, luck REAL, changed INTEGER, day TEXT)",
    ],
    commands: {
      add(db, id: number) {
        own ??= db
          .insert(notes)
          .values({ id: sql.placeholder("id") })
          .returning()
          .prepare();
        return own.get({ id });
      },
      touch(db) {
        shared ??= db.update(notes).set({ luck: 0 }).where(eq(notes.id, 1)).returning().prepare();
        return shared.get();
      },
    },
    queries: {},
  });
}

test("the functions of a schema get the command's time, and leave the process's clock alone", () => {
  const before = [Date, Math.random];
  const { luck, ...note } = execute(notebook(), { add: 1 }) as typeof notes.$inferSelect;
  assert.deepEqual(note, { id: 1, made: new Date(NOW), changed: NOW, day: "2030-01-02" });
  assert.ok(luck! > 0 && luck! < 1);
  assert.deepEqual([Date, Math.random], before);
});

test("replicas agree on these functions, also in statements that are kept between commands", () =>
  simulate({
    machine: notebook,
    commands: (random) => (random() < 0.3 ? "touch" : { add: Math.floor(random() * 50) }),
    seeds: 2,
  }));

function startWith(column: SQLiteColumnBuilderBase, declared = "a") {
  const all = {
    schema: { t: sqliteTable("t", { a: column }) },
    migrations: [`CREATE TABLE t (${declared})`],
  };
  return () => drizzleMachine({ ...options, ...all });
}

test("a function that has a clock or chance of its own is refused at the start", () => {
  let counter = 0;
  const makers = [
    randomUUID,
    () => crypto.randomUUID(),
    () => randomInt(2),
    Date.now,
    Math.random,
    () => counter++,
  ];
  for (const make of makers)
    assert.throws(startWith(blob().$defaultFn(make)), /\$defaultFn of t\.a would .* the command's argument/);
  assert.throws(startWith(blob().$onUpdate(randomUUID)), /\$onUpdateFn of t\.a would/);
});

test("a schema that is ahead of its migrations is refused at the start", () => {
  assert.throws(startWith(text(), "b"), /the schema's column t\.a: run "drizzle-kit generate"/);
  assert.throws(() => drizzleMachine({ ...options, casing: undefined }), /pets\.ownerId: .* same casing/);
  assert.throws(() => drizzleMachine({ ...options, schema: { notes } }), /the schema's table notes/);
  for (const start of [
    startWith(text().default("new")),
    startWith(text().default("new"), "a DEFAULT 'old'"),
    startWith(integer({ mode: "timestamp" }).default(new Date()), `a DEFAULT '"2030-01-01T00:00:00.000Z"'`),
  ])
    assert.throws(start, /the default that the schema has for t\.a/);
  startWith(integer({ mode: "boolean" }).default(false), "a DEFAULT false")();
  startWith(blob({ mode: "json" }).default([]), "a DEFAULT '[]'")();
});

test("a broken view fails only the statements that use it", () => {
  const machine = drizzleMachine({
    ...options,
    migrations: [...migrations, "CREATE VIEW broken AS SELECT gone FROM users"],
    commands: { read: (db, name: string) => db.all(sql`SELECT * FROM ${sql.identifier(name)}`) },
  });
  assert.deepEqual(execute(machine, { read: "users" }), [ada, bob]);
  assert.throws(() => execute(machine, { read: "broken" }), /no such column: gone/);
});

test("the options of sqliteMachine are passed on", () => {
  const machine = drizzleMachine({
    ...options,
    functions: { twice: (n: number) => 2 * n },
    queries: { four: (db) => db.values(sql`SELECT twice(2)`) },
  });
  assert.deepEqual(machine.query("four"), [[4]]);
});

test("invalid options are named", () => {
  for (const [wrong, message] of [
    [{ schema: undefined }, /schema must have the tables/],
    [{ casing: "snake" }, /casing must be/],
    [{ migrations: "nowhere" }, /there is no folder/],
    [{ migrations: undefined }, /migrations must be/],
    [{ commands: undefined }, /commands must be an object/],
    [{ queries: { all: 1 } }, /all/],
    [{ shema: {} }, /drizzleMachine.*shema/],
  ] as const)
    assert.throws(() => drizzleMachine({ ...options, ...(wrong as object) }), { name: "TypeError", message });
});

const hex = customType<{ data: string; driverData: Buffer }>({
  dataType: () => "blob",
  toDriver: (value) => Buffer.from(value, "hex"),
  fromDriver: (value) => value.toString("hex"),
});

test("every default works with the migration that drizzle-kit generates for it, and gives what Drizzle would", async () => {
  const defaults = {
    list: "[]",
    word: "it's",
    object: { a: [1] },
    seconds: new Date(5000),
    hash: "abcd",
    bytes: Buffer.of(1, 2),
    flag: true,
    ratio: -0.5,
  };
  const things = sqliteTable("things", {
    list: text({ mode: "json" }).default(defaults.list),
    word: text({ mode: "json" }).default(defaults.word),
    object: text({ mode: "json" }).default(defaults.object),
    seconds: integer({ mode: "timestamp" }).default(defaults.seconds),
    hash: hex().default(defaults.hash),
    bytes: blob({ mode: "buffer" }).default(defaults.bytes),
    flag: integer({ mode: "boolean" }).default(defaults.flag),
    ratio: real().default(defaults.ratio),
  });
  // Its declarations need packages that are not installed.
  const kit = createRequire(import.meta.url)("drizzle-kit/api");
  const generated: string[] = await kit.generateSQLiteMigration(
    await kit.generateSQLiteDrizzleJson({}),
    await kit.generateSQLiteDrizzleJson({ things }),
  );
  const machine = drizzleMachine({
    driver,
    schema: { things },
    migrations: generated,
    commands: { add: (db) => db.insert(things).values({}).returning().get() },
    queries: {},
  });
  assert.deepEqual(execute(machine, "add"), defaults);
});

test("another version of Drizzle is refused with the one that is supported", () => {
  checkDrizzleVersion("0.45.9");
  for (const version of ["0.44.7", "1.0.0-rc.6"])
    assert.throws(() => checkDrizzleVersion(version), /supports drizzle-orm 0\.45, but .* is installed/);
});
