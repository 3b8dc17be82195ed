// Compares etcd with the new cluster through the calls that clients use, and so without trusting what has copied it.
import { bytesEqual, compareBytes } from "../../../base/bytes.js";
import { type AccountChange, ROOT } from "../../../server/kv/state/accounts.js";
import { AuthDefinition } from "../../../transport/proto/gen/auth.js";
import type { KeyValue } from "../../../transport/proto/gen/kv.js";
import type { Permission } from "../../../transport/proto/gen/permission.js";
import { LeaseDefinition } from "../../../transport/proto/gen/rpc.js";
import type { Side } from "./side.js";

/** The comparison of the keys ends when it has found so many. */
export const MAX_DIFFERENCES = 10;

export function keyText(key: Uint8Array): string {
  return JSON.stringify(Buffer.from(key).toString());
}

/** `onKey` is called with the number of keys so far. */
export async function keyDifferences(
  etcd: Side,
  synod: Side,
  revision: number,
  onKey: (count: number) => void,
): Promise<string[]> {
  const differences: string[] = [];
  const olds = etcd.keys(revision);
  const news = synod.keys(revision);
  let [old, copy] = await Promise.all([olds.next(), news.next()]);
  for (let count = 1; !(old.done && copy.done) && differences.length < MAX_DIFFERENCES; count += 1) {
    const order = old.done ? 1 : copy.done ? -1 : compareBytes(old.value.key, copy.value.key);
    const key = (order > 0 ? copy : old).value.key;
    const how =
      order === 0 ? howKeysDiffer(old.value, copy.value) : `is only in ${(order < 0 ? etcd : synod).name}`;
    if (how !== null) differences.push(`key ${keyText(key)} ${how}`);
    [old, copy] = await Promise.all([order <= 0 ? olds.next() : old, order >= 0 ? news.next() : copy]);
    onKey(count);
  }
  return differences;
}

function howKeysDiffer(old: KeyValue, copy: KeyValue): string | null {
  const fields = [
    ["modRevision", "revision"],
    ["createRevision", "create revision"],
    ["version", "version"],
    ["lease", "lease"],
  ] as const;
  for (const [field, name] of fields) {
    const text = (of: KeyValue): string => of[field].toString(field === "lease" ? 16 : 10);
    if (old[field] !== copy[field]) return `has the ${name} ${text(old)} in etcd, but ${text(copy)} in Synod`;
  }
  return bytesEqual(old.value, copy.value) ? null : "has another value";
}

export async function leaseDifferences(etcd: Side, synod: Side): Promise<string[]> {
  const leasesOf = async (side: Side): Promise<Facts> => {
    const { leases } = await side.ask(LeaseDefinition, LeaseDefinition.methods.leaseLeases, {});
    return new Map(leases.map(({ ID }) => [`lease ${ID.toString(16)}`, ""]));
  };
  return differencesOf(...(await Promise.all([leasesOf(etcd), leasesOf(synod)])));
}

/** `accounts` are those that the new cluster gets when it opens. */
export async function accountDifferences(etcd: Side, accounts: readonly AccountChange[]): Promise<string[]> {
  const { methods } = AuthDefinition;
  const olds: Facts = new Map();
  const news: Facts = new Map();
  const { users } = await etcd.ask(AuthDefinition, methods.userList, {});
  const { roles } = await etcd.ask(AuthDefinition, methods.roleList, {});
  await Promise.all([
    ...users.map(async (name) => {
      olds!.set(`user ${name}`, rolesText((await etcd.ask(AuthDefinition, methods.userGet, { name })).roles));
    }),
    ...roles.map(async (role) => {
      olds!.set(
        `role ${role}`,
        rightsText(role, (await etcd.ask(AuthDefinition, methods.roleGet, { role })).perm),
      );
    }),
  ]);
  // Only this shows that a password has changed. etcd 3.4 does not have it.
  const status = await etcd.askIfKnown(AuthDefinition, methods.authStatus, {});
  for (const account of accounts) {
    if (account.kind === "user") news!.set(`user ${account.name}`, rolesText(account.roles));
    if (account.kind === "role")
      news!.set(`role ${account.name}`, rightsText(account.name, account.permissions));
    if (account.kind !== "settings" || status === null) continue;
    olds!.set("authentication", settingsText(status.enabled, Number(status.authRevision)));
    news!.set("authentication", settingsText(account.secret.length > 0, account.revision));
  }
  return differencesOf(olds!, news!);
}

function rolesText(roles: readonly string[]): string {
  return `the roles [${[...roles].sort().join(", ")}]`;
}

/** Releases of etcd differ in what they show for the role root, which may do everything anyway. */
function rightsText(role: string, permissions: readonly Permission[]): string {
  const texts = permissions.map(
    ({ permType, key, rangeEnd }) =>
      `${["read", "write", "readwrite"][permType]} ${keyText(key)} to ${keyText(rangeEnd)}`,
  );
  return role === ROOT ? "" : `the permissions [${texts.join(", ")}]`;
}

function settingsText(isEnabled: boolean, revision: number): string {
  return `the revision ${revision} (${isEnabled ? "on" : "off"})`;
}

/** Descriptions of things by their names. */
type Facts = Map<string, string>;

function differencesOf(olds: Facts, news: Facts): string[] {
  return [...new Set([...olds.keys(), ...news.keys()])].flatMap((name) => {
    const old = olds.get(name);
    const copy = news.get(name);
    if (old === undefined || copy === undefined)
      return `${name} is only in ${old === undefined ? "Synod" : "etcd"}`;
    return old === copy ? [] : `${name} has ${old} in etcd, but ${copy} in Synod`;
  });
}
