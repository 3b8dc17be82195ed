// Tells what a person has done to the cluster.
import type { ReplicaId } from "../../paxos/terms/ballot.js";
import type { AcceptMessage } from "../../paxos/terms/message.js";
import type { Bug, DiskState, Move } from "./moves.js";
import { ALPHA, type WorldView } from "./view.js";
import { ballotText, type Change, listOf, quoted, refusal, type Story, slotsText, story } from "./wording.js";

export const BUG_NAMES: Readonly<Record<Bug, string>> = {
  ignoresVotes: "Proposers ignore the votes in promises",
  breaksPromises: "Acceptors break their promises",
  answersEarly: "Replicas answer before the disk has saved anything",
};

export function tellMove(move: Move, before: WorldView, changeAt: (id: ReplicaId) => Change): Story {
  switch (move.kind) {
    case "propose":
      return tellProposal(move.at, move.text, changeAt(move.at));
    case "lead":
      return tellCandidacy(`Replica ${move.at} wants to lead`, changeAt(move.at));
    case "read":
      return tellRead(changeAt(move.at));
    case "clock":
      return move.state === "slow"
        ? story(
            `The clock of replica ${move.at} now runs at a quarter of the true speed.`,
            "The replica cannot notice that.",
          )
        : story(`The clock of replica ${move.at} runs at the true speed again.`);
    case "leases":
      return move.isOn
        ? story("Leases are switched on.", "From now on, every heartbeat of a leader asks for one.", "R2")
        : story("Leases are switched off.", "For each read, the leader asks a majority.", "R1");
    case "crash":
      return story(
        `Replica ${move.at} loses power.`,
        "Only what is on its disk survives: its promise, its votes, and what it knows to be chosen.",
        "A6",
      );
    case "restart": {
      const { promised, open, executedUpTo } = changeAt(move.at).before;
      const found = [
        ...(promised === 0 ? [] : [`its promise of ballot ${ballotText(promised)}`]),
        ...(open.size === 0 ? [] : [open.size === 1 ? "one vote" : `${open.size} votes`]),
        ...(executedUpTo === 0 ? [] : [`what is chosen in ${slotsText(1, executedUpTo)}`]),
      ];
      return story(
        `Replica ${move.at} restarts. On its disk it finds ${listOf(found) || "nothing"}.`,
        "An acceptor must never forget a promise or a vote.",
        "A3",
        "A6",
      );
    }
    case "pause":
      return story(
        `Replica ${move.at} freezes.`,
        "A long garbage collection does that, or an overloaded machine. Messages for it have to wait.",
      );
    case "resume":
      return story(`Replica ${move.at} wakes up, and goes on where it had stopped.`);
    case "disk":
      return tellDisk(move.at, move.state, changeAt(move.at));
    case "link": {
      const name = `The link between ${move.a} and ${move.b}`;
      if (move.state === "cut") return story(`${name} is cut: what they send each other is lost.`, "", "P7");
      if (move.state === "slow") return story(`${name} is slow now.`);
      return story(`${name} works again.`, "What was lost is sent again.", "P7");
    }
    case "links": {
      const names = { up: "work again", slow: "are slow now", cut: "are cut: it reaches nobody" };
      return story(`All links of replica ${move.at} ${names[move.state]}.`, "", "P7");
    }
    case "group":
      return move.ids.length === before.replicas.length
        ? story("Everyone reaches everyone again.", "", "P7")
        : story(`Only replicas ${listOf(move.ids)} reach each other now.`, "", "P7");
    case "voters":
      return tellVoters(move.ids, before, changeAt);
    case "bug":
      return move.isOn
        ? { ...story(`A bug is planted: ${lowerFirst(BUG_NAMES[move.bug])}.`), tone: "refused" }
        : story(`The bug “${BUG_NAMES[move.bug]}” is removed.`);
    case "deliver":
    case "lose":
      return story("That message has already arrived.");
  }
}

const lowerFirst = (text: string): string => text.charAt(0).toLowerCase() + text.slice(1);

function tellRead({ after: { id, life, role, leader } }: Change): Story {
  const client = `A client reads at replica ${id}`;
  if (life !== "up")
    return refusal(`${client}, which is not running. The client has to try another one.`, "");
  if (role === "leader") {
    return story(
      `${client}, which asks the acceptors whether it still leads.`,
      "Another leader might have had a newer value chosen.",
      "R1",
    );
  }
  if (leader === 0) return story(`${client}. It knows no leader, so the read has to wait.`, "", "R1");
  return story(`${client}, which asks the leader how much is chosen.`, "Its own state may be behind.", "R1");
}

function tellVoters(
  ids: readonly ReplicaId[],
  { replicas }: WorldView,
  changeAt: (id: ReplicaId) => Change,
): Story {
  const leader = replicas.find(({ role, life }) => role === "leader" && life === "up");
  if (leader === undefined) return refusal("Nobody leads, so nobody can propose other voters.", "", "V1");
  const accept = changeAt(leader.id).sent.find(({ message }) => message.kind === "accept")?.message;
  if (accept?.kind !== "accept") {
    return refusal(
      `Replica ${leader.id} proposes no other voters now.`,
      "The last change has not begun to apply yet.",
      "V1",
    );
  }
  const who = ids.length === 1 ? `only replica ${ids[0]} votes` : `replicas ${listOf(ids)} vote`;
  return story(
    `Replica ${leader.id} proposes in slot ${accept.firstSlot} that ${who} from slot ${accept.firstSlot + ALPHA} on.`,
    "Who votes is a value in the log, so that all agree on it.",
    "V1",
  );
}

function tellDisk(id: ReplicaId, state: DiskState, { before, after, sent }: Change): Story {
  if (state === "full") {
    const successor = sent.find(({ message }) => message.kind === "transfer")?.to;
    const handover = successor === undefined ? "" : ` It led, so it asks replica ${successor} to take over.`;
    return story(
      `The disk of replica ${id} is full: it cannot save a promise or a vote, so it gives none.${handover}`,
      "A full disk is not a failure. The replica waits until there is room.",
      "A7",
      "D3",
    );
  }
  if (state === "slow") {
    return story(
      `The disk of replica ${id} is slow now.`,
      "Promises and votes wait for it before they leave.",
      "A7",
    );
  }
  const isFreed = before.disk === "full" && before.isWriting && !after.isWriting;
  return isFreed
    ? story(`The disk of replica ${id} has room again. It saves what was waiting, and answers.`, "", "A7")
    : story(`The disk of replica ${id} works well again.`);
}

function tellProposal(id: ReplicaId, text: string, { before, after, sent }: Change): Story {
  const client = `A client sends ${quoted(text)} to replica ${id}`;
  if (after.life !== "up")
    return refusal(`${client}, which is not running. The client has to try another one.`, "");
  if (after.executedUpTo > before.executedUpTo) return story(`${client}, which needs nobody else.`, "", "P4");
  const accept = sent.find(({ message }) => message.kind === "accept")?.message as AcceptMessage | undefined;
  if (accept !== undefined) {
    return story(
      `${client}. As the leader, it sends an accept for slot ${accept.firstSlot} at once.`,
      "Its ballot is already promised, so one round of messages is enough.",
      "P4",
      "P8",
    );
  }
  const forward = sent.find(({ message }) => message.kind === "forward");
  if (forward !== undefined) {
    return story(`${client}, which forwards it to the leader, replica ${forward.to}.`, "", "X1");
  }
  if (after.role === "leader") {
    return story(`${client}. It leads, and will propose it as soon as there is room.`, "", "P5");
  }
  return story(`${client}. It knows no leader, so the command has to wait.`, "", "X1");
}

export function tellCandidacy(start: string, { before, after, sent, view }: Change): Story {
  const prepare = sent.find(({ message }) => message.kind === "prepare")?.message;
  if (before.role !== "leader" && after.role === "leader") {
    return story(
      `${start}. Its own promise is a majority, so it leads at ballot ${ballotText(after.ballot)}.`,
      "",
      "P1",
    );
  }
  if (after.role === "follower" && view.now < (after.leaseEnd ?? 0)) {
    return refusal(`${start}, but has granted a lease that has not run out.`, "", "R3");
  }
  if (prepare?.kind !== "prepare") {
    return story(
      before.role === "leader" ? `Replica ${before.id} leads already.` : `${start}, but cannot now.`,
    );
  }
  return story(
    `${start}. As a proposer, it sends a prepare with ballot ${ballotText(after.ballot)}, for all slots from ${prepare.fromSlot} on.`,
    "This is phase 1. The ballot is higher than any that the proposer has seen.",
    "P1",
    "P2",
  );
}
