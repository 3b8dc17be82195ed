// Chooses the settings for a member whose data was created by version 0.1.0, which ignored ETCD_ variables and read
// some texts in the file as numbers. Rule: a member never loses its data because its settings are now read differently.

import { resolve } from "node:path";
import { hostPortText } from "../../base/host-port.js";
import { hasMember, isMemberOf } from "../../library/node/directory/whose-directory.js";
import { DataDirectoryError } from "../../library/wal/data-directory-error.js";
import { UsageError } from "../failures.js";
import { dataDirFailure } from "./data-dir-failure.js";
import type { Note } from "./foreign-settings.js";
import { laterStart } from "./later-start.js";
import { type Identity, identityOf } from "./serve-plan.js";
import type { Settings } from "./settings.js";
import type { AllSettings, GatheredSettings } from "./settings-sources.js";

export interface Choice {
  readonly settings: AllSettings;
  /** Why the settings differ from the given ones; null if they do not. */
  readonly note: Note | null;
}

export async function chooseSettings(gathered: GatheredSettings): Promise<Choice> {
  const given = { settings: gathered.now, note: null };
  const now = identityOrNull((await laterStart(gathered.now)).settings);
  const then = identityOrNull(gathered.before);
  if (then === null || !(await hasData(then.dataDir))) return given;
  const isElsewhere = now !== null && resolve(now.dataDir) !== resolve(then.dataDir);
  if (isElsewhere && (await hasData(now.dataDir))) return given;
  if (!isElsewhere && ((now !== null && (await isOf(now))) || !(await isOf(then)))) return given;
  return { settings: gathered.before, note: { level: "warn", text: noteText(then.dataDir, gathered) } };
}

function hasData(dataDir: string): Promise<boolean> {
  return hasMember(dataDir).catch((error) => {
    throw dataDirFailure(error, dataDir);
  });
}

/** Returns null if the settings are not valid. */
function identityOrNull(settings: Settings): Identity | null {
  try {
    return identityOf(settings);
  } catch (error) {
    if (error instanceof UsageError) return null;
    throw error;
  }
}

async function isOf({ dataDir, name, token, peers }: Identity): Promise<boolean> {
  const members = peers.map((peer) => ({ name: peer.name, address: hostPortText(peer.peerUrl) }));
  try {
    return await isMemberOf(dataDir, { name, token, members });
  } catch (error) {
    // The start will report what is wrong with it.
    if (error instanceof DataDirectoryError) return false;
    throw dataDirFailure(error, dataDir);
  }
}

function noteText(dataDir: string, { now, before }: GatheredSettings): string {
  const changed = [...now].flatMap(([name, { text, source }]) => {
    const old = before.get(name);
    if (old?.text === text) return [];
    return [old === undefined ? `${source} is ignored` : `${source} is read as "${old.text}"`];
  });
  return (
    `continuing with the existing data in ${dataDir}. An earlier version created it and read settings differently, ` +
    `so ${changed.join(", ")}. To create a new member with these settings, choose another --data-dir`
  );
}
