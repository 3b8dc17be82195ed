// The contents of a store as the buckets of etcd's file: the inverse of `etcd-snapshot.ts`. They name no version of
// the storage or the cluster, so etcd takes them for those of 3.5, and a later release upgrades them when it starts.
import { BadBackup } from "../../library/for-products/errors.js";
import { KeyValue } from "../../transport/proto/gen/kv.js";
import { EtcdLease, EtcdRole, EtcdUser } from "../../transport/proto/gen/migration.js";
import type { AuthSettings, Role, User } from "../kv/state/accounts.js";
import { FIRST_REVISION } from "../kv/state/mvcc-store.js";
import { type Entries, type Entry, MAX_BOLT_KEY_BYTES } from "./bolt-writer.js";
import { DELETION, REVISION_BYTES } from "./etcd-snapshot.js";
import type { History } from "./history.js";

/** Calls `onChange` for each change as it is read. Throws `BadBackup` if etcd cannot hold the history. */
export function etcdBucketsOf(
  history: History,
  onChange: (change: KeyValue) => void,
): Record<string, Entries> {
  const { accounts, leases, compactRevision } = history;
  const compactions = compactRevision > 0 ? ["finishedCompactRev", "scheduledCompactRev"] : [];
  return {
    key: changeEntries(history, onChange),
    meta: compactions.map((name) => named(name, revisionKey(compactRevision, 0))),
    lease: leases
      .map((lease) => ({ key: int64(lease.id), value: EtcdLease.encode(lease).finish() }))
      .sort(byKey),
    auth: accounts.filter((account) => account.kind === "settings").flatMap(settingsEntries),
    authUsers: accounts.flatMap((account) => (account.kind === "user" ? userEntry(account) : [])).sort(byKey),
    authRoles: accounts.flatMap((account) => (account.kind === "role" ? roleEntry(account) : [])).sort(byKey),
    // These belong to the cluster that etcdutl creates.
    alarm: [],
    cluster: [],
    members: [],
    members_removed: [],
  };
}

async function* changeEntries(history: History, onChange: (change: KeyValue) => void): AsyncGenerator<Entry> {
  let main = FIRST_REVISION;
  let sub = 0;
  for await (const change of history.changes()) {
    onChange(change);
    sub = change.modRevision === main ? sub + 1 : 0;
    main = change.modRevision;
    const isDeletion = change.version === 0;
    // Of a deletion, etcd stores only the key.
    const value = KeyValue.encode(isDeletion ? { ...change, modRevision: 0 } : change).finish();
    yield { key: revisionKey(main, sub, isDeletion), value };
  }
  // A bumped revision has no change, but etcdutl shows and bumps that of the last entry. No client sees the empty key.
  if (main < history.revision)
    yield { key: revisionKey(history.revision, 0, true), value: new Uint8Array(0) };
}

function settingsEntries({ secret, revision }: AuthSettings): Entry[] {
  return [
    named("authEnabled", Uint8Array.of(secret.length > 0 ? 1 : 0)),
    named("authRevision", int64(BigInt(revision))),
  ];
}

function userEntry({ name, hash, roles, noPassword }: User): Entry {
  // etcd searches them in the order of UTF-8, and ours is that of UTF-16.
  const sorted = [...roles].sort((a, b) => Buffer.from(a).compare(Buffer.from(b)));
  return named(name, EtcdUser.encode({ name, hash, roles: sorted, options: { noPassword } }).finish());
}

function roleEntry({ name, permissions }: Role): Entry {
  return named(name, EtcdRole.encode({ name, permissions: [...permissions] }).finish());
}

function named(name: string, value: Uint8Array): Entry {
  const key = Buffer.from(name);
  if (key.length <= MAX_BOLT_KEY_BYTES) return { key, value };
  throw new BadBackup(
    `the name that begins with ${JSON.stringify(name.slice(0, 40))} has ${key.length} bytes, but etcd allows ${MAX_BOLT_KEY_BYTES}: delete that role or user, and save another backup`,
  );
}

function revisionKey(main: number, sub: number, isDeletion = false): Buffer {
  const key = Buffer.allocUnsafe(REVISION_BYTES + Number(isDeletion)).fill("_");
  key.writeBigUInt64BE(BigInt(main));
  key.writeBigUInt64BE(BigInt(sub), REVISION_BYTES - 8);
  if (isDeletion) key[REVISION_BYTES] = DELETION;
  return key;
}

function int64(number: bigint): Buffer {
  const bytes = Buffer.alloc(8);
  bytes.writeBigInt64BE(number);
  return bytes;
}

function byKey(a: Entry, b: Entry): number {
  return Buffer.compare(a.key, b.key);
}
