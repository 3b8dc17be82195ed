// SQLite from Python, as the program of the tests in which owners come and go.
import { join } from "node:path";
import { ROOT } from "../support/checkout.js";
import { Port } from "./hosts.js";
import type { Program } from "./survival.js";

export const SQLITE_PROGRAM: Program = {
  script: `exec python3 ${JSON.stringify(join(ROOT, "test/volume/sqlite-server.py"))}`,
  write: (address, id) =>
    fetch(`http://${address}:${Port.forwarded}/${id}`, {
      method: "POST",
      signal: AbortSignal.timeout(4000),
    })
      .then((response) => response.json() as Promise<boolean>)
      .catch(() => false),
  read: async (address) => (await fetch(`http://${address}:${Port.forwarded}/`)).json() as Promise<number[]>,
};
