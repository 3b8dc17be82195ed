// Runs the commands of docs/etcd-server/quick-start.md and of the trial in docs/etcd-server/discovery.md, with other
// ports.
import { symlinkSync } from "node:fs";
import { dirname, join } from "node:path";
import { type TestContext, test } from "node:test";
import { PROGRAM } from "../support/checkout.js";
import { blocksOf } from "../support/document-examples.js";
import { freePorts } from "../support/free-port.js";
import { scratchFolder } from "../support/scratch-folder.js";
import { followPage } from "../support/shell-page.js";

async function follow(t: TestContext, page: string): Promise<void> {
  const cwd = scratchFolder();
  symlinkSync(PROGRAM, join(cwd, "synod"));
  const port = await freePorts([1, 2, 3, 11, 12, 13]);
  const commands = page.replace(
    /:23([78])(\d|\$1)/g,
    (_, row, n) => `:$((${port + (row === "8" ? 10 : 0)} + ${n}))`,
  );
  const env = {
    SYNOD_COMMAND_TIMEOUT: "60s",
    TMPDIR: scratchFolder(),
    PATH: `${dirname(process.execPath)}:${cwd}:${process.env.PATH}`,
  };
  await followPage(t, commands, { env, cwd });
}

test("the quick start can be followed to the end", { timeout: 120_000 }, async (t) => {
  // readme-commands.test.ts runs the block for `npm start`.
  const blocks = blocksOf("docs/etcd-server/quick-start.md", "sh").filter(
    (block) => !block.startsWith("bin/"),
  );
  await follow(t, blocks.join(""));
});

test("discovery can be tried on one machine", { timeout: 120_000 }, async (t) => {
  await follow(t, blocksOf("docs/etcd-server/discovery.md", "sh", "## Try it").join(""));
});
