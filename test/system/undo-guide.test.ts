// Follows docs/undo.md. `test:programs` does the same with an object store and encryption.
import { test } from "node:test";
import { followUndo } from "../support/undo-page.js";

for (const heading of ["The database: rehearse a recovery", "The etcd server: recover deleted keys"])
  test(`${heading}: a mistake is undone, and the loss of all disks too`, { timeout: 300_000 }, (t) =>
    followUndo(t, `## ${heading}`),
  );
