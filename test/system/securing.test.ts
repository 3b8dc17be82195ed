// Runs all commands of docs/security.md in one shell, in an empty directory. A comment after a command is a part of
// what it prints.
import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { PROGRAM } from "../support/checkout.js";
import { blocksOf } from "../support/document-examples.js";
import { freePorts } from "../support/free-port.js";
import { start } from "../support/process.js";
import { scratchFolder } from "../support/scratch-folder.js";

const COMMENT = / +# (.*)$/gm;
const STOP_MEMBERS = "trap 'kill -9 $(jobs -p) 2> /dev/null || true' EXIT";

test("Securing a cluster can be followed to the end, and leaves no password behind", {
  timeout: 180_000,
}, async (t) => {
  const [folder, programs] = [scratchFolder(), scratchFolder()];
  writeFileSync(join(programs, "synod"), '#!/bin/sh\nexec "$NODE" "$PROGRAM" "$@"\n', { mode: 0o700 });
  const port = await freePorts([1, 2, 3, 11, 12, 13]);
  const page = blocksOf("docs/security.md", "sh").join("");
  const commands = page
    .replace(/:23([78])(\d|\$1)/g, (_, row, n) => `:$((${port + (row === "8" ? 10 : 0)} + ${n}))`)
    .replace(COMMENT, (_, text: string) => (text.startsWith("Error:") ? " && exit 1" : ""));
  const env = {
    SYNOD_COMMAND_TIMEOUT: "60s",
    NODE: process.execPath,
    PROGRAM,
    PATH: `${programs}:${process.env.PATH}`,
  };
  const shell = start("bash", ["-ec", `exec 2>&1; ${STOP_MEMBERS}\n${commands}`], { env, cwd: folder });
  t.after(() => shell.stop("SIGTERM"));
  let rest = await shell.succeeded();
  for (const [, text] of page.matchAll(COMMENT)) {
    assert.ok(rest.includes(text!), `"${text}" is missing, or too early, in:\n${shell.output}`);
    rest = rest.slice(rest.indexOf(text!) + text!.length);
  }

  const passwords = ["root", "shop"].map((user) =>
    readFileSync(join(folder, `${user}.password`), "utf8").trim(),
  );
  const files = readdirSync(folder, { recursive: true, withFileTypes: true }).filter((entry) =>
    entry.isFile(),
  );
  for (const { parentPath, name } of files.filter(({ name }) => !name.endsWith(".password"))) {
    const content = readFileSync(join(parentPath, name));
    assert.ok(!passwords.some((password) => content.includes(password)), `${name} has a password`);
  }
});
