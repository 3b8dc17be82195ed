// Inspects the snapshots of a data directory: the first sector of each and, in a deep inspection, every frame.

import {
  decodeFirstSector,
  FrameWalk,
  SECTOR,
  FORMAT as SNAPSHOT_FORMAT,
  type SnapshotInfo,
} from "../replica/snapshots/format.js";
import {
  DAMAGED as SNAPSHOT_DAMAGED,
  DIVERGED as SNAPSHOT_DIVERGED,
  NAME as SNAPSHOT_NAME,
  NEW as SNAPSHOT_NEW,
  PART as SNAPSHOT_PART,
} from "../replica/snapshots/names.js";
import type { Disk } from "../wal/disk.js";
import { readPart } from "../wal/unreadable.js";
import { type Inspection, KEEP_DAMAGED, type SnapshotFacts } from "./inspection.js";

const LEFT_OVER: readonly [RegExp, string][] = [
  [SNAPSHOT_NEW, "an incomplete snapshot; the next start deletes it"],
  [SNAPSHOT_PART, "a partly received snapshot; the next start deletes it"],
  [SNAPSHOT_DAMAGED, `a damaged snapshot that was set aside; ${KEEP_DAMAGED}`],
  [SNAPSHOT_DIVERGED, `a state that differed from the majority's; ${KEEP_DAMAGED}`],
  [/^(identity|genesis|diverged|ousted|rivals|reserve)\.new$/, "an incomplete file, which is never read"],
];

/** `isMachine`: the state of the machine is in the snapshots, not in a store. */
export async function inspectSnapshots(
  disk: Disk,
  found: Inspection,
  isMachine: boolean,
  isDeep: boolean,
): Promise<void> {
  const snapshots: SnapshotFacts[] = [];
  for (const name of await disk.list()) {
    const text = LEFT_OVER.find(([pattern]) => pattern.test(name))?.[1];
    if (text !== undefined) found.leftOver.push({ file: name, offset: null, text });
    if (!SNAPSHOT_NAME.test(name)) continue;
    const slot = Number(name.slice("snapshot-".length));
    const { bytes, fault } = await look(disk, name, slot, isDeep);
    snapshots.push({ name, slot, bytes, isWhole: fault === null });
    if (fault !== null)
      found.find(
        name,
        fault.offset,
        `${fault.text}${fault.isDamage ? meaning(isMachine, found.wording.noun) : ""}`,
      );
  }
  found.snapshots = snapshots;
}

function meaning(isMachine: boolean, noun: string): string {
  return isMachine
    ? `; the next start sets it aside, and uses the previous snapshot with the log, or the state of another ${noun}`
    : `; when another ${noun} needs it, it is set aside and a new one is written`;
}

interface Fault {
  readonly offset: number;
  readonly text: string;
  readonly isDamage: boolean;
}

async function look(
  disk: Disk,
  name: string,
  slot: number,
  isDeep: boolean,
): Promise<{ readonly bytes: number; readonly fault: Fault | null }> {
  const file = await disk.open(name, false);
  try {
    const bytes = await file.size();
    const damage = (offset: number, text: string) => ({ bytes, fault: { offset, text, isDamage: true } });
    const first = decodeFirstSector(await readPart(file, 0, SECTOR));
    if (first === null) return damage(0, "the first sector does not match its checksum");
    if (first.format !== SNAPSHOT_FORMAT) {
      const text = `it has format ${first.format}, but this version supports ${SNAPSHOT_FORMAT}: start a version that supports it`;
      return { bytes, fault: { offset: 8, text, isDamage: false } };
    }
    if (first.slot !== slot) return damage(12, `it is the snapshot of slot ${first.slot}`);
    if (first.bytes !== bytes) return damage(20, `it has ${bytes} bytes instead of ${first.bytes}`);
    const at = isDeep ? await firstBadFrame(new FrameWalk(file, bytes), first) : null;
    return at === null
      ? { bytes, fault: null }
      : damage(at, "a frame is damaged, incomplete or out of place");
  } finally {
    await file.close();
  }
}

/** Returns the position of the first bad frame. Null if all are intact and together match the first sector. */
async function firstBadFrame(walk: FrameWalk, info: SnapshotInfo): Promise<number | null> {
  while (walk.position < info.bytes) {
    const { position } = walk;
    if ((await walk.next()) === null) return position;
  }
  return walk.isAt(info) ? null : SECTOR;
}
