// One of the three processes of a shop, which makes its own load. A call that fails ends the process.
import { answerParent } from "../../../test/support/member-processes.js";
import { anyOf } from "../shop.js";
import { postgresStore, type Query, synodStore } from "./stores.js";

const PRODUCTS = 100_000;

const [packages, system, distance] = process.argv.slice(5);
const open = system === "Synod" ? synodStore : postgresStore;
const store = await open(packages!, Number(process.argv[3]), Number(distance));

const look = (query: Query, id = anyOf(PRODUCTS)) =>
  query("SELECT name, stock FROM products WHERE id = $1", id);
const order = (query: Query, id = anyOf(PRODUCTS)) => query("INSERT INTO orders (product) VALUES ($1)", id);

async function showPage(reads: number): Promise<void> {
  await store.beginRequest();
  for (let i = 0; i < reads; i += 1) await look(store.query);
}

/** The lower id comes first, or PostgreSQL could deadlock. */
function exchange(): Promise<void> {
  const taken = anyOf(PRODUCTS / 2);
  return store.transact(async (query) => {
    await look(query, taken);
    await query("UPDATE products SET stock = stock - 1 WHERE id = $1", taken);
    await query("UPDATE products SET stock = stock + 1 WHERE id = $1", PRODUCTS / 2 + anyOf(PRODUCTS / 2));
    await order(query, taken);
  });
}

const WORK = {
  shortPage: () => showPage(1),
  page: () => showPage(5),
  insert: () => order(store.query),
  transaction: exchange,
  mix(): Promise<unknown> {
    const percent = anyOf(100);
    if (percent <= 5) return exchange();
    return percent <= 15 ? order(store.query) : showPage(5);
  },
};
export type Work = keyof typeof WORK;

const requests = {
  async create() {
    await store.query("CREATE TABLE products (id INTEGER PRIMARY KEY, name TEXT, stock INTEGER)");
    await store.query(`CREATE TABLE orders (id ${store.serial} PRIMARY KEY, product INTEGER)`);
    await store.query(`INSERT INTO products
      WITH RECURSIVE ids(id) AS (VALUES (1) UNION ALL SELECT id + 1 FROM ids WHERE id < ${PRODUCTS})
      SELECT id, 'a box of green tea ' || id, 50 FROM ids`);
  },
  /** Resolves with the milliseconds of each call. */
  async load(work: Work, callers: number, ms: number): Promise<number[]> {
    const times: number[] = [];
    const endAt = performance.now() + ms;
    const caller = async (): Promise<void> => {
      for (let at = performance.now(); at < endAt; at = performance.now()) {
        await WORK[work]();
        times.push(performance.now() - at);
      }
    };
    await Promise.all(Array.from({ length: callers }, caller));
    return times;
  },
};
export type Requests = typeof requests;
answerParent(requests);
