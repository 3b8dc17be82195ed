// The entities as they are after the last migration, which app.js generates from them.
import { EntitySchema } from "typeorm";

const id = { type: "integer", primary: true, generated: true };
const user = { type: "many-to-one", target: "users", joinColumn: { name: "owner" }, onDelete: "CASCADE" };
export const entities = [
  new EntitySchema({ name: "users", columns: { id, name: { type: "text", unique: true } } }),
  new EntitySchema({ name: "pets", columns: { id }, relations: { user } }),
];
export const migrations = [];
