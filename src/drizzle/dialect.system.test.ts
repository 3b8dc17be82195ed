// A program with a new schema beside old programs, and on the commands that they have logged.
import assert from "node:assert/strict";
import { test } from "node:test";
import { eq, relations, sql } from "drizzle-orm";
import {
  alias,
  integer,
  real,
  type SQLiteColumnBuilderBase,
  sqliteTable,
  text,
} from "drizzle-orm/sqlite-core";
import { SINCE } from "../base/protocol-versions.js";
import { driver, execute } from "../sqlite/machines-for-tests.js";
import { simulate, testCluster } from "../testing/index.js";
import { drizzleMachine } from "./drizzle-machine.js";
import type { DrizzleDatabase } from "./session.js";

const FIRST = `CREATE TABLE posts (id integer PRIMARY KEY, parent integer, state text DEFAULT 'draft', luck real, note text)`;

/** Typed as the first release has it. */
function postsWith(changed: Record<string, SQLiteColumnBuilderBase | undefined> = {}) {
  const columns = {
    id: integer().primaryKey(),
    parent: integer(),
    state: text().default("draft"),
    luck: real().$defaultFn(() => Math.random()),
    note: text(),
  };
  // New columns come first, where they would shift the others.
  const fresh = Object.entries(changed).filter(([key]) => !(key in columns));
  const kept = Object.entries({ ...Object.fromEntries(fresh), ...columns, ...changed }).filter(
    ([, column]) => column,
  );
  return sqliteTable("posts", Object.fromEntries(kept) as typeof columns);
}

type Posts = ReturnType<typeof postsWith>;

/** The same commands for any schema, as when only schema.ts is edited. */
function release(posts: Posts, ...later: string[]) {
  const thread = relations(posts, ({ one, many }) => ({
    above: one(posts, { fields: [posts.parent], references: [posts.id], relationName: "thread" }),
    replies: many(posts, { relationName: "thread" }),
  }));
  const id = sql.placeholder("id");
  const prepare = (db: DrizzleDatabase<{ posts: Posts; thread: typeof thread }>) => ({
    reply: db.insert(posts).values({ parent: id }).returning().prepare(),
    find: db.select().from(posts).where(eq(posts.id, id)).prepare(),
    thread: db.query.posts
      .findFirst({ where: eq(posts.id, id), with: { above: true, replies: { columns: { note: false } } } })
      .prepare(),
  });
  return () => {
    let kept: ReturnType<typeof prepare> | undefined;
    return drizzleMachine({
      driver,
      schema: { posts, thread },
      migrations: [FIRST, ...later],
      commands: {
        kept(db, id: number) {
          kept ??= prepare(db);
          return [kept.reply.get({ id }), kept.find.get({ id }), kept.thread.get({ id })];
        },
        put: (db, row: { id: number; note: string }) =>
          db.insert(posts).values(row).onConflictDoUpdate({ target: posts.id, set: row }).returning().get(),
        edit: (db, id: number) =>
          db.update(posts).set({ note: "edited" }).where(eq(posts.id, id)).returning().all(),
        remove: (db, id: number) => db.delete(posts).where(eq(posts.id, id)).returning().all(),
        join(db, id: number) {
          const one = db.select().from(posts).where(eq(posts.id, id)).as("one");
          const above = alias(posts, "above");
          return db.select().from(one).leftJoin(above, eq(above.id, one.parent)).get();
        },
      },
      queries: { all: (db) => db.query.posts.findMany().sync() },
    });
  };
}

function commands(random: () => number) {
  const id = Math.ceil(random() * 8);
  // As a new program may send it, with a value that older ones do not know.
  const put = { id, note: "put", likes: 5 };
  return [{ kept: id }, { put }, { edit: id }, { remove: id }, { join: id }][Math.floor(random() * 5)]!;
}

const first = release(postsWith());
const upgradeTo = (machine: typeof first) =>
  simulate({ machine: first, commands, upgrade: { machine }, seeds: 2 });
const added = release(
  postsWith({
    likes: integer().notNull().default(0),
    seen: real().$onUpdate(() => Date.now() + Math.random()),
  }),
  "ALTER TABLE posts ADD likes integer NOT NULL DEFAULT 0",
  "ALTER TABLE posts ADD seen real",
);

test("columns can be added in a rolling upgrade", () => upgradeTo(added));

test("a default can be changed or removed", async () => {
  const rebuilt = (clause: string) =>
    `${FIRST.replace("posts", "next").replace("DEFAULT 'draft'", clause)};
    INSERT INTO next SELECT * FROM posts; DROP TABLE posts; ALTER TABLE next RENAME TO posts`;
  await upgradeTo(release(postsWith({ state: text().default("open") }), rebuilt("DEFAULT 'open'")));
  await upgradeTo(release(postsWith({ state: text() }), rebuilt("")));
});

test("a new column appears when its version is in force, also in statements that were prepared before", async () => {
  const world = await testCluster({ machine: first });
  const columnsIn = (rows: unknown[]) => rows.map((row) => "likes" in (row as object));
  for (const id of [1, 2]) await world.upgrade(id, added);
  await world.replica(1).commands.put({ id: 1, note: "" });
  assert.deepEqual(columnsIn([(await world.replica(1).commands.join(1))!.one]), [false]);
  assert.deepEqual(columnsIn(await world.replica(1).commands.edit(1)), [false]);
  assert.deepEqual(columnsIn(await world.replica(1).commands.kept(1)), [false, false, false]);
  assert.deepEqual(columnsIn(await world.replica(1).queries.all()), [false, false]);
  await world.upgrade(3, added);
  await world.settled();
  assert.deepEqual(columnsIn(await world.replica(1).queries.all()), [true, true]);
  assert.deepEqual(columnsIn(await world.replica(1).commands.kept(1)), [true, true, true]);
  await world.close();
});

/** One run, because a search would spend its time shortening the failure. */
function putBeside(machine: typeof first) {
  const steps = [{ upgrade: 1 }, { after: 1, propose: { put: { id: 1, note: "" } }, on: 2 }];
  return simulate({ machine: first, upgrade: { machine }, seed: 1, steps });
}

test("a simulation finds a changed function, which the tables do not show", () => {
  const machine = release(postsWith({ luck: real().$defaultFn(() => 1) }), "SELECT 1");
  return assert.rejects(putBeside(machine), /their programs have different versions/);
});

const RENAME = "ALTER TABLE posts RENAME note TO remark";
const renamed = postsWith({ note: text("remark") });

test("a column that is renamed, dropped or retyped stops the new program, with the way out", async () => {
  for (const machine of [
    release(renamed, RENAME),
    release(postsWith({ note: undefined }), "ALTER TABLE posts DROP note"),
    release(
      postsWith({ note: integer() }),
      "ALTER TABLE posts DROP note; ALTER TABLE posts ADD note integer",
    ),
  ])
    await assert.rejects(putBeside(machine), /whose column note .* keep the table's earlier definition/);
});

/** A release with one command. */
function noting(
  posts: Posts,
  later: string[],
  note: (db: DrizzleDatabase<{ posts: Posts }>, version: number) => unknown,
) {
  return () =>
    drizzleMachine({
      driver,
      schema: { posts },
      migrations: [FIRST, ...later],
      commands: { note: (db, _: undefined, { version }) => note(db, version) },
      queries: {},
    });
}

const before = postsWith();
const noteIn = (db: DrizzleDatabase<{ posts: Posts }>, table: Posts) =>
  db.insert(table).values({ note: "hello" }).returning().get();
const firstNoting = noting(before, [], (db) => noteIn(db, before));
const upgradeNoting = (machine: ReturnType<typeof noting>) =>
  simulate({
    machine: firstNoting,
    commands: () => "note",
    upgrade: { machine },
    seeds: 2,
  });

test("with its earlier definition, a column can be renamed", () =>
  upgradeNoting(noting(renamed, [RENAME], (db, version) => noteIn(db, version < 2 ? before : renamed))));

test("a command that names what does not exist yet stops the replica, even if it catches the error", async () => {
  const later = ["CREATE TABLE log (line text); ALTER TABLE posts ADD likes integer"];
  for (const [name, statement] of [
    ["log", "INSERT INTO log VALUES ('noted')"],
    ["likes", 'SELECT "likes" FROM posts'],
    ["likes", "INSERT INTO posts (likes) VALUES (1)"],
  ] as const) {
    const machine = noting(before, later, (db) => assert.throws(() => db.run(statement)));
    const steps = [{ upgrade: 1 }, { after: 1, propose: "note" as const, on: 2 }];
    await assert.rejects(
      simulate({ machine: firstNoting, upgrade: { machine }, seed: 1, steps }),
      new RegExp(`uses ${name}, which a later migration makes`),
    );
  }
});

test("a name that no migration makes is only refused", () =>
  upgradeNoting(
    noting(before, ["SELECT 1"], (db) => {
      assert.throws(() => db.run("SELECT nothing_like_it FROM posts"), /no such column/);
      return noteIn(db, before);
    }),
  ));

test("a migration that was generated again after it had run stops the replica", async () => {
  const posts = postsWith({ likes: integer() });
  const world = await testCluster({ machine: firstNoting, replicas: 1 });
  await world.replica(1).commands.note();
  const again = async () => {
    await world.upgrade(1, () =>
      drizzleMachine({
        driver,
        schema: { posts },
        migrations: [FIRST.replace("note text", "note text, likes integer")],
        commands: { note: (db) => noteIn(db, posts) },
        queries: {},
      }),
    );
    await world.replica(1).commands.note();
  };
  await assert.rejects(again, /a migration was changed after it had run/);
  await world.close();
});

test("a command that needs the new tables waits for them, on a replica that is ready before the others", async () => {
  const next = noting(
    before,
    ["CREATE TABLE log (line text)"],
    (db) => db.run("INSERT INTO log VALUES ('')").changes,
  );
  const world = await testCluster({ machine: firstNoting });
  await world.upgrade(1, next);
  await world.replica(1).ready();
  await assert.rejects(world.replica(1).commands.note(), { code: "UNAVAILABLE", message: /uses log/ });
  const early = world.replica(1).commands.note();
  for (const id of [2, 3]) await world.upgrade(id, next);
  assert.equal(await early, 1);
  await world.settled();
  await world.close();
});

test("a changed default that drizzle-kit cannot write into the table stops the new program", () => {
  const rebuilt = `${FIRST.replace("posts", "next").replace("draft", "open")};
    INSERT INTO next SELECT * FROM posts; DROP TABLE posts; ALTER TABLE next RENAME TO posts`;
  const machine = release(postsWith({ state: text({ mode: "json" }).default("open") }), rebuilt);
  return assert.rejects(
    putBeside(machine),
    /uses the default of posts\.state, which a later migration changes/,
  );
});

test("a default that is written like a name is text, once no replica refuses it", () => {
  const users = sqliteTable("users", { role: text().default("it's"), a: text(), b: text(), c: integer() });
  const machine = drizzleMachine({
    driver,
    schema: { users },
    migrations: [
      `CREATE TABLE users (role text DEFAULT "it's", a text DEFAULT bare, b text DEFAULT [x y], c integer DEFAULT true)`,
    ],
    commands: { join: (db) => db.insert(users).values({}).returning().get() },
    queries: {},
  });
  machine.durable.useProtocol!(SINCE.namesAsDefaults - 1);
  assert.throws(() => execute(machine, "join"), /no such column/);
  machine.durable.useProtocol!(SINCE.namesAsDefaults);
  assert.deepEqual(execute(machine, "join"), { role: "it's", a: "bare", b: "x y", c: 1 });
});
