/**
 * This replica was removed from its cluster, or replaced, so it has stopped. Its id is never used again: to bring it
 * back, add it as a new member, with an empty data directory.
 */
export class MemberRemoved extends Error {
  override readonly name = "MemberRemoved";
  readonly code = "MEMBER_REMOVED";

  constructor(id: number) {
    super(
      `member ${id} was removed from the cluster: to bring it back, add it as a new member and start it with an empty data ` +
        "directory",
    );
  }
}
