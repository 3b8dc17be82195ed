// The application with Knex.
import assert from "node:assert/strict";
import { db, migrate } from "./guide.js";

export const DUPLICATE = { code: "SQLITE_CONSTRAINT", errno: 19 };

async function first(knex) {
  await knex.schema.createTable("users", (table) => {
    table.increments();
    table.string("name").unique();
  });
  await knex.schema.createTable("pets", (table) =>
    table.integer("owner").references("users.id").onDelete("CASCADE"),
  );
}
const second = (knex) => knex.schema.alterTable("users", (table) => table.text("name").notNullable().alter());

function sourceOf(steps, config) {
  const getMigration = (up) => ({ up, down() {}, config });
  return {
    migrationSource: { getMigrations: () => steps, getMigrationName: ({ name }) => name, getMigration },
  };
}

export const create = () => migrate(sourceOf([first]));
export const rebuild = () => migrate(sourceOf([first, second], { transaction: false }));
export const tryCarelessly = () =>
  assert.rejects(migrate(sourceOf([first, second])), /would delete or change rows of pets/);
export const isRebuilt = async () => !(await db("users").columnInfo("name")).nullable;
export const rows = (sql) => db.raw(sql);
export const remove = (name) => db("users").where({ name }).delete();
export const add = (name, pause) =>
  db.transaction(async (outer) => {
    const [owner] = await outer("users").insert({ name });
    await pause();
    await outer.transaction((inner) => inner("pets").insert({ owner }));
  });
