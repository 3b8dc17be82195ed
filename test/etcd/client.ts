// `synod/client` with real etcd clusters: the one in PATH, and a recent one if it was built for the benchmark.
import { spawnSync } from "node:child_process";
import { builtEtcd } from "../../bench/against/etcd-program.js";
import { CLIENT_CASES } from "../client/all-cases.js";
import { runCase } from "../client/cases.js";
import { RealCluster } from "../support/real-cluster.js";
import { LOGIN_CASE } from "./login-case.js";
import { Tally } from "./tally.js";

export async function runClientCases(): Promise<Tally> {
  const tally = new Tally();
  const programs = ["etcd", builtEtcd()].filter((program) => program !== null);
  await Promise.all(programs.map((program) => runWith(program, tally)));
  return tally;
}

async function runWith(program: string, tally: Tally): Promise<void> {
  const version = spawnSync(program, ["--version"], { encoding: "utf8" }).stdout.split("\n", 1)[0];
  const cluster = await RealCluster.start(3, { command: [program] });
  try {
    for (const each of [...CLIENT_CASES, LOGIN_CASE]) {
      await tally.run(`synod/client with ${version}: ${each.name}`, () => runCase(each, cluster));
    }
  } finally {
    await cluster.close();
  }
}
