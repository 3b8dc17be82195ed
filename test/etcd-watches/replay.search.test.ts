// Takes the steps that a real etcd (3.6.11) was taken through, and expects that watches are told the same.
// record.ts writes `answers.jsonl`.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import test from "node:test";
import { run } from "../support/member-cluster.js";
import { until } from "../support/until.js";
import { assertSame, RECORDED, type Told, talk } from "./talk.js";

const lines = readFileSync(join("test", "etcd-watches", "answers.jsonl"), "utf8")
  .trim()
  .split("\n");

test("watches are told the same as by etcd", async (t) => {
  const { client, store } = await run(t);
  const { watches } = store;
  const isSettled = (): boolean =>
    watches.counts.open === 0 || (watches.counts.behind === 0 && watches.progressOf([]) === watches.revision);
  const told = await talk(client, RECORDED.seed, RECORDED.steps, () => until(isSettled));
  assertSame(
    told,
    lines.map((line) => JSON.parse(line) as Told),
  );
});
