// A campaign that was stopped continues where it was and ends with the same totals. It does not accept the saved state
// of another campaign or of different code.

import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { scratchFolder } from "../../test/support/scratch-folder.js";
import { newState, writeState } from "./campaign-state.js";

const PROGRAM = join(dirname(fileURLToPath(import.meta.url)), "./main.js");

interface Ended {
  readonly status: number | null;
  readonly out: string;
  readonly err: string;
}

function sim(...args: string[]): Ended {
  const { status, stdout, stderr } = spawnSync(process.execPath, [PROGRAM, ...args], { encoding: "utf8" });
  return { status, out: stdout, err: stderr };
}

/** Runs a campaign until its saved state contains a finished seed, then sends it `signal`. */
async function stopped(signal: "SIGKILL" | "SIGINT", file: string, ...args: string[]): Promise<Ended> {
  const child = spawn(process.execPath, [PROGRAM, ...args, "--state", file]);
  let out = "";
  child.stdout.setEncoding("utf8").on("data", (text: string) => {
    out += text;
  });
  const ended = new Promise<number | null>((resolve) => child.on("close", resolve));
  while (!existsSync(file) || JSON.parse(readFileSync(file, "utf8")).sums.seeds === 0) {
    assert.equal(child.exitCode, null, out);
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
  child.kill(signal);
  return { status: await ended, out, err: "" };
}

const COUNTS = /^(?:operations|virtual|events|faults|reached| +\d).*$|^\d+ passed.*$/gm;

test("a campaign that was killed can continue, and ends as if it had not been interrupted", async () => {
  const file = join(scratchFolder(), "campaign.json");
  const range = ["--seeds", "1-3", "--workers", "1"];
  await stopped("SIGKILL", file, ...range);
  const rest = sim(...range, "--state", file);
  assert.equal(rest.status, 0, rest.err);
  assert.match(rest.out, /^resuming after [1-3] seeds? from /);
  assert.match(rest.out, /^seeds 1-3: 3 in /m);
  assert.deepEqual(rest.out.match(COUNTS), sim(...range).out.match(COUNTS));
});

test("each campaign that is limited by time takes new seeds", () => {
  const [one, other] = [1, 2].map(() => {
    const file = join(scratchFolder(), "campaign.json");
    // The time is over before the first seed starts.
    assert.equal(sim("--hours", "0.00000000001", "--workers", "1", "--state", file).status, 0);
    return JSON.parse(readFileSync(file, "utf8")).first;
  });
  assert.ok(one >= 2 ** 30 && other >= 2 ** 30);
  assert.notEqual(one, other);
});

test("an interrupted campaign prints its summary and how to continue it", async () => {
  const file = join(scratchFolder(), "campaign.json");
  // With random seeds, this test would fail whenever the search finds something.
  writeState(file, newState("cluster", 1, null));
  const { status, out } = await stopped("SIGINT", file, "--hours", "1", "--workers", "2");
  assert.equal(status, 130, out);
  assert.match(
    out,
    /^\d+ passed, 0 failed\nstopped; run the same command to resume from .*campaign\.json\n$/m,
  );
  const { last, next, open, sums } = JSON.parse(readFileSync(file, "utf8"));
  assert.equal(last, null);
  assert.equal(open.length, 2);
  assert.ok(sums.seeds >= 1 && next === sums.seeds + open.length + 1);
  const more = sim("--hours", "0.0001", "--workers", "1", "--state", file);
  assert.equal(more.status, 0, more.err);
  assert.match(more.out, new RegExp(`^resuming after ${sums.seeds} seeds from `));
});

test("the saved state of other seeds or other code, or an invalid one, is refused in one sentence", async () => {
  const file = join(scratchFolder(), "campaign.json");
  assert.equal(sim("--seeds", "1-1", "--workers", "1", "--state", file).status, 0);
  const refused = (...args: string[]): string => {
    const { status, out, err } = sim(...args, "--state", file);
    assert.deepEqual([status, out], [1, ""]);
    return err;
  };
  assert.match(refused("--seeds", "1-2"), /^Error: .* is the state of seeds 1-1, not of seeds 1-2\n$/);
  assert.match(refused("--hours", "1"), /is the state of seeds 1-1, not of a campaign limited by time/);
  assert.match(refused("leases", "--seeds", "1-1"), /is the state of the search cluster, not of leases/);
  const text = readFileSync(file, "utf8");
  const build = (JSON.parse(text) as { build: string }).build;
  writeFileSync(file, text.replace(build, "0000000000000000"));
  assert.match(
    refused("--seeds", "1-1"),
    /is the state of a campaign with different code.*; delete it or choose/,
  );
  for (const wrong of ["{}", '"x"', text.replace('"broken": []', '"broken": {}')]) {
    writeFileSync(file, wrong);
    assert.match(refused("--seeds", "1-1"), /^Error: .* is not the state of a campaign\n$/);
  }
  writeFileSync(file, "{");
  assert.match(refused("--seeds", "1-1"), /^Error: cannot read the state of the campaign: /);
  const shown = sim("--seed", "1", "--state", file);
  assert.deepEqual([shown.status, shown.out], [2, ""]);
});
