// A write and a read with each library for better-sqlite3. The test adds the files with-*.js from
// docs/database/orms.md. The three ORMs number their tickets from one counter, so a stale read or half a transaction
// shows in the numbers.
import { setImmediate as otherRequests } from "node:timers/promises";
import { Annotation, START, StateGraph } from "@langchain/langgraph";
import { eq } from "drizzle-orm";
import { integer, sqliteTable, text } from "drizzle-orm/sqlite-core";
import { auth } from "./with-better-auth.js";
import { db as drizzleDb } from "./with-drizzle.js";
import { db as knexDb } from "./with-knex.js";
import { db as kyselyDb } from "./with-kysely.js";
import { checkpointer } from "./with-langgraph.js";

const counters = sqliteTable("counters", { value: integer() });
const tickets = sqliteTable("tickets", { name: text(), number: integer() });

export const drizzle = {
  add: (name) =>
    drizzleDb.transaction((outer) => {
      const { value } = outer.select().from(counters).get();
      outer
        .update(counters)
        .set({ value: value + 1 })
        .run();
      outer.transaction((inner) => inner.insert(tickets).values({ name, number: value }).run());
    }),
  has: (name) => drizzleDb.select().from(tickets).where(eq(tickets.name, name)).get(),
  numbers: () =>
    drizzleDb
      .select()
      .from(tickets)
      .orderBy(tickets.number)
      .all()
      .map(({ number }) => number),
};

export const drizzleAsync = { add: drizzleDb.$client.transaction(drizzle.add).async, has: drizzle.has };

export const kysely = {
  add: (name, meanwhile = otherRequests) =>
    kyselyDb.transaction().execute(async (transaction) => {
      const { value } = await transaction.selectFrom("counters").selectAll().executeTakeFirst();
      await transaction
        .updateTable("counters")
        .set({ value: value + 1 })
        .execute();
      await meanwhile();
      await transaction.insertInto("tickets").values({ name, number: value }).execute();
    }),
  has: (name) => kyselyDb.selectFrom("tickets").selectAll().where("name", "=", name).executeTakeFirst(),
};

export const knex = {
  add: (name) =>
    knexDb.transaction(async (outer) => {
      const { value } = await outer("counters").first();
      await outer("counters").update({ value: value + 1 });
      await otherRequests();
      await outer.transaction((inner) => inner("tickets").insert({ name, number: value }));
    }),
  has: (name) => knexDb("tickets").where({ name }).first(),
};

const loginOf = (name) => ({ email: `${name}@example.com`, password: "a long secret" });

export const betterAuth = {
  add: (name) => auth.api.signUpEmail({ body: { name, ...loginOf(name) } }),
  // A sign-in for each user would spend seconds on hashes.
  has: async (name) => (await auth.$context).internalAdapter.findUserByEmail(loginOf(name).email),
  signIn: async (name) => (await auth.api.signInEmail({ body: loginOf(name) })).user.name,
};

const graph = new StateGraph(Annotation.Root({ text: Annotation() }))
  .addNode("draft", ({ text }) => ({ text: `${text}, drafted` }))
  .addNode("send", ({ text }) => ({ text: `${text}, sent` }))
  .addEdge(START, "draft")
  .addEdge("draft", "send")
  .compile({ checkpointer, interruptBefore: ["send"] });
const threadOf = (name) => ({ configurable: { thread_id: name } });

export const langGraph = {
  add: (name) => graph.invoke({ text: name }, threadOf(name)),
  has: async (name) => (await graph.getState(threadOf(name))).values.text === `${name}, drafted`,
  resume: async (name) => (await graph.invoke(null, threadOf(name))).text,
};
