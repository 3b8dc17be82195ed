// Who takes scheduled backups and when, on whole replicas in virtual time. The directories are lists in memory.
import assert from "node:assert/strict";
import { test } from "node:test";
import { kvCluster } from "../../../../test/support/kv-cluster.js";
import { assignBackupTurns } from "./backup-turns.js";
import { ScheduledBackups } from "./scheduled-backups.js";

const INTERVAL_MS = 20_000;

/** Three members, each with a directory of its own. Only those in `withFlag` take backups. */
async function backedUpCluster(withFlag: readonly number[] = [1, 2, 3]) {
  const { c } = kvCluster(3, 10);
  const { clock } = c;
  const files: { id: number; at: number }[] = [];
  const disks = { full: new Set<number>(), savingMs: 0 };
  const state: { migration?: { isDone: boolean } } = {};
  const members = new Map<number, ScheduledBackups>();
  const warnings: string[] = [];
  const attach = (id: number): void => {
    assignBackupTurns(c.replica(id), clock);
    if (!withFlag.includes(id)) return;
    const directory = {
      open: async () => files.filter((file) => file.id === id).map(({ at }) => ({ at, isOwn: true })),
      save: async (at: number) => {
        await new Promise<void>((resolve) => clock.at(clock.now() + disks.savingMs, resolve));
        if (disks.full.has(id)) throw Object.assign(new Error("full"), { code: "ENOSPC", syscall: "write" });
        files.push({ id, at });
        return { path: "", revision: 1, bytes: 1 };
      },
    };
    const logger = { info: () => {}, warn: (_: object, text: string) => warnings.push(`${id}: ${text}`) };
    const ports = {
      replica: c.replica(id),
      directory: () => directory,
      migration: () => state.migration,
      clock,
      logger,
    };
    members.set(id, new ScheduledBackups({ directory: "/backups", intervalMs: INTERVAL_MS, keep: 3 }, ports));
  };
  const crash = (id: number): void => {
    void members.get(id)!.stop();
    members.delete(id);
    c.crash(id);
  };
  const restart = async (id: number): Promise<void> => {
    await c.start(id);
    attach(id);
  };
  const nextBackup = async (): Promise<{ id: number; at: number }> => {
    const count = files.length;
    await clock.until(() => files.length > count);
    return files.at(-1)!;
  };
  await c.startAll();
  for (const id of c.ids) attach(id);
  const each = <T>(read: (member: ScheduledBackups) => T): T[] => [...members.values()].map(read);
  return { c, clock, files, disks, state, warnings, each, crash, restart, nextBackup };
}

test("one member takes a backup per interval, whoever leads, and all know of the last", async () => {
  const { c, clock, files, each, nextBackup, warnings } = await backedUpCluster();
  const first = await nextBackup();
  for (let i = 0; i < 4; i += 1) {
    await clock.settle(c.replica(await c.leader()).transferLeadership(await c.follower()));
    await nextBackup();
  }
  await clock.pass(3_000);
  const expected = [0, 1, 2, 3, 4].map((i) => ({ id: first.id, at: first.at + i * INTERVAL_MS }));
  assert.deepEqual(files, expected);
  assert.deepEqual(
    each(({ lastAt }) => lastAt),
    Array(3).fill(files.at(-1)!.at),
  );
  assert.deepEqual(warnings, []);
});

test("a change of the leader during a long backup does not start a second one", async () => {
  const { c, clock, files, disks } = await backedUpCluster();
  disks.savingMs = 15_000;
  await clock.pass(4_000);
  for (const to of [2, 3]) {
    const leader = await c.leader();
    if (leader !== to) await clock.settle(c.replica(leader).transferLeadership(to));
    await clock.pass(4_000);
  }
  await clock.pass(20_000);
  assert.equal(files.length, 1);
});

test("another member takes over on schedule, and keeps the turn when the first is back", async () => {
  const { crash, restart, nextBackup, clock } = await backedUpCluster();
  const first = await nextBackup();
  await clock.pass(3_000);
  crash(first.id);
  const second = await nextBackup();
  assert.notEqual(second.id, first.id);
  assert.equal(second.at, first.at + INTERVAL_MS);
  await restart(first.id);
  assert.deepEqual(await nextBackup(), { id: second.id, at: second.at + INTERVAL_MS });
});

test("a restart of all members keeps the schedule", async () => {
  const { c, crash, restart, nextBackup } = await backedUpCluster();
  const first = await nextBackup();
  for (const id of c.ids) crash(id);
  for (const id of [3, 2, 1]) await restart(id);
  assert.deepEqual(await nextBackup(), { id: first.id, at: first.at + INTERVAL_MS });
});

test("the only member with a directory takes backups, although it does not lead", async () => {
  const { c, clock, nextBackup } = await backedUpCluster([3]);
  if ((await c.leader()) === 3) await clock.settle(c.replica(3).transferLeadership(1));
  assert.equal((await nextBackup()).id, 3);
});

test("full disks pass the turn on, and raise alarms that end with the next backup", async () => {
  const { clock, disks, each, nextBackup, warnings } = await backedUpCluster();
  disks.full = new Set([1, 2]);
  const first = await nextBackup();
  assert.equal(first.id, 3);
  disks.full.add(3);
  await clock.pass(3 * INTERVAL_MS);
  const overdue = `no backup has succeeded since ${new Date(first.at).toISOString()}`;
  const full = "cannot save a backup in /backups: not enough disk space (ENOSPC)";
  const causes = each((member) => member.alarms().map((text) => text.split(";")[0]));
  assert.deepEqual(causes, Array(3).fill([overdue, full]));
  assert.equal(warnings.filter((text) => text.startsWith("3: ")).length, 2);
  disks.full.delete(2);
  assert.equal((await nextBackup()).id, 2);
  await clock.pass(3_000);
  assert.deepEqual(each((member) => member.alarms()).flat(), []);
});

test("M83 stale: a member takes no backup before it has caught up", async (t) => {
  const { c, clock, files, nextBackup } = await backedUpCluster([1]);
  await nextBackup();
  let catchUp = (): void => {};
  const caughtUp = new Promise<void>((resolve) => {
    catchUp = resolve;
  });
  t.mock.method(c.replica(1), "catchUp", () => caughtUp);
  await clock.pass(1.5 * INTERVAL_MS);
  assert.equal(files.length, 1);
  catchUp();
  await nextBackup();
});

test("without a majority there is no backup, but an alarm", async () => {
  const { clock, files, each, crash, nextBackup } = await backedUpCluster();
  const { id } = await nextBackup();
  for (const other of [1, 2, 3]) if (other !== id) crash(other);
  await clock.pass(3 * INTERVAL_MS);
  assert.equal(files.length, 1);
  assert.match(each((member) => member.alarms()).join(), /^no backup has succeeded since/);
});

test("a file from the future does not postpone backups", async () => {
  const { clock, files, crash, restart, nextBackup, each } = await backedUpCluster();
  files.push({ id: 1, at: clock.wallNow() + 86_400_000 });
  crash(1);
  await restart(1);
  const { at } = await nextBackup();
  await clock.pass(3_000);
  assert.deepEqual(
    each(({ lastAt }) => lastAt),
    [at, at, at],
  );
});

test("a migration has no backups and no alarm, and one backup follows its cutover", async () => {
  for (const migratingMs of [0, 5 * INTERVAL_MS]) {
    const { clock, files, state, warnings, each, nextBackup } = await backedUpCluster();
    await nextBackup();
    await clock.pass(2_000);
    state.migration = { isDone: false };
    await clock.pass(migratingMs);
    assert.equal(files.length, 1);
    assert.ok(each(({ intervalMs }) => intervalMs).every((ms) => ms === Number.POSITIVE_INFINITY));
    state.migration = { isDone: true };
    await clock.pass(INTERVAL_MS / 2);
    assert.equal(files.length, 2);
    assert.deepEqual(warnings, []);
  }
});
