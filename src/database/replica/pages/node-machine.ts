// The page machine as it is shipped: in a data directory, with the usual sizes.

import { join } from "node:path";
import { shellWord } from "../../../base/shell-words.js";
import { refuseLoggedSql } from "../../../sql/files/other-form.js";
import { openNodeDisk, pagesFolder } from "../../blocks/files/node-disk.js";
import { PAGE_SIZES } from "../../blocks/sizes.js";
import { PageMachine } from "./machine.js";
import type { Inspector } from "./plain-files.js";
import { DAMAGED_NAME } from "./saved/recovery.js";

export function nodePageMachine(inspector: Inspector): PageMachine {
  return new PageMachine({
    openDisk(place) {
      refuseLoggedSql(place.dataDir);
      return openNodeDisk(place);
    },
    sizes: PAGE_SIZES,
    inspector,
    salvageAdvice: ({ dataDir }) =>
      `the damaged database is kept as ${join(pagesFolder(dataDir), DAMAGED_NAME)}. If a restart cannot rebuild it, save its rows with: npx synod sql salvage ${shellWord(dataDir)} saved.db`,
  });
}

/** Executing a log needs no SQLite. */
export function pageMachineWithoutEngine(): PageMachine {
  const refuse = (): Promise<never> => Promise.reject(new Error("this machine only executes a log"));
  return nodePageMachine({ adopt: refuse, check: refuse });
}
