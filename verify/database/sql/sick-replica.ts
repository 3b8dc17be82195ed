// One replica stays sick while its program goes on writing, and the clients of the other two must hardly notice.

import assert from "node:assert/strict";
import { allKnow } from "../../../src/base/protocol-versions.js";
import { numbers } from "../../../src/database/cluster-for-tests.js";
import { Failure } from "../../../src/sql/hrana/client-for-tests.js";
import { sqlErrorOf } from "../../../src/sql/queries/replica-errors.js";
import { type AilingCluster, outlastAilment } from "../../search/ailing-members.js";
import { injects } from "../../search/current-run.js";
import { checkMajorityServes } from "../../search/majority-serves.js";
import { cure, endAilment, SICKNESSES } from "../../world/sicknesses.js";
import { isAilment, type LastingFault } from "../../world/situations.js";
import { type Client, statementsIn } from "./client.js";
import { LASTING_FAULTS } from "./situations.js";
import type { Stage } from "./stage.js";
import { plain } from "./statements.js";
import { SyncStream } from "./sync-stream.js";

const DURATION_MS = 9000;
/** A follower costs the others at most two seconds, once. */
const MAX_STALLED_MS = 2000;
/** A disk counts as slow after four election timeouts (E9), and the lock's next answer may take 250 ms more. */
const MAX_STALLED_BY_SLOW_DISK_MS = 3000;
/** A leader must be replaced first, and a thin link delays even that. */
const MAX_STALLED_BY_LEADER_MS = 6000;
/** A replica on a thin link may write while that link keeps up. Calls are then slow, but steady. */
const THIN_LINK = { stallMs: 2500 };
/** It may even lead (E8). All values then cross its link, and so do the commits that travel with the write lock. */
const THIN_LEADER = { stallMs: 3500 };
/** A witness gets no values, so it does not find the leader slow, and nobody can replace that one (E8). */
const THIN_LEADER_WITH_WITNESS = { stallMs: MAX_STALLED_BY_LEADER_MS };
const AT_ONCE_MS = 50;
/** The history ignores what runs under this number. */
const NO_CLIENT = -1;
const THIN_BYTES_PER_MS = [30, 100];

interface Patient {
  readonly stage: Stage;
  readonly id: number;
  isOver(): boolean;
  /** Writes on that replica until the trial is over. */
  keepWriting(): Promise<void>;
}

/** Each lasts until the trial is over, and then mends what it has done. */
const OF_MIGRATIONS = {
  async "a migration fails in a restart loop"({ stage, id, isOver }: Patient): Promise<void> {
    const { world, dice } = stage;
    const closes = dice.chance(0.3);
    while (!isOver()) {
      await duringMigration(stage, id, async () => {
        if (closes) await world.life(id).replica.close();
        world.kill(id);
      });
      world.kill(id);
      await world.sleep(dice.pick([100, 1000]));
      await world.start(id).replica.ready();
    }
  },
  async "a migrator's machine stays silent"({ stage, id, keepWriting }: Patient): Promise<void> {
    await duringMigration(stage, id, async () => stage.world.isolate(id));
    await checkFailsFast(stage, id);
    await keepWriting();
    stage.world.heal();
  },
};

function isOfMigrations(fault: string): fault is keyof typeof OF_MIGRATIONS {
  return Object.hasOwn(OF_MIGRATIONS, fault);
}

async function suffer(fault: LastingFault, { stage, id, isOver, keepWriting }: Patient): Promise<void> {
  const { site } = stage.world;
  const machine = stage.world.machine(id);
  stage.faults.hasFilledDisk ||= fault === "a minority's disks stay full";
  stage.hasRightClocks &&= fault !== "a minority's clocks stay wrong";
  await Promise.all([
    SICKNESSES[fault]({ site, machine, thinBytesPerMs: THIN_BYTES_PER_MS, isOver }),
    keepWriting(),
  ]);
  cure(site, machine);
}

/** Y3, on a replica that is cut off. */
async function checkFailsFast(stage: Stage, id: number): Promise<void> {
  const { world, servers } = stage;
  // The migration may have failed before it got that far.
  world.isolate(id);
  const stream = new SyncStream(stage, servers.get(id)!, NO_CLIENT);
  const begin = (): Promise<void> =>
    assert.rejects(
      stream.execute(plain("SAVEPOINT a")),
      { code: "SQLITE_BUSY" },
      "failsFast: a transaction needs a majority",
    );
  await begin();
  const since = world.time.now();
  await begin();
  assert.ok(
    world.time.now() < since + AT_ONCE_MS,
    "failsFast: a second synchronous call waits for a majority",
  );
  await stream.pipeline({ type: "close" });
}

async function duringMigration(stage: Stage, id: number, work: () => Promise<void>): Promise<void> {
  try {
    await stage.servers.get(id)!.exclusively(work);
  } catch (error) {
    stage.excuse(error instanceof Failure ? error : sqlErrorOf(error), "exclusively");
  }
}

/** All replicas must be well. Each gets one of the clients. */
export async function serveBesideSickReplica(stage: Stage, clients: readonly Client[]): Promise<void> {
  const { world, dice, servers } = stage;
  const id = dice.pick(world.holders);
  const fault = dice.choose("lastingFault", LASTING_FAULTS);
  if (!injects(`${fault}, on replica ${id}`)) return;
  let isOver = false;
  let writes = 0;
  const writeNow = (on: number): Promise<boolean> => {
    writes += 1;
    const body = `printf('%.*c', 3000, char(${65 + (writes % 26)}))`;
    const sql = `REPLACE INTO bulk SELECT i, ${body} FROM ${numbers(1 + dice.below(3))}`;
    return clients[world.ids.indexOf(on)]!.batch(servers.get(on)!.client, statementsIn(sql), true);
  };
  // The history tells transactions apart by their clients, so each client must wait for its last write.
  const lastWrites = new Map<number, Promise<boolean>>();
  const write = (on: number): Promise<boolean> => {
    const next = lastWrites.get(on)?.then(() => writeNow(on)) ?? writeNow(on);
    lastWrites.set(on, next);
    return next;
  };
  const keepWriting = async (): Promise<void> => {
    for (; !isOver; await world.sleep(200)) await write(id);
  };
  const ofThinLeader = world.holders.length < world.ids.length ? THIN_LEADER_WITH_WITNESS : THIN_LEADER;
  const isSlowDisk = fault === "a minority's disks stay a hundred times slower";
  const byFollowerMs = isSlowDisk ? MAX_STALLED_BY_SLOW_DISK_MS : MAX_STALLED_MS;
  const checkServes = () =>
    checkMajorityServes({
      fault,
      durationMs: DURATION_MS,
      maxStalledMs: id === world.leader ? MAX_STALLED_BY_LEADER_MS : byFollowerMs,
      ...(fault === "a minority's links stay thin" && (id === world.leader ? ofThinLeader : THIN_LINK)),
      callers: world.holders.filter((each) => each !== id).map((healthy) => () => write(healthy)),
      now: () => world.time.now(),
      sleep: (ms) => world.sleep(ms),
    });
  const patient = { stage, id, isOver: () => isOver, keepWriting };
  const fallSick = () => (isOfMigrations(fault) ? OF_MIGRATIONS[fault](patient) : suffer(fault, patient));
  if (isAilment(fault)) {
    let suffering = Promise.resolve();
    const begin = async (): Promise<void> => {
      suffering = fallSick();
      await Promise.race([suffering, checkServes()]);
    };
    const end = (): Promise<void> => {
      isOver = true;
      // Its own write may wait for its disk.
      endAilment(world.site, world.machine(id));
      return suffering;
    };
    await outlastAilment(ailingCluster(stage, write), { fault, sick: [id], begin, cure: end });
  } else {
    const checked = checkServes().then(() => {
      isOver = true;
    });
    await Promise.all([checked, fallSick()]);
  }
  stage.reach(fault);
}

function ailingCluster(
  { world, dice }: Stage,
  write: (on: number) => Promise<boolean>,
): AilingCluster<number> {
  return {
    members: world.ids,
    knowsHealth: world.ids.every((id) => allKnow(world.machine(id), "health")),
    servers: world.holders,
    failoverMs: MAX_STALLED_BY_LEADER_MS,
    toleratedFailures: (id) =>
      world.machine(id).process === null ? 0 : world.life(id).replica.status().toleratedFailures,
    use: write,
    useLeader: async () => world.holders.includes(world.leader) && write(world.leader),
    kill(id) {
      world.kill(id);
      return () => void world.start(id);
    },
    processOf: (id) => world.machine(id).process,
    pick: (ids) => dice.pick(ids),
    now: () => world.time.now(),
    sleep: (ms) => world.sleep(ms),
  };
}
