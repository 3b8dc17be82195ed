// The metrics of embedded replicas, read through a real registry of prom-client.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { Gauge, Registry } from "prom-client";
import { freePorts } from "../../../test/support/free-port.js";
import { scratchFolder } from "../../../test/support/scratch-folder.js";
import { createReplica, jsonMachine } from "../../index.js";
import { COUNTERS } from "./fill-registry.js";

async function withReplicas(
  ids: readonly number[],
  metrics: Registry,
  run: (replicas: readonly ReturnType<typeof start>[]) => Promise<void>,
): Promise<void> {
  const root = scratchFolder();
  const port = await freePorts(ids);
  const members = Object.fromEntries(ids.map((id) => [id, `127.0.0.1:${port + id}`]));
  const replicas = ids.map((id) => start(id, members, join(root, String(id)), metrics));
  try {
    await Promise.all(replicas.map((replica) => replica.ready()));
    await run(replicas);
  } finally {
    await Promise.all(replicas.map((replica) => replica.close()));
  }
}

function start(id: number, members: Record<number, string>, dataDir: string, metrics: Registry) {
  const machine = jsonMachine({
    initial: { total: 0 },
    apply: (state, more: number) => {
      state.total += more;
    },
    query: (state, _query: null) => state.total,
  });
  return createReplica({ id, members, dataDir, machine, metrics });
}

/** The values of a metric, by the labels `replica` and `peer`. */
async function valuesOf(metrics: Registry, name: string): Promise<Record<string, number>> {
  const lines = (await metrics.metrics()).split("\n").filter((line) => line.startsWith(`${name}{`));
  return Object.fromEntries(
    lines.map((line) => {
      const labels = [...line.matchAll(/(?:replica|peer|le)="([^"]*)"/g)].map(([, value]) => value);
      return [labels.join(), Number(line.split(" ").at(-1))];
    }),
  );
}

test("replicas share a registry until they are closed", async () => {
  const metrics = new Registry();
  await withReplicas([1, 2], metrics, async (replicas) => {
    await replicas[0]!.propose(1);
    assert.deepEqual(await valuesOf(metrics, "synod_has_leader"), { 1: 1, 2: 1 });
    const leads = Object.values(await valuesOf(metrics, "synod_is_leader"));
    assert.deepEqual(leads.sort(), [0, 1]);
    assert.ok((await valuesOf(metrics, "synod_replica_executed_commands_total"))[1]! >= 1);
    assert.ok((await valuesOf(metrics, "synod_log_sync_seconds_count"))[2]! > 0);
    const sent = await valuesOf(metrics, "synod_peer_sent_bytes_total");
    assert.deepEqual(Object.keys(sent), ["1,2", "2,1"]);
    assert.ok(sent["1,2"]! > 0);
    const [one] = replicas;
    assert.deepEqual(Object.keys(one!.status().counters).sort(), [...COUNTERS].sort(), "all are known");
    await one!.close();
    assert.deepEqual(Object.keys(await valuesOf(metrics, "synod_round")), ["2"]);
    // Neither harms the replicas.
    metrics.resetMetrics();
    metrics.clear();
  });
  await withReplicas([1], metrics, async () => {
    assert.deepEqual(Object.keys(await valuesOf(metrics, "synod_round")), ["1"]);
    metrics.setContentType(Registry.OPENMETRICS_CONTENT_TYPE as never);
    assert.match(await metrics.metrics(), /^synod_replica_turns_total\{.*\} \d+$/m);
  });
});

test("something else than a registry is refused, and so is one with other metrics of these names", () => {
  const options = { 1: "127.0.0.1:7001" };
  assert.throws(() => start(1, options, "d", {} as Registry), /metrics must be a registry of prom-client/);
  const metrics = new Registry();
  new Gauge({ name: "synod_round", help: "another", registers: [metrics] });
  assert.throws(() => start(1, options, "d", metrics), /synod_round has already been registered/);
});
