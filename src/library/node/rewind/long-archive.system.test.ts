// How many requests a long archive in a bucket costs its readers and its writer.
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { startMockBucket } from "../../../../test/support/mock-bucket.js";
import { crc32 } from "../../../base/crc32.js";
import type { ExecutedLog } from "../../replica/state/executed-log.js";
import { type ArchivePlace, ChainWriter } from "../backup/archive/chain-writer.js";
import { deleteOrphanedPieces } from "../backup/archive/cleaning.js";
import { namedPiece } from "../backup/archive/piece-names.js";
import { backupName } from "../backup/names.js";
import { openDestination } from "../backup/open-destination.js";
import { wholeSeries } from "../backup/ownership.js";
import { withArchiveRoute } from "./archive-route.js";
import type { Moment } from "./moment.js";
import { refuseIfLogIsNewer } from "./newer-log.js";
import { scopeOf } from "./scope.js";
import { openArchive } from "./source.js";

const PLACE = "s3://bucket/";
const OWNER = { series: "aaaaaaaa", replica: 1 };
const READING = { path: undefined, option: "", warn: () => {} };
const BACKUPS = 8;
const PIECES = 5500;
const PAGES_OF_CHAIN = 6;

const bucket = await startMockBucket();
Object.assign(process.env, bucket.env);
after(() => bucket.close());

// Each piece has one slot, and a second passes between them.
for (let start = 0; start < BACKUPS * PIECES; start += PIECES) {
  const backup = backupName(1000 * start, false, OWNER);
  bucket.objects.set(backup, Buffer.from("a backup"));
  for (let slot = start; slot <= start + PIECES; slot += 1) {
    const before = Math.max(start, slot - 1);
    const bytes = Buffer.from(String(slot));
    const ids = { id: crc32(bytes), parent: crc32(Buffer.from(String(before))) };
    bucket.objects.set(
      `log/${namedPiece({ backup, after: before, slot, time: 1000 * slot, sum: slot, ...ids }).name}`,
      bytes,
    );
  }
}

async function within<T>(maxRequests: number, work: () => Promise<T>): Promise<T> {
  let requests = 0;
  bucket.trouble = () => {
    requests += 1;
    return undefined;
  };
  const result = await work();
  assert.ok(requests <= maxRequests, `${requests} requests`);
  return result;
}

test("a rewind lists only the chains around its moment", async () => {
  const slotAt = (moment: Moment) =>
    within(BACKUPS + 2 + 3 * PAGES_OF_CHAIN, async () =>
      withArchiveRoute(
        (await openArchive(PLACE, READING, scopeOf(moment)))!,
        moment,
        async ({ slot }) => slot,
      ),
    );
  assert.equal(await slotAt({ kind: "latest" }), BACKUPS * PIECES);
  for (const slot of [7, 4 * PIECES - 1]) assert.equal(await slotAt({ kind: "slot", slot }), slot);
});

test("a restore lists only the newest chain, and cleaning none that stays", async () => {
  await within(1 + PAGES_OF_CHAIN, () => assert.rejects(refuseIfLogIsNewer(PLACE, READING), /would lose/));
  const place = await openDestination(PLACE, READING);
  await within(BACKUPS + 2, () => deleteOrphanedPieces(place, wholeSeries(OWNER.series), Date.now()));
});

test("a writer checks one page at a time, and in the end finds any piece that is missing", async () => {
  const to = await openDestination(PLACE, READING);
  const place: ArchivePlace = {
    backups: await to.list(),
    backupTimes: [],
    pieces: to.pieces,
    isEncrypted: false,
    seal: async (plain) => plain,
  };
  const log = { hasPassed: async () => true } as unknown as ExecutedLog;
  const resume = (own: ChainWriter | null) =>
    ChainWriter.resume(place, log, own, async () => {}, { isBeforeNewChain: false });
  let writer = await resume(null);
  for (let check = 0; check < 12; check += 1) assert.equal(await within(2, () => resume(writer)), writer);
  bucket.objects.delete([...bucket.objects.keys()].at(-100)!);
  for (let check = 0; check < 12; check += 1) writer = await resume(writer);
  assert.equal(writer?.end.slot, BACKUPS * PIECES - 100);
});
