// Compares the commands and flags of `synod` with those in the help of etcdctl and etcdutl. What is missing must be
// exactly what docs/etcd-server/differences.md lists as left out on purpose.
import assert from "node:assert/strict";
import type { Command } from "commander";
import { COMMANDS } from "../../src/cli/commands.js";
import { buildProgram, programFlagsOf } from "../../src/cli/program.js";
import { readText } from "../support/checkout.js";
import { etcdProgram } from "../support/go-programs.js";
import { run } from "../support/process.js";
import { Tally } from "./tally.js";

type Tool = "etcdctl" | "etcdutl";

/** Commander has these without listing them. */
const BUILT_IN = ["help", "-h", "--help"];

/** Our command of this name does something else. */
const NAMESAKE = "etcdutl migrate";

async function outputOf(tool: Tool, args: readonly string[]): Promise<string> {
  const { status, stdout, stderr } = await run(etcdProgram(tool), args);
  assert.equal(status, 0, stderr);
  return stdout + stderr;
}

/** What the tool has at `path` and below it, and `ours` lacks. `seen` gets everything that was compared. */
async function missingBelow(
  tool: Tool,
  path: readonly string[],
  ours: Command,
  seen: string[],
): Promise<string[]> {
  const [help] = (await outputOf(tool, [...path, "--help"])).split("\nGlobal Flags:");
  const flagText = tool === "etcdctl" && path.length === 0 ? await outputOf(tool, ["options"]) : help!;
  const flags = [...flagText.matchAll(/^ {2}(?:(-\w), | {4})(--[\w-]+)/gm)].flatMap(([, short, long]) =>
    short ? [short, long!] : long!,
  );
  const lists = help!.split("\n\n").filter((part) => /^[\w -]+ (commands|Commands:)\n/.test(part));
  const verbs = [...lists.join("\n").matchAll(/^ {2}([a-z][\w-]*) /gm)].map(([, verb]) => verb!);
  const accepted = [...ours.options, ...programFlagsOf(ours)].flatMap(({ long, short }) => [long, short]);
  const missing: string[] = [];
  for (const word of [...flags, ...verbs].filter((each) => !BUILT_IN.includes(each))) {
    const name = [tool, ...path, word].join(" ");
    seen.push(name);
    const below = ours.commands.find((command) => command.name() === word && name !== NAMESAKE);
    if (below !== undefined) missing.push(...(await missingBelow(tool, [...path, word], below, seen)));
    else if (!accepted.includes(word)) missing.push(name);
  }
  return missing;
}

function leftOut(tool: Tool): string[] {
  const table = readText("docs/etcd-server/differences.md")
    .split("| left out on purpose |")[1]!
    .split("\n\n")[0]!;
  const cells = table.split("\n").map((row) => row.split(" | ")[0]!);
  return cells.join().match(new RegExp(`(?<=\`)${tool} [^\`]+`, "g")) ?? [];
}

export async function compareVerbs(): Promise<Tally> {
  const tally = new Tally();
  const program = await buildProgram(COMMANDS.map(({ name }) => name));
  const samples = {
    etcdctl: "etcdctl role grant-permission --from-key",
    etcdutl: "etcdutl snapshot restore --name",
  };
  for (const tool of ["etcdctl", "etcdutl"] as const) {
    await tally.run(
      `synod has the commands and flags of ${tool}, but for those in docs/etcd-server/differences.md`,
      async () => {
        const seen: string[] = [];
        const missing = await missingBelow(tool, [], program, seen);
        assert.ok(
          seen.includes(samples[tool]) && seen.includes(`${tool} -w`),
          `the help was misread: ${seen}`,
        );
        assert.deepEqual(missing.sort(), leftOut(tool).sort());
      },
    );
  }
  return tally;
}
