// The tables of the blog. After a change, run: npx drizzle-kit generate
import { relations } from "drizzle-orm";
import { integer, primaryKey, sqliteTable, text } from "drizzle-orm/sqlite-core";

export const users = sqliteTable("users", {
  id: integer().primaryKey(),
  name: text().unique(),
  role: text().notNull().default("reader"),
});

export const posts = sqliteTable("posts", {
  id: integer().primaryKey({ autoIncrement: true }),
  authorId: integer()
    .notNull()
    .references(() => users.id, { onDelete: "cascade" }),
  title: text().notNull(),
  body: text().notNull(),
  createdAt: integer({ mode: "timestamp_ms" })
    .notNull()
    .$defaultFn(() => new Date()),
});

export const tags = sqliteTable(
  "tags",
  {
    postId: integer()
      .notNull()
      .references(() => posts.id, { onDelete: "cascade" }),
    name: text().notNull(),
  },
  (tag) => [primaryKey({ columns: [tag.postId, tag.name] })],
);

export const ofPosts = relations(posts, ({ one, many }) => ({
  author: one(users, { fields: [posts.authorId], references: [users.id] }),
  tags: many(tags),
}));

export const ofTags = relations(tags, ({ one }) => ({
  post: one(posts, { fields: [tags.postId], references: [posts.id] }),
}));
