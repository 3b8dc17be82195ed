// The scripts with which `record.ts` describes a volume, and the tests compare it. Their output is recorded, so they
// must not change.
import type { Surroundings } from "../../src/volume/store/upgrade.js";

/** A digest of each file. Of one that is too large to read, only its end. */
export const CONTENTS = `
  export LC_ALL=C
  find . -type f -size -99M -print0 | sort -z | xargs -0 sha256sum | cat -v
  tail -c 8192 huge | sha256sum`;

/** All attributes, in the order in which the directories list their entries. */
export const ATTRIBUTES = `
  export LC_ALL=C
  find . -printf '%p %y %m %U:%G links %n inode %i size %s times %A@ %T@ %C@ %l\\n' | cat -v
  stat -c '%n %t:%T' special/*`;

/** The attributes that format 2 has added. */
export const BIRTHS_AND_BLOCKS = `
  export LC_ALL=C
  find . -print0 | sort -z | xargs -0 stat -c '%n born %.9W blocks %b' | cat -v`;

export interface RecordedVolume {
  /** The epoch of the last owner. The directory that was stopped has had one more. */
  readonly epoch: number;
  /** The highest inode number that was ever used. */
  readonly lastInode: number;
  readonly attributes: readonly string[];
  readonly contents: readonly string[];
  /** Release 0.8.0 has recorded none of the fields from here on. */
  readonly birthsAndBlocks?: readonly string[];
  readonly surroundings?: Surroundings;
  /** The output of all three scripts for the volume of 0.8.0, after this release has upgraded and changed it. */
  readonly upgraded?: readonly string[];
}

export function linesOf(output: string): string[] {
  return output.trimEnd().split("\n");
}
