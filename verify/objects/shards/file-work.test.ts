// Each way in which a backup uses files must hold virtual time, whatever Node.js makes of it inside.
import assert from "node:assert/strict";
import { createReadStream, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { mkdir, open, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { PassingTime } from "../../../src/testing/passing-time.js";
import { FileWork } from "./file-work.js";

const BYTES = new Uint8Array(1 << 20);

const USES: Record<string, (file: string) => Promise<unknown>> = {
  "reading a whole file": (file) => readFile(file),
  "writing a whole file": (file) => writeFile(file, BYTES),
  "writing pieces": (file) => writeFile(file, [BYTES, BYTES]),
  "reading a stream": (file) => createReadStream(file).toArray(),
  "opening and closing": async (file) => (await open(file)).close(),
  "a read that fails": (file) => assert.rejects(readFile(`${file}.missing`), { code: "ENOENT" }),
  "making and deleting folders": async (file) => {
    await mkdir(join(`${file}.folder`, "inner"), { recursive: true });
    await rm(`${file}.folder`, { recursive: true });
  },
};

for (const [name, use] of Object.entries(USES))
  test(`no virtual time passes during ${name}, and it goes on afterwards`, async (t) => {
    const folder = mkdtempSync(join(tmpdir(), "synod-file-work-"));
    t.after(() => rmSync(folder, { recursive: true }));
    const file = join(folder, "file");
    writeFileSync(file, BYTES);
    const time = new PassingTime();
    using _files = new FileWork(time);
    const endedAt = use(file).then(() => time.now());
    await time.pass(1);
    assert.equal(await endedAt, 0);
  });
