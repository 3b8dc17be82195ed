// `synod playground`: serves the page, saves it, and says what is wrong.

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { type Running, startSynod, stopAll } from "../../support/process.js";
import { scratchFolder } from "../../support/scratch-folder.js";

const playground = (...args: string[]): Running => startSynod(["playground", ...args]);

after(stopAll);

test("it serves the page and nothing else, until it is stopped", async () => {
  const running = playground("--port", "0");
  const [, url] = /^the playground is at (http:\/\/127\.0\.0\.1:\d+\/) /.exec(
    await running.line("the playground"),
  )!;
  const page = await fetch(url!);
  assert.equal(page.headers.get("content-type"), "text/html; charset=utf-8");
  assert.match(await page.text(), /<title>Synod playground<\/title>/);
  assert.equal((await fetch(`${url}package.json`)).status, 404);
  const taken = playground("--port", new URL(url!).port);
  assert.equal(await taken.ended, 1);
  assert.match(taken.output, /EADDRINUSE.*choose another port/);
  assert.equal(await running.stop("SIGINT"), 0);
});

test("--run refuses files that are no recorded run", async () => {
  const folder = scratchFolder();
  const file = join(folder, "run.json");
  for (const reason of [
    /cannot read this file \(ENOENT\)/,
    /not a run that `simulate` of synod\/testing has saved/,
  ]) {
    const refused = playground("--run", file);
    assert.equal(await refused.ended, 1);
    assert.match(refused.output, reason);
    writeFileSync(file, "{}");
  }
});

test("--export saves the page as one file", async () => {
  const folder = scratchFolder();
  const file = join(folder, "paxos.html");
  const saved = playground("--export", file);
  await saved.succeeded();
  assert.doesNotMatch(readFileSync(file, "utf8"), /(?:src|href)="/, "it needs no other file");
  const failed = playground("--export", join(folder, "missing", "paxos.html"));
  assert.equal(await failed.ended, 1);
  assert.match(failed.output, /cannot write this file \(ENOENT\)/);
});
