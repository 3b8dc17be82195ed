// The commands of docs/etcd-server/operations.md for two members and a witness, as real processes. Each of the three is
// killed in turn under load, and the witness is replaced. Then the members are killed one after the other, so that each
// must go on from what the new witness has.

import assert from "node:assert/strict";
import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import type { Client } from "@grpc/grpc-js";
import { PROGRAM } from "../../support/checkout.js";
import { blocksOf } from "../../support/document-examples.js";
import { freePorts } from "../../support/free-port.js";
import { type Running, start, stopAll } from "../../support/process.js";
import { get } from "../../support/real-cluster.js";
import { scratchFolder } from "../../support/scratch-folder.js";
import { until } from "../../support/until.js";
import { connect, put, range } from "./unary.js";

const WRITERS = 10;
const NAMES = ["a", "b", "w"] as const;
type Name = (typeof NAMES)[number];

test("two members and a witness survive the death of any one, and lose no acknowledged write", async (t) => {
  const folder = scratchFolder();
  const port = await freePorts([1, 2, 3, 11, 12, 13]);
  const text = blocksOf("docs/etcd-server/operations.md", "sh", "## Two sites and a witness").join("");
  const commands = text
    .replaceAll(/10\.0\.(\d)\.1:2380/g, (_, site) => `127.0.0.1:${port + Number(site)}`)
    .replaceAll(/10\.0\.(\d)\.1:2379/g, (_, site) => `127.0.0.1:${port + 10 + Number(site)}`)
    .replaceAll("10.0.3.1:2381", `127.0.0.1:${port + 13}`)
    .split("\n");
  const running = new Map<Name, Running>();
  const run = (beginning: string, end = ""): Running => {
    const command = commands.find((line) => line.startsWith(`synod ${beginning} `) && line.endsWith(end))!;
    const script = `${commands[0]}; exec "$NODE" "$PROGRAM" ${command.slice("synod ".length)}`;
    return start("bash", ["-ec", script], { env: { NODE: process.execPath, PROGRAM }, cwd: folder });
  };
  const launch = (name: Name, end = ""): Running => {
    const member = run(`serve --name ${name}`, end);
    running.set(name, member);
    return member;
  };
  const kill = (name: Name) => running.get(name)!.stop();
  const clients: Readonly<Record<"a" | "b", Client>> = {
    a: connect(`127.0.0.1:${port + 11}`),
    b: connect(`127.0.0.1:${port + 12}`),
  };
  const acknowledged = new Array<number>(WRITERS).fill(0);
  let isOver = false;
  t.after(async () => {
    isOver = true;
    for (const client of Object.values(clients)) client.close();
    await stopAll();
  });
  /** Each writer counts up under a key of its own, at whichever member answers. */
  const write = async (key: number): Promise<void> => {
    let client = clients.a;
    for (let count = 1; !isOver;) {
      const isDone = await put(client, `key-${key}`, Buffer.from(String(count))).then(
        () => true,
        () => false,
      );
      if (isDone) {
        acknowledged[key] = count;
        count += 1;
      } else {
        client = client === clients.a ? clients.b : clients.a;
        await sleep(50);
      }
    }
  };
  const goesOn = async (): Promise<void> => {
    const before = [...acknowledged];
    await until(
      () => acknowledged.every((count, i) => count >= before[i]! + 20),
      () => `writes have stopped at ${acknowledged}`,
    );
  };

  const probe = (path: string) => get(`http://127.0.0.1:${port + 13}${path}`);
  launch("w");
  await until(() => probe("/livez"));
  assert.equal(await probe("/readyz"), null);
  assert.match((await probe("/metrics"))!, /^etcd_server_has_leader 0$/m);
  for (const name of ["a", "b"] as const) launch(name);
  for (const name of NAMES) await running.get(name)!.line(`ready: ${name}`);
  assert.match(running.get("w")!.output, /w is a witness, and serves no clients/);
  for (const path of ["/readyz", "/health"]) await until(() => probe(path));
  const writers = acknowledged.map((_, key) => write(key));
  await goesOn();
  for (const name of NAMES) {
    await kill(name);
    await goesOn();
    await launch(name).line(`ready: ${name}`);
    await goesOn();
  }
  // The machine of the witness is lost, and another one takes its place.
  await kill("w");
  rmSync(join(folder, "w.synod"), { recursive: true });
  const replacing = run("member replace w");
  await replacing.line("Member ");
  await launch("w", " existing").line("ready: w is a witness");
  await replacing.succeeded();
  await kill("w");
  await launch("w").line("ready: w is a witness");
  // What is written while `a` is away is only at `b` and the witness.
  await kill("a");
  await goesOn();
  await kill("b");
  await launch("a").line("ready: a");
  await goesOn();
  isOver = true;
  await Promise.all(writers);
  for (const [key, count] of acknowledged.entries()) {
    const { kvs } = await range(clients.a, `key-${key}`);
    const found = Number(Buffer.from(kvs[0]?.value ?? []).toString());
    assert.ok(found >= count, `key-${key} is ${found}, and ${count} was acknowledged`);
  }
  assert.ok(!existsSync(join(folder, "w.synod", "store")), "the witness never opens a store");
});
