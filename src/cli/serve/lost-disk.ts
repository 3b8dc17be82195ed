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
import { askOverTcp, certificateSilence } from "../../library/node/network/ask-members.js";
import { NODE_PLATFORM } from "../../library/node/platform.js";
import { OUSTED_NAME, type Ousted, readOusting } from "../../library/replica/health/ousted-file.js";
import { keepAsking, newestAssignment } from "../../library/replica/startup/asking.js";
import { mayHaveTakenPart } from "../../library/wal/open-log.js";
import type { LostDisk } from "../../server/member/restarts.js";
import { CommandFailed } from "../failures.js";
import { hasData } from "./data-dir-failure.js";
import { openTls } from "./open-tls.js";
import type { ServePlan } from "./serve-plan.js";

const ASK_MS = 1000;

export class DiskReplacement implements LostDisk {
  /** For the next start. */
  plan: ServePlan;
  readonly #logger: Logger;
  readonly #stopping = new AbortController();

  constructor(plan: ServePlan, logger: Logger, stop: Promise<unknown>) {
    this.plan = plan;
    this.#logger = logger;
    void stop.then(() => this.#stopping.abort());
  }

  /** If so, the member in the directory has certainly never voted. */
  async isPossible(): Promise<boolean> {
    const { dataDir, members, isExisting } = this.plan;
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

  async untilReplaced(signal: AbortSignal): Promise<boolean> {
    const { plan } = this;
    const inquiry = { address: hostPortText(plan.members[plan.replica - 1]!.peerUrl) };
    // Most members are ready by then.
    await sleep(NODE_PLATFORM.clock, ASK_MS, signal);
    if (signal.aborted) return false;
    const { peers } = await openTls({ ...plan.tls, clients: null }, { info() {}, warn() {} });
    const ask = (address: string) => askOverTcp(peers)(address, inquiry, signal).catch(certificateSilence);
    const round = async () => newestAssignment(await Promise.all(joinAddresses(plan).map(ask))) ?? null;
    return (await keepAsking(NODE_PLATFORM.clock, signal, round, ASK_MS)) !== null && !signal.aborted;
  }

  async rejoin(sign: Ousted | "replaced"): Promise<boolean> {
    this.plan = { ...this.plan, isExisting: true };
    if (sign !== "replaced") return this.#outlast(sign);
    this.#logger.info({}, "this member has lost its data directory: it joins its cluster as a new member");
    return true;
  }

  async #outlast({ message }: Ousted): Promise<boolean> {
    const { dataDir, members, replica } = this.plan;
    const ousting = await readOusting(NodeDisk.forReading(dataDir));
    // The log has the reason why it could not be written.
    if (ousting === null) throw new CommandFailed(message);
    const joinAt = ousting.addresses.filter((address) => parseHostPort(address) !== null);
    this.plan = { ...this.plan, keepsUrl: false, joinAt };
    const byHand = 'After "synod member replace", start this member with the flags that it prints';
    if (joinAddresses(this.plan).length === 0) throw new CommandFailed(`${message}. ${byHand}`);
    const byItself = `once it is replaced at ${members[replica - 1]!.peerUrl.text}, it joins by itself`;
    this.#logger.error({}, `${message}. Until then it waits; ${byItself}`);
    if (!(await this.untilReplaced(this.#stopping.signal))) return false;
    const folder = await setAside(resolve(dataDir));
    const text = `this member was replaced, and joins its cluster. The data that it had alone is now in ${folder}`;
    const rescue = `with ${ousting.acknowledged}. To get at them: synod snapshot save FILE --data-dir ${folder}`;
    this.#logger.warn({}, ousting.acknowledged === null ? text : `${text}, ${rescue}`);
    return true;
  }
}

/** Where this member can ask for an id. */
export function joinAddresses({ replica, members, joinAt = [] }: ServePlan): string[] {
  const own = members[replica - 1]!.peerUrls.map(hostPortText);
  const all = new Set([...members.flatMap(({ peerUrls }) => peerUrls.map(hostPortText)), ...joinAt]);
  return [...all].filter((address) => !own.includes(address));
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
