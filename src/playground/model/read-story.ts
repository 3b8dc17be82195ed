// Tells the steps that are about reads and leader leases.
import { grantsLease } from "../../paxos/terms/lease-terms.js";
import { isRoutine, type Step } from "./run.js";
import { type Flight, holdsLease, type Reading, type WorldView } from "./view.js";
import { quoted, type Story, story } from "./wording.js";

/** Undefined if this step is about something else. */
export function tellReads(before: WorldView, step: Step): Story | undefined {
  const { cause, sent, readings, view } = step;
  if (readings[0] !== undefined) return tellReading(readings[0], step);
  if (cause.kind === "move") return undefined;
  const changed = view.replicas.find(
    (replica, i) => holdsLease(replica, view.now) !== holdsLease(before.replicas[i]!, before.now),
  );
  if (changed !== undefined && holdsLease(changed, view.now)) {
    return story(
      `With its own, replica ${changed.id} has grants from a majority: it holds a lease.`,
      "It counts the time from when it sent the heartbeat. Every further heartbeat renews the lease.",
      "R2",
    );
  }
  if (changed?.role === "leader" && sent.every(isRoutine)) {
    return story(
      `The lease of replica ${changed.id} has run out.`,
      "For a read, it has to ask a majority again.",
      "R2",
    );
  }
  if (cause.kind === "message") return tellPurpose(cause.flight, sent);
  const asking = sent.find(({ message, purpose }) => message.kind === "heartbeat" && purpose === "lease");
  return asking && story(`Replica ${asking.from} sends a heartbeat that asks for a lease.`, "", "R2");
}

function tellReading({ at, register, isStale }: Reading, { cause, view }: Step): Story {
  const answer = register === "" ? "the state is empty" : `the state is ${quoted(register)}`;
  if (isStale) {
    const what = `Replica ${at} answers a read: ${answer}. But that is no longer true.`;
    const why = "The read is stale: a later command had been executed before it began.";
    return { ...story(what, why, "R2"), tone: "broken" };
  }
  if (cause.kind !== "move") {
    return story(
      `Replica ${at} answers the read: ${answer}.`,
      "It has made sure that no other leader had taken over when the read arrived.",
      "R1",
    );
  }
  const what = `A client reads at replica ${at}, which answers at once: ${answer}.`;
  return holdsLease(view.replicas[at - 1]!, view.now)
    ? story(what, "While its lease lasts, no other proposer can get anything chosen.", "R2")
    : story(what, "It is a majority all by itself.", "R1");
}

function tellPurpose({ from, to, purpose }: Flight, sent: readonly Flight[]): Story | undefined {
  const answer = sent.find(({ message }) => message.kind === "heartbeatAck")?.message;
  if (purpose === undefined || answer?.kind !== "heartbeatAck") return undefined;
  if (purpose === "read") {
    return story(
      `Acceptor ${to} confirms that it has promised no higher ballot than that of ${from}.`,
      "",
      "R1",
    );
  }
  if (!grantsLease(answer)) {
    return story(
      `Acceptor ${to} grants no lease yet.`,
      "First the length of the lease must be on its disk, so that it keeps to it even after a restart.",
      "R4",
    );
  }
  return story(
    `Acceptor ${to} grants replica ${from} a lease.`,
    "Until that has run out by its own clock, it gives no promise to any other proposer.",
    "R3",
  );
}
