// Makes a supervisor's calls across the border to the replica's thread.
import type { RemoteReplica } from "./remote-replica.js";
import type { SupervisorCalls } from "./supervisor-api.js";

export function supervisorCallsOf(replica: RemoteReplica): SupervisorCalls {
  const { port } = replica;
  return {
    agent: { survey: () => port.ask("survey"), moveLeader: (to) => port.ask("moveLeader", to) },
    setAlarm: (alarm, isRaised) => port.tell("setAlarm", alarm, isRaised),
    setCanTakeOver: (canTakeOver) => port.tell("setCanTakeOver", canTakeOver),
    rosterVersion: () => port.ask("rosterVersion"),
    msSinceCarrying: (member) => port.ask("msSinceCarrying", member),
    askSupervisor: (member, question) => port.ask("askSupervisor", member, question),
    answerSupervisors(answerSupervisor) {
      replica.supervisor = { answerSupervisor };
    },
  };
}
