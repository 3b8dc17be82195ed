// One of the three processes of a shop, which makes its own load. A call that fails ends the process.
import { setTimeout as sleep } from "node:timers/promises";
import { Random } from "../../../src/base/random.js";
import { answerParent, IDS, ownPlace } from "../../../test/support/member-processes.js";
import { anyOf } from "../shop.js";
import { STORES, type Statement, type StoreName } from "./stores.js";

const PRODUCTS = 100_000;

const [packages, name, distance] = process.argv.slice(5) as [string, StoreName, string];
const store = await STORES[name]({ packages, port: Number(process.argv[3]), distance: Number(distance) });

const look = (id = anyOf(PRODUCTS)): Statement => ["SELECT name, stock FROM products WHERE id = $1", id];
const order = (id = anyOf(PRODUCTS)): Statement => ["INSERT INTO orders (product) VALUES ($1)", id];

async function showPage(reads: number): Promise<void> {
  await store.beginRequest();
  for (let i = 0; i < reads; i += 1) await store.query(...look());
}

/** The lower id comes first, or PostgreSQL could deadlock. */
function exchange(): Promise<void> {
  const taken = anyOf(PRODUCTS / 2);
  return store.transact([
    look(taken),
    ["UPDATE products SET stock = stock - 1 WHERE id = $1", taken],
    ["UPDATE products SET stock = stock + 1 WHERE id = $1", PRODUCTS / 2 + anyOf(PRODUCTS / 2)],
    order(taken),
  ]);
}

const WORK = {
  shortPage: () => showPage(1),
  page: () => showPage(5),
  insert: () => store.query(...order()),
  transaction: exchange,
  mix(): Promise<unknown> {
    const percent = anyOf(100);
    if (percent <= 5) return exchange();
    return percent <= 15 ? store.query(...order()) : showPage(5);
  },
};
export type Work = keyof typeof WORK;

export interface Traffic {
  readonly perSecond: number;
  /** For how long a request blocks the event loop once it has its data. */
  readonly renderMs: number;
  readonly ms: number;
  /** Decides the kinds and times of the requests, so that every database gets the same bursts. */
  readonly seed: number;
}

const neverNotified = new Int32Array(new SharedArrayBuffer(4));

/** Uses no CPU, for which processes on separate machines would not compete either. */
function block(ms: number): void {
  Atomics.wait(neverNotified, 0, 0, ms);
}

function drawWork(random: Random): Work {
  if (random.next() < 0.7) return "page";
  return random.next() < 0.5 ? "insert" : "transaction";
}

/** An open loop with Poisson arrivals. Resolves with the milliseconds from each request's arrival to its data. */
async function serve({ perSecond, renderMs, ms, seed }: Traffic): Promise<number[]> {
  const random = new Random(seed * IDS.length + ownPlace().id);
  const gapMs = (): number => (-1000 / perSecond) * Math.log(1 - random.next());
  const request = async (work: Work, dueAt: number): Promise<number> => {
    await sleep(Math.max(0, dueAt - performance.now()));
    // A late timer stands for the wait in a socket, which counts. But timers can also be a little early.
    const arrivedAt = Math.min(dueAt, performance.now());
    await WORK[work]();
    const waitedMs = performance.now() - arrivedAt;
    block(renderMs);
    return waitedMs;
  };
  const startedAt = performance.now();
  const times: Promise<number>[] = [];
  for (let at = gapMs(); at < ms; at += gapMs()) times.push(request(drawWork(random), startedAt + at));
  return Promise.all(times);
}

const requests = {
  serve,
  block,
  leadership: () => store.leadership(),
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
