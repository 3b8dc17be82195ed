// The scripts of `synod completion` in interactive shells: types lines with tabs in them, and looks at what is run.
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { PROGRAM } from "../support/checkout.js";
import { start } from "../support/process.js";
import { scratchFolder } from "../support/scratch-folder.js";
import { until } from "../support/until.js";
import { findProgram } from "./find-program.js";
import type { Program } from "./trial.js";

const SHELLS = [
  { name: "bash", flags: "--norc", setup: "source <(synod completion bash)" },
  { name: "zsh", flags: "-f", setup: "autoload compinit; compinit -u; source <(synod completion zsh)" },
  { name: "fish", flags: "--no-config", setup: "synod completion fish | source" },
];

/** What is typed, and what it becomes. */
const LINES = [
  ["--endpoints a:1 mem\trepl\t", "--endpoints a:1 member replace"],
  ["get a --min-m\t2 --write-out=js\t", "get a --min-mod-rev 2 --write-out=json"],
  ["snapshot status some-f\t", "snapshot status some-file"],
] as const;

async function complete({ name, flags, setup }: (typeof SHELLS)[number]): Promise<void> {
  const folder = scratchFolder();
  const ran = join(folder, "ran");
  const synod = `#!/bin/sh
case $1 in completion | __complete) exec "${process.execPath}" "${PROGRAM}" "$@" ;; esac
echo "$*" >>"${ran}"`;
  writeFileSync(join(folder, "synod"), synod, { mode: 0o755 });
  for (const file of [ran, join(folder, "some-file")]) writeFileSync(file, "");
  const command = `${findProgram(name, `install ${name}`)} ${flags} -i`;
  const env = { PATH: folder + delimiter + process.env.PATH, HOME: folder, TERM: "xterm" };
  // It gives the shell a terminal.
  const script = findProgram("script", "install util-linux");
  const shell = start(script, ["-qc", command, "/dev/null"], { cwd: folder, env, input: `${setup}\n` });
  try {
    for (const [i, [typed, completed]] of LINES.entries()) {
      shell.process.stdin!.write(`synod ${typed}\n`);
      const line = await until(
        () => readFileSync(ran, "utf8").split("\n").slice(0, -1)[i],
        () => shell.output,
      );
      assert.equal(line, completed, shell.output);
    }
  } finally {
    await shell.stop();
  }
}

export const shells: Program = {
  name: "shells",
  what: "bash, zsh and fish complete the commands of synod",
  run: async (trial) => {
    for (const shell of SHELLS)
      await trial.step(`${shell.name} completes commands, flags, values and files`, () => complete(shell));
  },
};
