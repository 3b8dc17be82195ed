// Lookups of dead members' names that never end delay nothing else: no connection, no disk, and no exit.
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { pathToFileURL } from "node:url";
import { ROOT } from "../support/checkout.js";
import { freePorts } from "../support/free-port.js";
import { processesWith, type Running, start, stopAll } from "../support/process.js";
import { RealCluster } from "../support/real-cluster.js";
import { scratchFolder } from "../support/scratch-folder.js";
import { until } from "../support/until.js";

const folder = scratchFolder();
const library = join(folder, "fake-names.so");
// With one thread, a single lookup in the member's own process would stop its disk.
const env = { LD_PRELOAD: library, FAKE_NAMES: folder, UV_THREADPOOL_SIZE: "1" };

before(async () => {
  const source = join(ROOT, "test/support/fake-names.c");
  await start("cc", ["-std=gnu23", "-shared", "-fPIC", "-o", library, source, "-ldl"]).succeeded();
});
after(stopAll);

function hang(name: string): void {
  writeFileSync(join(folder, name), "");
}

/** The processes that have begun a lookup of `name` since `hang`. */
function stuckAt(name: string): number[] {
  return readFileSync(join(folder, name), "utf8").split("\n").filter(Boolean).map(Number);
}

async function endsWell(running: Running): Promise<void> {
  await until(
    () => !running.isRunning,
    () => `it does not end:\n${running.output}`,
  );
  await running.succeeded();
}

test("three members of five restart and serve while the names of the other two hang", async (t) => {
  const cluster = await RealCluster.create(5, { env });
  t.after(() => cluster.close());
  const named = cluster.initialCluster().replace(/(replica-\d)=http:\/\/127\.0\.0\.1/g, "$1=http://$1.test");
  for (const [i, { name }] of cluster.members.entries()) {
    const own = cluster.peerUrl(i).replace("127.0.0.1", `${name}.test`);
    cluster.launch(i, { flags: ["--initial-cluster", named, "--initial-advertise-peer-urls", own] });
  }
  await cluster.ready();
  const dead = ["replica-1.test", "replica-2.test"];
  for (const name of dead) hang(name);
  for (const i of [0, 1]) await cluster.signal(i, "SIGKILL");
  await until(() => dead.every((name) => stuckAt(name).length >= 3));
  await cluster.ready();
  for (const i of [2, 3, 4]) {
    const running = cluster.members[i]!.running!;
    running.process.kill("SIGTERM");
    await endsWell(running);
  }
  for (const i of [2, 3, 4]) cluster.launch(i);
  await cluster.ready();
  await cluster.close();
  const stuck = dead.flatMap(stuckAt);
  const left = () => processesWith("synod-name-lookups").filter(({ pid }) => stuck.includes(pid));
  await until(
    () => left().length === 0,
    () => JSON.stringify(left()),
  );
});

/** A replica, and another that joins it and also asks at `dead`. */
async function program(place: string, dead: readonly string[]): Promise<string> {
  const port = await freePorts([0, 1]);
  return `
    const { createReplica, jsonMachine } = await import("${pathToFileURL(join(ROOT, "dist/src/index.js"))}");
    const machine = () => jsonMachine({ initial: {}, commands: { echo: (_state, text) => text }, queries: {} });
    const at = (i) => ({ machine, dataDir: "${join(folder, place)}" + i, listen: "127.0.0.1:" + (${port} + i) });
    // A busy machine can hold up the event loop.
    const print = ({ code, text }) => code === "EVENT_LOOP_BLOCKED" || console.log(text);
    const first = createReplica({ ...at(0), id: 1, members: { 1: "first.test:${port}" } }).on("fault", print);
    await first.ready();
    await first.addMember({ address: "second.test:${port + 1}" });
    const join = ${JSON.stringify([...dead.map((name) => `${name}:${port}`), `first.test:${port}`])};
    const second = createReplica({ ...at(1), join, address: "second.test:${port + 1}" }).on("fault", print);
    await second.ready();
    console.log(await second.commands.echo("joined"));
    await Promise.all([first.close(), second.close()]);`;
}

test("a program's replica joins although three of the names that it asks hang, and the program ends", async () => {
  const dead = ["a.test", "b.test", "c.test"];
  for (const name of dead) hang(name);
  const running = start(process.execPath, ["--input-type=module", "-e", await program("hung", dead)], {
    env,
  });
  await endsWell(running);
  assert.equal(running.output, "joined");
  for (const name of dead) assert.equal(stuckAt(name).length, 1);
});

for (const [what, path] of [
  ["is not Node.js", "/bin/false"],
  ["is gone", join(folder, "node")],
] as const) {
  test(`names work in a program whose executable ${what}`, async () => {
    const text = `process.execPath = "${path}"; ${await program(what, [])}`;
    const running = start(process.execPath, ["--input-type=module", "-e", text], { env });
    await endsWell(running);
    assert.equal(running.output, "joined");
  });
}
