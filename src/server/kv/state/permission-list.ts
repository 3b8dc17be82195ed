// The permissions of a role, with their encoding. The digest of the state covers the whole role at each change, so
// that of a large one copies those bytes instead of sorting and encoding everything again.
import { ByteWriter, compareBytes, concatBytes } from "../../../base/bytes.js";
import type { Permission } from "../../../transport/proto/gen/permission.js";

type Permissions = readonly Permission[];

interface Encoded {
  readonly bytes: Uint8Array;
  readonly lengths: readonly number[];
  /** Those of an imported role may not be. */
  readonly isSorted: boolean;
}

const ENCODED = new WeakMap<Permissions, Encoded>();

export function writePermission(writer: ByteWriter, { permType, key, rangeEnd }: Permission): void {
  writer.u8(permType);
  writer.bytes(key);
  writer.bytes(rangeEnd);
}

export function bytesOfPermissions(permissions: Permissions): Uint8Array {
  return encodedOf(permissions).bytes;
}

/** Returns a changed copy. `change` gets at least those that start at `key`, and may add or remove only such ones. */
export function changedAt(
  permissions: Permissions,
  key: Uint8Array,
  change: (some: Permission[]) => Permissions,
): Permissions {
  const { bytes, lengths, isSorted } = encodedOf(permissions);
  if (!isSorted) return change([...permissions]);
  const from = countWhile(permissions, (one) => compareBytes(one.key, key) < 0);
  const to = countWhile(permissions, (one) => compareBytes(one.key, key) <= 0);
  const some = change(permissions.slice(from, to));
  const added = encodedOf(some);
  const offsetOf = (index: number): number =>
    lengths.slice(0, index).reduce((sum, length) => sum + length, 0);
  const changed = permissions.slice(0, from).concat(some, permissions.slice(to));
  ENCODED.set(changed, {
    bytes: concatBytes([bytes.subarray(0, offsetOf(from)), added.bytes, bytes.subarray(offsetOf(to))]),
    lengths: lengths.slice(0, from).concat(added.lengths, lengths.slice(to)),
    isSorted,
  });
  return changed;
}

function encodedOf(permissions: Permissions): Encoded {
  if (!ENCODED.has(permissions)) {
    const writer = new ByteWriter();
    const lengths = permissions.map((permission) => {
      const start = writer.length;
      writePermission(writer, permission);
      return writer.length - start;
    });
    const isSorted = permissions.every(
      ({ key }, i) => i === 0 || compareBytes(permissions[i - 1]!.key, key) <= 0,
    );
    ENCODED.set(permissions, { bytes: writer.finish(), lengths, isSorted });
  }
  return ENCODED.get(permissions)!;
}

/** By binary search. */
function countWhile(permissions: Permissions, holds: (permission: Permission) => boolean): number {
  let low = 0;
  let high = permissions.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (holds(permissions[middle]!)) low = middle + 1;
    else high = middle;
  }
  return low;
}
