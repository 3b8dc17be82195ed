// The entities as they are after the last migration, which app.js generates from them.
import { EntitySchema } from "@mikro-orm/core";

const id = { type: "number", primary: true };
export const User = new EntitySchema({
  name: "users",
  properties: { id, name: { type: "text", unique: true } },
});
const user = { kind: "m:1", entity: () => User, fieldName: "owner", deleteRule: "cascade" };
export const Pet = new EntitySchema({ name: "pets", properties: { id, user } });
export const entities = [User, Pet];
export const migrations = [];
