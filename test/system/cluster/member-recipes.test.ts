// Runs the recipes for changing the members in docs/etcd-server/operations.md, with other addresses and data
// directories.

import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { PROGRAM } from "../../support/checkout.js";
import { blocksOf } from "../../support/document-examples.js";
import { freePorts } from "../../support/free-port.js";
import { type Running, start, stopAll } from "../../support/process.js";
import { scratchFolder } from "../../support/scratch-folder.js";
import { until } from "../../support/until.js";

const MACHINES = 6;

describe("recipes", () => {
  const folder = scratchFolder();
  const members = new Map<string, Running>();
  let port = 0;

  const urlOf = (machine: number, kind: "peer" | "client" = "peer"): string =>
    `http://127.0.0.1:${port + 2 * machine + Number(kind === "peer")}`;

  /** The address 10.0.0.N becomes ports of this machine, and each member has its own data directory. */
  function here(commands: string): string {
    const name = /--name (\w+)/.exec(commands)?.[1] ?? "none";
    return commands
      .replaceAll(/http:\/\/10\.0\.0\.(\d):23(79|80)/g, (_, machine, last) =>
        urlOf(Number(machine), last === "80" ? "peer" : "client"),
      )
      .replaceAll("/var/lib/synod/data", join(folder, name))
      .replaceAll(/^synod /gm, 'exec "$NODE" "$PROGRAM" ');
  }

  const run = (commands: string): Running =>
    start("bash", ["-c", here(commands)], {
      env: {
        NODE: process.execPath,
        PROGRAM: PROGRAM,
        // For a busy machine.
        SYNOD_DIAL_TIMEOUT: "60s",
        SYNOD_COMMAND_TIMEOUT: "60s",
        SYNOD_ENDPOINTS: [1, 2, 3, 4, 5, 6].map((machine) => urlOf(machine, "client")).join(","),
      },
    });

  const output = (commands: string): Promise<string> => run(commands).succeeded();

  async function serve(name: string, commands: string): Promise<void> {
    const member = run(commands);
    members.set(name, member);
    await member.line("ready: ");
  }

  const end = (name: string) => members.get(name)!.stop();

  /** Waits until a line of `member list` looks like this. */
  function listed(line: RegExp): Promise<string> {
    let list = "";
    const find = async (): Promise<string | undefined> => {
      list = await output("synod member list");
      return line.exec(list)?.[1];
    };
    return until(find, () => `${line} is not in\n${list}`, { everyMs: 200 });
  }

  const recipe = (heading: string): string[] =>
    blocksOf("docs/etcd-server/operations.md", "sh", `### ${heading}`);
  const cluster = (...machines: readonly [string, number][]): string =>
    machines.map(([name, machine]) => `${name}=${urlOf(machine)}`).join(",");
  const first = (): string => cluster(["a", 1], ["b", 2], ["c", 3]);
  const flags = (name: string, machine: number): string =>
    `--name ${name} --data-dir ${join(folder, name)} --listen-client-urls ${urlOf(machine, "client")}`;

  before(async () => {
    port = await freePorts(Array.from({ length: 2 * MACHINES + 2 }, (_, i) => i));
    const founders = [...["a", "b", "c"].entries()];
    await Promise.all(
      founders.map(([i, name]) =>
        serve(name, `synod serve ${flags(name, i + 1)} --initial-cluster ${first()}`),
      ),
    );
  });

  after(async () => {
    await stopAll();
  });

  test("add a member", async () => {
    const [add, command] = recipe("Add a member");
    const settings = await output(add!);
    const all = `ETCD_INITIAL_CLUSTER="${/--initial-cluster (\S+)/.exec(here(command!))![1]}"`;
    assert.deepEqual(
      /="(.*)"/
        .exec(settings.split("\n").find((line) => line.startsWith("ETCD_INITIAL_CLUSTER="))!)![1]!
        .split(",")
        .sort(),
      /="(.*)"/.exec(all)![1]!.split(",").sort(),
    );
    await serve("d", command!);
    await listed(/^(\w+), started, d, .*, false$/m);
  });

  test("remove a member", async () => {
    await listed(/^(\w+), started, d, /m);
    await output(recipe("Remove a member")[0]!);
    assert.equal(await members.get("d")!.ended, 3);
    assert.doesNotMatch(await output("synod member list"), /, d, /);
  });

  test("replace a machine", async () => {
    await end("c");
    rmSync(join(folder, "c"), { recursive: true });
    const replacing = run(recipe("Replace a machine or a disk")[0]!);
    const command = (await replacing.line("  synod serve ")).trim();
    await serve("c", `${command} --data-dir ${join(folder, "c")} --listen-client-urls ${urlOf(5, "client")}`);
    await replacing.succeeded();
    assert.match(replacing.lines.at(-1)!, /^Member \w+ has replaced member \w+\.$/);
    await listed(new RegExp(`^(\\w+), started, c, ${urlOf(5)}, ${urlOf(5, "client")}, false$`, "m"));
  });

  test("move a member to a new address", async () => {
    await end("b");
    const moved = cluster(["a", 1], ["b", 6], ["c", 5]);
    await serve("b", `synod serve ${flags("b", 6)} --initial-cluster ${moved}`);
    await listed(new RegExp(`^(\\w+), started, b, ${urlOf(6)}, ${urlOf(6, "client")}, false$`, "m"));
    // The others are connected to it there: they are a majority without the first one.
    await end("a");
    await output("synod put moved yes");
    await serve("a", `synod serve ${flags("a", 1)} --initial-cluster ${first()}`);
  });

  test("upgrade: restart one member after the other", async () => {
    const machines: [string, number][] = [
      ["a", 1],
      ["b", 6],
      ["c", 5],
    ];
    for (const [name, machine] of machines) {
      await end(name);
      await output(`synod put upgraded ${name}`);
      await serve(name, `synod serve ${flags(name, machine)} --initial-cluster ${cluster(...machines)}`);
      await output("synod endpoint health --cluster");
    }
  });
});
