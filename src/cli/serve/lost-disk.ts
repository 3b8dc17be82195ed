// A listed member that has lost its disk starts like a new one. Either its cluster refuses it, or it forms the cluster
// a second time and is ousted (G4). Both wait until they are replaced, and then join, so nobody has to start them
// again. Rule: what an ousted member had acknowledged is never deleted.

import { mkdir, readdir } from "node:fs/promises";
import { join, resolve } from "node:path";
import type { Logger } from "pino";
import { hostPortText, parseHostPort } from "../../base/host-port.js";
import { sleep } from "../../base/wait.js";
import { lockDirectory } from "../../library/node/directory/directory-lock.js";
import { renameFile } from "../../library/node/directory/file-names.js";
import { NodeDisk } from "../../library/node/directory/node-disk.js";
import { memberDataIn } from "../../library/node/directory/whole-directory.js";
import { isOfDirectory } from "../../library/node/directory/whose-directory.js";
import { askMembers } from "../../library/node/network/ask-members.js";
import { NODE_PLATFORM } from "../../library/node/platform.js";
import {
  OUSTED_NAME,
  type Ousted,
  type Ousting,
  readOusting,
} from "../../library/replica/health/ousted-file.js";
import { keepAsking } from "../../library/replica/startup/asking.js";
import { mayHaveTakenPart } from "../../library/wal/open-log.js";
import type { Reply } from "../../library/wire/newcomer.js";
import { CertificateError } from "../../transport/tls/certificate-error.js";
import { CommandFailed } from "../failures.js";
import { hasData } from "./data-dir-failure.js";
import { openTls } from "./open-tls.js";
import type { ServePlan } from "./serve-plan.js";

const ASK_MS = 1000;

/** Whether this may be the first start after the loss. Then the member in the directory has certainly never voted. */
export async function mayHaveLostDisk({ dataDir, members, isExisting }: ServePlan): Promise<boolean> {
  // Otherwise it asks the others before it starts.
  if (isExisting || members.length === 1) return false;
  try {
    return !((await hasData(dataDir)) && (await mayHaveTakenPart(NodeDisk.forReading(dataDir))));
  } catch (error) {
    // The start refuses such a directory, and says why.
    if (isOfDirectory(error)) return false;
    throw error;
  }
}

/** Where this member can ask for an id. */
export function joinAddresses({ replica, members, joinAt = [] }: ServePlan): string[] {
  const own = members[replica - 1]!.peerUrls.map(hostPortText);
  const all = new Set([...members.flatMap(({ peerUrls }) => peerUrls.map(hostPortText)), ...joinAt]);
  return [...all].filter((address) => !own.includes(address));
}

/** Resolves with true when the others have reserved an id for this member's address, or with false after the signal. */
export async function untilReplaced(plan: ServePlan, signal: AbortSignal): Promise<boolean> {
  const { clock } = NODE_PLATFORM;
  const inquiry = { address: hostPortText(plan.members[plan.replica - 1]!.peerUrl) };
  // Most members are ready by then.
  await sleep(clock, ASK_MS, signal);
  if (signal.aborted) return false;
  const { peers } = await openTls({ ...plan.tls, clients: null }, { info() {}, warn() {} });
  const round = async (): Promise<Reply | null> => {
    const replies = await askMembers(joinAddresses(plan), inquiry, peers).catch(noReply);
    return replies.find((reply) => "place" in reply) ?? null;
  };
  return (await keepAsking(clock, signal, round, ASK_MS)) !== null;
}

/** The files may just be being replaced. The network of the member reports it if they do not fit. */
function noReply(error: unknown): Reply[] {
  if (error instanceof CertificateError) return [];
  throw error;
}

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
  if (joinAddresses(joining).length === 0) {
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
  void stop.then(() => search.abort());
  if (!(await untilReplaced(joining, search.signal)) || search.signal.aborted) return null;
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
