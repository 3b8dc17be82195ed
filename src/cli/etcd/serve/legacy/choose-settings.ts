// Chooses the settings for a member whose data was created by version 0.1.0, which ignored ETCD_ variables and read
// some texts in the file as numbers. Rule: a member never loses its data because its settings are now read differently.

import { resolve } from "node:path";
import { accepts } from "../../../../library/replica/startup/decide.js";
import type { StoredIdentity } from "../../../../library/wal/identity.js";
import type { Note } from "../../../daemon/logger.js";
import type { AllSettings } from "../../../daemon/settings.js";
import { hasData } from "../../../stored/data-dir-failure.js";
import { laterStart, storedFor, valid } from "../later-start.js";
import type { Peek } from "../peek.js";
import { numberedPeers } from "../peer-urls.js";
import { type Identity, identityOf } from "../serve-plan.js";
import type { GatheredSettings } from "../settings-sources.js";

export interface Choice {
  readonly settings: AllSettings;
  /** Why the settings differ from the given ones; null if they do not. */
  readonly note: Note | null;
}

export async function chooseSettings(gathered: GatheredSettings, peek: Peek): Promise<Choice> {
  const given = { settings: gathered.now, note: null };
  const then = valid(() => identityOf(gathered.before));
  const changes = changesIn(gathered);
  if (then === undefined || changes.length === 0 || !(await hasData(then.dataDir))) return given;
  const now =
    laterStart(gathered.now, await storedFor(gathered.now, peek)).later ??
    valid(() => identityOf(gathered.now));
  const isElsewhere = now !== undefined && resolve(now.dataDir) !== resolve(then.dataDir);
  if (isElsewhere && (await hasData(now.dataDir))) return given;
  const stored = await peek(then.dataDir);
  if (!isElsewhere && ((now && isAccepted(now, stored)) || !isAccepted(then, stored))) return given;
  const text =
    `continuing with the existing data in ${then.dataDir}. An earlier version created it and read settings differently, ` +
    `so ${changes.join(", ")}. To create a new member with these settings, choose another --data-dir`;
  return { settings: gathered.before, note: { level: "warn", text } };
}

/** Whether a start as this member would accept the data as its own. */
export function isAccepted({ replica, token, peers }: Identity, stored: StoredIdentity | null): boolean {
  return stored !== null && accepts({ id: replica, token, members: numberedPeers(peers) }, stored);
}

function changesIn({ now, before }: GatheredSettings): string[] {
  return [...now].flatMap(([name, { text, source }]) => {
    const old = before.get(name);
    if (old?.text === text) return [];
    return [old === undefined ? `${source} is ignored` : `${source} is read as "${old.text}"`];
  });
}
