// `npm run bench -- accounts`: how long changes of users and roles take with many users, who share a role with
// as many permissions, and have a watch each. Also many logins of one user at once.
import { parseArgs } from "node:util";
import { hashSync } from "bcryptjs";
import { enableAuth, ROOT } from "../test/support/gateway-calls.js";
import type { RealCluster } from "../test/support/real-cluster.js";
import { permission, TestUser } from "../test/support/users.js";
import { wholeNumber } from "./arguments.js";
import { forEachSystem } from "./clusters.js";
import { channelTo } from "./full-rate.js";
import { median } from "./median.js";

const MINUTES = 20;
const CONNECTIONS = 50;
const ROUNDS = 21;
const LOGINS = 500;

async function timeOf(work: () => Promise<unknown>): Promise<number> {
  const start = performance.now();
  await work();
  return performance.now() - start;
}

async function measure(cluster: RealCluster, count: number): Promise<void> {
  const endpoint = cluster.endpoint(await cluster.leader());
  const channels = await Promise.all(Array.from({ length: CONNECTIONS }, () => channelTo(endpoint)));
  const clients = channels.map(({ client }) => new TestUser(client));
  const forAll = (work: (i: number, client: TestUser) => Promise<unknown>): Promise<unknown> =>
    Promise.all(
      clients.map(async (client, first) => {
        for (let i = first; i < count; i += CONNECTIONS) await work(i, client);
      }),
    );
  await enableAuth(endpoint);
  const logIn = (i: number): Promise<TestUser> => clients[i % CONNECTIONS]!.logIn(ROOT.name, ROOT.password);
  const loginsMs = await timeOf(() => Promise.all(Array.from({ length: LOGINS }, (_, i) => logIn(i))));
  console.log(`${LOGINS} first logins at once: ${loginsMs.toFixed(0)} ms`);

  const root = await logIn(0);
  const grant = (name: string, prefix: string): Promise<unknown> =>
    root.call("roleGrantPermission", { name, perm: permission("READWRITE", `${prefix}/`, `${prefix}0`) });
  const report = async (what: string, change: (i: number) => Promise<unknown>): Promise<void> => {
    const times: number[] = [];
    for (let i = 0; i < ROUNDS; i += 1) times.push(await timeOf(() => change(i)));
    console.log(
      `${what}: median ${median(times).toFixed(1)} ms, longest ${Math.max(...times).toFixed(1)} ms`,
    );
  };
  await root.call("roleAdd", { name: "shared" });
  await forAll((i) => grant("shared", `services/${i}`));
  await report(`a grant to a role with ${count} permissions and no user`, (i) =>
    grant("shared", `early/${i}`),
  );
  const hashedPassword = btoa(hashSync("password", 4));
  await forAll(async (i, client) => {
    const name = `user-${i}`;
    await root.call("userAdd", { name, hashedPassword });
    await root.call("userGrantRole", { user: name, role: "shared" });
    const user = await client.logIn(name, "password");
    await user.open("watch", { createRequest: { key: Buffer.from(`services/${i}/key`) } }).next();
  });
  await report("a put", () => root.call("put", { key: Buffer.from("key") }));
  await report("a new role", (i) => root.call("roleAdd", { name: `role-${i}` }));
  await report("a role for one user", (i) =>
    root.call("userGrantRole", { user: `user-${i}`, role: `role-${i}` }),
  );
  await report("a grant to that role", (i) => grant(`role-${i}`, "own"));
  await report(`a grant to the role of all ${count} users`, (i) => grant("shared", `late/${i}`));
  for (const channel of channels) channel.close();
}

/** Returns the exit status. */
export async function benchAccounts(args: string[]): Promise<number> {
  const { values } = parseArgs({ args, options: { count: { type: "string", default: "10000" } } });
  const count = wholeNumber("count", values.count, ROUNDS);
  await forEachSystem(false, MINUTES, (_, cluster) => measure(cluster, count));
  return 0;
}
