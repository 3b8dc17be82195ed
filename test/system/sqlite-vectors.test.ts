// The functions for vectors against those of a real libSQL file, and under Drizzle.
import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { Random } from "../../src/base/random.js";
import { connectForTests } from "../../src/database/engine/connection-for-tests.js";
import { openDatabase, type ReplicatedDatabase } from "../../src/database/index.js";
import { ormPackages } from "../orms/packages.js";
import { scratchFolder } from "../support/scratch-folder.js";
import { SEED } from "../support/seeded.js";

const load = createRequire(join(await ormPackages(), "any.js"));
const Libsql = load("libsql");
const ADVICE = /no approximate index.*ORDER BY vector_distance_cos/;
const ITEMS = `CREATE TABLE items (id INTEGER PRIMARY KEY, embedding F32_BLOB(3));
  INSERT INTO items VALUES (1, vector32('[1,0,0]')), (2, vector32('[0.1,0.2,0.4]'))`;
const INDEX = "CREATE INDEX near ON items (libsql_vector_idx(embedding))";
const TOP = "SELECT id FROM vector_top_k('near', '[1,2,3]', 2)";
const ODD_VALUES = [
  ..."NULL 1 1.5 '' '[]' x'' x'00' x'01' x'000001' x'0000803f01' x'0000803f09' zeroblob(262148)".split(" "),
  "x'0000c07f0000807f000080ff00000080'",
  "'[0,0]'",
  "'[999999.5,123456.5,0.0001,0.00009999999,1e39,1.5e-45]'",
  `'[${"0,".repeat(65_536)}0]'`,
];

function fileWith(sql: string): string {
  const path = join(scratchFolder(), "libsql.db");
  const file = new Libsql(path);
  file.exec(sql);
  file.close();
  return path;
}

function openFrom(t: TestContext, sql: string): ReplicatedDatabase {
  const database = openDatabase({ dataDir: join(scratchFolder(), "data"), restore: fileWith(sql) });
  t.after(() => database.close());
  return database;
}

function outcomeOf(query: () => unknown): unknown {
  try {
    return query();
  } catch (error) {
    const { code, message } = error as { code: string; message: string };
    return { code, message };
  }
}

test(`bytes, results and errors are those of libSQL (seed ${SEED})`, (t) => {
  const random = new Random(SEED);
  const file = new Libsql(fileWith(ITEMS));
  t.after(() => file.close());
  const run = connectForTests();
  const compare = (a: string, b: string): void => {
    const conversions = [`quote(vector(${a}))`, `quote(vector32(${a}))`, `vector_extract(${a})`];
    const distances = [
      `vector_distance_cos(${a}, vector(${b}))`,
      // One argument stays from row to row, and the other must be parsed again.
      `vector_distance_l2(column1, ${b}) FROM (VALUES (${a}), (${b}))`,
    ];
    // On other processors, libSQL's compiler may fuse a product and a sum, which changes the last digits.
    for (const call of process.arch === "x64" ? [...conversions, ...distances] : conversions) {
      const sql = `SELECT ${call}`;
      assert.deepEqual(
        [sql, outcomeOf(() => run(sql))],
        [sql, outcomeOf(() => file.prepare(sql).raw().all())],
      );
    }
  };
  for (const value of ODD_VALUES) compare(value, value);
  compare("'[1]'", "'[1,2]'");
  for (let round = 0; round < 200; round += 1) {
    const length = 1 + random.below(round % 40 === 0 ? 768 : 6);
    const scale = 10 ** (random.below(2) * (random.below(50) - 25));
    const draw = (): string =>
      JSON.stringify(Array.from({ length }, () => (random.below(2e9) / 1e9 - 1) * scale));
    const text = draw();
    compare(`'${text}'`, `'${draw()}'`);
    const at = random.below(text.length);
    const mistyped = `'${text.slice(0, at)}${"[],. e+-x"[random.below(9)]}${text.slice(at + random.below(3))}'`;
    compare(mistyped, mistyped);
  }
});

test("Drizzle's exact search works on a file of libSQL, and the approximate one names it", async (t) => {
  const database = openFrom(t, `${ITEMS}; CREATE INDEX shown ON items (vector_extract(embedding))`);
  await database.ready();
  const client = load("@libsql/client").createClient({ url: "http://synod", fetch: database.fetch });
  await client.execute("CREATE VIEW texts AS SELECT vector_extract(embedding) FROM items");
  const { sql } = load("drizzle-orm");
  const { customType, integer, sqliteTable } = load("drizzle-orm/sqlite-core");
  const vectorOf = (numbers: number[]): unknown => sql`vector32(${JSON.stringify(numbers)})`;
  const floats = customType({
    dataType: () => "F32_BLOB(3)",
    fromDriver: (bytes: ArrayBuffer) => [...new Float32Array(new Uint8Array(bytes).buffer)],
    toDriver: vectorOf,
  });
  const items = sqliteTable("items", { id: integer("id").primaryKey(), embedding: floats("embedding") });
  const db = load("drizzle-orm/libsql").drizzle({ client });
  await db.insert(items).values({ id: 3, embedding: [2, 4, 6] });
  const nearest = (to: number[]): Promise<unknown> =>
    db
      .select()
      .from(items)
      .orderBy(sql`vector_distance_cos(${items.embedding}, ${vectorOf(to)})`)
      .limit(1);
  assert.deepEqual(await nearest([1, 2, 3]), [{ id: 3, embedding: [2, 4, 6] }]);
  assert.deepEqual(await nearest([9, 1, 1]), [{ id: 1, embedding: [1, 0, 0] }]);
  for (const length of [1, 2]) {
    const { rows } = await client.execute("SELECT vector_distance_l2('[0]', ?) FROM items", [`[${length}]`]);
    assert.equal(rows[2][0], length, "a cached statement forgets its last argument");
  }
  for (const statement of [INDEX, TOP]) await assert.rejects(client.execute(statement), ADVICE);
  await assert.rejects(client.execute("SELECT vector(x'000000000000f03f02')"), /only 32-bit floats/);
});

test("a file that needs the approximate index is not imported", async (t) => {
  for (const sql of [INDEX, `CREATE VIEW top AS ${TOP}`])
    await assert.rejects(
      openFrom(t, `${ITEMS}; ${sql}`)
        .on("fault", () => {})
        .ready(),
      ADVICE,
    );
});
