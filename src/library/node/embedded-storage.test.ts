// What a failed start leaves behind.
import assert from "node:assert/strict";
import { test } from "node:test";
import { openFilesIn } from "../../../test/support/open-files.js";
import { scratchFolder } from "../../../test/support/scratch-folder.js";
import { withoutWaiting } from "../../base/no-descriptors.js";
import { anySql, opened } from "../../sqlite/machines-for-tests.js";
import { embeddedStorage } from "./embedded-storage.js";

test("a start that fails after a restore closes the machine", async () => {
  const source = await opened();
  await source.durable.commit(1, new Uint8Array(0));
  const dataDir = scratchFolder();
  const open = embeddedStorage({
    id: 1,
    cluster: {
      token: "test",
      members: [{ id: 1, address: "127.0.0.1:1" }],
      alpha: 8,
      quorum: "majority",
      digestInterval: 100,
    },
    dataDir,
    storage: null,
    machine: anySql(),
    restore: {
      path: "backup",
      slot: 1,
      sum: "0".repeat(64),
      check: async () => {},
      state: async function* () {
        yield* source.snapshot();
      },
    },
    faults: [],
  });
  await assert.rejects(
    open(() => Promise.reject(new Error("given up")), withoutWaiting),
    /given up/,
  );
  await source.durable.close();
  assert.deepEqual(openFilesIn(dataDir), []);
});
