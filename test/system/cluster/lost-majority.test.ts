// Two of three members are killed under load, and their disks are gone. With the commands of
// docs/restore.md, the third becomes a new cluster that has every write which it had accepted.

import assert from "node:assert/strict";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import type { Client } from "@grpc/grpc-js";
import { connect as connectClient } from "../../../src/client/index.js";
import { PROGRAM } from "../../support/checkout.js";
import { blocksOf } from "../../support/document-examples.js";
import { freePorts } from "../../support/free-port.js";
import { type Running, start, stopAll } from "../../support/process.js";
import { RealCluster } from "../../support/real-cluster.js";
import { until } from "../../support/until.js";
import { connect, put, range } from "./unary.js";

const WRITERS = 30;
const NAMES = ["a", "b", "c"];

/** Writes new keys until `load` is over, and notes those that were acknowledged. */
async function write(client: Client, name: string, load: Load): Promise<void> {
  for (let count = 1; !load.isOver; count += 1) {
    const key = `${name}/${count}`;
    const isDone = await put(client, key, new Uint8Array(0)).then(
      () => true,
      () => false,
    );
    if (isDone) load.acknowledged.push(key);
    else await sleep(20);
  }
}

interface Load {
  isOver: boolean;
  readonly acknowledged: string[];
}

/** Waits until this many more writes have been acknowledged. */
async function goOn({ acknowledged }: Load, count: number): Promise<void> {
  const goal = acknowledged.length + count;
  await until(() => acknowledged.length >= goal);
}

test("a new cluster from the last member has every acknowledged write that this member had accepted", async (t) => {
  const cluster = await RealCluster.start(3);
  t.after(async () => {
    await stopAll();
    await cluster.close();
  });
  const leader = await cluster.leader();
  const [survivor, other] = [0, 1, 2].filter((i) => i !== leader);
  const client = connect(cluster.endpoint(leader));
  const load: Load = { isOver: false, acknowledged: [] };
  const writing = Promise.all(Array.from({ length: WRITERS }, (_, i) => write(client, `w${i}`, load)));
  await goOn(load, 300);
  await cluster.signal(other!, "SIGKILL");
  await rm(cluster.dataDir(other!), { recursive: true });
  // Once this read is answered, the survivor has everything that was acknowledged before. From now on, nothing is
  // acknowledged without it.
  const reader = connect(cluster.endpoint(survivor!));
  await until(() => range(reader, "w0/1").catch(() => null));
  reader.close();
  await goOn(load, 300);
  await cluster.signal(leader, "SIGKILL");
  load.isOver = true;
  await rm(cluster.dataDir(leader), { recursive: true });
  await writing;
  client.close();
  await cluster.signal(survivor!, "SIGKILL");

  const { folder } = cluster;
  const port = await freePorts([0, 1, 2, 3, 4, 5]);
  const [save] = blocksOf("docs/restore.md", "sh", "## Choose the backup");
  const [create] = blocksOf("docs/restore.md", "sh", "## With fixed members");
  const run = (commands: string, name: string): Running => {
    const here = commands
      .replaceAll(
        "/var/lib/synod/data",
        commands === save ? cluster.dataDir(survivor!) : join(folder, `new-${name}`),
      )
      .replaceAll(/10\.0\.0\.(\d):2380/g, (_, i) => `127.0.0.1:${port + Number(i) - 4}`)
      .replaceAll("--name a", `--name ${name}`)
      .replaceAll(/^synod/gm, '"$NODE" "$PROGRAM"');
    const clients = `http://127.0.0.1:${port + 3 + NAMES.indexOf(name)}`;
    const env = { NODE: process.execPath, PROGRAM, SYNOD_LISTEN_CLIENT_URLS: clients };
    return start("bash", ["-ec", here.replace('"$NODE" "$PROGRAM" serve', "exec $&")], { env, cwd: folder });
  };
  assert.match(await run(save!, "a").succeeded(), /^accepted up to +slot \d+, ballot \d+ /m);
  const members = NAMES.map((name) => run(create!, name));
  for (const one of members) await one.line("ready");

  const again = connectClient({ endpoints: [`127.0.0.1:${port + 5}`] });
  const { kvs } = await again.list({ prefix: "w" });
  const found = new Set(kvs.map(({ key }) => key));
  assert.deepEqual(
    load.acknowledged.filter((key) => !found.has(key)),
    [],
  );
  await again.put("after", "1");
  again.close();
});
