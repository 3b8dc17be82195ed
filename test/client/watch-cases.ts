// Watching keys.
import assert from "node:assert/strict";
import { type Client, Compacted, compare, op, type Watch, type WatchEvent } from "../../src/client/index.js";
import { type ClientCase, take } from "./cases.js";

const textOf = ({ type, kv }: WatchEvent): string => `${type} ${kv.key}=${kv.value}`;

/** Collects the values of all events up to `last`. */
async function numbersUntil(watch: Watch, last: number): Promise<number[]> {
  const numbers: number[] = [];
  for await (const { kv } of watch) {
    numbers.push(Number(kv.value));
    if (Number(kv.value) === last) break;
  }
  return numbers;
}

/** Puts the values 0, 1 and so on, each exactly once, until `isOver`. Returns the last one. */
async function count(client: Client, isOver: () => boolean): Promise<number> {
  for (let i = 0; ; i += 1) {
    const before = compare("number").value("=", String(i - 1));
    const condition = i === 0 ? compare("number").missing() : before;
    for (let isStored = false; !isStored;) {
      const put = client
        .txn()
        .if(condition)
        .do(op.put("number", String(i)));
      // If the condition is false, an earlier attempt has stored the value.
      isStored = await put.commit().then(
        () => true,
        () => false,
      );
    }
    if (isOver()) return i;
  }
}

export const WATCH_CASES: readonly ClientCase[] = [
  {
    name: "a watch delivers what changes from then on, with what was there before",
    run: async (client) => {
      await client.put("a", "0");
      const watch = client.watch({ prefix: "" }, { prevKv: true });
      await watch.ready();
      await client.put("a", "1");
      await client.txn().do(op.delete("a"), op.put("b", "2")).commit();
      const events = await take(watch, 3);
      assert.deepEqual(events.map(textOf), ["put a=1", "delete a=", "put b=2"]);
      assert.deepEqual(
        events.map(({ prevKv }) => prevKv?.value),
        ["0", "1", undefined],
      );
      assert.equal(events[1]!.revision, events[2]!.revision);
    },
  },
  {
    name: "a watch from an earlier revision repeats what happened, filtered, and with each revision in one batch",
    run: async (client) => {
      const { revision } = await client.put("a", "1");
      await client.txn().do(op.put("a", "2"), op.put("b", "2")).commit();
      await client.delete({ prefix: "" });
      const options = { startRevision: revision };
      const batches = await take(client.watch({ prefix: "" }, options).batches(), 3);
      assert.deepEqual(
        batches.map(({ events }) => events.map(textOf).join()),
        ["put a=1", "put a=2,put b=2", "delete a=,delete b="],
      );
      const deletes = await take(client.watch({ prefix: "" }, { ...options, type: "delete" }), 2);
      assert.deepEqual(deletes.map(textOf), ["delete a=", "delete b="]);
      assert.equal(textOf((await take(client.watch("b", { ...options, type: "put" }), 1))[0]!), "put b=2");
    },
  },
  {
    name: "a watch from a compacted revision ends with an error that has the compact revision",
    run: async (client) => {
      const { revision } = await client.put("a", "1");
      const next = await client.put("a", "2");
      await client.compact(next.revision);
      await assert.rejects(take(client.watch("a", { startRevision: revision }), 1), (error) => {
        assert.ok(error instanceof Compacted);
        assert.equal(error.compactRevision, next.revision);
        return true;
      });
    },
  },
  {
    name: "a reader that is slow loses nothing",
    run: async (client) => {
      const watch = client.watch({ prefix: "n/" });
      await watch.ready();
      const other = client.watch("end");
      await other.ready();
      const total = 12_000;
      const puts = Array.from({ length: 100 }, (_, i) => op.put(`n/${i}`, ""));
      for (let i = 0; i < total; i += puts.length)
        await client
          .txn()
          .do(...puts)
          .commit();
      await client.put("end", "");
      await take(other, 1);
      const events = await take(watch, total);
      assert.deepEqual(
        events.map(({ kv }) => kv.key),
        Array.from({ length: total }, (_, i) => `n/${i % puts.length}`),
      );
    },
  },
  {
    name: "progress says up to which revision everything was delivered",
    run: async (client) => {
      const watch = client.watch("a", { progress: true });
      await watch.ready();
      const { revision } = await client.put("b", "1");
      const batches = watch.batches()[Symbol.asyncIterator]();
      // The server may not have reached the revision yet.
      const asking = setInterval(() => watch.requestProgress(), 50);
      for (;;) {
        const { value } = await batches.next();
        assert.deepEqual(value.events, []);
        if (value.revision >= revision) break;
      }
      clearInterval(asking);
      watch.close();
    },
  },
  {
    name: "a watch ends for its reader when it is closed, or its signal is aborted",
    run: async (client) => {
      const closed = client.watch("a");
      await closed.ready();
      setTimeout(() => closed.close(), 10);
      for await (const event of closed) assert.fail(textOf(event));
      const reason = new Error("no longer needed");
      const abort = new AbortController();
      const aborted = client.watch("a", { signal: abort.signal });
      setTimeout(() => abort.abort(reason), 10);
      await assert.rejects(take(aborted, 1), reason);
    },
  },
  {
    name: "when members are killed in turn, 100 watches get every change once and in order",
    run: async (client, cluster) => {
      let isOver = false;
      const watches = Array.from({ length: 100 }, () => client.watch("number"));
      await Promise.all(watches.map((watch) => watch.ready()));
      const counting = count(client, () => isOver);
      const first = client.watch("number");
      for (let i = 0; i < cluster.members.length; i += 1) {
        await cluster.signal(i, "SIGKILL");
        await take(client.watch("number"), 1);
        cluster.launch(i);
        await cluster.ready();
      }
      first.close();
      isOver = true;
      const last = await counting;
      const expected = Array.from({ length: last + 1 }, (_, i) => i);
      for (const numbers of await Promise.all(watches.map((watch) => numbersUntil(watch, last)))) {
        assert.deepEqual(numbers, expected);
      }
    },
  },
];
