// Follows docs/undo.md. `test:programs` does the same with an object store and encryption.
import { test } from "node:test";
import { followUndo } from "../support/undo-page.js";

for (const heading of ["Rehearse a database recovery", "Recover deleted keys in the etcd server"])
  test(`${heading}: a mistake is undone, and the loss of all disks too`, { timeout: 300_000 }, (t) =>
    followUndo(t, `## ${heading}`),
  );
