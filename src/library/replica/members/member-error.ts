/** Why a change of the members was refused. Nothing was changed. */
export type MemberErrorCode =
  /** The cluster has no member with this id. */
  | "MEMBER_NOT_FOUND"
  /** Another member has this address, or replaces the same member. */
  | "MEMBER_EXISTS"
  /** It votes already. */
  | "MEMBER_NOT_LEARNER"
  /** It has not caught up with the others yet. */
  | "MEMBER_BEHIND"
  /** Without it, the members that are connected could not execute commands. */
  | "MEMBER_NEEDED"
  /** With such quorums, commands could be lost, or the members that are connected could not execute any. */
  | "BAD_QUORUMS"
  /** It runs a release that the cluster cannot work with any more. */
  | "MEMBER_TOO_OLD";

/** A change of the members was refused; `code` says why. */
export class MemberError extends Error {
  override readonly name = "MemberError";
  readonly code: MemberErrorCode;

  constructor(code: MemberErrorCode, message: string) {
    super(message);
    this.code = code;
  }
}
