// Follows one section of docs/undo.md in an empty directory, on free ports.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { PROGRAM } from "./checkout.js";
import { blocksOf } from "./document-examples.js";
import { freePorts } from "./free-port.js";
import { scratchFolder } from "./scratch-folder.js";
import { followPage } from "./shell-page.js";

export async function followUndo(
  t: TestContext,
  heading: string,
  env: NodeJS.ProcessEnv = {},
  edit = (commands: string): string => commands,
): Promise<void> {
  const folder = scratchFolder();
  writeFileSync(join(folder, "synod"), '#!/bin/sh\nexec "$NODE" "$PROGRAM" "$@"\n', { mode: 0o700 });
  const port = await freePorts([1, 2, 3, 11, 12, 13]);
  const commands = edit(blocksOf("docs/undo.md", "sh", heading).join("")).replace(
    /:70([01])(\d|\$n)/g,
    (_, tens, n) => `:$((${port + 10 * Number(tens)} + ${n}))`,
  );
  const own = {
    SYNOD_COMMAND_TIMEOUT: "60s",
    NODE: process.execPath,
    PROGRAM,
    PATH: `${folder}:${process.env.PATH}`,
  };
  const output = await followPage(t, commands, { env: { ...env, ...own }, cwd: folder });
  assert.doesNotMatch(output, /of another cluster/);
}
