// The page machine on a real disk.
import assert from "node:assert/strict";
import { test } from "node:test";
import { openFilesIn } from "../../../../test/support/open-files.js";
import { scratchFolder } from "../../../../test/support/scratch-folder.js";
import { pageMachineWithoutEngine } from "./node-machine.js";

test("a start that fails at any step leaves no file open", async () => {
  for (let failing = 1, isOpened = false; !isOpened; failing += 1) {
    const dataDir = scratchFolder();
    const { durable } = pageMachineWithoutEngine();
    let steps = 0;
    const waitForDescriptors = async <T>(step: () => T | Promise<T>): Promise<T> => {
      steps += 1;
      if (steps === failing) throw new Error("the start is given up");
      return step();
    };
    await durable
      .openIn({ dataDir, mustSync: false, tell: assert.fail, waitForDescriptors })
      .catch((error: Error) => assert.match(error.message, /given up/));
    isOpened = steps < failing;
    if (isOpened) await durable.close();
    assert.deepEqual(openFilesIn(dataDir), [], `step ${failing}`);
  }
});
