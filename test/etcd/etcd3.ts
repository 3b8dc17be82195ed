// Runs the cases of the npm package `etcd3` with three members of Synod, and of etcd. The package turns authentication
// on, and runs each case as a user that may use only the case's keys.
import assert from "node:assert/strict";
import { Etcd3, EtcdPermissionDeniedError } from "etcd3";
import { etcdProgram } from "../support/go-programs.js";
import { type ClusterOptions, RealCluster } from "../support/real-cluster.js";
import { ETCD3_CASES } from "./etcd3-cases.js";
import { Tally } from "./tally.js";

const PASSWORD = "secret";

export async function runEtcd3Cases(): Promise<Tally> {
  const tally = new Tally();
  await Promise.all([
    runWith("Synod", {}, tally),
    runWith("etcd", { command: [etcdProgram("etcd")] }, tally),
  ]);
  return tally;
}

async function runWith(server: string, options: ClusterOptions, tally: Tally): Promise<void> {
  const cluster = await RealCluster.start(3, { ...options, flags: ["--bcrypt-cost=4"] });
  // One member, because another may be a moment behind: watches and reads of a revision then get other answers, as from
  // etcd.
  const hosts = cluster.endpoint(0);
  const anybody = new Etcd3({ hosts });
  const root = new Etcd3({ hosts, auth: { username: "root", password: PASSWORD } });
  try {
    await (await anybody.user("root").create(PASSWORD)).addRole(await anybody.role("root").create());
    await anybody.auth.authEnable();
    for (const { name, run } of ETCD3_CASES) {
      await tally.run(`etcd3 with ${server}: ${name}`, async () => {
        const role = await root.role(name).create();
        await role.grant({ permission: "Readwrite", range: root.range({ prefix: `${name}/` }) });
        await (await root.user(name).create(PASSWORD)).addRole(role);
        const client = new Etcd3({ hosts, auth: { username: name, password: PASSWORD } });
        try {
          await run(client.namespace(`${name}/`), root);
          await assert.rejects(client.get("other").string(), EtcdPermissionDeniedError);
        } finally {
          client.close();
        }
      });
    }
  } finally {
    anybody.close();
    root.close();
    await cluster.close();
  }
}
