// A copy of the compiled tree in which one bug after the other is planted, and seeds or a test run in a new process.
// It is used again, with its compile cache, because making a copy takes longer than catching most bugs.
import { copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../../test/support/checkout.js";
import { patchedTree } from "../../test/support/patched-tree.js";
import { type Ended, runMetered } from "./metered-process.js";
import { type Bug, editsOf } from "./mutant.js";
import type { Order, RunResult } from "./run-seeds.js";

/** A run creates many short-lived objects, so more memory means fewer garbage collections. */
const LARGE_YOUNG_GENERATION = "--min-semi-space-size=32";

interface Finished {
  /** Null unless time ran out or the process itself failed. */
  readonly trouble: string | null;
  /** CPU time. */
  readonly seconds: number;
}

export interface SeedsOutcome extends Finished {
  readonly results: readonly RunResult[];
}

export interface TestOutcome extends Finished {
  /** The name of the test, if one of its assertions has failed. Other errors may come from planting the bug. */
  readonly failed: string | null;
}

const compiled = (source: string): string => join("dist", source.replace(/\.ts$/, ".js"));

export class ScratchCopy {
  readonly #tree = patchedTree([]);

  /** `limit`: CPU seconds. */
  async runSeeds(bug: Bug | null, order: Order, limit: number): Promise<SeedsOutcome> {
    const file = join(this.#tree.directory, "results.jsonl");
    writeFileSync(file, "");
    const args = [
      LARGE_YOUNG_GENERATION,
      compiled("verify/mutants/run-seeds.ts"),
      JSON.stringify(order),
      file,
    ];
    const ended = await this.#run(bug, args, limit);
    const lines = readFileSync(file, "utf8").split("\n").slice(0, -1);
    const results = lines.map((line) => JSON.parse(line) as RunResult);
    return { results, trouble: troubleOf(ended), seconds: ended.seconds };
  }

  /** Runs the tests in `file` that belong to the bugs with these names. */
  async runTests(
    bug: Bug | null,
    file: string,
    names: readonly string[],
    limit: number,
  ): Promise<TestOutcome> {
    // The copy has no tests.
    copyFileSync(join(ROOT, compiled(file)), join(this.#tree.directory, compiled(file)));
    const patterns = names.map((name) => `--test-name-pattern=^${name}:`);
    const ended = await this.#run(bug, ["--test-reporter=tap", ...patterns, compiled(file)], limit);
    const failed =
      /^ *not ok \d+ - (.*)$[\s\S]*(?:code: 'ERR_ASSERTION'|name: 'AssertionFailed')/m.exec(
        ended.output,
      )?.[1] ?? null;
    return { failed, trouble: failed === null ? troubleOf(ended) : null, seconds: ended.seconds };
  }

  remove(): void {
    this.#tree.remove();
  }

  #run(bug: Bug | null, args: readonly string[], limit: number): Promise<Ended> {
    const { directory } = this.#tree;
    this.#tree.replaceEdits(bug === null ? [] : editsOf(bug));
    const { NODE_TEST_CONTEXT: _, ...env } = process.env;
    return runMetered(directory, args, limit, {
      ...env,
      NODE_COMPILE_CACHE: join(directory, "compile-cache"),
    });
  }
}

function troubleOf({ code, isOverLimit, seconds, output }: Ended): string | null {
  if (isOverLimit) return `no verdict after ${seconds.toFixed(0)} s of CPU time`;
  return code === 0 ? null : `the process failed:\n${output.trimEnd().split("\n").slice(-30).join("\n")}`;
}
