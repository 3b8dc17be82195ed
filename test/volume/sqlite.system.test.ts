// SQLite on three supervisors, through the failures of its owner.
import { test } from "node:test";
import { SQLITE_PROGRAM } from "./sqlite-program.js";
import { survivesItsOwners } from "./survival.js";

test("SQLite from Python, in each journal mode and without syncs, loses nothing that it has confirmed", () =>
  survivesItsOwners(SQLITE_PROGRAM));
