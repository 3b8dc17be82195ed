// Everything that the client is tested for, with Synod and with etcd.
import type { ClientCase } from "./cases.js";
import { runDocument } from "./document.js";
import { LOCK_CASES } from "./lock-cases.js";
import { STORE_CASES } from "./store-cases.js";
import { WATCH_CASES } from "./watch-cases.js";

export const CLIENT_CASES: readonly ClientCase[] = [
  ...STORE_CASES,
  ...WATCH_CASES,
  ...LOCK_CASES,
  { name: "docs/etcd-server/client.md", run: (_, { endpoints }) => runDocument(endpoints) },
];
