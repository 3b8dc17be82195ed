// The tables. After a change, `npx drizzle-kit generate` writes the migration.
import { integer, sqliteTable, text } from "drizzle-orm/sqlite-core";

export const orders = sqliteTable("orders", {
  number: integer().primaryKey(),
  /** From the browser, so that it can send an order again without placing it twice. */
  key: text().notNull().unique(),
  item: text().notNull(),
  takenBy: integer().notNull(),
});
