// `npm run sim` as people use it: a seed as JSON, a trace in columns, a range of seeds in workers, and wrong usage.

import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { start } from "../../test/support/process.js";
import { scratchFolder } from "../../test/support/scratch-folder.js";

const PROGRAM = join(dirname(fileURLToPath(import.meta.url)), "./main.js");

function sim(...args: string[]): { status: number | null; out: string; err: string } {
  const { status, stdout, stderr } = spawnSync(process.execPath, [PROGRAM, ...args], {
    encoding: "utf8",
    maxBuffer: 2 ** 28,
  });
  return { status, out: stdout, err: stderr };
}

test("a seed prints the same line of JSON each time, also in a worker; a trace has a column for each replica", () => {
  const traced = sim("--seed", "1", "--trace");
  assert.equal(traced.status, 0, traced.err);
  const lines = traced.out.trimEnd().split("\n");
  const outcome = JSON.parse(lines.pop()!);
  assert.match(outcome.hash, /^[0-9a-f]{16}$/);
  assert.equal(outcome.violation, null);
  const plain = sim("--seed", "1");
  assert.deepEqual(JSON.parse(plain.out), outcome);
  const prepare = lines.find((line) => line.includes("> 1,3,4,5 prepare"));
  assert.equal(prepare?.indexOf(">"), 11 + 26, "replica 2 has the second column");
});

test("reading only a part of a trace, as `head` does, is not an error", async () => {
  const child = spawn(process.execPath, [PROGRAM, "--seed", "1", "--trace"], {
    stdio: ["ignore", "pipe", "pipe"],
  });
  let err = "";
  child.stderr.on("data", (chunk: Buffer) => {
    err += chunk.toString();
  });
  child.stdout.once("data", () => child.stdout.destroy());
  const [status] = await once(child, "close");
  assert.equal(err, "");
  assert.equal(status, 0);
});

test("--show serves a page for one seed, and refuses anything else", async (t) => {
  const running = start(process.execPath, [PROGRAM, "--seed", "1", "--show"]);
  t.after(() => running.stop());
  const [, url] = /(http:\S+)#sim=1 /.exec(await running.line("the run is at"))!;
  const refused = await fetch(`${url}sim?seed=x`);
  assert.equal(await refused.text(), '"x" is not a seed: use a whole number\n');
  assert.equal(sim("--seeds", "1-2", "--show").status, 2);
});

test("a saved history is found linearizable when it is read again, but not after a change", () => {
  const folder = scratchFolder();
  const file = join(folder, "history.jsonl");
  assert.equal(sim("--seed", "2", "--history", file).status, 0);
  const good = sim("--check", file);
  assert.equal(good.status, 0, good.err);
  assert.match(good.out, /^linearizable: \d+ operations/);
  const lines = readFileSync(file, "utf8").trimEnd().split("\n");
  const at = lines.findIndex((line) => line.includes('"deleted":1'));
  lines[at] = lines[at]!.replace('"deleted":1', '"deleted":0');
  writeFileSync(file, lines.join("\n"));
  const bad = sim("--check", file);
  assert.equal(bad.status, 1);
  assert.match(bad.out, /^violation: /);
  writeFileSync(file, "{}\n");
  assert.match(sim("--check", file).err, /history\.jsonl: line 1/);
  assert.equal(sim("--check", join(folder, "none")).status, 1);
});

test("a seed can be saved as a scenario that runs the same; errors in a scenario are reported with their line", () => {
  const folder = scratchFolder();
  const file = join(folder, "deep", "one.scenario");
  const seed = sim("--seed", "3", "--save", file, "--shrink", join(folder, "none.scenario"));
  assert.equal(seed.status, 0, seed.err);
  assert.equal(seed.err, "seed 3 does not fail, so there is nothing to shrink\n");
  assert.deepEqual(sim("--scenario", file), { status: 0, out: seed.out, err: "" });
  writeFileSync(file, readFileSync(file, "utf8").replace("replicas  5", "replicas  many"));
  const bad = sim("--scenario", file);
  assert.deepEqual([bad.status, bad.out], [1, ""]);
  assert.match(bad.err, /one\.scenario: line 4: replicas many: must be a number from 1 to 9\n$/);
  assert.match(sim("--scenario", join(folder, "none")).err, /^Error: cannot read the scenario: ENOENT/);
  assert.match(sim("--seed", "3", "--save", `${file}/x`).err, /cannot write/);
});

test("a range of seeds ends with totals", () => {
  const { status, out, err } = sim("--seeds", "1-2", "--workers", "2");
  assert.equal(status, 0, err);
  assert.match(out, /^seeds 1-2: 2 in /m);
  assert.match(out, /^2 passed, 0 failed$/m);
});

test("wrong usage has exit status 2, one sentence and the usage line", () => {
  const cases: [string[], RegExp][] = [
    [[], /name a search or a suite/],
    [["shard"], /unknown search shard: choose one of cluster, /],
    [["pages", "--scenario", "x"], /--scenario needs --seed/],
    [["--seed", "x"], /not a whole number/],
    [["--seeds", "5-1"], /not a range of seeds/],
    [["--seed", "1", "--seeds", "1-2"], /use only one of/],
    [["--seeds", "1-2", "--trace"], /--trace needs --seed or/],
    [["--seeds", "1-2", "--shrink"], /--shrink needs --seed or/],
    [["--seed", "1", "--scenario", "x"], /has no scenario x: choose one of none, /],
    [["--hours", "0"], /above 0/],
    [["--hours", "1e400"], /at most 10000/],
    [["--seeds", "1-2", "--workers", "0"], /must be at least 1/],
    [["--seed", "1", "--state"], /--state needs --seeds or/],
    [["--colour"], /unknown option '--colour'/],
  ];
  for (const [args, sentence] of cases) {
    const { status, out, err } = sim(...args);
    assert.deepEqual([status, out], [2, ""], `${args.join(" ")}: ${err}`);
    assert.match(err, sentence);
    assert.equal(err.trimEnd().split("\n").length, 2);
  }
  assert.equal(sim("--help").status, 0);
});

test("crash-states takes a seed of the nightly run, which is the time in seconds", () => {
  const { status, out, err } = sim("crash-states", "--seed", "1798961920", "--replay", "append/0/12/killed");
  assert.equal(status, 0, err);
  assert.match(out, /recovers well/);
});
