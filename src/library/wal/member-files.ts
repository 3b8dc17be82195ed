// Recognizes the files of a member by name. All other files are ignored: they neither prevent a first start nor show
// that there was a member.

/** Includes suffixes added by a crash, a repair, or a person who kept a copy. */
const OF_MEMBER =
  /^(identity|genesis|promise-[ab]|log-\d{10}|snapshot-\d{16}|digests|diverged|ousted|rivals|reserve|known-runs|witness)((\.(new|part|damaged|diverged|bak|old|orig|save))|~)*$/;

export function isMemberFile(name: string): boolean {
  return OF_MEMBER.test(name);
}

/** Whether it is a segment or a copy of the promise. A commit waits for no other file. */
export function isLogFile(name: string): boolean {
  return /^(?:log-\d{10}|promise-[ab])$/.test(name);
}

/** Whether a person or a repair has put this file of a member aside. */
export function isKeptCopy(name: string): boolean {
  return /\.(?:damaged|diverged|bak|old|orig|save)|~/.test(name);
}
