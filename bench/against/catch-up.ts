// How long a member that has missed very many keys takes from its start until it serves the newest of them.
import { bringBack, fillWithoutOne } from "../store/catch-up.js";
import { ETCD_FLAGS } from "../store/load.js";
import { measure } from "./measure.js";
import type { Suite } from "./suite.js";

const VALUE_BYTES = 256;
const BACK_WITHIN_MS = 600_000;

export const CATCH_UP: Suite = {
  name: "catch-up",
  rows: [
    { name: "catch-up", title: "a member that missed all keys is back", unit: "keys", shows: "seconds" },
  ],
  title: ({ keys }) => `${keys.toLocaleString("en-US")} keys with values of ${VALUE_BYTES} bytes`,
  options: async (isEtcd) => ({ flags: isEtcd ? ETCD_FLAGS : [] }),
  open: async (cluster, { keys }) => ({
    async measure() {
      const { away } = await fillWithoutOne(cluster, keys, VALUE_BYTES);
      return measure(cluster, async () => ({
        units: keys,
        seconds: await bringBack(cluster, away, BACK_WITHIN_MS),
      }));
    },
  }),
};
