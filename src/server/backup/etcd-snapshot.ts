// Reads a snapshot of etcd 3.4 to 3.7, or the file `member/snap/db` of a stopped member: the same, without the SHA-256
// at the end. Rule: whatever is wrong with the file is a `BadBackup`.
import { createHash } from "node:crypto";
import { createReadStream } from "node:fs";
import { open, stat } from "node:fs/promises";
import { buffer } from "node:stream/consumers";
import { isIoError } from "../../base/io-error.js";
import { BadBackup } from "../../library/for-products/errors.js";
import { KeyValue } from "../../transport/proto/gen/kv.js";
import { EtcdLease, EtcdRole, EtcdUser } from "../../transport/proto/gen/migration.js";
import { type AccountChange, BCRYPT_HASH, ROOT } from "../kv/state/accounts.js";
import { FIRST_REVISION } from "../kv/state/mvcc-store.js";
import { deletedAt } from "../kv/state/record.js";
import { BoltDamage, type BoltEntry, BoltFile, isBolt } from "./bolt-file.js";
import type { History } from "./history.js";

const SECTOR = 512;
const HASH_BYTES = 32;
/** A change is stored under its main revision, an underscore and its sub revision. A deletion has one more letter. */
export const REVISION_BYTES = 17;
export const DELETION: number = "t".charCodeAt(0);

export interface EtcdSnapshot extends History {
  /** SHA-256 of the file, without the one at its end, as 64 hex digits. */
  readonly sum: string;
  readonly hasHash: boolean;
  /** Whether authentication is on. */
  readonly needsLogin: boolean;
  /** About how many changes it has. */
  readonly records: number;
  changes(): Iterable<KeyValue>;
  /** As `etcdutl snapshot status` shows them. The hash reads the whole file again. */
  readonly bytes: number;
  statusHash(): number;
}

export async function isOfEtcd(path: string): Promise<boolean> {
  if (!(await stat(path)).isFile()) return false;
  const file = await open(path);
  try {
    return isBolt((await file.read(Buffer.alloc(SECTOR))).buffer);
  } finally {
    await file.close();
  }
}

export function damaged(path: string, what: string): BadBackup {
  return new BadBackup(`${path} is damaged: ${what}; use another copy, or save it again`);
}

/** Checks the hash if the file has one, but not yet that the changes fit together. */
export async function openEtcdSnapshot(path: string, skipsHashCheck = false): Promise<EtcdSnapshot> {
  const { size } = await stat(path);
  const hasHash = size > SECTOR && size % SECTOR === HASH_BYTES;
  const end = hasHash ? size - HASH_BYTES : size;
  const hash = createHash("sha256");
  for await (const piece of createReadStream(path, { end: end - 1, highWaterMark: 1 << 20 }))
    hash.update(piece);
  const sum = hash.digest("hex");
  if (
    hasHash &&
    !skipsHashCheck &&
    sum !== (await buffer(createReadStream(path, { start: end }))).toString("hex")
  )
    throw damaged(path, "its SHA-256 checksum is wrong");
  const whole = <T>(read: (file: BoltFile) => T): T => [...reading(path, (file) => [read(file)])][0]!;
  const { transaction, ...facts } = whole((file) => factsOf(file, sum));
  const changes = (): Iterable<KeyValue> =>
    reading(path, function* (file) {
      yield* changesIn(file, facts.compactRevision);
      if (file.transaction() === transaction) return;
      throw new BadBackup(`${path} has changed while it was read: stop etcd, or use etcdctl snapshot save`);
    });
  return { ...facts, sum, hasHash, changes, statusHash: () => whole(statusHashOf) };
}

function* reading<T>(path: string, read: (file: BoltFile) => Iterable<T>): Generator<T> {
  let file: BoltFile | undefined;
  try {
    file = new BoltFile(path);
    yield* read(file);
  } catch (error) {
    if (isIoError(error)) throw damaged(path, "the disk cannot read all of it (EIO)");
    throw error instanceof BoltDamage ? damaged(path, error.message) : error;
  } finally {
    file?.close();
  }
}

function entriesOf(file: BoltFile, name: string): Iterable<BoltEntry> {
  const bucket = file.buckets().get(name);
  if (bucket === undefined) throw new BoltDamage(`it lacks etcd's bucket "${name}"`);
  return file.entries(bucket);
}

function valuesOf(file: BoltFile, name: string): Map<string, Buffer> {
  return new Map(Array.from(entriesOf(file, name), ({ key, value }) => [key.toString("latin1"), value]));
}

function decoded<T>(codec: { decode(bytes: Uint8Array): T }, bytes: Buffer, what: string): T {
  try {
    return codec.decode(bytes);
  } catch (cause) {
    throw new BoltDamage(`${what} cannot be decoded`, { cause });
  }
}

/** The number at the start of a value; 0 if there is no value. */
function numberIn(bytes: Buffer | undefined): number {
  if (bytes === undefined) return 0;
  const number = bytes.length < 8 ? Number.NaN : Number(bytes.readBigUInt64BE());
  if (!Number.isSafeInteger(number)) throw new BoltDamage("a revision is invalid");
  return number;
}

function factsOf(
  file: BoltFile,
  sum: string,
): Omit<EtcdSnapshot, "changes" | "sum" | "hasHash" | "statusHash"> & { readonly transaction: number } {
  const meta = valuesOf(file, "meta");
  // etcd would finish a compaction that it had begun.
  const compactRevision = Math.max(
    numberIn(meta.get("scheduledCompactRev")),
    numberIn(meta.get("finishedCompactRev")),
  );
  let revision = Math.max(FIRST_REVISION, compactRevision);
  let records = 0;
  for (const { key } of entriesOf(file, "key")) {
    revision = Math.max(revision, numberIn(key));
    records += 1;
  }
  const leases = Array.from(entriesOf(file, "lease"), ({ value }) => {
    const { id, ttl } = decoded(EtcdLease, value, "a lease");
    return { id, ttl, owner: 0 };
  });
  const accounts = accountsIn(file, sum);
  const needsLogin = accounts.some((account) => account.kind === "settings" && account.secret.length > 0);
  return {
    revision,
    compactRevision,
    records,
    leases,
    accounts,
    needsLogin,
    bytes: file.bytes,
    transaction: file.transaction(),
  };
}

/** The secret for tokens is made from `sum`, because all members that restore the file need the same one. */
function accountsIn(file: BoltFile, sum: string): AccountChange[] {
  const users = Array.from(entriesOf(file, "authUsers"), ({ value }) => decoded(EtcdUser, value, "a user"));
  const roles = Array.from(entriesOf(file, "authRoles"), ({ value }) => decoded(EtcdRole, value, "a role"));
  const auth = valuesOf(file, "auth");
  const isEnabled = auth.get("authEnabled")?.[0] === 1;
  if (isEnabled && !users.some(({ name, roles }) => name === ROOT && roles.includes(ROOT)))
    throw new BoltDamage("it lacks the user root");
  if (users.length + roles.length === 0) return [];
  // A user's id must be below that of the next one, which is a revision.
  const revision = Math.max(numberIn(auth.get("authRevision")), users.length, 1);
  const secret = isEnabled ? createHash("sha256").update(`tokens ${sum}`).digest() : new Uint8Array(0);
  return [
    { kind: "settings", revision, secret },
    ...roles.map((role) => ({ kind: "role", ...role }) as const),
    ...users.map(({ name, hash, roles, options }, at) => ({
      kind: "user" as const,
      name,
      id: at + 1,
      roles: roles.sort(),
      // As in etcd, tokens from before the last change are invalid.
      since: revision,
      hash: BCRYPT_HASH.test(hash) ? hash : "",
      noPassword: options?.noPassword === true,
    })),
  ];
}

function* changesIn(file: BoltFile, compactRevision: number): Generator<KeyValue> {
  let last = { main: 0, sub: 0 };
  for (const { key, value } of entriesOf(file, "key")) {
    const main = numberIn(key);
    const sub = numberIn(key.subarray(REVISION_BYTES - 8));
    if (main > compactRevision && sub !== (main === last.main ? last.sub + 1 : 0))
      throw new BoltDamage(`a part of revision ${main} is missing`);
    last = { main, sub };
    // This is how `etcdutl snapshot restore --bump-revision` marks the new revision.
    if (value.length === 0 && main <= compactRevision) continue;
    const change = decoded(KeyValue, value, `a change at revision ${main}`);
    if (key[REVISION_BYTES] === DELETION) yield { ...deletedAt("", main), key: change.key };
    else if (change.modRevision === main && change.version > 0 && main > FIRST_REVISION) yield change;
    else throw new BoltDamage(`a change at revision ${main} is invalid`);
  }
}

const CRC32C = Uint32Array.from({ length: 256 }, (_, byte) => {
  let sum = byte;
  for (let bit = 0; bit < 8; bit += 1) sum = (sum >>> 1) ^ (sum & 1 ? 0x82f63b78 : 0);
  return sum;
});

/** CRC-32C of the names, keys and values of all buckets. */
function statusHashOf(file: BoltFile): number {
  let sum = -1;
  const add = (bytes: Uint8Array): void => {
    for (let i = 0; i < bytes.length; i += 1) sum = CRC32C[(sum ^ bytes[i]!) & 0xff]! ^ (sum >>> 8);
  };
  for (const [name, bucket] of file.buckets()) {
    add(Buffer.from(name, "latin1"));
    for (const { key, value } of file.entries(bucket)) {
      add(key);
      add(value);
    }
  }
  return ~sum >>> 0;
}
