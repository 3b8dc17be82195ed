// Runs all commands of docs/etcd-server/security.md in one shell, in an empty directory.
import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { PROGRAM } from "../support/checkout.js";
import { blocksOf } from "../support/document-examples.js";
import { freePorts } from "../support/free-port.js";
import { scratchFolder } from "../support/scratch-folder.js";
import { followPage } from "../support/shell-page.js";

test("Securing a cluster can be followed to the end, and leaves no password behind", {
  timeout: 180_000,
}, async (t) => {
  const folder = scratchFolder();
  const programs = scratchFolder();
  writeFileSync(join(programs, "synod"), '#!/bin/sh\nexec "$NODE" "$PROGRAM" "$@"\n', { mode: 0o700 });
  const port = await freePorts([1, 2, 3, 11, 12, 13]);
  const page = blocksOf("docs/etcd-server/security.md", "sh").join("");
  const commands = page.replace(
    /:23([78])(\d|\$1)/g,
    (_, row, n) => `:$((${port + (row === "8" ? 10 : 0)} + ${n}))`,
  );
  const env = {
    SYNOD_COMMAND_TIMEOUT: "60s",
    NODE: process.execPath,
    PROGRAM,
    PATH: `${programs}:${process.env.PATH}`,
  };
  await followPage(t, commands, { env, cwd: folder });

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
