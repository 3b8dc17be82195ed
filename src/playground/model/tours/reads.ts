// The tour about reads: why they cost a round trip, how a lease saves it, and what that asks of clocks (R1 to R3).
import {
  type Action,
  anotherLeads,
  connectOnly,
  hasExecuted,
  haveArrived,
  phaseOne,
  read,
  right,
  send,
  type Tour,
  until,
  wrong,
} from "../tour.js";
import { holdsLease } from "../view.js";

const THREE = { replicas: 3, seed: 1, filled: 0 };

const firstValue = [...phaseOne(1), send(1, "x"), hasExecuted(1, 1, 2, 3)];
const lease: Action[] = [
  { kind: "leases", isOn: true },
  until(({ replicas, now }) => holdsLease(replicas[0]!, now)),
  haveArrived("heartbeatAck"),
];
/** The others replace replica 1 and get “y” chosen. Then a client reads at the old leader. */
const takeover: Action[] = [
  connectOnly(2, 3),
  anotherLeads,
  ({ replicas }) => [send(replicas.findLast(({ role }) => role === "leader")!.id, "y")],
  hasExecuted(2, 2, 3),
  read(1),
];

export const LEASE: Tour = {
  name: "lease",
  title: "A read without a round trip",
  claims: [],
  setup: THREE,
  stops: [
    {
      text: "So far, clients have only sent commands. Now they will also read the state. First, proposer 1 becomes the leader and gets “x” chosen.",
      actions: firstValue,
      after: "The state is “x” everywhere. A read changes nothing, so it needs no slot in the log.",
    },
    {
      text: "A client reads at replica 1. It must get the latest state.",
      question: "May the leader simply answer “x”?",
      answers: [
        wrong(
          "Yes, it is the leader",
          "It may have been replaced without knowing it, like the frozen leader before.",
        ),
        right("No, it must ask a majority first", "Another leader may have had a newer value chosen."),
      ],
      actions: [read(1), until(({ replicas }) => !replicas[0]!.isReading), haveArrived("heartbeatAck")],
      after:
        "The leader has asked the acceptors whether it still leads. That needs no disk write, but a round trip for every read.",
    },
    {
      text: "Now we switch on leases. The leader regularly sends heartbeats. With each, it now asks the acceptors to promise nothing to any other proposer for the next 400 ms.",
      actions: lease,
      after:
        "The acceptors save the length of the lease once, and then grant it. Clocks may be off by 10%, so they keep to it for about 440 ms, while the leader relies on only 360.",
    },
    {
      text: "The leader holds a lease: that is the wide band on its line. A little later, a client reads again.",
      question: "How many messages does this read need?",
      answers: [
        right("None", "While the lease lasts, nobody else can become the leader."),
        wrong("Two", "The answer of one acceptor would tell it nothing that the lease does not."),
        wrong("Four, as before", "The acceptors have given their answer in advance."),
      ],
      actions: [until(({ now }) => now > 280), read(1)],
      after:
        "The leader answers alone, and at once. Its heartbeats, which are not drawn, keep renewing the lease.",
    },
    {
      text: "Replica 1 is cut off. The others elect a new leader, which gets “y” chosen. Then a client reads at replica 1.",
      question: "What keeps replica 1 from answering “x”?",
      answers: [
        wrong("The new leader tells it", "No message reaches it."),
        right(
          "Its lease has run out",
          "It ends before the acceptors may promise anything to another proposer.",
        ),
      ],
      actions: takeover,
      after:
        "The band ends before the new leader begins, and the read has to wait. The price of a lease: the next leader must wait for it, even if the old one has crashed.",
    },
    {
      newCluster: THREE,
      text: "That depends on clocks. Here is the same scene, but the clock of replica 1 runs at a quarter of the true speed: far more than 10% off.",
      actions: [...firstValue, ...lease, { kind: "clock", at: 1, state: "slow" }],
      after:
        "Replica 1 holds a lease, and cannot notice that its clock is slow. A machine that is suspended has the same problem.",
    },
    {
      text: "Again replica 1 is cut off, a new leader gets “y” chosen, and a client reads at replica 1.",
      question: "What will this client be told?",
      answers: [
        right("“x”", "By its own clock, replica 1 still has the lease."),
        wrong("“y”", "Replica 1 has never heard of “y”."),
        wrong("Nothing: it has to wait", "By its own clock, replica 1 still has the lease."),
      ],
      actions: takeover,
      after:
        "The old lease overlaps with the new leader, and the client gets a stale answer: “y” had been chosen and executed before it asked.",
    },
    {
      text: "Replica 1 is connected again.",
      question: "Has the slow clock also damaged the log?",
      answers: [
        wrong("Yes, replica 1 now disagrees with the others", "It is only behind. No slot has two values."),
        right("No", "What is chosen depends on ballots and majorities, never on clocks."),
      ],
      actions: [connectOnly(1, 2, 3), hasExecuted(2, 1)],
      after:
        "Everyone agrees on the log. Only reads depend on the clocks, and only with leases. That is why Synod has them off by default.",
    },
  ],
};
