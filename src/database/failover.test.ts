// What `connectDatabase` makes of replicas that are cut off or closing, and of a proxy's answers, in virtual time.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { PageCluster } from "../../test/support/page-cluster.js";
import { untilCanceled } from "../base/cancel.js";
import { sleep } from "../base/wait.js";
import { NotSent } from "../library/for-products/http.js";
import { TestClient } from "../sql/hrana/client-for-tests.js";
import { CHANGE_EVENT, WATCH_PATH } from "../sql/hrana/extensions.js";
import { post } from "./border-for-tests.js";
import { DatabaseClient } from "./client/database-client.js";
import type { Exchange, Reply } from "./client/transport.js";
import { onCluster, type SqlReplica } from "./cluster-for-tests.js";
import { DatabasePortService } from "./replica/serving/port-service.js";

const INSERT = "INSERT INTO t VALUES ('marked')";
const READ = "SELECT 'marked'";
/** Shorter than the timeouts of a replica. */
const FAILOVER_TIMEOUT_MS = 1000;
const LIMITS = { maxAnswerBytes: 1 << 20, maxStreams: 5 };

/** Stands before the ports. `pass` gets the port's answer. */
type Proxy = (exchange: Exchange, pass: () => Promise<Reply>) => Reply | Promise<Reply>;

function replyOf(status: number, body = "<h1>A page</h1>"): Reply {
  return { status, isDraining: false, pieces: [body] };
}

function isMarked({ body }: Exchange): boolean {
  return body?.includes("marked") === true;
}

/** The client begins with the first replica. */
function connect(cluster: PageCluster, replicas: readonly SqlReplica[], proxy: Proxy = (_, pass) => pass()) {
  const urls = replicas.map(({ id }) => `http://r${id}`);
  const services = replicas.map(
    ({ sessions }) => new DatabasePortService(sessions, { isReadOnly: false, isRelayed: false }, LIMITS),
  );
  const pass = async ({ url, path, body }: Exchange): Promise<Reply> => {
    const service = services[urls.indexOf(url)]!;
    const answer = await (body === undefined ? service.answer("GET", path, "") : post(service, path, body));
    return { ...replyOf(answer.status, answer.body), maxStreams: LIMITS.maxStreams };
  };
  const database = new DatabaseClient(
    {
      clock: cluster.time,
      randomHex: () => String(urls.length - 1),
      async send(exchange) {
        await cluster.sleep(1);
        return untilCanceled(Promise.resolve(proxy(exchange, () => pass(exchange))), exchange.signal);
      },
      close() {},
    },
    { urls, failoverTimeoutMs: FAILOVER_TIMEOUT_MS, token: () => "" },
  );
  return { database, client: new TestClient((path, body) => post(database.service, path, body)) };
}

function scene(name: string, work: Parameters<typeof onCluster>[0]): void {
  test(name, () =>
    onCluster(async (...parts) => {
      await parts[0].client.execute("CREATE TABLE t (a)");
      await work(...parts);
    }),
  );
}

function codeOf(call: Promise<unknown>): Promise<string> {
  return call.then(
    () => "ok",
    ({ code }) => code,
  );
}

async function countOn({ client }: SqlReplica): Promise<number> {
  return Number(await client.rows("SELECT count(*) FROM t"));
}

scene(
  "client cut off: a write that has waited in vain at one replica runs on another",
  async (own, leader, cluster) => {
    const { client } = connect(cluster, [own, leader]);
    await leader.client.execute(INSERT);
    await client.rows(READ);
    cluster.isolate(own.id);
    await assert.doesNotReject(client.execute(INSERT));
    assert.equal(await countOn(leader), 2);
    cluster.heal();
  },
);

scene(
  "client closed: what a closing replica has not run moves on, and a script that may have run in part does not",
  async (own, leader, cluster) => {
    const error = { message: "the database is closed", code: "CLOSED" };
    const pipeline = JSON.stringify({ baton: null, results: [{ type: "error", error }] });
    const cursor = `{"baton":null}\n${JSON.stringify({ type: "step_error", step: 0, error })}\n`;
    const closing = () =>
      connect(cluster, [own, leader], (exchange, pass) =>
        isMarked(exchange) && exchange.url === `http://r${own.id}`
          ? replyOf(200, exchange.path === "/v3/cursor" ? cursor : pipeline)
          : pass(),
      );
    await closing().client.execute(INSERT);
    await closing().client.script(`BEGIN; ${INSERT}; COMMIT`);
    await post(
      closing().database.service,
      "/v3/cursor",
      JSON.stringify({ batch: { steps: [{ stmt: { sql: INSERT } }] } }),
    );
    assert.equal(await codeOf(closing().client.script(`${INSERT}; ${INSERT}`)), "OUTCOME_UNKNOWN");
    assert.equal(await codeOf((await closing().client.begin()).execute(INSERT)), "SQLITE_BUSY");
    assert.equal(await countOn(leader), 3);
  },
);

scene(
  "client proxy: an answer to one request is retried, refused or unknown, as its status allows",
  async (own, _leader, cluster) => {
    for (const [statuses, ofWrite, ofRead] of [
      [[413, 431], "SQLITE_TOOBIG", "SQLITE_TOOBIG"],
      [[401, 403], "UNAUTHORIZED", "UNAUTHORIZED"],
      [[400, 501], "PROTO_ERROR", "PROTO_ERROR"],
      [[200, 301, 404, 405], "OUTCOME_UNKNOWN", "PROTO_ERROR"],
      [[429], "ok", "ok"],
      [[408, 500, 502, 503, 504], "OUTCOME_UNKNOWN", "ok"],
    ] as const)
      for (const status of statuses) {
        const codeOnce = (sql: string): Promise<string> => {
          let refusals = 0;
          const proxy: Proxy = (exchange, pass) =>
            isMarked(exchange) && refusals++ === 0 ? replyOf(status) : pass();
          return codeOf(connect(cluster, [own], proxy).client.execute(sql));
        };
        assert.deepEqual([status, await codeOnce(INSERT), await codeOnce(READ)], [status, ofWrite, ofRead]);
      }
    assert.equal(await countOn(own), 1);
  },
);

scene(
  "client error page: a write is not repeated if a proxy's 404 stands for a replica that has died",
  async (own, leader, cluster) => {
    let isDead = false;
    const { client } = connect(cluster, [own, leader], async (exchange, pass) => {
      const reply = await pass();
      isDead ||= isMarked(exchange);
      return isDead && exchange.url === `http://r${own.id}` ? replyOf(404) : reply;
    });
    assert.equal(await codeOf(client.execute(INSERT)), "OUTCOME_UNKNOWN");
    assert.equal(await countOn(leader), 1);
  },
);

scene(
  "a URL that has never worked is not called busy, unless nothing answers there",
  async (own, _leader, cluster) => {
    const codeBehind = (proxy: Proxy): Promise<string> =>
      codeOf(connect(cluster, [own], proxy).client.rows(READ));
    assert.equal(await codeBehind(() => replyOf(200)), "PROTO_ERROR");
    assert.equal(await codeBehind(() => Promise.reject(new NotSent("self-signed", true))), "PROTO_ERROR");
    assert.equal(await codeBehind(() => Promise.reject(new NotSent("refused"))), "SQLITE_BUSY");
    let hasWorked = false;
    const later: Proxy = (exchange, pass) => {
      hasWorked ||= isMarked(exchange);
      return hasWorked ? replyOf(404) : pass();
    };
    assert.equal(await codeBehind(later), "SQLITE_BUSY");
  },
);

scene(
  "client queue: calls beyond a port's limit wait in the client, and a transaction passes them",
  async (own, _leader, cluster) => {
    const statuses = new Set<number>();
    const { client } = connect(cluster, [own], async (_exchange, pass) => {
      const reply = await pass();
      statuses.add(reply.status);
      return reply;
    });
    const transaction = await client.begin();
    const writes = Promise.all(Array.from({ length: 50 }, () => client.execute(INSERT)));
    await cluster.sleep(100);
    await transaction.execute("COMMIT");
    await writes;
    assert.deepEqual([...statuses], [200]);
    assert.equal(await countOn(own), 50);
  },
);

scene(
  "client watch: it fails if queries work and no events arrive, and otherwise waits for a replica",
  async (own, _leader, cluster) => {
    const firstResult = (proxy: Proxy, signal?: AbortSignal): Promise<unknown> =>
      connect(cluster, [own], proxy)
        .database.watch(() => 1, null, signal)
        .next();
    const buffering = (): Promise<Reply> => new Promise(() => {});
    for (const answer of [() => replyOf(200), () => replyOf(404), () => replyOf(502), buffering]) {
      const watching = firstResult((exchange, pass) =>
        exchange.path.startsWith(WATCH_PATH) ? answer() : pass(),
      );
      assert.equal(await Promise.race([codeOf(watching), cluster.sleep(60_000)]), "PROTO_ERROR");
    }
    const stop = new AbortController();
    const waiting = firstResult(() => replyOf(502), stop.signal);
    await cluster.sleep(4 * FAILOVER_TIMEOUT_MS);
    stop.abort();
    await assert.rejects(waiting, { name: "AbortError" });
  },
);

scene("a watch that has had events outlasts a few slow failures in a row", async (own, _leader, cluster) => {
  const cut = new AbortController();
  let subscriptions = 0;
  const proxy: Proxy = async (exchange, pass) => {
    if (!exchange.path.startsWith(WATCH_PATH)) return pass();
    subscriptions += 1;
    if (subscriptions > 1 && subscriptions < 5)
      return cluster.sleep(FAILOVER_TIMEOUT_MS).then(() => replyOf(502));
    async function* pieces(): AsyncGenerator<string> {
      yield CHANGE_EVENT;
      await sleep(cluster.time, 60_000, cut.signal);
    }
    return { status: 200, isDraining: false, pieces: pieces() };
  };
  const watching = connect(cluster, [own], proxy).database.watch(() => subscriptions, null, undefined);
  assert.equal((await watching.next()).value, 1);
  cut.abort();
  assert.equal((await watching.next()).value, 5);
  await watching.return();
});
