// Patroni with three PostgreSQL nodes. It uses the JSON gateway as a user with its own keys, and demotes the primary if
// it cannot renew its lease.
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { addUser, enableAuth, logIn, ROOT } from "../../support/gateway-calls.js";
import type { RealCluster } from "../../support/real-cluster.js";
import { until } from "../../support/until.js";
import { FAULTS, type Fault, makeLeader, type Program, type Trial, whileMemberIs } from "../trial.js";
import { DatabaseNode, PREFIX, TTL, USER } from "./database-node.js";
import { prepareSite } from "./site.js";

type Nodes = readonly DatabaseNode[];

/** The only member that the nodes are told of. */
const FIRST_MEMBER = 0;
const POLL = { timeoutMs: 180_000, everyMs: 500 };

export const logsOf = (nodes: Nodes): string =>
  nodes.map(({ name, log }) => [name, ...log.slice(-40)].join("\n")).join("\n\n");

export async function primaryOf(nodes: Nodes): Promise<DatabaseNode> {
  const find = async (): Promise<DatabaseNode | null> => {
    for (const node of nodes) if (await node.isPrimary()) return node;
    return null;
  };
  return until(find, () => logsOf(nodes), POLL);
}

async function allAnswer(nodes: Nodes, query: string, wanted: string): Promise<void> {
  for (const node of nodes) {
    const explain = (): string => `${query} never gave ${wanted}\n${logsOf([node])}`;
    await until(async () => (await node.sql(query)) === wanted, explain, POLL);
  }
}

/** Writes at the primary, and waits until all nodes have it. */
export async function replicates(nodes: Nodes, word: string): Promise<void> {
  await allAnswer([await primaryOf(nodes)], `update latest set word = '${word}'`, "UPDATE 1");
  await allAnswer(nodes, "select word from latest", word);
}

/** Patroni passes settings on through the store. */
export async function changeSetting(nodes: Nodes, workMemory: string): Promise<void> {
  await nodes[0]!.patronictl("edit-config", "--force", "--quiet", "--pg", `work_mem=${workMemory}`);
  await allAnswer(nodes, "show work_mem", workMemory);
}

/** The fault lasts longer than the primary's lease, and hits the member that it uses, which also leads. */
async function primaryStays(cluster: RealCluster, nodes: Nodes, fault: Fault): Promise<void> {
  const primary = await primaryOf(nodes);
  const member = cluster.endpoints.indexOf(primary.selectedEndpoint ?? cluster.endpoint(FIRST_MEMBER));
  assert.notEqual(member, -1, logsOf([primary]));
  await makeLeader(cluster, member, await logIn(cluster.endpoint(member), ROOT));
  await whileMemberIs(fault, cluster, member, async () => {
    for (const end = performance.now() + (TTL + 2) * 1000; performance.now() < end; await sleep(1000)) {
      assert.equal(await primary.sql("update latest set word = word"), "UPDATE 1", logsOf([primary]));
    }
  });
  await changeSetting(nodes, fault === "killed" ? "5MB" : "6MB");
  assert.ok(!primary.log.some((line) => /demot/i.test(line)), logsOf([primary]));
  assert.equal(await primaryOf(nodes), primary);
}

async function run(trial: Trial): Promise<void> {
  const site = await prepareSite();
  const cluster = await trial.startCluster({ flags: ["--bcrypt-cost=4"] });
  await addUser(cluster.endpoint(0), { name: USER, password: site.password }, PREFIX);
  await enableAuth(cluster.endpoint(0));
  const nodes: DatabaseNode[] = [];
  for (const name of ["a", "b", "c"])
    nodes.push(await DatabaseNode.create(site, `node-${name}`, cluster.endpoint(FIRST_MEMBER)));
  trial.atEnd(() => Promise.all(nodes.map((node) => node.crash())));

  await trial.step("three nodes elect a primary, and replicate from it", async () => {
    for (const node of nodes) node.launch();
    assert.equal(await (await primaryOf(nodes)).sql("create table latest as select '' word"), "SELECT 1");
    await replicates(nodes, "first");
  });
  for (const fault of FAULTS) {
    await trial.step(`the primary's member leads and is ${fault}: the primary stays`, () =>
      primaryStays(cluster, nodes, fault),
    );
  }
  if (trial.isQuick) return;

  const old = await primaryOf(nodes);
  const others = nodes.filter((node) => node !== old);
  await trial.step("the primary crashes: its lease expires, and a replica takes over", async () => {
    await old.crash();
    await replicates(others, "failover");
  });
  await trial.step(
    "the old primary comes back as a replica, and patronictl switches over to it",
    async () => {
      old.launch();
      await replicates(nodes, "back");
      const isStreaming = async (): Promise<boolean> => {
        const rows: Record<string, string>[] = JSON.parse(await old.patronictl("list", "--format=json"));
        return rows.some(({ Member, State }) => Member === old.name && State === "streaming");
      };
      await until(isStreaming, () => logsOf(nodes), POLL);
      await old.patronictl("switchover", "--force", "--candidate", old.name);
      await primaryOf([old]);
      await replicates(nodes, "switchover");
    },
  );
  await trial.step("writes stop when the majority is lost, and resume when it is back", async () => {
    for (const i of [1, 2]) await cluster.signal(i, "SIGKILL");
    await allAnswer(nodes, "select pg_is_in_recovery()", "t");
    for (const i of [1, 2]) cluster.launch(i);
    await replicates(nodes, "majority");
  });
}

export const patroni: Program = { name: "patroni", what: "Patroni with three PostgreSQL nodes", run };
