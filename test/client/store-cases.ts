// Reading and writing keys.
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import {
  type Client,
  Compacted,
  compare,
  connect,
  InvalidArgument,
  OutcomeUnknown,
  op,
  Refused,
} from "../../src/client/index.js";
import { until } from "../support/until.js";
import type { ClientCase } from "./cases.js";

async function putNumbers(client: Client, count: number): Promise<void> {
  const numbers = Array.from({ length: count }, (_, i) => String(i).padStart(5, "0"));
  await Promise.all(numbers.map((number) => client.put(`n/${number}`, `value ${number}`)));
}

export const STORE_CASES: readonly ClientCase[] = [
  {
    name: "text and bytes come back as they were stored",
    run: async (client) => {
      const bytes = Uint8Array.of(0, 255, 10);
      await client.put("ключ\n", "värde 😀");
      await client.put(bytes, bytes);
      await client.put("empty", "");
      const text = await client.get("ключ\n");
      assert.deepEqual([text?.key, text?.value, text?.version], ["ключ\n", "värde 😀", 1]);
      const binary = await client.get(bytes);
      assert.deepEqual([binary?.keyBytes, binary?.valueBytes], [bytes, bytes]);
      assert.throws(() => binary?.value, /the value is not UTF-8 text; use valueBytes/);
      assert.equal((await client.get("empty"))?.value, "");
      assert.equal(await client.get("missing"), null);
      await assert.rejects(client.put("number", 1 as never), /the value must be a string or a Uint8Array/);
      await assert.rejects(client.get(""), InvalidArgument);
    },
  },
  {
    name: "puts and deletes return what was there before",
    run: async (client) => {
      assert.equal((await client.put("a", "1", { prevKv: true })).prevKv, null);
      const { revision, prevKv } = await client.put("a", "2", { prevKv: true });
      assert.equal(prevKv?.value, "1");
      assert.equal((await client.get("a"))?.modRevision, revision);
      assert.equal((await client.get("a", { revision: revision - 1 }))?.value, "1");
      const deleted = await client.delete({ prefix: "" }, { prevKv: true });
      assert.deepEqual([deleted.deleted, deleted.prevKvs[0]?.value], [1, "2"]);
      assert.equal((await client.delete("a")).deleted, 0);
    },
  },
  {
    name: "ranges are sorted, limited and counted",
    run: async (client) => {
      for (const text of ["a3", "b1", "c2", "d4"]) await client.put(text.charAt(0), text.charAt(1));
      const keys = async (...args: Parameters<Client["list"]>): Promise<string> =>
        (await client.list(...args)).kvs.map(({ key }) => key).join("");
      assert.equal(await keys({ prefix: "" }), "abcd");
      assert.equal(await keys({ from: "b", to: "d" }), "bc");
      assert.equal(await keys({ from: "b" }), "bcd");
      assert.equal(await keys({ prefix: "" }, { sortBy: "value" }), "bcad");
      assert.equal(await keys({ prefix: "" }, { order: "descending" }), "dcba");
      const { count, more, kvs } = await client.list({ prefix: "" }, { limit: 1, keysOnly: true });
      assert.deepEqual([count, more, kvs.length, kvs[0]?.value], [4, true, 1, ""]);
      assert.equal(await client.count({ from: "c" }), 2);
      await assert.rejects(
        client.list("a", { sortBy: "colour" as never }),
        /sortBy is "colour"; use one of key/,
      );
    },
  },
  {
    name: "a scan shows one revision, however many pages it takes and whatever changes meanwhile",
    run: async (client) => {
      await putNumbers(client, 1500);
      const scan = client.scan({ prefix: "n/" });
      const keys: string[] = [];
      for await (const { key, value } of scan) {
        if (keys.length === 50) await client.delete({ prefix: "n/" });
        assert.equal(value, `value ${key.slice(2)}`);
        keys.push(key);
      }
      assert.deepEqual(keys, keys.toSorted());
      assert.equal(new Set(keys).size, 1500);
      assert.equal(await client.count({ prefix: "n/" }), 0);
      assert.equal(await client.count({ prefix: "n/" }, { revision: scan.revision }), 1500);
    },
  },
  {
    name: "transactions",
    run: async (client) => {
      const create = client.txn().if(compare("a").missing()).do(op.put("a", "1")).else(op.get("a"));
      assert.equal((await create.commit()).succeeded, true);
      const second = await create.commit();
      assert.ok(!second.succeeded);
      assert.equal(second.results[0]?.value, "1");
      const inner = client.txn().if(compare("b").exists()).do(op.get("b")).else(op.put("b", "2"));
      const outer = await client
        .txn()
        .if(compare("a").value("=", "1"), compare("a").modRevision("=", second.results[0]!.modRevision))
        .do(op.txn(inner), op.list({ prefix: "" }), op.delete("a", { prevKv: true }))
        .commit();
      assert.ok(outer.succeeded);
      const [nested, list, deleted] = outer.results;
      assert.equal(nested.succeeded, false);
      assert.deepEqual([list.kvs.length > 0, deleted.deleted, deleted.prevKvs[0]?.key], [true, 1, "a"]);
      assert.equal((await client.get("b"))?.modRevision, outer.revision);
      await assert.rejects(client.txn().do(op.put("c", "1"), op.put("c", "2")).commit(), {
        name: "Refused",
        code: "REFUSED",
        message: "duplicate key given in txn request",
        maybeExecuted: false,
      });
    },
  },
  {
    name: "a namespace shows only its own keys",
    run: async (client) => {
      const inner = client.namespace("inner/");
      await inner.put("a", "1");
      await client.put("outer", "2");
      assert.deepEqual(
        (await inner.list({ from: "" })).kvs.map(({ key }) => key),
        ["a"],
      );
      assert.equal((await client.get("inner/a"))?.value, "1");
      const moved = await inner
        .txn()
        .if(compare("a").exists())
        .do(op.delete({ prefix: "" }))
        .commit();
      assert.deepEqual(moved.succeeded && moved.results[0].deleted, 1);
      assert.equal(await client.count({ prefix: "" }), 1);
    },
  },
  {
    name: "a revision that was compacted, or does not exist yet, is refused",
    run: async (client) => {
      const { revision } = await client.put("a", "1");
      const next = await client.put("a", "2");
      await client.compact(next.revision);
      await assert.rejects(client.get("a", { revision }), Compacted);
      await assert.rejects(client.get("a", { revision: next.revision + 1_000_000 }), Refused);
      assert.equal((await client.get("a", { revision: next.revision }))?.value, "2");
    },
  },
  {
    name: "a signal cancels a call, and a deadline ends it",
    run: async (client) => {
      const reason = new Error("no longer needed");
      await assert.rejects(client.get("a", { signal: AbortSignal.abort(reason) }), reason);
      await assert.rejects(client.put("a", "1", { signal: AbortSignal.abort(reason) }), reason);
      assert.equal(await client.get("a"), null);
      await assert.rejects(client.get("a", { signal: new AbortController() as never }), InvalidArgument);
      await assert.rejects(client.get("a", { timeoutMs: 0 }), InvalidArgument);
    },
  },
  {
    name: "when members are killed in turn, reads succeed, and a failed write says that it may have been executed",
    run: async (client, cluster) => {
      let isOver = false;
      const written: number[] = [];
      const doubtful: number[] = [];
      const write = async (): Promise<void> => {
        for (let i = 0; !isOver; i += 1) {
          await client.put(`w/${i}`, "").then(
            () => written.push(i),
            (error: unknown) => {
              assert.ok(error instanceof OutcomeUnknown, String(error));
              doubtful.push(i);
            },
          );
        }
      };
      const read = async (): Promise<void> => {
        while (!isOver) {
          assert.equal((await client.get("fixed"))?.value, "value");
          await sleep(1);
        }
      };
      await client.put("fixed", "value");
      const work = Promise.all([write(), read()]);
      for (let i = 0; i < cluster.members.length; i += 1) {
        await cluster.signal(i, "SIGKILL");
        await client.get("fixed");
        cluster.launch(i);
        await cluster.ready();
        const before = written.length;
        await until(() => written.length > before);
      }
      isOver = true;
      await work;
      const found = new Set((await client.list({ prefix: "w/" })).kvs.map(({ key }) => Number(key.slice(2))));
      for (const i of written) assert.ok(found.has(i), `w/${i} was written`);
      assert.ok(doubtful.length <= 2 * cluster.members.length, `${doubtful.length} writes`);
    },
  },
  {
    name: "a read that ignores the majority works on a member that is alone",
    run: async (client, cluster) => {
      await client.put("a", "1");
      await cluster.signal(0, "SIGKILL");
      await cluster.signal(1, "SIGKILL");
      const alone = connect({ endpoints: cluster.endpoint(2) });
      try {
        assert.equal((await alone.list({ prefix: "" }, { serializable: true, limit: 1 })).kvs.length, 1);
        await assert.rejects(alone.put("b", "1", { timeoutMs: 500 }), (error) => {
          assert.match((error as { code: string }).code, /^(?:UNAVAILABLE|TIMED_OUT|OUTCOME_UNKNOWN)$/);
          return true;
        });
      } finally {
        alone.close();
        cluster.launch(0);
        cluster.launch(1);
        await cluster.ready();
      }
    },
  },
];
