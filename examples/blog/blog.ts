// The blog as a state machine: every replica runs every command, as a transaction.
import { desc, eq, sql } from "drizzle-orm";
import { drizzleMachine } from "synod/drizzle";
import * as schema from "./schema.ts";

const { users, posts, tags } = schema;

export type Draft = { authorId: number; title: string; body: string; tags?: readonly string[] };

export const blog = () =>
  drizzleMachine({
    schema,
    migrations: new URL("drizzle", import.meta.url),
    commands: {
      join: (db, name: string) => db.insert(users).values({ name }).returning().get(),
      post(db, { authorId, title, body, tags: names = [] }: Draft) {
        const post = db.insert(posts).values({ authorId, title, body }).returning().get();
        for (const name of names) db.insert(tags).values({ postId: post.id, name }).run();
        db.run(sql`INSERT INTO search (rowid, title, body) VALUES (${post.id}, ${title}, ${body})`);
        return post;
      },
    },
    queries: {
      feed: (db, limit: number) =>
        db.query.posts
          .findMany({ with: { author: true, tags: true }, orderBy: desc(posts.id), limit })
          .sync(),
      search: (db, words: string) =>
        db
          .select({ title: posts.title, author: users.name })
          .from(posts)
          .innerJoin(users, eq(users.id, posts.authorId))
          .where(sql`${posts.id} IN (SELECT rowid FROM search(${`"${words.replaceAll('"', '""')}"`}))`)
          .all(),
    },
  });
