// One run of `openDatabase`: clients on all replicas, first undisturbed, then under all faults, beside a replica that
// stays sick or a program that hangs, and undisturbed again. Afterwards native SQLite checks what they have seen,
// and the file of each replica.

import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { numbers } from "../../../src/database/cluster-for-tests.js";
import { isBusy } from "../../../src/library/replica/calls/errors.js";
import { MemoryDisk } from "../../../src/library/wal/memory-disk.js";
import { encodeLockRequest, Wish } from "../../../src/sql/writers/lock-keeper.js";
import { SqlTopic } from "../../../src/sql/writers/topics.js";
import { openPageMachine } from "../../../test/support/page-cluster.js";
import { MemoryPageDisk } from "../../../test/support/page-disk.js";
import { scratchFolder } from "../../../test/support/scratch-folder.js";
import { injects } from "../../search/current-run.js";
import { checkLog, fileAtRest, untilMended } from "../machine-checks.js";
import { Client, statementsIn } from "./client.js";
import { checkIdleBorder } from "./idle-border.js";
import { killWork } from "./killing-operator.js";
import { NativeConnection } from "./native.js";
import { PortUsers } from "./port-users.js";
import { hangProgram, killReplicaThread, stallPrograms } from "./program-faults.js";
import { readRecently } from "./recent-reader.js";
import { serveBesideSickReplica } from "./sick-replica.js";
import type { Stage } from "./stage.js";

const CLIENTS = 5;
const FAULTS = 4;

export async function run(stage: Stage): Promise<void> {
  await serveClients(stage);
  const subject = { open: () => openPageMachine(new MemoryPageDisk(new MemoryDisk()), stage.world.sizes) };
  (await stage.archive.finish(subject, stage)).forEach(stage.reach);
}

function serveClients(stage: Stage): Promise<void> {
  const { world, servers, faults, reach } = stage;
  const clients = Array.from({ length: CLIENTS }, (_, number) => new Client(stage, number));
  const actOnce = (): Promise<unknown> => Promise.all(clients.map((client) => actSomewhere(stage, client)));
  const commit = async (script: string): Promise<void> =>
    assert.ok(await clients[0]!.batch(servers.get(world.holders[0]!)!.client, statementsIn(script), true));
  const work = async (): Promise<void> => {
    if (stage.importedFile === undefined) await commit(stage.firstScript);
    stage.watchers.begin();
    await actOnce();
    const users = stage.dice.decide("usesPorts", 0.35) ? new PortUsers(stage) : null;
    if (users !== null) await Promise.all(clients.map((client) => client.actThroughPort(users)));
    await disturbed(stage, clients, users);
    await untilMended(world, reach);
    if (stage.dice.decide("leavesOneBehind", 0.3)) await leaveBehind(stage, clients[0]!);
    await untilQuestionsExpire(stage);
    await users?.finish();
    if (stage.dice.decide("programHangs", 0.05)) await hangProgram(stage, clients[0]!);
    else await serveBesideSickReplica(stage, clients);
    await untilMended(world, reach);
    await untilQuestionsExpire(stage);
    stage.isCalm = true;
    await askWitness(stage);
    await writeForWatchers(stage, clients[0]!);
    await actOnce();
    // What a replica no longer needs goes with its next save.
    await commit("CREATE TABLE last (a)");
    await untilMended(world, reach);
    await untilSavesEnd(stage);
    judge(stage);
    await checkIdleBorder(stage);
  };
  return world.run(work, () => faults.whileForming());
}

/** Even an idle replica saves its state now and then, which pins it. A pin that has leaked outlasts this wait. */
async function untilSavesEnd({ world }: Stage): Promise<void> {
  const isPinned = (): boolean => world.serving.some(({ machine }) => !machine.durable.state.pins.isEmpty);
  for (let ms = 0; ms < 200 && isPinned(); ms += 10) await world.sleep(10);
}

/** A program that runs on a witness too gets an error that invites no retry. */
async function askWitness({ world, servers }: Stage): Promise<void> {
  for (const id of world.ids.filter((each) => world.life(each).isWitness))
    for (const sql of ["SELECT * FROM bulk", "DELETE FROM bulk"])
      await assert.rejects(
        servers.get(id)!.client.rows(sql),
        { code: "SQLITE_AUTH" },
        `witnessRefuses: ${sql}`,
      );
}

/** A question about the lock may have got lost, and is asked again only when it expires. */
function untilQuestionsExpire({ world }: Stage): Promise<void> {
  return world.sleep(world.life(1).replica.options.requestTimeoutMs);
}

/** One replica learns of the last commits only from a snapshot. */
async function leaveBehind({ world, servers, watchers, reach }: Stage, client: Client): Promise<void> {
  const leader = world.leader || world.holders[0]!;
  const behind = world.holders.find((id) => id !== leader)!;
  world.isolate(behind);
  for (const letter of "xyz") {
    const sql = `REPLACE INTO bulk SELECT i, printf('%.*c', 5000, '${letter}') FROM ${numbers(8)}`;
    await client.batch(servers.get(leader)!.client, statementsIn(sql), true);
    await world.sleep(400);
  }
  // Otherwise they would have these entries in memory.
  for (const id of world.ids.filter((each) => each !== behind)) {
    world.kill(id);
    world.start(id);
  }
  world.heal();
  await untilMended(world, reach);
  // A later commit would wake a watch that has missed the snapshot.
  await watchers.check();
}

/** Few commits at a time, because a later one would hide that a watch has missed an earlier one. */
async function writeForWatchers(
  { dice, world, servers, statements, watchers }: Stage,
  client: Client,
): Promise<void> {
  await watchers.check();
  for (let round = 0; round < 4; round += 1) {
    for (let i = 0; i < 3; i += 1)
      await client.batch(servers.get(dice.pick(world.holders))!.client, [statements.write()], true);
    await watchers.check();
  }
}

async function actSomewhere({ world, dice, servers }: Stage, client: Client): Promise<void> {
  const { serving } = world;
  if (serving.length > 0) await client.act(servers.get(dice.pick(serving).id)!);
}

async function disturbed(stage: Stage, clients: readonly Client[], users: PortUsers | null): Promise<void> {
  const { dice, world, faults, ports } = stage;
  ports.isFaulty = users !== null && injects("connections to the ports fail");
  stage.isCalm = false;
  let isOver = false;
  const work = async (client: Client): Promise<void> => {
    for (; !isOver; await world.sleep(dice.pick([1, 1, 50, 400])))
      await (users !== null && dice.chance(0.6) ? client.actThroughPort(users) : actSomewhere(stage, client));
  };
  const disturb = async (): Promise<void> => {
    for (let i = 0; i < FAULTS; i += 1) {
      await world.sleep(dice.below(300));
      if (dice.chance(0.3) && injects("workers die, and the lock is lost")) await harass(stage);
      if (dice.decide("killsThread", 0.08)) await killReplicaThread(stage);
      else
        await (stage.statements.areSmall && dice.decide("delaysCommits", 0.4)
          ? faults.delayCommits()
          : faults.some());
    }
    isOver = true;
  };
  const readers =
    stage.maxAgeMs > 0
      ? world.holders.map((id) => readRecently(stage, new Client(stage, CLIENTS + id), id, () => isOver))
      : [];
  await Promise.all([
    disturb(),
    stallPrograms(stage, () => isOver),
    killWork(stage, () => isOver),
    ...readers,
    ...clients.map(work),
  ]);
  ports.isFaulty = false;
}

/** For a while, workers die, and the leader keeps taking the lock away without telling its holder. */
async function harass({ dice, world, servers }: Stage): Promise<void> {
  for (let i = 0; i < 100; i += 1) {
    await world.sleep(dice.below(12));
    const from = dice.pick(world.ids);
    if (dice.chance(0.03)) servers.get(from)!.killWorker();
    const question = encodeLockRequest({
      from: world.life(from).replica.options.id,
      wish: Wish.release,
      number: Number.MAX_SAFE_INTEGER,
      leaseMs: 0,
    });
    if (world.leader === 0) continue;
    const { replica } = world.life(world.leader);
    replica.askLeader(question, { topic: SqlTopic.writeLock }).catch((error: Error) => {
      if (!isBusy(error)) world.fail(error);
    });
  }
}

function judge({ world, servers, history, finalReads, importedFile, reach }: Stage): void {
  finalReads.check(world.log);
  checkLog(world, reach);
  if (
    world.log.some(({ entry, isApplied }) => entry.kind === "commit" && entry.tables === null && !isApplied)
  )
    reach("a change of the schema is skipped");
  const commits = world.log.filter(({ entry }) => entry.kind === "commit");
  if (new Set(commits.map(({ entry }) => entry.id)).size < commits.length)
    reach("an entry overtakes its base, and is proposed again");
  const folder = scratchFolder();
  if (importedFile !== undefined) writeFileSync(join(folder, "native"), importedFile);
  history.check(join(folder, "native"), world.firstId);
  const expected = intactContent(join(folder, "native"));
  for (const life of world.serving) {
    assert.ok(
      servers.get(life.id)!.context.turnHolder === null,
      `leavesNothing: replica ${life.id} still has a turn`,
    );
    const path = join(folder, `replica-${life.id}`);
    writeFileSync(path, fileAtRest(world, life));
    assert.deepEqual(
      intactContent(path),
      expected,
      `savesAll: replica ${life.id} has other rows than native SQLite`,
    );
  }
  rmSync(folder, { recursive: true });
}

function intactContent(path: string): Record<string, string> {
  const connection = new NativeConnection(path);
  try {
    const verdict = String(connection.rows("PRAGMA integrity_check"));
    assert.equal(verdict, "ok", `staysIntact: ${path}: ${verdict}`);
    return connection.dump();
  } finally {
    connection.close();
  }
}
