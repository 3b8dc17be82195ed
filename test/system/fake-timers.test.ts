// Synod under the fake timers of `node:test`. `npm run test:frameworks` does the same with Vitest and Jest.
import { cpSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ROOT } from "../support/checkout.js";
import { Example } from "../support/example.js";
import { start } from "../support/process.js";

for (const FAKED of ["before", "after"])
  test(`timers may be faked ${FAKED} Synod is loaded`, async (t) => {
    const { folder, port } = await Example.prepare(t, "");
    cpSync(join(ROOT, "test/frameworks/globals"), folder, { recursive: true });
    await start(process.execPath, ["node.mjs"], {
      cwd: folder,
      env: { FAKED, PORT: String(port) },
    }).succeeded();
  });
