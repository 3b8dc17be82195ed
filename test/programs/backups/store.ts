// Uploads, retention and the library's options against a real object store, behind a faulty proxy.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { after, beforeEach, test } from "node:test";
import { AwsClient } from "aws4fetch";
import { createReplica, jsonMachine, type ReplicaOptions } from "../../../src/index.js";
import { namedPiece } from "../../../src/library/node/backup/archive/piece-names.js";
import { NodeMedium } from "../../../src/library/node/backup/medium.js";
import { backupName, parseBackupName } from "../../../src/library/node/backup/names.js";
import { openDestination } from "../../../src/library/node/backup/open-destination.js";
import { saveAt, withPlainFile } from "../../../src/library/node/backup/places.js";
import type { BackupFormat } from "../../../src/library/node/backup/plan.js";
import { BackupSeries } from "../../../src/library/node/backup/series.js";
import { Bucket, PART_BYTES } from "../../../src/library/node/s3/bucket.js";
import { PATIENCE } from "../../../src/library/node/s3/request.js";
import { freePort } from "../../support/free-port.js";
import { MemoryLedger } from "../../support/memory-ledger.js";
import { start } from "../../support/process.js";
import { scratchFolder } from "../../support/scratch-folder.js";
import { until } from "../../support/until.js";
import { type Fault, startProxy } from "./proxy.js";

const { AWS_ENDPOINT_URL: store = "", AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY } = process.env;
assert.match(store, /^http:\/\/127\.0\.0\.1:/);
const direct = new Bucket("backups", { ...process.env });
const other = new AwsClient({
  accessKeyId: AWS_ACCESS_KEY_ID!,
  secretAccessKey: AWS_SECRET_ACCESS_KEY!,
  service: "s3",
});
async function ask(method: string, path: string): Promise<string> {
  const response = await other.fetch(`${store}/backups${path}`, { method });
  assert.equal(response.status, 200);
  return response.text();
}
await ask("PUT", "");

const proxy = await startProxy(store);
process.env.AWS_ENDPOINT_URL = proxy.url;
const hasty = new Bucket("backups", process.env, { ...PATIENCE, tries: 8, pauseMs: 1 });
const failOn = (pattern: RegExp, fault: Fault): void => {
  proxy.faultOf = (line) => (pattern.test(line) ? fault : undefined);
};
beforeEach(() => failOn(/./, undefined));
after(() => proxy.close());

/** The store refuses a time that is far from its own. */
const START = Math.floor(Date.now() / 1000) * 1000 - 30_000;

/** Saves `text` as the scheduled backup of that second. The cluster owns its whole series, as in an upgrade. */
async function save(
  directory: string,
  keep: number,
  second: number,
  text = "state",
  diskId = "a",
): Promise<string> {
  const ledger = Object.assign(new MemoryLedger(), { isUpgraded: false });
  const owner = { clusterId: "1", diskIds: [diskId], replica: 1, dataDir: "", ledger };
  const format: BackupFormat = { piecesOf: ({ pieces }) => pieces, check: async () => ({}) };
  const plan = { directory, keep, intervalMs: 1000 };
  const series = new BackupSeries(plan, owner, new NodeMedium(plan, owner, format), assert.fail);
  const pieces = Readable.from([Buffer.from(text)]);
  const snapshot = async () => ({ slot: 1, bytes: text.length, pieces, lentPieces: pieces });
  return (await series.save(START + second * 1000, snapshot, new AbortController().signal)).path;
}
async function saveByHand(place: string, text: string): Promise<string> {
  const make = (file: string): Promise<void> => writeFile(file, text);
  return (await saveAt(place, { recipients: [], make, seriesOf: async () => undefined, warn: assert.fail }))
    .place;
}
const textAt = (place: string): Promise<string> =>
  withPlainFile(place, { path: undefined, option: "", warn: assert.fail }, (file) => readFile(file, "utf8"));

test("an object of several parts arrives whole, and not before, although every request fails three times", async () => {
  const key = "parts/a b+c&ü(1)%41";
  const content = randomBytes(PART_BYTES + 1000);
  const left = new Map<string, Fault[]>();
  const seenEarly: string[] = [];
  proxy.faultOf = async (line) => {
    if (line.includes("partNumber=2")) seenEarly.push(...(await direct.list("parts/")));
    if (!left.has(line)) left.set(line, ["503", "drop", "cut", "delay"]);
    return left.get(line)!.shift();
  };
  await hasty.write(key, Readable.from([content]));
  assert.ok(content.equals(await buffer(hasty.read(key))));
  assert.deepEqual([seenEarly, await hasty.list("parts/a b+")], [[], [key]]);

  failOn(/./, undefined);
  const reading = hasty.read(key);
  await reading.next();
  await direct.write(key, Readable.from([content.reverse()]));
  await assert.rejects(buffer(reading), /replaced while it was read/);
});

test("an upload that fails leaves neither an object nor parts", async () => {
  failOn(/^POST .*uploadId/, "503");
  await assert.rejects(hasty.write("failed/a", Readable.from([Buffer.of(1)])), /503 SlowDown/);
  assert.deepEqual(await direct.list("failed/"), []);
  assert.doesNotMatch(await ask("GET", "?uploads"), /failed/);
});

test("wrong keys and names are explained", async () => {
  const wrong = new Bucket("backups", { ...process.env, AWS_SECRET_ACCESS_KEY: "wrong" });
  await assert.rejects(wrong.list(""), /403 SignatureDoesNotMatch; check the access key and its secret$/);
  await assert.rejects(textAt("s3://absent/a.snap"), /create the bucket/);
  await assert.rejects(textAt("s3://backups/absent"), /no backup with this name/);
  await assert.rejects(textAt("s3://backups/absent/"), /no backup under/);
});

test("a backup that reads back wrong is deleted, and displaces no other", async () => {
  await save("s3://backups/flip", 1, 1, "good");
  failOn(/bytes=/, "flip");
  await assert.rejects(save("s3://backups/flip", 1, 2), /read back differs/);
  failOn(/./, undefined);
  assert.equal(await textAt("s3://backups/flip"), "good");
});

test("a save to a fixed name replaces the object only with a good one, and leaves nothing else", async () => {
  const place = "s3://backups/fixed/nightly.snap";
  await saveByHand(place, "good");
  failOn(/bytes=/, "flip");
  await assert.rejects(saveByHand(place, "bad"), /read back differs/);
  failOn(/./, undefined);
  assert.equal(await textAt(place), "good");
  await saveByHand(place, "better");
  assert.equal(await textAt(place), "better");
  assert.deepEqual(await direct.list("fixed/"), ["fixed/nightly.snap"]);
});

test("saves by hand in the same second get names of their own, and the store has conditional writes", async () => {
  const texts = ["a", "b", "c"];
  const places: string[] = [];
  for (const text of texts) places.push(await saveByHand("s3://backups/crowd/", text));
  assert.deepEqual(await Promise.all(places.map(textAt)), texts);
  assert.equal(await direct.write("crowd/x", Readable.from([Buffer.of(1)]), undefined, true), "written");
  assert.equal(await direct.write("crowd/x", Readable.from([Buffer.of(2)]), undefined, true), "unsure");
});

test("a listing of the archive skips chains, and begins in the middle of one", async () => {
  const { pieces } = await openDestination("s3://backups/chains/", { warn: assert.fail });
  const chains = [Number(process.env.OLD_BACKUPS), 3].map((length, second) => {
    const backup = backupName(1000 * second, false, { series: "aaaaaaaa", replica: 1 });
    return Array.from({ length }, (_, slot) =>
      namedPiece({ backup, after: slot, slot, time: 1, sum: 1, parent: 1, id: 1 }),
    );
  });
  for (const { name } of chains.flat()) await direct.touch(`chains/log/${name}`);
  assert.deepEqual(
    await pieces.heads(),
    chains.map(([head]) => head),
  );
  const names = chains[0]!.map(({ name }) => name);
  assert.equal(await pieces.hasAll(names.slice(5)), true);
  await pieces.delete(names.at(-2)!);
  assert.equal(await pieces.hasAll(names.slice(5)), false);
});

test("a backup that age has armored is read", async () => {
  const folder = scratchFolder();
  const [identity, plain, armored] = ["key", "plain", "armored"].map((name) => join(folder, name));
  const [recipient] = /age1\w+/.exec(await start("age-keygen", ["-o", identity!]).succeeded())!;
  const content = randomBytes(300_000);
  await writeFile(plain!, content);
  await start("age", ["--armor", "-r", recipient, "-o", armored!, plain!]).succeeded();
  const reading = { path: identity, option: "", warn: assert.fail };
  assert.ok(content.equals(await withPlainFile(armored!, reading, (file) => readFile(file))));
});

test("retention and the newest backup work with many objects, and spare those of others", async () => {
  const prefix = "s3://backups/many/";
  const { series } = parseBackupName((await save(prefix, 1, 0)).slice(prefix.length))!;
  const keyAt = (second: number): string =>
    `many/${backupName(START + second * 1000, false, { series: series!, replica: 1 })}`;
  // In the long form, more than the 1,000 of one page.
  const old = Array.from({ length: Number(process.env.OLD_BACKUPS) }, (_, i) => keyAt(i - 2000));
  const foreign = [`${keyAt(1)}.keep`, `${keyAt(1)}.part`, `many/${backupName(0, false)}`];
  for (const key of [...old, ...foreign]) await ask("PUT", `/${key}`);
  await save(prefix, old.length, 2, "newest");
  assert.deepEqual(
    (await direct.list("many/")).sort(),
    [...old.slice(2), ...foreign, keyAt(0), keyAt(2)].sort(),
  );
  assert.equal(await textAt(prefix), "newest");
});

test("a prefix stands for a backup by hand too, but not for those of several clusters", async () => {
  const first = await save("s3://backups", 1, 1, "first");
  await saveByHand("s3://backups", "by hand");
  assert.equal(await textAt("s3://backups"), "by hand");
  const second = await save("s3://backups", 1, 2, "empty", "another disk");
  await assert.rejects(textAt("s3://backups"), new RegExp(`several clusters.*${first}.*${second}`, "s"));
  assert.equal(await textAt(first), "first");
});

test("a replica serves and closes while the store hangs, and another one starts from its backup", async (t) => {
  const identity = join(scratchFolder(), "key");
  const [recipient] = /age1\w+/.exec(await start("age-keygen", ["-o", identity]).succeeded())!;
  const members = { 1: `127.0.0.1:${await freePort()}` };
  const open = (options: Omit<ReplicaOptions<never>, "machine">) => {
    const machine = jsonMachine({
      initial: { words: [] as string[] },
      apply: (state, word: string) => state.words.push(word),
      query: (state, _: null) => state.words,
    });
    const replica = createReplica({ id: 1, members, machine, requestTimeoutMs: 60_000, ...options });
    t.after(() => replica.close());
    return replica;
  };
  const to = "s3://backups/library/";
  const first = open({ dataDir: scratchFolder(), backups: { to, everyMs: 1000, recipients: [recipient] } });
  await first.propose("saved");
  let uploads = 0;
  proxy.faultOf = (line) => {
    if (line.includes("?uploads")) uploads += 1;
    return uploads > 2 ? "hang" : undefined;
  };
  await until(() => uploads > 2);
  await first.propose("lost");
  await first.close();

  failOn(/./, undefined);
  const options = { dataDir: scratchFolder(), restore: { path: to, identity } };
  const second = open(options);
  await second.propose("later");
  await second.close();
  failOn(/./, "drop");
  assert.deepEqual(await open(options).read(null), ["saved", "later"]);
});
