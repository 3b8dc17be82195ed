// A replica of either form of the database, for the code that both share.
import type { Replica } from "../../library/for-products/replicas.js";

type Whole = Replica<never, boolean, never, never>;

/** It has nothing that depends on the type of the commands. */
export interface SomeReplica
  extends Pick<
    Whole,
    | "answerQuestions"
    | "appliedUpTo"
    | "areStatesDivided"
    | "askLeader"
    | "askMember"
    | "catchUp"
    | "checkOpen"
    | "clock"
    | "diskWaitMs"
    | "explain"
    | "hasMachine"
    | "failure"
    | "fenceReason"
    | "firstDiskIds"
    | "incarnation"
    | "isClosing"
    | "isOpen"
    | "isReadable"
    | "isStraggler"
    | "isTimeReady"
    | "lackOfSpace"
    | "lagMs"
    | "members"
    | "onHangUp"
    | "revision"
    | "leader"
    | "leadingBallot"
    | "report"
    | "roster"
    | "status"
    | "waiters"
    | "wallNow"
  > {
  readonly options: Pick<Whole["options"], "id" | "randomHex">;
  readonly machine: object;
}
