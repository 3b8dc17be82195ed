// What the supervisor of a volume needs of its replica, beyond what any program has. Like `api.ts`, it names nothing of
// Node.js.
import type { AgentCalls } from "../../library/for-products/admin.js";

export interface SupervisorCalls {
  readonly agent: AgentCalls;
  setAlarm(alarm: string, isRaised: boolean): void;
  /** While this is false, the status does not count on this machine to own the volume after a failure. */
  setCanTakeOver(canTakeOver: boolean): void;
  /** The protocol version that all members know (V7). */
  rosterVersion(): Promise<number>;
  /** The time since a slow message to or from that member has last made progress. It is infinite if none has. */
  msSinceCarrying(member: number): Promise<number>;
  /** Resolves with what that member's supervisor answers, or with null if it does not. */
  askSupervisor(member: number, question: Uint8Array): Promise<Uint8Array | null>;
  /** `answer` runs in this thread, so a supervisor that is stuck gives no answer, although its replica would. */
  answerSupervisors(answer: (question: Uint8Array) => Uint8Array): void;
}
