// `synod/client` with a Synod cluster of three processes. `npm run test:etcd` runs the same cases with etcd.
import { after, before, describe, test } from "node:test";
import { CLIENT_CASES } from "../client/all-cases.js";
import { runCase } from "../client/cases.js";
import { Processes } from "./cluster/processes.js";

describe("the client with Synod", () => {
  let cluster: Processes;
  before(async () => {
    cluster = await Processes.start(3);
  });
  after(() => cluster.close());
  for (const each of CLIENT_CASES) test(each.name, () => runCase(each, cluster));
});
