// The blog's queries and transactions. This is ordinary Drizzle code: nothing in it depends on Synod.
import { desc, eq, sql } from "drizzle-orm";
import type { LibSQLDatabase } from "drizzle-orm/libsql";
import * as schema from "./schema.ts";

const { users, posts, tags } = schema;

type Db = LibSQLDatabase<typeof schema>;
type Draft = { authorId: number; title: string; body: string; tags?: readonly string[] };

export function addUser(db: Db, name: string) {
  return db.insert(users).values({ name }).returning().get();
}

export function addPost(db: Db, { authorId, title, body, tags: names = [] }: Draft) {
  return db.transaction(async (tx) => {
    const post = await tx.insert(posts).values({ authorId, title, body }).returning().get();
    for (const name of names) await tx.insert(tags).values({ postId: post.id, name });
    await tx.run(sql`INSERT INTO search (rowid, title, body) VALUES (${post.id}, ${title}, ${body})`);
    return post;
  });
}

export function latestPosts(db: Db, limit: number) {
  return db.query.posts.findMany({ with: { author: true, tags: true }, orderBy: desc(posts.id), limit });
}

export function searchPosts(db: Db, words: string) {
  // Quoted, so that FTS5 does not parse the input as query syntax.
  const phrase = `"${words.replaceAll('"', '""')}"`;
  return db
    .select({ title: posts.title, author: users.name })
    .from(posts)
    .innerJoin(users, eq(users.id, posts.authorId))
    .where(sql`${posts.id} IN (SELECT rowid FROM search(${phrase}))`);
}
