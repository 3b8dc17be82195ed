// The option `backups` on two real replicas and a witness, with encryption, into one directory.
import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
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
