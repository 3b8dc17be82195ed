// What becomes of a file's mode when its access control list is dropped. Rule: nobody gets more than the list gave.

/** The extended attribute with the list. */
export const ACCESS_LIST = "system.posix_acl_access";
/** That of a directory, which new files inherit. */
export const DEFAULT_LIST = "system.posix_acl_default";

/** As in `linux/posix_acl_xattr.h`: a version, and then for each entry a tag, permissions and an id. */
const HEADER_BYTES = 4;
const ENTRY_BYTES = 8;
const Tag = { user: 2, owningGroup: 4, group: 8, mask: 16 };
const ALL = 0o7;

/**
 * With a list, the mode has the mask in place of the group's permissions. And an entry may give somebody less than the
 * group or the others have, among whom they would be without it.
 */
export function modeWithout(list: Buffer, mode: number): number {
  const common = (tag: number): number | null => {
    let permissions: number | null = null;
    for (let at = HEADER_BYTES; at + ENTRY_BYTES <= list.length; at += ENTRY_BYTES)
      if (list.readUInt16LE(at) === tag) permissions = (permissions ?? ALL) & list.readUInt16LE(at + 2);
    return permissions;
  };
  const mask = common(Tag.mask) ?? ALL;
  const granted = (tag: number): number => (common(tag) === null ? ALL : common(tag)! & mask);
  const group = granted(Tag.owningGroup) & granted(Tag.user);
  const others = granted(Tag.user) & granted(Tag.group);
  return mode & (~0o77 | (group << 3) | others);
}
