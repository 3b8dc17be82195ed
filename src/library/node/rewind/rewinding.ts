// Writes a backup of an earlier moment:
//   1. `withRoute`    finds a backup and the log after it, in an archive or in a data directory
//   2. `replayRoute`  executes that log on a machine in a temporary folder
//   3. `saveBackup`   writes the machine's state to the new file, which gets its name when it is verified

import { existsSync } from "node:fs";
import { access, constants, mkdir } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { Readable } from "node:stream";
import { finished } from "node:stream/promises";
import { assert } from "../../../base/assert.js";
import type { StateMachine } from "../../machine/machine.js";
import { BadBackup } from "../../replica/snapshots/bad-backup.js";
import { SnapshotFiles } from "../../replica/snapshots/files.js";
import type { SnapshotInfo } from "../../replica/snapshots/format.js";
import type { Chunks } from "../backup/destination.js";
import type { Fill, IfTaken } from "../backup/local-files.js";
import { chunksOf, NameTaken, withTemporaryFile, writeChecked } from "../backup/local-files.js";
import { failedAt } from "../backup/places.js";
import { NodeDisk } from "../directory/node-disk.js";
import { isUrl } from "../s3/url.js";
import { withArchiveRoute } from "./archive-route.js";
import type { BackupStream } from "./backup-stream.js";
import { withBackupStream } from "./backup-stream.js";
import type { TimeOfCommand } from "./directory-log.js";
import { DirectoryLog } from "./directory-log.js";
import type { Moment } from "./moment.js";
import { replayRoute } from "./replaying.js";
import type { Route } from "./route.js";
import { OutOfReach } from "./route.js";
import { scopeOf } from "./scope.js";
import type { Source } from "./source.js";
import { candidatesOf, openArchive, withBackupAt } from "./source.js";

const WRITE_BYTES = 1 << 20;

/** What a rewind has written. */
export interface Rewound {
  /** The new backup has the state after this slot. */
  readonly slot: number;
  /** When the cluster had that state, in milliseconds since 1970; undefined if the log does not say. */
  readonly time: number | undefined;
  /** The backup on which the log was executed; null if the log went back to the empty state. */
  readonly backup: string | null;
  /** Up to this slot, the cluster's digests confirm the result. After it, an edited command would go unnoticed. */
  readonly checkedUpTo: number;
}

/** How the states of a product are executed and saved. */
export interface StateForm {
  /** `folder` is empty, and is deleted afterwards. */
  open(
    folder: string,
    warn: (text: string) => void,
  ): Promise<StateMachine<unknown, unknown, unknown, unknown>>;
  /** Turns a snapshot into a backup, and verifies that. Null if the two are the same. */
  readonly file: {
    piecesOf(snapshot: SnapshotInfo, pieces: Chunks): Chunks;
    check(path: string): Promise<unknown>;
  } | null;
}

export interface Rewinding {
  readonly source: Source;
  readonly moment: Moment;
  /** The new file. */
  readonly to: string;
  /** Gets the place of the backup that the replay starts from, if any. */
  formOf(backup: string | null): Promise<StateForm>;
  readonly timeOf: TimeOfCommand;
  /** How the user gives a data directory. */
  readonly dataDirOption: string;
  /** `share` is the part of the log that has been executed, from 0 to 1. */
  onProgress(stage: "loading" | "replaying" | "saving", share: number): void;
}

/** Rejects with `BadBackup`, `DataDirectoryError` or `MachineMismatch`, and then leaves no file. */
export async function rewindTo(rewinding: Rewinding): Promise<Rewound> {
  const { source, to } = rewinding;
  if (isUrl(to)) throw new BadBackup(`${to} is not a local file: rewind to one, and upload that`);
  if (existsSync(to)) throw new NameTaken(to);
  // Before the work, which can take minutes.
  await access(dirname(to), constants.W_OK).catch(failedAt(to));
  const follow = (route: Route): Promise<Rewound> =>
    withTemporaryFile((folder) => {
      rewinding.onProgress("loading", 0);
      if (route.backup === null) return replayIn(folder, null, route, rewinding);
      return withBackupAt(route.backup, source.reading, (backup) =>
        replayIn(folder, backup, route, rewinding),
      );
    });
  return withRoute(rewinding, follow).catch(failedAt(source.from ?? to, to));
}

async function withRoute<T>(
  { source, moment, timeOf, dataDirOption }: Rewinding,
  use: (route: Route) => Promise<T>,
): Promise<T> {
  const { from, dataDir, reading } = source;
  if (dataDir !== undefined) {
    return DirectoryLog.with(dataDir, NodeDisk.forReading(resolve(dataDir)), timeOf, async (log) => {
      const route = await log.routeTo(moment, candidatesOf(source));
      const caveat = log.caveatFor(moment);
      if (caveat !== null) reading.warn(caveat);
      return use(route);
    });
  }
  assert(from !== null, "a source has backups or a data directory");
  const archive = await openArchive(from, reading, scopeOf(moment));
  if (archive === null || archive.pieces.length === 0) throw noArchive(from, dataDirOption);
  return withArchiveRoute(archive, moment, use);
}

export function noArchive(from: string, dataDirOption: string): BadBackup {
  return new OutOfReach(
    `${from} has no archived log. The log of a replica may still go back far enough: add ${dataDirOption} with its data directory, and do so soon, because new writes push out the old ones`,
  );
}

async function replayIn(
  folder: string,
  backup: BackupStream | null,
  route: Route,
  rewinding: Rewinding,
): Promise<Rewound> {
  const { source, onProgress } = rewinding;
  const { slot, time, start } = route;
  const dataDir = join(folder, "state");
  await mkdir(dataDir, { recursive: true });
  const form = await rewinding.formOf(route.backup);
  const machine = await form.open(dataDir, source.reading.warn);
  await machine.durable?.openIn?.({ dataDir, mustSync: false, tell: source.reading.warn });
  try {
    const replayed = await replayRoute(machine, backup, route, (applied) =>
      onProgress("replaying", (applied - start.slot) / (slot - start.slot)),
    );
    onProgress("saving", 1);
    const files = await SnapshotFiles.open(NodeDisk.in(folder));
    const snapshot = await files.write(slot, replayed.meta, replayed.state);
    await saveBackup(rewinding.to, "refuse", files, snapshot, form);
    return { slot, time, backup: route.backup, checkedUpTo: replayed.checkedUpTo };
  } finally {
    await machine.durable?.close();
  }
}

/** Turns the snapshot `info` among the temporary `files` into a backup. */
export async function saveBackup(
  to: string,
  ifTaken: IfTaken,
  files: SnapshotFiles,
  info: SnapshotInfo,
  { file }: StateForm,
): Promise<void> {
  const pieces = files.pieces(info, WRITE_BYTES, true);
  const fill: Fill = async (write) => {
    for await (const piece of file?.piecesOf(info, pieces) ?? pieces) await write(piece);
  };
  const readAll = (path: string): Promise<void> =>
    withBackupStream(chunksOf(path), to, (written) => finished(Readable.from(written.state).resume()));
  await writeChecked(to, ifTaken, fill, file?.check ?? readAll);
}
