// Generated histories go from etcd to Synod's store and back. The first etcd takes all operations too, so it shows
// what the restored one must answer, also after further writes.
import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { Client, credentials } from "@grpc/grpc-js";
import { Random } from "../../src/base/random.js";
import { extractSnapshot } from "../../src/server/backup/extract-snapshot.js";
import { checkSource } from "../../src/server/backup/restore-source.js";
import { KvMachine } from "../../src/server/kv/machine.js";
import { MemoryRecordStore } from "../../src/server/kv/records/memory-record-store.js";
import { del, put, putRequest, txn } from "../../src/server/kv/requests/requests-for-tests.js";
import type { ClientCommand } from "../../src/server/kv/state/commands.js";
import type { TxnRequest } from "../../src/transport/proto/gen/rpc.js";
import { ask } from "../etcd-answers/ask.js";
import { type Operation, someOperation } from "../etcd-answers/operations.js";
import { backupOf, metaWithVersion } from "../format/store.js";
import { etcdProgram } from "../support/go-programs.js";
import { run, start } from "../support/process.js";
import type { RealCluster } from "../support/real-cluster.js";
import { SEED } from "../support/seeded.js";
import { currentRelease, type Release, releases } from "./releases.js";
import { ALL, Store, withEtcd, withRestoredEtcd } from "./stores.js";
import { Tally } from "./tally.js";

/** etcd 3.7.5 panics on such a put if a delete without an end has removed its key in the same transaction. */
function keepsPartOfKey({ success, failure }: TxnRequest): boolean {
  return [...success, ...failure].some(({ requestPut, requestTxn }) =>
    requestTxn ? keepsPartOfKey(requestTxn) : requestPut?.ignoreValue || requestPut?.ignoreLease,
  );
}

/** Sends random writes to etcd. */
class Writer {
  compacted = 0;
  #revision = 1;
  readonly #random: Random;
  readonly #compacts: boolean;

  constructor(seed: number) {
    this.#random = new Random(seed);
    this.#compacts = seed % 2 === 0;
  }

  /** Returns those that etcd has accepted. */
  async write(endpoint: string): Promise<ClientCommand[]> {
    const client = new Client(endpoint, credentials.createInsecure());
    const accepted: ClientCommand[] = [];
    try {
      for (let left = 20 + this.#random.below(200); left > 0; left -= 1) {
        const operation = this.#draw();
        if (operation.kind === "range") continue;
        if (operation.kind === "txn" && keepsPartOfKey(operation.request)) continue;
        if (operation.kind === "compact" && (!this.#compacts || operation.request.revision < 1)) continue;
        const { revision } = await ask(client, operation);
        if (revision === undefined) continue;
        this.#revision = revision;
        if (operation.kind === "compact") this.compacted = operation.request.revision;
        accepted.push(operation);
      }
    } finally {
      client.close();
    }
    return accepted;
  }

  /** Some are large, for trees of several levels and nodes of several pages. */
  #draw(): Operation {
    const random = this.#random;
    const prefix = `many/${random.below(10)}/`;
    const value = (most: number): string => "v".repeat(random.below(most));
    const kind = random.below(40);
    if (kind === 0) return del(prefix, `${prefix}\xff`);
    if (kind === 1) return put(prefix, value(50_000));
    if (kind > 3) return someOperation(random, this.#revision);
    return txn(
      [],
      Array.from({ length: random.below(128) }, (_, i) => ({
        requestPut: putRequest(prefix + i, value(2_000)),
      })),
    );
  }
}

async function reportOf({ etcdutl }: Release, ...args: string[]): Promise<Record<string, number>> {
  const { status, stdout, stderr } = await run(etcdutl, [...args, "--write-out=json"]);
  assert.equal(status, 0, stderr);
  return JSON.parse(stdout);
}

/** Returns what etcd shows before and after writes that use its index, free most pages, and copy the rest. */
async function exercise(etcd: Store, compacted: number): Promise<unknown[]> {
  const seen = [await etcd.contents(Math.max(1, compacted))];
  await etcd.putAll(["a", "aa", "ab", "b", "c", "\xff", "many/0/0"]);
  seen.push(await etcd.answer("lease/revoke", { ID: "1" }));
  const revision = await etcd.delete("many/");
  await etcd.call("kv/compaction", { revision, physical: true });
  assert.deepEqual(await etcd.answer("maintenance/defragment"), {});
  return [...seen, await etcd.contents(revision)];
}

async function roundTrip(cluster: RealCluster, seed: number, targets: readonly Release[]): Promise<void> {
  const etcd = new Store(cluster.endpoint(0));
  const saved = join(cluster.folder, "saved");
  const backup = join(cluster.folder, "backup");
  const extracted = join(cluster.folder, "extracted");
  const save = (): Promise<string> =>
    start(etcdProgram("etcdctl"), [`--endpoints=${etcd.endpoint}`, "snapshot", "save", saved]).succeeded();
  const writer = new Writer(seed);
  await writer.write(etcd.endpoint);
  await save();

  const machine = await KvMachine.open(new MemoryRecordStore());
  await machine.commit(1, metaWithVersion(5));
  await (await checkSource({ file: saved })).fill(machine, async () => {});
  for (const command of await writer.write(etcd.endpoint)) machine.apply(command);
  await machine.commit(2, metaWithVersion(5));
  // Before protocol version 5, a backup had no index.
  await writeFile(backup, await backupOf(machine, seed % 3 === 0 ? 4 : 5));
  await machine.close();
  await extractSnapshot(backup, extracted);

  await save();
  const revision = await etcd.call("kv/range", { ...ALL, count_only: true });
  const expected = await exercise(etcd, writer.compacted);
  for (const release of targets) {
    // This also checks the structure of every page.
    assert.equal((await reportOf(release, "snapshot", "status", extracted)).revision, revision);
    await withRestoredEtcd(release, [extracted], async (restored) =>
      assert.deepEqual(await exercise(restored, writer.compacted), expected),
    );
  }

  // Last, because it writes to the file. It covers the positions within a revision, which close up after a compaction.
  const [ours, theirs] = await Promise.all(
    [extracted, saved].map((file) => reportOf(currentRelease(), "hashkv", file)),
  );
  assert.deepEqual(writer.compacted === 0 ? ours : { ...ours, hash: theirs!.hash }, theirs);
}

export async function testRoundTrips(isQuick: boolean): Promise<Tally> {
  const tally = new Tally();
  for (let seed = SEED; seed < SEED + (isQuick ? 3 : 24); seed += 1) {
    await tally.run(`the round trip of the history from seed ${seed}`, () =>
      withEtcd((cluster) => roundTrip(cluster, seed, releases(isQuick))),
    );
  }
  return tally;
}
