// The search `archive`: only the careless operator, on a machine whose state is a checksum of its commands.

import { crc32 } from "../../src/base/crc32.js";
import { bytesOfLatin1, latin1OfBytes } from "../../src/base/latin1.js";
import type { Search } from "../search/search.js";
import { operateCarelessly } from "./careless-operator.js";
import type { Subject } from "./rewinds.js";
import { ARCHIVE_SITUATIONS } from "./situations.js";
import { bytesOf, chunksWith } from "./store.js";

const COMMANDS: readonly Uint8Array[] = Array.from({ length: 200 }, (_, i) =>
  new Uint8Array(10 + 5 * i).fill(i),
);

const SUBJECT: Subject = {
  async open() {
    let sum = 0;
    return {
      encode: (bytes: Uint8Array) => bytes,
      decode: (bytes) => bytes,
      apply(bytes: Uint8Array) {
        sum = crc32(bytes, sum);
      },
      query: () => sum,
      digest: () => sum,
      snapshot: () => chunksWith(bytesOfLatin1(String(sum))),
      async restore(chunks) {
        sum = Number(latin1OfBytes(await bytesOf(chunks)));
      },
    };
  },
};

export const search: Search = {
  situations: ARCHIVE_SITUATIONS,
  scenarios: {
    "lone-replica-restarts": {
      archivingReplicas: 1,
      holdsNoLog: false,
      keptBackups: 9,
      archiveFault: ["crash", "close", "outage"],
      archiveFaultMs: 8000,
    },
    "two-histories": { carelessAct: ["clone", "go back"], keptBackups: 9 },
  },
  fullCampaign: 200,
  run: async (seed) => ({ failure: null, reached: await operateCarelessly(seed, SUBJECT, COMMANDS) }),
};
