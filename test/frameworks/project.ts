// A project with the files of docs/database/frameworks.md.
import assert from "node:assert/strict";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { blocksOf } from "../support/document-examples.js";
import { Example } from "../support/example.js";
import { type Running, start } from "../support/process.js";
import { until } from "../support/until.js";

/** Even without telemetry, Next.js asks the internet for its newest version. */
const OFFLINE = `const { fetch } = globalThis;
globalThis.fetch = async (input, init) => {
  const { hostname } = new URL(input.url ?? input);
  if (["127.0.0.1", "localhost", ""].includes(hostname)) return fetch(input, init);
  throw new TypeError("this test is offline");
};`;

export interface Project {
  readonly example: Example;
  node(args: readonly string[], env?: NodeJS.ProcessEnv): Running;
  edit(file: string, from: string, to: string): void;
  /** Waits for a page with this word, and checks that its number is above all earlier ones. */
  visit(id: number, path: string, word?: string): Promise<void>;
}

export async function guideProject(t: TestContext): Promise<Project> {
  const started: Running[] = [];
  // These programs have children, which a kill would leave behind.
  t.after(() => Promise.all(started.map((running) => running.stop("SIGTERM"))));
  const example = await Example.prepare(t, "");
  const cwd = example.folder;
  for (const folder of ["app", "src/routes"]) mkdirSync(join(cwd, folder), { recursive: true });
  for (const block of blocksOf("docs/database/frameworks.md", "[jt]sx?"))
    example.write(/^\/\/ (\S+)/.exec(block)![1]!, block);
  example.write("offline.cjs", OFFLINE);
  const offline = { NEXT_TELEMETRY_DISABLED: "1", NODE_OPTIONS: `--require ${join(cwd, "offline.cjs")}` };
  let latest = 0;
  return {
    example,
    node(args, env) {
      const running = start(process.execPath, args, {
        cwd,
        env: { ...offline, NODE_TEST_CONTEXT: undefined, ...env },
      });
      started.push(running);
      return running;
    },
    edit(file, from, to) {
      const text = readFileSync(join(cwd, file), "utf8");
      assert.ok(text.includes(from), from);
      writeFileSync(
        join(cwd, file),
        text.replace(from, () => to),
      );
    },
    async visit(id, path, word = "visit") {
      const [, number] = await until(
        async () => {
          const answer = await example.ask(id, "GET", path);
          assert.equal(answer?.status ?? 200, 200, started.at(-1)?.output ?? "");
          return answer?.text.match(`${word} (\\d+)`);
        },
        () => started.at(-1)?.output ?? "",
        { everyMs: 100, timeoutMs: 180_000 },
      );
      assert.ok(Number(number) > latest, `visit ${number} after visit ${latest}`);
      latest = Number(number);
    },
  };
}
