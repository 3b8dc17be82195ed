// The scripts with which `record.ts` describes a volume, and the tests compare it. Their output is recorded, so they
// must not change.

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

export interface RecordedVolume {
  /** The epoch of the last owner. The directory that was stopped has had one more. */
  readonly epoch: number;
  /** The highest inode number that was ever used. */
  readonly lastInode: number;
  readonly attributes: readonly string[];
  readonly contents: readonly string[];
}

export function linesOf(output: string): string[] {
  return output.trimEnd().split("\n");
}
