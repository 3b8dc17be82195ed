// Patroni, logged in as a user, is moved from etcd to Synod while its primary takes writes. It is never stopped: etcd
// renews its lease during the cutover.
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { addUser, callGateway, enableAuth, logIn, ROOT } from "../../support/gateway-calls.js";
import type { RealCluster } from "../../support/real-cluster.js";
import { DatabaseNode, PREFIX, TTL, USER } from "../patroni/database-node.js";
import { changeSetting, logsOf, primaryOf, replicates } from "../patroni/patroni.js";
import { prepareSite } from "../patroni/site.js";
import type { Program, Trial } from "../trial.js";
import { Move } from "./move.js";

/** With its revisions and its lease. */
async function leaderKeyIn(cluster: RealCluster): Promise<unknown> {
  const endpoint = cluster.endpoint(0);
  const request = { key: btoa(`${PREFIX}test/leader`) };
  const { kvs } = await callGateway<{ kvs: unknown[] }>(
    endpoint,
    "kv/range",
    request,
    await logIn(endpoint, ROOT),
  );
  assert.equal(kvs.length, 1);
  return kvs[0];
}

async function run(trial: Trial): Promise<void> {
  const site = await prepareSite();
  const move = await Move.start(trial);
  await addUser(move.etcd.endpoint(0), { name: USER, password: site.password }, PREFIX);
  await enableAuth(move.etcd.endpoint(0));
  const nodes: DatabaseNode[] = [];
  for (const name of trial.isQuick ? ["a"] : ["a", "b", "c"])
    nodes.push(await DatabaseNode.create(site, `node-${name}`, move.endpoint, true));
  trial.atEnd(() => Promise.all(nodes.map((node) => node.crash())));
  const primary = await trial.step("a primary is elected on etcd", async () => {
    for (const node of nodes) node.launch();
    const primary = await primaryOf(nodes);
    assert.equal(await primary.sql("create table latest as select '' word"), "SELECT 1");
    await replicates(nodes, "on etcd");
    return primary;
  });
  const leaderKey = await leaderKeyIn(move.etcd);

  let isLoaded = true;
  const load = async (): Promise<void> => {
    for (; isLoaded; await sleep(500))
      assert.equal(await primary.sql("update latest set word = word"), "UPDATE 1", logsOf([primary]));
  };
  const moveAll = async (): Promise<void> => {
    const login = `--from-user=${ROOT.name}:${ROOT.password}`;
    const follower = move.migrate(login);
    await follower.line("Caught up");
    await move.migrate(login, "--cutover", "--force").succeeded();
    move.hold();
    move.routeTo(move.synod);
    await follower.succeeded();
    await sleep((TTL + 2) * 1000);
  };
  const endLoad = (): void => {
    isLoaded = false;
  };
  await trial.step(
    "the primary takes writes throughout the move, and for longer than its lease afterwards",
    () => Promise.all([load(), moveAll().finally(endLoad)]),
  );
  await trial.step("it was never demoted, holds the same lock, and works with Synod", async () => {
    await changeSetting(nodes, "5MB");
    await replicates(nodes, "on Synod");
    assert.ok(!primary.log.some((line) => /demot/i.test(line)), logsOf([primary]));
    assert.deepEqual(await leaderKeyIn(move.synod), leaderKey);
  });
}

export const movePatroni: Program = {
  name: "move-patroni",
  what: "Patroni with a user, moved from etcd under load",
  hasNoControl: true,
  run,
};
