// Follows the manual with a real object store, each page in one shell and an empty directory.
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { PROGRAM } from "../../support/checkout.js";
import { blocksOf } from "../../support/document-examples.js";
import { freePorts } from "../../support/free-port.js";
import { scratchFolder } from "../../support/scratch-folder.js";
import { followPage } from "../../support/shell-page.js";
import { followUndo } from "../../support/undo-page.js";

test("the page can be followed to the end, and no log has a credential", { timeout: 400_000 }, async (t) => {
  assert.match(process.env.AWS_ENDPOINT_URL ?? "", /^http:\/\/127\.0\.0\.1:/);
  const folder = scratchFolder();
  writeFileSync(join(folder, "synod"), '#!/bin/sh\nexec "$NODE" "$PROGRAM" "$@"\n', { mode: 0o700 });
  const port = await freePorts([1, 2, 3, 11, 12, 13]);
  const commands = blocksOf("docs/backups.md", "sh", "## Example: encrypted backups in S3")
    .join("")
    .replace(/:23([78])(\d|\$1)/g, (_, row, n) => `:$((${port + (row === "8" ? 10 : 0)} + ${n}))`);
  const env = {
    // It has the settings of the local store, which a child does not inherit by itself.
    ...process.env,
    SYNOD_COMMAND_TIMEOUT: "60s",
    SYNOD_DIAL_TIMEOUT: "60s",
    NODE: process.execPath,
    PROGRAM,
    PATH: `${folder}:${process.env.PATH}`,
  };
  await followPage(t, commands, { env, cwd: folder });
  const logs = [1, 2, 3].map((n) => readFileSync(join(folder, `m${n}.log`), "utf8")).join("");
  assert.match(logs, /s3:\/\/backups\/first\/synod-\S+\.snap\.age/);
  assert.doesNotMatch(logs, /of-the-test/);
});

test("a mistake is undone from an encrypted archive in the store", { timeout: 400_000 }, (t) =>
  followUndo(t, "## The etcd server: recover deleted keys", process.env, (commands) =>
    commands
      .replace("place=backups", "place=s3://backups/undo/; age-keygen -o key")
      .replace("--backup-dir", () => "--backup-recipient $(age-keygen -y key) --backup-dir")
      .replace(/snapshot (history|rewind)/g, "$& --identity key"),
  ),
);
