// Adds the history of another store to this one, with its revisions: for `synod migrate` through the log, and for a
// restore directly. Rule: a step is taken whole or not at all, and only if the store could be loaded again afterwards.
import { ByteReader } from "../../../base/bytes.js";
import { latin1OfBytes } from "../../../base/latin1.js";
import type { KeyValue } from "../../../transport/proto/gen/kv.js";
import type { MigrationLease, MigrationStep } from "../../../transport/proto/gen/migration.js";
import { encodeAccountChange, readAccountChange } from "../state/account-codec.js";
import type { AccountChange } from "../state/accounts.js";
import type { KvRefusal } from "../state/commands.js";
import { NO_KEY } from "../state/key-index.js";
import { KeyMap } from "../state/key-map.js";
import { type Lease, MAX_LEASE_TTL } from "../state/lease.js";
import { encodeLimits } from "../state/limits-codec.js";
import { FIRST_REVISION, type MvccStore } from "../state/mvcc-store.js";

/** Revisions must stay below 2^53. This leaves half of them to the new cluster. */
export const MAX_IMPORTED_REVISION = 2 ** 52;
/** In seconds, for a lease that is known only from its keys. */
const ASSUMED_TTL = 60;
/** As the `after` of a step: it only compacts, wherever the store is. It adds nothing, so the quota does not apply. */
export const ONLY_COMPACTS = 0;

type KeyState = Pick<KeyValue, "createRevision" | "version">;

const ABSENT: KeyState = { createRevision: 0, version: 0 };

/** The first step begins the migration. One that is repeated or late is refused, or else changes no key. */
export function executeStep(store: MvccStore, step: MigrationStep): KvRefusal | null {
  const { limits } = store;
  const { migration } = limits.state;
  if (step.source === 0n) return "malformed";
  if (migration?.isDone === true) return "stepOutOfTurn";
  const isEmpty = store.revision === FIRST_REVISION && store.leases.size === 0;
  if (migration?.source !== step.source && !isEmpty) return "notEmpty";
  if (step.after === ONLY_COMPACTS && migration?.source === step.source) {
    compactUpTo(store, step.compactRevision);
    return null;
  }
  if (step.after !== store.revision) return "stepOutOfTurn";
  if (limits.isFull) return "noSpace";
  if (importStep(store, step) !== null) return "brokenHistory";
  limits.setMigration({ source: step.source, isDone: step.opens });
  store.digest.limits(encodeLimits(limits));
  return null;
}

/** Returns what is wrong with the step, and then nothing has changed; or null. */
export function importStep(store: MvccStore, step: MigrationStep): string | null {
  const accounts = step.accounts.flatMap(decodeAccount);
  if (accounts.length < step.accounts.length) return "a user or a role is invalid";
  if (step.leases?.all.every(isValidLease) === false) return "a lease is invalid";
  const fault = faultInHistory(store, step);
  if (fault !== null) return fault;
  addChanges(store, step);
  if (step.leases !== undefined) replaceLeases(store, step.leases.all);
  if (accounts.length > 0) replaceAccounts(store, accounts);
  return null;
}

function decodeAccount(bytes: Uint8Array): AccountChange[] {
  const reader = new ByteReader(bytes);
  const change = readAccountChange(reader);
  return reader.failed ? [] : [change];
}

function isValidLease({ id, ttl, owner }: MigrationLease): boolean {
  return id !== 0n && ttl >= 1 && ttl <= MAX_LEASE_TTL && owner >= 0;
}

/** Above the compacted revision, every revision has a change, and every change continues the last one of its key. */
function faultInHistory({ index, revision }: MvccStore, step: MigrationStep): string | null {
  if (step.revision < revision || step.revision > MAX_IMPORTED_REVISION)
    return `revision ${step.revision} is out of range`;
  const changed = new KeyMap<KeyState>();
  const stateOf = (key: string): KeyState => {
    const id = index.find(key);
    if (id === NO_KEY || !index.isLive(id)) return ABSENT;
    return { createRevision: index.created(id), version: index.version(id) };
  };
  let last = revision;
  const firstDue = (): number => Math.max(last, step.compactRevision) + 1;
  for (const change of step.changes) {
    const { modRevision: main, createRevision, version } = change;
    if (main <= revision || main < last || main > step.revision) return `revision ${main} is out of order`;
    if (main > firstDue()) return `revision ${firstDue()} is missing`;
    const key = latin1OfBytes(change.key);
    if (key === "" || version < 0 || (version > 0 && (createRevision < 1 || createRevision > main)))
      return `a change at revision ${main} is invalid`;
    if (main > step.compactRevision && !continues(changed.get(key) ?? stateOf(key), change))
      return `a change before revision ${main} is missing`;
    changed.set(key, change);
    last = main;
  }
  return step.revision >= firstDue() ? `revision ${firstDue()} is missing` : null;
}

function continues(before: KeyState, { modRevision, createRevision, version }: KeyValue): boolean {
  if (version === 0) return before.version > 0;
  const created = before.version === 0 ? modRevision : before.createRevision;
  return version === before.version + 1 && createRevision === created;
}

function addChanges(store: MvccStore, { changes, revision, compactRevision }: MigrationStep): void {
  for (let at = 0; at < changes.length;) {
    const main = changes[at]!.modRevision;
    store.skipTo(main - 1);
    store.beginChange();
    for (; changes[at]?.modRevision === main; at += 1) addChange(store, changes[at]!, compactRevision);
    store.endChange();
  }
  store.skipTo(revision);
  compactUpTo(store, compactRevision);
}

/** A store that has compacted more already stays so. */
function compactUpTo(store: MvccStore, revision: number): void {
  if (revision > 0) store.compact(Math.min(revision, store.revision));
}

/** Grants and ends of leases have no revision, so for now a lease exists as long as it has keys. */
function addChange(store: MvccStore, change: KeyValue, compactRevision: number): void {
  const { index, leases } = store;
  const { modRevision, version, lease } = change;
  if (version === 0 && modRevision < compactRevision && !store.has(change.key)) return;
  const before = leases.get(leases.of(index.find(latin1OfBytes(change.key))));
  if (version > 0 && lease !== 0n && leases.get(lease) === undefined) store.grantLease(lease, ASSUMED_TTL);
  store.copy(change);
  if (before?.size === 0) store.endLease(before);
}

/** All are granted anew, so their time starts now. One that is not listed stays if it has keys. */
function replaceLeases(store: MvccStore, listed: readonly MigrationLease[]): void {
  const wanted = new Map(listed.map((lease) => [lease.id, lease]));
  const old = new Map<bigint, Lease>();
  for (const lease of [...store.leases.values()]) {
    const { id, ttl, owner } = lease;
    if (lease.size > 0 && !wanted.has(id)) wanted.set(id, { id, ttl, owner });
    old.set(id, lease);
    store.endLease(lease);
  }
  for (const { id, ttl, owner } of wanted.values()) {
    store.grantLease(id, ttl, owner);
    const keys = old.get(id)?.keys();
    for (const [at, entry] of old.get(id)?.entries().entries() ?? []) {
      store.leases.release(entry);
      store.leases.attach(keys![at]!, entry, id);
    }
  }
}

function replaceAccounts({ accounts, digest }: MvccStore, all: readonly AccountChange[]): void {
  const removals: AccountChange[] = [
    ...[...accounts.users.keys()].map((name) => ({ kind: "noUser", name }) as const),
    ...[...accounts.roles.keys()].map((name) => ({ kind: "noRole", name }) as const),
  ];
  // Otherwise a token from before could be valid for the new user of the same name.
  const least = accounts.areUsed ? accounts.settings.revision + 1 : 0;
  const raised = (change: AccountChange): AccountChange => {
    if (change.kind === "settings") return { ...change, revision: Math.max(least, change.revision) };
    return change.kind === "user" ? { ...change, since: Math.max(least, change.since) } : change;
  };
  for (const change of [...removals, ...all.map(raised)]) {
    accounts.change(change);
    digest.account(encodeAccountChange(change));
  }
}
