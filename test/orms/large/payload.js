// One start of Payload: `node payload.js push|generate|migrate 1|2`.
// Version 2 adds or changes a column of a parent table.
// The test adds guide.js and database.js from docs/database/orms.md.
import assert from "node:assert/strict";
import { buildConfig, getPayload, ValidationError } from "payload";
import { database } from "./database.js";
import { adapter, migrating } from "./guide.js";

const [action, version] = process.argv.slice(2);
// Drizzle Kit cannot push this change to a local file either.
const requiresTitle = version === "2" && action !== "push";
const fields = [
  ...(version === "2" && action === "push" ? [{ name: "added", type: "text" }] : []),
  { name: "slug", type: "text", unique: true },
  { name: "title", type: "text", ...(requiresTitle && { required: true, defaultValue: "none" }) },
  { name: "tags", type: "array", fields: [{ name: "tag", type: "text" }] },
];
const prodMigrations = action === "migrate" ? (await import("./migrations/index.js")).migrations : undefined;
const config = buildConfig({
  secret: "a secret for tests",
  telemetry: false,
  typescript: { autoGenerate: false },
  collections: [{ slug: "posts", fields }],
  db: adapter({ push: action === "push", prodMigrations }),
});
const payload = await migrating(() => getPayload({ config }));

if (action === "generate") await payload.db.createMigration({ payload, migrationName: `version${version}` });
else {
  const post = { collection: "posts", data: { slug: version, title: "a title", tags: [{ tag: version }] } };
  await payload.create(post);
  await assert.rejects(
    payload.create({ ...post, data: { slug: version } }),
    (error) => error instanceof ValidationError && error.data.errors[0].path === "slug",
  );
  const { docs } = await payload.find({ collection: "posts", sort: "slug" });
  assert.deepEqual(
    docs.map(({ tags }) => tags[0].tag),
    ["1", "2"].slice(0, Number(version)),
  );
  const { rows } = await payload.db.client.execute("PRAGMA table_info(posts)");
  assert.equal(rows.find(({ name }) => name === "title").notnull, Number(requiresTitle));
}
console.log("finished");
await payload.destroy();
await database.close();
