// SQLite on three supervisors, through the failures of its owner.
import { join } from "node:path";
import { test } from "node:test";
import { ROOT } from "../support/checkout.js";
import { Port } from "./hosts.js";
import { survivesItsOwners } from "./survival.js";

test("SQLite from Python, in each journal mode and without syncs, loses nothing that it has confirmed", () =>
  survivesItsOwners({
    script: `exec python3 ${JSON.stringify(join(ROOT, "test/volume/sqlite-server.py"))}`,
    write: (address, id) =>
      fetch(`http://${address}:${Port.forwarded}/${id}`, {
        method: "POST",
        signal: AbortSignal.timeout(4000),
      })
        .then((response) => response.json() as Promise<boolean>)
        .catch(() => false),
    read: async (address) =>
      (await fetch(`http://${address}:${Port.forwarded}/`)).json() as Promise<number[]>,
  }));
