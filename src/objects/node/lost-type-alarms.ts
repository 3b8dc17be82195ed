// Tells the operator of objects whose type the program does not have, as after a rename.
import { lostTypes } from "../machine/inspection.js";
import type { Group } from "./group.js";

/** A sentence for each such type. None while the state cannot be read. */
export function lostTypeAlarms(group: Group): string[] {
  return (group.look(lostTypes) ?? []).map(
    (type) =>
      `objects of the type ${type} are stored, but this program does not have it: put it back under that name, or delete them with deleteType("${type}")`,
  );
}
