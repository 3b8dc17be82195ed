// Makes the new volume of an import, and releases it for its first supervisor.
import type { FilePorts } from "../files/context.js";
import { FileSystem } from "../files/file-system.js";
import { commitAsOwner } from "../store/owner-commit.js";
import { NEWEST_FORMAT } from "../store/schema.js";
import { ANYONE, amendTenure } from "../store/tenure.js";
import { recordSurroundings, upgradeVolume } from "../store/upgrade.js";

const CLAIM = { epoch: 1, claim: "import", member: ANYONE, relayPort: 0, timeoutMs: 0 };

/** Where the program has run until now. */
export interface Origin {
  readonly hostname: string;
  /** Absolute, but with its links, as `--volume` is. Without it, a mistyped `--volume` would go unnoticed (M19). */
  readonly path: string;
}

/** The database must be empty. Its replica is the only member, so no other has to know the newest format. */
export async function createImported<T>(
  ports: FilePorts,
  { hostname, path }: Origin,
  fill: (files: FileSystem) => Promise<T>,
): Promise<T> {
  const { epoch } = CLAIM;
  const files = await FileSystem.takeOver(ports, CLAIM, { uid: 0, gid: 0 });
  await commitAsOwner(ports, (run) => {
    upgradeVolume(run, { epoch, format: NEWEST_FORMAT, hostname });
    recordSurroundings(run, epoch, { path });
  });
  const result = await fill(files);
  await files.sync();
  await commitAsOwner(ports, (run) => amendTenure(run, epoch, { successor: ANYONE }));
  return result;
}
