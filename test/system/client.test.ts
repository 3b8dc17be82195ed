// `synod/client` with a Synod cluster of three processes. `npm run test:etcd` runs the same cases with etcd.
import { after, before, describe, test } from "node:test";
import { CLIENT_CASES } from "../client/all-cases.js";
import { runCase } from "../client/cases.js";
import { LOGIN_CASE } from "../client/login-case.js";
import { RealCluster } from "../support/real-cluster.js";

describe("the client with Synod", () => {
  let cluster: RealCluster;
  before(async () => {
    cluster = await RealCluster.start(3, { flags: ["--bcrypt-cost=4"] });
  });
  after(() => cluster.close());
  for (const each of [...CLIENT_CASES, LOGIN_CASE]) test(each.name, () => runCase(each, cluster));
});
