// Runs the commands of docs/getting-started.md in one shell, with other ports and without the build.
import { dirname } from "node:path";
import { test } from "node:test";
import { ROOT } from "../support/checkout.js";
import { blocksOf } from "../support/document-examples.js";
import { freePorts } from "../support/free-port.js";
import { scratchFolder } from "../support/scratch-folder.js";
import { followPage } from "../support/shell-page.js";

test("Getting started can be followed to the end", { timeout: 120_000 }, async (t) => {
  const port = await freePorts([1, 2, 3, 11, 12, 13]);
  const commands = blocksOf("docs/getting-started.md", "sh")
    .join("")
    .replace("npm run build\n", "")
    .replace(/:23([78])(\d|\$1)/g, (_, row, n) => `:$((${port + (row === "8" ? 10 : 0)} + ${n}))`);
  const env = {
    SYNOD_COMMAND_TIMEOUT: "60s",
    TMPDIR: scratchFolder(),
    PATH: `${dirname(process.execPath)}:${process.env.PATH}`,
  };
  await followPage(t, commands, { env, cwd: ROOT });
});
