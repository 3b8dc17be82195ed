// The recipe of docs/database/live-queries.md on three processes.
import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ormPackages } from "../orms/packages.js";
import { freePorts } from "../support/free-port.js";
import { IDS, MemberProcesses } from "../support/member-processes.js";
import { stopAll } from "../support/process.js";
import { until } from "../support/until.js";
import type { Requests } from "./outbox-member.js";

for (const opener of ["openDatabase", "connectDatabase"])
  test(`with ${opener}, the outbox delivers every event in order, although the receiver fails and the leader dies`, async (t) => {
    t.after(() => stopAll());
    const program = new URL("./outbox-member.js", import.meta.url);
    const members = new MemberProcesses<Requests>(
      program,
      await freePorts(IDS),
      await ormPackages(),
      opener,
      String(await freePorts(IDS)),
    );
    await Promise.all(IDS.map((id) => members.start(id)));
    const path = join(members.folder, "received");
    const received = () => (existsSync(path) ? readFileSync(path, "utf8").trim().split("\n") : []);
    await members.ask(1, "send", ["first"]);
    await until(() => received().length > 0);
    // More than one run of the query returns.
    const events = ["refused", ...Array<string>(120).fill("ordinary"), "fatal", "last"];
    await members.ask(2, "send", events);
    const expected = ["first", ...events].map((event, i) => `${i + 1} ${event}`);
    await until(() => received().includes(expected.at(-1)!));
    assert.deepEqual([...new Set(received())], expected);
    for (const event of ["refused", "fatal"])
      assert.ok(received().filter((line) => line.endsWith(event)).length >= 2, `${event} comes again`);
  });
