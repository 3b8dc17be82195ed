// Runs the commands of docs/volume/quick-start.md, with other ports.
import { symlinkSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { PROGRAM } from "../support/checkout.js";
import { blocksOf } from "../support/document-examples.js";
import { freePorts } from "../support/free-port.js";
import { run } from "../support/process.js";
import { scratchFolder } from "../support/scratch-folder.js";
import { followPage } from "../support/shell-page.js";

test("the quick start can be followed to the end", { timeout: 180_000 }, async (t) => {
  const cwd = scratchFolder();
  symlinkSync(PROGRAM, join(cwd, "synod"));
  const port = await freePorts([1, 2, 3, 11, 12, 13, 21, 22, 23, 30]);
  const page = blocksOf("docs/volume/quick-start.md", "sh")
    .join("")
    .replace(/\b70(\d)(\d|\$1)/g, (_, row, n) =>
      n === "$1" ? `$((${port + 10 * row} + $1))` : String(port + 10 * row + Number(n)),
    );
  try {
    await followPage(t, page, {
      cwd,
      env: { PATH: `${dirname(process.execPath)}:${cwd}:${process.env.PATH}` },
    });
  } finally {
    await run("umount", ["--lazy", "--quiet", "volume1", "volume2", "volume3"], { cwd });
  }
});
