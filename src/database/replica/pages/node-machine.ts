// The page machine as it is shipped: in a data directory, with the usual sizes.

import { join } from "node:path";
import { withoutWaiting } from "../../../base/no-descriptors.js";
import { shellWord } from "../../../base/shell-words.js";
import { compactedUpToOf, NodeDisk } from "../../../library/for-products/storage.js";
import { refuseLoggedSql } from "../../../sql/files/other-form.js";
import { openNodeDisk, pagesFolder } from "../../blocks/files/node-disk.js";
import { PAGE_SIZES } from "../../blocks/sizes.js";
import { PageMachine } from "./machine.js";
import type { Inspector } from "./plain-files.js";

export function nodePageMachine(inspector: Inspector): PageMachine {
  return new PageMachine({
    openDisk(place) {
      refuseLoggedSql(place.dataDir);
      return openNodeDisk(place);
    },
    sizes: PAGE_SIZES,
    inspector,
    salvageAdvice: ({ dataDir }, name) =>
      `the damaged database is kept as ${join(pagesFolder(dataDir), name)}. If a restart cannot rebuild it, save its rows with: ${salvageCommand(dataDir)}`,
    isLogCompacted: async ({ dataDir, waitForDescriptors = withoutWaiting }) =>
      (await waitForDescriptors(() => compactedUpToOf(NodeDisk.forReading(dataDir)))) > 0,
  });
}

export function salvageCommand(dataDir: string): string {
  return `synod sql salvage ${shellWord(dataDir)} saved.db`;
}

/** Executing a log needs no SQLite. */
export function pageMachineWithoutEngine(): PageMachine {
  const refuse = (): Promise<never> => Promise.reject(new Error("this machine only executes a log"));
  return nodePageMachine({ adopt: refuse, check: refuse });
}
