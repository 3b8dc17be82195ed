// A kube-apiserver moves from etcd to Synod while objects are created, and back. Neither it nor kubectl is restarted.
import assert from "node:assert/strict";
import { callGateway } from "../../support/gateway-calls.js";
import { until } from "../../support/until.js";
import { Apiserver } from "../kubernetes/apiserver.js";
import { list, untilStatus } from "../kubernetes/objects.js";
import { Workload } from "../kubernetes/workload.js";
import type { Program, Trial } from "../trial.js";
import { Move } from "./move.js";

const PREFIX = "/registry/configmaps/default/";
const ROUND = 16;

/** `NAME VERSION` of each object, from the store itself: the apiserver would answer from its cache. */
async function versionsIn(endpoint: string): Promise<string[]> {
  const request = { key: btoa(PREFIX), range_end: btoa(PREFIX.replace(/\/$/, "0")), keys_only: true };
  const { kvs } = await callGateway<{ kvs: { key: string; mod_revision: string }[] }>(
    endpoint,
    "kv/range",
    request,
  );
  return kvs.map(({ key, mod_revision }) => `${atob(key).slice(PREFIX.length)} ${mod_revision}`).sort();
}

async function run(trial: Trial): Promise<void> {
  const move = await Move.start(trial);
  const server = await trial.step("the apiserver gets ready on etcd", () =>
    Apiserver.start([`http://${move.endpoint}`]),
  );
  trial.atEnd(() => server.stop());
  await untilStatus(server, "/api/v1/namespaces/default", 200);
  const workload = new Workload(server, (await list(server)).metadata.resourceVersion);
  trial.atEnd(() => workload.stop());
  const count = trial.isQuick ? 100 : 10_000;
  await trial.step(`${count} objects are created`, () => workload.create(count));

  const watched: string[] = [];
  const columns = "--output=custom-columns=:.metadata.name,:.metadata.resourceVersion";
  const kubectl = server.startKubectl(["get", "configmaps", "--watch", "--no-headers", columns], (line) => {
    watched.push(line.replace(/ +/, " "));
  });
  trial.atEnd(() => kubectl.stop());
  const hasWatched = (count: number): Promise<unknown> =>
    until(
      () => watched.length >= count,
      () => `${watched.length} of ${count}: ${kubectl.lines.at(-1)}`,
    );
  await hasWatched(count);

  let isLoaded = true;
  let longestMs = 0;
  const load = async (): Promise<void> => {
    while (isLoaded) {
      const start = performance.now();
      await workload.create(ROUND);
      longestMs = Math.max(longestMs, performance.now() - start);
      // In step with kubectl, because the apiserver ends a watch that falls behind.
      await hasWatched(workload.created);
    }
  };
  const moveAll = async (): Promise<void> => {
    const follower = move.migrate();
    await trial.step("Synod catches up with etcd under load", () => follower.line("Caught up"));
    await trial.step("the cutover, while a proxy holds the apiserver's connections", async () => {
      move.hold();
      await move.migrate("--cutover").succeeded();
      move.routeTo(move.synod);
      await follower.succeeded();
      const enough = workload.created + 4 * ROUND;
      await until(() => workload.created >= enough);
    });
  };
  const endLoad = (): void => {
    isLoaded = false;
  };
  await Promise.all([load(), moveAll().finally(endLoad)]);
  console.log(`move-kubernetes: writes paused for at most ${(longestMs / 1000).toFixed(1)} s`);

  await trial.step(
    "nothing is lost, no version has changed, and the watches have seen each object once",
    async () => {
      await workload.checkWatch();
      await workload.checkList(server);
      assert.ok(kubectl.isRunning, kubectl.lines.at(-1));
      const versions = await versionsIn(move.synod.endpoint(0));
      assert.deepEqual(versions, watched.sort());
      const ofEtcd = await versionsIn(move.etcd.endpoint(0));
      assert.ok(ofEtcd.length > count && ofEtcd.length < versions.length);
      const all = new Set(versions);
      assert.deepEqual(
        ofEtcd.filter((line) => !all.has(line)),
        [],
      );
    },
  );

  await trial.step("back on etcd, every object has its version, and the watches go on", async () => {
    move.hold();
    const etcd = await move.back();
    assert.deepEqual(await versionsIn(etcd.endpoint(0)), watched.sort());
    move.routeTo(etcd);
    await workload.create(ROUND);
    await hasWatched(workload.created);
    await workload.checkWatch();
    await workload.checkList(server);
    assert.ok(kubectl.isRunning, kubectl.lines.at(-1));
    assert.deepEqual(await versionsIn(etcd.endpoint(0)), watched.sort());
  });
}

export const moveKubernetes: Program = {
  name: "move-kubernetes",
  what: "kube-apiserver, moved from etcd under load, and back",
  hasNoControl: true,
  run,
};
