// A member that has lost its disk and formed its cluster a second time stays stopped (G4). Once it was replaced, its
// data is set aside, and it joins the cluster that was there first. Rule: what it had acknowledged is never deleted.
import { mkdir, readdir } from "node:fs/promises";
import { join, resolve } from "node:path";
import type { Logger } from "pino";
import { parseHostPort } from "../../base/host-port.js";
import { lockDirectory } from "../../library/node/directory/directory-lock.js";
import { renameFile } from "../../library/node/directory/file-names.js";
import { NodeDisk } from "../../library/node/directory/node-disk.js";
import { memberDataIn } from "../../library/node/directory/whole-directory.js";
import {
  OUSTED_NAME,
  type Ousted,
  type Ousting,
  readOusting,
} from "../../library/replica/health/ousted-file.js";
import { CommandFailed } from "../failures.js";
import { othersOf, untilReplaced } from "./lost-disk.js";
import type { ServePlan } from "./serve-plan.js";

/** Resolves with the plan for joining, or with null if the member is stopped first. Throws `CommandFailed`. */
export async function outlastOusting(
  { message }: Ousted,
  plan: ServePlan,
  logger: Logger,
  stop: Promise<unknown>,
): Promise<ServePlan | null> {
  const ousting = await readOusting(NodeDisk.forReading(plan.dataDir));
  // The log has the reason why it could not be written.
  if (ousting === null) throw new CommandFailed(message);
  const joinAt = ousting.addresses.filter((address) => parseHostPort(address) !== null);
  const joining = { ...plan, isExisting: true, keepsUrl: false, joinAt };
  if (othersOf(joining).length === 0) {
    throw new CommandFailed(
      `${message}. After "synod member replace", start this member with the flags that it prints`,
    );
  }
  const { peerUrl } = plan.members.find(({ name }) => name === plan.name)!;
  logger.error(
    {},
    `${message}. Until then it waits; once it is replaced at ${peerUrl.text}, it joins by itself`,
  );
  const search = new AbortController();
  const isReplaced = await Promise.race([
    untilReplaced(joining, search.signal).then(() => true),
    stop.then(() => false),
  ]);
  search.abort();
  if (!isReplaced) return null;
  logger.warn({}, setAsideText(ousting, await setAside(resolve(plan.dataDir))));
  return joining;
}

function setAsideText({ acknowledged }: Ousting, folder: string): string {
  const text = `this member was replaced, and joins its cluster. The data that it had alone is now in ${folder}`;
  if (acknowledged === null) return text;
  return `${text}, with ${acknowledged}. To get at them: synod snapshot save FILE --data-dir ${folder}`;
}

/** Returns the folder. The mark is moved last, so after an interruption the next start continues with the same one. */
async function setAside(path: string): Promise<string> {
  const lock = await lockDirectory(path);
  try {
    const folder = await unfinishedFolder(path);
    const names = (await memberDataIn(path)).filter((name) => name !== OUSTED_NAME);
    for (const step of [names, [OUSTED_NAME]]) {
      for (const name of step) await renameFile(join(path, name), join(folder, name));
      for (const each of [folder, path]) await NodeDisk.forReading(each).syncDirectory();
    }
    return folder;
  } finally {
    await lock.release();
  }
}

async function unfinishedFolder(path: string): Promise<string> {
  for (let number = 1; ; number += 1) {
    const folder = join(path, `${OUSTED_NAME}-${number}`);
    await mkdir(folder, { recursive: true, mode: 0o700 });
    if (!(await readdir(folder)).includes(OUSTED_NAME)) return folder;
  }
}
