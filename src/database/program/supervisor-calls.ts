// What the supervisor of a volume needs of its replica, beyond what any program has.
import type { AgentCalls } from "../../library/for-products/admin.js";
import type { RemoteReplica } from "./remote-replica.js";

export interface SupervisorCalls {
  readonly agent: AgentCalls;
  setAlarm(alarm: string, isRaised: boolean): void;
  /** Resolves with what that member's supervisor answers, or with null if it does not. */
  askSupervisor(member: number, question: Uint8Array): Promise<Uint8Array | null>;
  /** `answer` runs in this thread, so a supervisor that is stuck gives no answer, although its replica would. */
  answerSupervisors(answer: (question: Uint8Array) => Uint8Array): void;
}

export function supervisorCallsOf(replica: RemoteReplica): SupervisorCalls {
  const { port } = replica;
  return {
    agent: { survey: () => port.ask("survey"), moveLeader: (to) => port.ask("moveLeader", to) },
    setAlarm: (alarm, isRaised) => port.tell("setAlarm", alarm, isRaised),
    askSupervisor: (member, question) => port.ask("askSupervisor", member, question),
    answerSupervisors(answerSupervisor) {
      replica.supervisor = { answerSupervisor };
    },
  };
}
