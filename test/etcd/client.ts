// `synod/client` with a real etcd cluster.
import { CLIENT_CASES } from "../client/all-cases.js";
import { runCase } from "../client/cases.js";
import { LOGIN_CASE } from "../client/login-case.js";
import { etcdProgram } from "../support/go-programs.js";
import { RealCluster } from "../support/real-cluster.js";
import { Tally } from "./tally.js";

export async function runClientCases(): Promise<Tally> {
  const tally = new Tally();
  const cluster = await RealCluster.start(3, { command: [etcdProgram("etcd"), "--bcrypt-cost=4"] });
  try {
    for (const each of [...CLIENT_CASES, LOGIN_CASE]) {
      await tally.run(`synod/client with etcd: ${each.name}`, () => runCase(each, cluster));
    }
  } finally {
    await cluster.close();
  }
  return tally;
}
