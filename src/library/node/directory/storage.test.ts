// If a data directory cannot be opened, it is released. If the disk is full, the reserve is freed for the next attempt.

import assert from "node:assert/strict";
import { mkdir, readdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { scratchFolder } from "../../../../test/support/scratch-folder.js";
import { isNoSpace, noSpace } from "../../../base/no-space.js";
import { jsonMachine } from "../../machine/json-machine.js";
import { DataDirectoryError } from "../../wal/data-directory-error.js";
import { openStorage } from "./storage.js";

const counter = () =>
  jsonMachine({ initial: {}, apply: (_state, _command: object) => 0, query: (_state, _query: object) => 0 });
const full = () => {
  throw noSpace("no space left on device, write");
};

/** Accepts everything. */
const whole = async () => {};

async function withDirectory(run: (directory: string) => Promise<void>): Promise<void> {
  const directory = scratchFolder();
  await run(directory);
}

test("on a full disk, a new directory is refused", () =>
  withDirectory(async (directory) => {
    await assert.rejects(openStorage(directory, full, whole), {
      name: "DataDirectoryError",
      message: /not enough disk space to create the data directory .*free some/,
    });
    assert.deepEqual(await readdir(directory), []);
  }));

test("on a full disk, opening an existing directory can be retried, and the retry has the reserve", () =>
  withDirectory(async (directory) => {
    for (const name of ["identity", "reserve"]) await writeFile(join(directory, name), "");
    await assert.rejects(openStorage(directory, full, whole), isNoSpace);
    assert.deepEqual(await readdir(directory), ["identity"]);
    await (await openStorage(directory, counter, whole)).release();
  }));

test("a directory is released even if its reserve cannot be freed", () =>
  withDirectory(async (directory) => {
    await writeFile(join(directory, "identity"), "");
    await mkdir(join(directory, "reserve"));
    await assert.rejects(openStorage(directory, full, whole), { code: "ERR_FS_EISDIR" });
    await (await openStorage(directory, counter, whole)).release();
  }));

test("a refused directory is released, and its machine is never opened", () =>
  withDirectory(async (directory) => {
    const refuse = () => Promise.reject(new DataDirectoryError("of another cluster"));
    const opened = () => assert.fail("the machine was opened");
    await assert.rejects(openStorage(directory, opened, refuse), { message: "of another cluster" });
    assert.deepEqual(await readdir(directory), []);
    await (await openStorage(directory, counter, whole)).release();
  }));

test("a directory can be released even if its lock file, or the whole directory, was removed", () =>
  withDirectory(async (directory) => {
    for (const gone of [join(directory, "lock"), directory]) {
      const { release } = await openStorage(directory, counter, whole);
      await rm(gone, { recursive: true });
      await release();
    }
  }));
