// Runs the programs in examples/, each as three processes, of which each in turn is killed: so the leader dies as well.

import assert from "node:assert/strict";
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { ROOT } from "../support/checkout.js";
import { freePorts } from "../support/free-port.js";
import { type Running, start, stopAll } from "../support/process.js";
import { scratchFolder } from "../support/scratch-folder.js";

const IDS = [1, 2, 3];

/** Three processes of one example, in a project that has the package installed. */
class Example {
  readonly #folder: string;
  readonly #name: string;
  readonly #running = new Map<number, Running>();

  private constructor(folder: string, name: string) {
    this.#folder = folder;
    this.#name = name;
  }

  static async start(t: TestContext, name: string): Promise<Example> {
    const folder = scratchFolder();
    mkdirSync(join(folder, "node_modules"));
    symlinkSync(ROOT, join(folder, "node_modules/synod"));
    writeFileSync(join(folder, "package.json"), '{ "type": "module" }\n');
    const port = await freePorts(IDS);
    const program = readFileSync(join(ROOT, `dist/examples/${name}.js`), "utf8");
    const moved = program.replaceAll(/:700(\d)/g, (_, id) => `:${port + Number(id)}`);
    assert.notEqual(moved, program);
    writeFileSync(join(folder, `${name}.js`), moved);
    const example = new Example(folder, name);
    t.after(async () => {
      await stopAll();
    });
    for (const id of IDS) example.launch(id);
    return example;
  }

  launch(id: number, ...args: readonly string[]): void {
    this.#running.set(
      id,
      start(process.execPath, [`${this.#name}.js`, String(id), ...args], { cwd: this.#folder }),
    );
  }

  async kill(id: number): Promise<void> {
    await this.#running.get(id)!.stop();
  }

  /** Resolves with the id of the first process that prints a line with this beginning. */
  says(beginning: string | ((id: number) => string)): Promise<number> {
    const lineOf = typeof beginning === "string" ? () => beginning : beginning;
    return Promise.any([...this.#running].map(([id, running]) => running.line(lineOf(id)).then(() => id)));
  }

  /** Resolves when all three have printed a line with this beginning. */
  async allSay(beginning: string): Promise<void> {
    await Promise.all([...this.#running.values()].map((running) => running.line(beginning)));
  }
}

test("examples/job-queue: jobs are done whichever replica dies", async (t) => {
  const queue = await Example.start(t, "job-queue");
  for (const id of IDS) {
    await queue.kill(id);
    queue.launch(id, `job ${id}`);
    await queue.says((worker) => `worker ${worker}: job ${id}`);
  }
});

test("examples/accounts: transfers survive, refused ones leave no trace", async (t) => {
  const accounts = await Example.start(t, "accounts");
  await accounts.allSay('{"ann":100,"bob":100}');
  for (const id of IDS) {
    await accounts.kill(id);
    accounts.launch(id, "ann", "bob", "30");
    await accounts.allSay(`{"ann":${100 - 30 * id},"bob":${100 + 30 * id}}`);
  }
  await accounts.kill(1);
  accounts.launch(1, "ann", "carl", "11");
  await accounts.says("refused: ann does not have 11");
});

test("examples/nightly-report: one process reports, and another goes on when it dies", async (t) => {
  const reports = await Example.start(t, "nightly-report");
  await reports.says("report of ");
  const first = await reports.says("process ");
  await reports.kill(first);
  const second = await reports.says((id) => (id === first ? "nothing" : "process "));
  assert.notEqual(second, first);
});

test("examples/large-state: a hundred thousand records reach every replica, and one that restarts", async (t) => {
  const stock = await Example.start(t, "large-state");
  await stock.allSay("100000 items, item-99999: 999");
  await stock.kill(2);
  stock.launch(2);
  await stock.allSay("100000 items, item-99999: 999");
});
