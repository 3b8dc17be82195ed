// Prisma: its folder of migrations, nested writes, its types and error codes, and competing transactions.
import assert from "node:assert/strict";
import { PrismaLibSql } from "@prisma/adapter-libsql";
import { closeAll, databases } from "./replicas.js";

// `prisma generate` writes it.
const { PrismaClient } = await import(`${process.cwd()}/generated/client.ts`);
const applied = await Promise.all(
  databases.map((database) => database.applyPrismaMigrations("prisma/migrations")),
);
assert.deepEqual(applied.flat(), ["20260101000000_first", "20260102000000_credit"]);
const clientWith = (fetch) =>
  new PrismaClient({ adapter: new PrismaLibSql({ url: "http://synod", fetch, intMode: "bigint" }) });
const clients = databases.map(({ prismaFetch }) => clientWith(prismaFetch));
const [one, two, three] = clients;
assert.equal(await one.post.count(), 1);

const image = Uint8Array.of(0, 255);
const posts = { create: [{ title: "Hello", image, isPublic: true }, { title: "Draft" }] };
const data = { email: "ada@example.com", credit: 2n ** 60n, posts };
const ada = await one.user.create({ data, include: { posts: true } });
assert.deepEqual(await two.user.findUnique({ where: { id: ada.id }, include: { posts: true } }), ada);
assert.deepEqual(
  [ada.credit, ada.joined instanceof Date, ada.posts[0].image, ada.posts[0].isPublic],
  [2n ** 60n, true, image, true],
);

await assert.rejects(two.user.create({ data }), { code: "P2002" });
await assert.rejects(two.user.create({ data: { email: data.email } }), { code: "P2002" });
await assert.rejects(two.post.create({ data: { title: "Nobody's", authorId: 99 } }), { code: "P2003" });
const halfway = {
  email: "bob@example.com",
  posts: { create: [{ title: "Mine" }, { id: 1, title: "Taken" }] },
};
await assert.rejects(three.user.create({ data: halfway }), { code: "P2002" });
assert.deepEqual([await one.user.count(), await one.post.count()], [2, 3]);

const where = { id: 1 };
// By default, Prisma waits only two seconds for its turn, which a busy machine may exceed.
const patience = { maxWait: 60_000, timeout: 60_000 };
const increment = (client) =>
  client.$transaction(async (tx) => {
    const { credit } = await tx.user.findUnique({ where });
    await tx.user.update({ where, data: { credit: credit + 1n } });
  }, patience);
await Promise.all(Array.from({ length: 30 }, (_, i) => increment(clients[i % 3])));
assert.equal((await three.user.findUnique({ where })).credit, 30n);

await clientWith(databases[0].fetch).$transaction(async (tx) => {
  await assert.rejects(tx.user.create({ data: { email: data.email } }), /UNIQUE constraint failed/);
  await tx.user.delete({ where: { id: ada.id } });
});
assert.equal(await two.post.count(), 1);
await closeAll();
