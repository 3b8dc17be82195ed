// The page machine as it is shipped: in a data directory, with the usual sizes.

import { refuseLoggedSql } from "../../sqlite/shared/files/other-form.js";
import { openNodeDisk } from "./files/node-disk.js";
import { PageMachine } from "./machine.js";
import type { Inspector } from "./plain-files.js";
import { PAGE_SIZES } from "./sizes.js";

export function nodePageMachine(inspector: Inspector): PageMachine {
  return new PageMachine({
    openDisk(place) {
      refuseLoggedSql(place.dataDir);
      return openNodeDisk(place);
    },
    sizes: PAGE_SIZES,
    inspector,
  });
}

/** Executing a log needs no SQLite. */
export function pageMachineWithoutEngine(): PageMachine {
  const refuse = (): Promise<never> => Promise.reject(new Error("this machine only executes a log"));
  return nodePageMachine({ adopt: refuse, check: refuse });
}
