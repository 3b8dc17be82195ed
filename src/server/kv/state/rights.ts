// What the roles of a user allow together. Small roles are merged for each user, so that many of them are searched at
// once. A large one is worked out once for all who have it.

import type { Permission } from "../../../transport/proto/gen/permission.js";
import { Permission_Type as Type } from "../../../transport/proto/gen/permission.js";
import { type Bounds, boundsOf } from "./bounds.js";
import { KeyRanges } from "./key-ranges.js";

export type Right = "read" | "write";
type Ranges = Readonly<Record<Right, KeyRanges>>;

const MOST_MERGED = 16;
const SHARED = new WeakMap<readonly Permission[], Ranges>();

export class KeyRights {
  readonly #parts: Ranges[] = [];

  /** Takes the permissions of each role, which must never change. */
  constructor(roles: readonly (readonly Permission[])[]) {
    const small: Permission[] = [];
    for (const permissions of roles) {
      if (permissions.length <= MOST_MERGED) small.push(...permissions);
      else this.#parts.push(sharedRangesOf(permissions));
    }
    if (small.length > 0) this.#parts.push(rangesOf(small));
  }

  /** A range may be covered by several roles together. An empty one needs the right to its start. */
  allows(right: Right, { start, end, isSingle }: Bounds): boolean {
    for (let from = start; ;) {
      let reach: string | null = from;
      for (const part of this.#parts) {
        reach = part[right].firstMissing(reach);
        if (reach === null) return true;
        if (reach !== from && (isSingle || (end !== null && end <= reach))) return true;
      }
      if (reach === from) return false;
      from = reach;
    }
  }
}

function sharedRangesOf(permissions: readonly Permission[]): Ranges {
  if (!SHARED.has(permissions)) SHARED.set(permissions, rangesOf(permissions));
  return SHARED.get(permissions)!;
}

function rangesOf(permissions: readonly Permission[]): Ranges {
  const ranges = { read: new KeyRanges(), write: new KeyRanges() };
  for (const { permType, key, rangeEnd } of permissions) {
    const { start, end, isSingle } = boundsOf(key, rangeEnd);
    const after = isSingle ? `${start}\0` : end;
    if (permType === Type.READ || permType === Type.READWRITE) ranges.read.add(start, after);
    if (permType === Type.WRITE || permType === Type.READWRITE) ranges.write.add(start, after);
  }
  return ranges;
}
