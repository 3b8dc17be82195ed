// The option `backups` on two real replicas and a witness, with encryption, into one directory.
import assert from "node:assert/strict";
import { copyFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { generateIdentity, identityToRecipient } from "age-encryption";
import { freePorts } from "../../../test/support/free-port.js";
import { scratchFolder } from "../../../test/support/scratch-folder.js";
import { until } from "../../../test/support/until.js";
import { createReplica, jsonMachine, type ReplicaOptions } from "../../index.js";

test("a failed backup is a fault and an alarm until one succeeds, from which a new cluster starts", async (t) => {
  const to = join(scratchFolder(), "backups");
  const identity = join(scratchFolder(), "key");
  const key = await generateIdentity();
  writeFileSync(identity, key);
  writeFileSync(to, "");
  const port = await freePorts([1, 2, 3, 4]);
  const saved: string[] = [];
  const faults: string[] = [];
  const info = ({ path }: { path?: string }): unknown => path?.startsWith(to) && saved.push(path);
  const open = (id: number, ids: number[], options: Omit<ReplicaOptions<never>, "machine">) => {
    const replica = createReplica({
      id,
      dataDir: scratchFolder(),
      requestTimeoutMs: 60_000,
      ...options,
      members: Object.fromEntries(ids.map((each) => [each, `127.0.0.1:${port + each}`])),
      logger: { info, warn: () => {}, error: () => {} },
      machine: jsonMachine({
        initial: { words: [] as string[] },
        apply: (state, word: string) => state.words.push(word),
        query: (state, _: null) => state.words,
      }),
    });
    t.after(() => replica.close());
    return replica.on("fault", ({ text }) => faults.push(`${id}: ${text}`));
  };
  const backups = { to, everyMs: 1000, recipients: [await identityToRecipient(key)] };
  const all = [1, 2, 3].map((id, _, ids) => open(id, ids, { backups, witness: 3 }));
  const alarmed = () => all.filter((one) => /cannot save a backup/.test(one.status().alarms.join())).length;
  await all[0]!.propose("kept");
  await until(() => alarmed() === 2);
  assert.match(faults.join("\n"), /^1: cannot save a backup in .*in the way/m);
  rmSync(to);
  await until(
    () => saved.length > 0 && alarmed() === 0,
    () => faults.join("\n"),
  );
  await Promise.all(all.map((one) => one.close()));
  assert.doesNotMatch(faults.join("\n"), /^3: .*backup/m);

  const path = saved.at(-1)!;
  assert.match(path, /\.snap\.age$/);
  assert.deepEqual(await open(4, [4], { restore: { path, identity } }).read(null), ["kept"]);
});

test("a cluster that starts empty, or from an older file, names the backups of its predecessor", async (t) => {
  const to = scratchFolder();
  const members = { 1: `127.0.0.1:${await freePorts([0])}` };
  const saved = () =>
    readdirSync(to)
      .filter((name) => name.endsWith(".snap"))
      .sort();
  const open = (dataDir: string, restore?: string) => {
    const machine = jsonMachine({ initial: {}, apply: () => null, query: () => null });
    const replica = createReplica({
      id: 1,
      members,
      dataDir,
      machine,
      restore,
      backups: { to, everyMs: 1000 },
    });
    const faults: string[] = [];
    replica.on("fault", ({ text }) => faults.push(text));
    t.after(() => replica.close());
    return { replica, faults };
  };
  const faultsAfter = async (restore?: string): Promise<string> => {
    const before = saved().length;
    const { replica, faults } = open(scratchFolder(), restore);
    await until(() => saved().length >= before + 3);
    await replica.close();
    return faults.join();
  };
  const renamed = (name: string): string => {
    const path = join(scratchFolder(), "start");
    copyFileSync(join(to, name), path);
    return path;
  };
  assert.equal(await faultsAfter(), "");
  assert.equal(await faultsAfter(renamed(saved().at(-1)!)), "");
  for (const older of [renamed(saved()[0]!), join(to, saved()[0]!)])
    assert.match(await faultsAfter(older), /may be older than the backup .*synod-/);

  const earlier = saved();
  const dataDir = scratchFolder();
  const alarmed = async () => {
    const { replica } = open(dataDir);
    await until(() => replica.status().alarms.join().includes(earlier.at(-1)!));
    return replica;
  };
  await (await alarmed()).close();
  const restarted = await alarmed();
  for (const name of earlier) rmSync(join(to, name));
  await until(() => restarted.status().alarms.length === 0);
});
