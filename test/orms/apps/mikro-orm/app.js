// The application with MikroORM.
import { UniqueConstraintViolationException } from "@mikro-orm/core";
import { Migration } from "@mikro-orm/migrations";
import { database } from "./database.js";
import { migrate, orm } from "./guide.js";
import { Pet, User } from "./model.js";

export const DUPLICATE = UniqueConstraintViolationException;

const differences = () => orm.schema.getUpdateSchemaSQL({ wrap: false });

async function generateAndRun(name, edit) {
  const script = edit(await database.exclusively(differences));
  class Generated extends Migration {
    up() {
      for (const sql of script.split("\n")) this.addSql(sql);
    }
  }
  orm.config.get("migrations").migrationsList.push({ name, class: Generated });
  await migrate();
}

export const create = () => generateAndRun("first", (sql) => sql.replace("text not null", "text null"));
export const rebuild = () => generateAndRun("second", (sql) => sql);
export const isRebuilt = async () => (await differences()) === "";
export const rows = (sql) => orm.em.execute(sql);
export const remove = (name) => orm.em.fork().nativeDelete(User, { name });
export const add = (name, pause) =>
  orm.em.fork().transactional(async (outer) => {
    const user = outer.create(User, { name });
    await outer.flush();
    await pause();
    await outer.transactional((inner) => void inner.create(Pet, { user }));
  });
