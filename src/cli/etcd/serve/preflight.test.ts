// Checks before the start: `--initial-cluster-state existing` never creates a new member in place of a lost one.

import assert from "node:assert/strict";
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { scratchFolder } from "../../../../test/support/scratch-folder.js";
import type { Given } from "../../daemon/settings.js";
import { CommandFailed } from "../../failures.js";
import { checkMachine } from "./preflight.js";
import { planServe } from "./serve-plan.js";
import type { SettingName } from "./settings.js";

async function check(dataDir: string): Promise<void> {
  const texts: readonly [SettingName, string][] = [
    ["data-dir", dataDir],
    ["initial-cluster-state", "existing"],
  ];
  const given = texts.map(([name, text]): [SettingName, Given] => [name, { text, source: `--${name}` }]);
  const plan = planServe(new Map(given));
  await checkMachine({ ...plan, listenClientUrls: [], listenPeerUrl: { ...plan.listenPeerUrl, port: 0 } });
}

test("an existing member must have data, and leftovers of a killed start or a new file system do not count", async () => {
  const dataDir = scratchFolder();
  const refused = (path: string, message: RegExp) =>
    assert.rejects(check(path), (error) => error instanceof CommandFailed && message.test(error.message));
  await refused(dataDir, /has no data for/);
  await mkdir(join(dataDir, "lost+found"));
  await writeFile(join(dataDir, "lock"), "1\n");
  await refused(dataDir, /has no data for/);
  await refused(join(dataDir, "lock"), /is a file, not a directory/);
  await writeFile(join(dataDir, "identity"), "");
  await check(dataDir);
});
