// Tours about a log of many values, and about what must be on disk (S5 to S13).

import type { Move } from "../moves.js";
import {
  crash,
  each,
  hasExecuted,
  isChosen,
  isFlying,
  lead,
  leads,
  link,
  restart,
  send,
  type Tour,
  until,
} from "../tour.js";
import type { Cell, WorldView } from "../view.js";
import { cellAt } from "../view.js";

const FRESH = { replicas: 5, seed: 1, filled: 0 };
const THREE = { replicas: 3, seed: 1, filled: 0 };

const has = (id: number, slot: number, state: Cell["state"]) =>
  until(({ replicas }) => cellAt(replicas[id - 1]!, slot)?.state === state);

export const COUNTER: Tour = {
  name: "counter",
  title: "One log, one result",
  claims: ["S5"],
  setup: FRESH,
  stops: [
    {
      text: "Now the replicas do not only agree on a value: they calculate. Replica 1 leads.",
      actions: [lead(1), leads(1)],
      after: "Each slot of the log holds one command, and each slot is chosen like the single value before.",
    },
    {
      text: "Three clients send +1, *2 and +3, each to another replica, at the same time.",
      question: "Will all replicas end with the same number?",
      answers: [
        { text: "Yes", reply: "Right: everyone executes the same slots in the same order.", isRight: true },
        {
          text: "Only if the commands arrive in order",
          reply: "Whatever the order of arrival is, the log has only one order.",
        },
      ],
      actions: [send(2, "+1"), send(3, "*2"), send(4, "+3"), hasExecuted(3, 1, 2, 3, 4, 5)],
      after: "The leader has put them into slots 1 to 3. All five have the same number now.",
    },
    {
      text: "The leader proposes +1 in slot 4, but those messages get lost. +1 in slot 5 gets through.",
      question: "Slot 5 is chosen first. May the leader execute it?",
      answers: [
        { text: "No, slot 4 comes first", reply: "Right: the result depends on the order.", isRight: true },
        { text: "Yes", reply: "Then another replica, which knows slot 4, would get a different result." },
      ],
      actions: [send(1, "+1"), each("lose", { kind: "accept" }), send(1, "*2"), has(1, 5, "chosen")],
      after: "Slot 5 is known to be chosen, and waits.",
    },
    {
      text: "The leader has had no answer for slot 4, so it sends the value again.",
      actions: [hasExecuted(5, 1, 2, 3, 4, 5)],
      after: "As soon as slot 4 is chosen, both are executed, in order.",
    },
    {
      text: "Replica 5 loses its power, and comes back. Its number was only in memory.",
      question: "How does it find out the number?",
      answers: [
        {
          text: "It executes its log again",
          reply: "Right: the same commands in the same order give the same number.",
          isRight: true,
        },
        {
          text: "It asks the leader",
          reply: "It need not: its log is on its disk, and the same commands give the same number.",
        },
      ],
      actions: [crash(5), restart(5)],
      after: "The log is all that has to survive.",
    },
  ],
};

/** The numbers are those of the lecture. */
const FILLED = 134;

export const GAP: Tour = {
  name: "gap",
  title: "The leader dies and leaves a gap",
  claims: ["S7", "S8", "S9"],
  setup: { ...FRESH, filled: FILLED },
  stops: [
    {
      text: "Slots 1 to 134 are chosen, and everyone has executed them. Replica 1 leads.",
      actions: [lead(1), leads(1)],
      after: "The next command will go into slot 135.",
    },
    {
      text: "Four clients send commands. The messages for slots 136 and 137 get lost, and the one for 135 reaches only replica 2.",
      actions: [
        send(1, "a"),
        each("lose", { kind: "accept", to: 3 }),
        each("lose", { kind: "accept", to: 4 }),
        each("lose", { kind: "accept", to: 5 }),
        has(2, FILLED + 1, "accepted"),
        send(1, "b"),
        each("lose", { kind: "accept" }),
        send(1, "c"),
        each("lose", { kind: "accept" }),
        send(1, "d"),
        isChosen(FILLED + 4),
      ],
      after: "138 is chosen. 135 has two votes, and 136 and 137 have only that of the leader.",
    },
    {
      text: "Now the leader loses its power. Replica 3 wants to take over, and asks the others about all slots at once.",
      question: "From which slot on does it ask?",
      answers: [
        {
          text: "From 135 on",
          reply: "Right: everything before is known to be chosen. One prepare covers all the rest.",
          isRight: true,
        },
        {
          text: "From 1 on",
          reply: "It knows what is in slots 1 to 134. It asks from 135 on, with one prepare for all.",
        },
        { text: "From 139 on", reply: "Then 135 to 138 would stay open, and nobody could execute 139." },
      ],
      actions: [crash(1), lead(3), isFlying({ kind: "promise" })],
      after:
        "The promises list only votes above slot 134. A replica that has none there answers in a few bytes.",
    },
    {
      text: "The promises report “a” in slot 135 and “d” in slot 138, and nothing in between.",
      question: "What must replica 3 do with slots 136 and 137?",
      answers: [
        {
          text: "Fill them with commands that do nothing",
          reply: "Right. Such a command is called a no-op.",
          isRight: true,
        },
        { text: "Leave them empty", reply: "Then 138 could never be executed, because the order counts." },
        { text: "Wait for replica 1", reply: "It may never come back. Nobody else has seen these commands." },
      ],
      actions: [leads(3)],
      after: "135 and 138 are proposed again, because they may be chosen. 136 and 137 become no-ops.",
    },
    {
      text: "The others accept all four.",
      actions: [hasExecuted(FILLED + 4, 2, 3, 4, 5)],
      after: "The gap is closed, and 138 is executed at last.",
    },
    {
      text: "Replica 1 comes back. It has votes for “b” and “c” on its disk.",
      question: "Will “b” and “c” ever be executed?",
      answers: [
        {
          text: "No, unless their clients try again",
          reply: "Right: nobody was told that they had succeeded.",
          isRight: true,
        },
        {
          text: "Yes, replica 1 still has them",
          reply: "Their slots are taken. Replica 1 learns the no-ops and forgets its votes.",
        },
      ],
      actions: [restart(1), hasExecuted(FILLED + 4, 1)],
      after: "It learns what was chosen. Its own votes there no longer matter.",
    },
  ],
};

const countAccepts = ({ flights }: WorldView): boolean =>
  !flights.some(({ message }) => message.kind === "accepted");

export const COST: Tour = {
  name: "cost",
  title: "What a command costs",
  claims: ["S8", "S10"],
  setup: THREE,
  stops: [
    {
      text: "Three replicas. Replica 1 asks for promises, once and for all slots.",
      actions: [lead(1), leads(1)],
      after: "Phase 1 is over. Count the messages from now on.",
    },
    {
      text: "A client sends “x”.",
      question: "How many messages are needed until the leader can answer its client?",
      answers: [
        {
          text: "Two accepts and one answer",
          reply:
            "Right: with its own vote, one answer makes a majority of three. The second one comes anyway.",
          isRight: true,
        },
        {
          text: "Eight: both phases",
          reply: "Phase 1 is done for all slots. Two accepts and the first answer are enough.",
        },
      ],
      actions: [send(1, "x"), hasExecuted(1, 1)],
      after: "One round trip, and one write to each disk at the same time.",
    },
    {
      text: "Two more commands.",
      question: "How often will you see phase 1 again?",
      answers: [
        {
          text: "Never, while this leader is left alone",
          reply: "Right. It comes back only when somebody objects.",
          isRight: true,
        },
        {
          text: "Once for each command",
          reply: "That would be Paxos without a leader. Here one prepare covers all slots.",
        },
      ],
      actions: [send(1, "y"), send(1, "z"), hasExecuted(3, 1, 2, 3), until(countAccepts)],
      after: "Only accept and accepted, and in the end the news of what is chosen.",
    },
    {
      text: "Replica 3 loses its power.",
      question: "How many answers does the leader need now?",
      answers: [
        { text: "Still one", reply: "Right: with its own vote, that is a majority of three.", isRight: true },
        {
          text: "Two",
          reply: "There is only one other replica left, and it is enough: two of three have voted.",
        },
      ],
      actions: [crash(3), send(1, "u"), hasExecuted(4, 1)],
      after: "A command costs the same as before.",
    },
    {
      text: "Replica 2 loses its power as well.",
      question: "What happens to the next command?",
      answers: [
        { text: "It waits", reply: "Right: one of three is no majority.", isRight: true },
        {
          text: "The leader chooses it alone",
          reply: "The other two could do the same when they come back, and choose something else.",
        },
      ],
      actions: [crash(2), send(1, "v"), until(({ replicas }) => replicas[0]!.role !== "leader")],
      after: "After a while the leader gives up. Nothing can be chosen now, and nothing wrong either.",
    },
  ],
};

export const FROZEN: Tour = {
  name: "frozen",
  title: "Until somebody says no",
  claims: ["S11"],
  setup: FRESH,
  stops: [
    {
      text: "Replica 1 leads, and a client sends “5”.",
      actions: [lead(1), leads(1), send(1, "5"), hasExecuted(1, 1, 2, 3, 4, 5)],
      after: "Everyone has the value 5.",
    },
    {
      text: "Now replica 1 freezes, with its clock, as virtual machines sometimes do.",
      actions: [{ kind: "pause", at: 1 }],
      after: "It does not know that it is frozen.",
    },
    {
      text: "The others wait for a while, and elect another leader.",
      actions: [until(({ replicas }) => replicas.some(({ id, role }) => id !== 1 && role === "leader"))],
      after: "Replica 1 still believes that it leads, too.",
    },
    {
      text: "Replica 1 wakes up. Before it reads any message, a client sends “+1” to it.",
      question: "There are two leaders now. What stops the old one?",
      answers: [
        {
          text: "The others refuse its proposals",
          reply: "Right: they have promised a higher ballot.",
          isRight: true,
        },
        {
          text: "Its clock",
          reply: "Its clock stood still. But the others have promised a higher ballot, and refuse.",
        },
        { text: "Nothing", reply: "The others do: they have promised a higher ballot." },
      ],
      actions: [{ kind: "resume", at: 1 }, send(1, "+1"), isFlying({ kind: "reject", to: 1 })],
      after:
        "A refusal names the higher ballot. It is the only way in which a leader can lose its office, and it is enough.",
    },
    {
      text: "Replica 1 follows the new leader.",
      question: "What becomes of its command?",
      answers: [
        {
          text: "It is passed on to the new leader",
          reply: "Right. Each command has a number, so it takes effect only once.",
          isRight: true,
        },
        { text: "It is lost", reply: "Replica 1 still has it, and passes it on." },
      ],
      actions: [until(({ replicas }) => replicas.every(({ executedUpTo }) => executedUpTo === 3))],
      after:
        "It was even chosen twice, in slots 2 and 3. But 5 + 1 is 6 everywhere: it has taken effect once.",
    },
  ],
};

export const ROLES: Tour = {
  name: "roles",
  title: "Everyone plays all roles",
  claims: ["S12"],
  setup: { replicas: 1, seed: 1, filled: 0 },
  stops: [
    {
      text: "Paxos has proposers, acceptors and learners. Here is a single replica.",
      question: "Can it choose a value all by itself?",
      answers: [
        { text: "Yes", reply: "Right: one of one is a majority.", isRight: true },
        {
          text: "No, it needs two others",
          reply: "It needs a majority of all replicas, and it is the only one.",
        },
      ],
      actions: [lead(1), send(1, "x")],
      after: "It has proposed, accepted and learned, without a single message.",
    },
    {
      text: "Now its power fails.",
      question: "Which of its roles must remember something?",
      answers: [
        {
          text: "The acceptor",
          reply: "Right: its promise and its votes. A proposer takes a new ballot, and a learner can ask.",
          isRight: true,
        },
        {
          text: "The proposer",
          reply: "It just takes a new ballot. But an acceptor must not forget its promise and its votes.",
        },
        {
          text: "The learner",
          reply: "It can ask again. But an acceptor must not forget its promise and its votes.",
        },
      ],
      actions: [crash(1), restart(1), lead(1)],
      after: "It has found “x” on its disk.",
    },
    {
      newCluster: THREE,
      text: "Now there are three replicas, and replica 1 wants to lead.",
      question: "How many acceptors are there?",
      answers: [
        {
          text: "Three",
          reply: "Right: replica 1 is one of them, and promises its own ballot.",
          isRight: true,
        },
        {
          text: "Two: all but the proposer",
          reply: "Replica 1 is an acceptor as well, and promises its own ballot. There are three.",
        },
      ],
      actions: [lead(1), leads(1)],
      after: "With its own promise, one more is enough.",
    },
    {
      text: "A client sends “x”.",
      actions: [send(1, "x"), hasExecuted(1, 1, 2, 3)],
      after: "All three have learned it, and have executed it.",
    },
    {
      text: "The proposer loses its power.",
      question: "Who can be the next proposer?",
      answers: [
        {
          text: "Any replica",
          reply: "Right: everyone has all roles, and only needs a majority.",
          isRight: true,
        },
        {
          text: "Nobody, until replica 1 is back",
          reply: "Then one crash would stop everything. Any replica can take over.",
        },
      ],
      actions: [crash(1), lead(2), leads(2)],
      after: "Replica 2 leads. It was an acceptor and a learner all the time.",
    },
  ],
};

const vote = (...ids: readonly number[]): Move => ({ kind: "voters", ids });

export const VOTERS: Tour = {
  name: "voters",
  title: "Who votes can change",
  claims: [],
  setup: { replicas: 4, seed: 1, filled: 0, voters: 3 },
  stops: [
    {
      text: "Four replicas, but only 1, 2 and 3 vote. Replica 4 is new: it only learns what is chosen.",
      actions: [lead(1), leads(1), send(1, "x"), hasExecuted(1, 1, 2, 3, 4)],
      after: "Two votes were enough, and replica 4 knows “x”, too.",
    },
    {
      text: "Now replica 4 shall vote. From some moment on, a majority must be three of four instead of two of three.",
      question: "How do all replicas agree on that moment?",
      answers: [
        {
          text: "It is in the log",
          reply: "Right: a change of the voters is a value like any other, in a slot of its own.",
          isRight: true,
        },
        {
          text: "The leader tells them",
          reply: "Some might hear it late, and count with the old majority. So it is a value in the log.",
        },
      ],
      actions: [vote(1, 2, 3, 4), isChosen(2)],
      after: "The old voters have chosen the change in slot 2. It does not apply at once.",
    },
    {
      text: "Here a leader may propose up to four slots ahead of what it knows. So the proposals for slots 3, 4 and 5 may be on their way already.",
      question: "From which slot on does replica 4 vote?",
      answers: [
        {
          text: "From 6 on",
          reply: "Right: nobody proposes in slot 6 without knowing slot 2, and so who votes there.",
          isRight: true,
        },
        {
          text: "From 3 on",
          reply:
            "Somebody may have proposed in slot 3 before the change was chosen. It applies from slot 6 on.",
        },
      ],
      actions: [hasExecuted(5, 1, 2, 3, 4)],
      after: "The leader has filled slots 3 to 5 with no-ops, so that the new voters need not wait.",
    },
    {
      text: "A client sends “y”. It goes into slot 6.",
      question: "How many votes does it need?",
      answers: [
        { text: "Three", reply: "Right: three of four are a majority.", isRight: true },
        { text: "Two", reply: "Two of four are only half. Another half could choose something else." },
      ],
      actions: [send(1, "y"), isChosen(6)],
      after: "From here on, replica 4 counts like everyone else.",
    },
    {
      text: "At last, replica 1 shall vote no longer, although it leads.",
      question: "Who leads until the change applies?",
      answers: [
        {
          text: "Replica 1",
          reply: "Right: it goes on until the new voters have everything before their first slot.",
          isRight: true,
        },
        {
          text: "Nobody",
          reply: "That would only cost time. Replica 1 leads until the new voters have everything.",
        },
      ],
      actions: [
        hasExecuted(6, 1, 2, 3, 4),
        vote(2, 3, 4),
        until(({ replicas }) => replicas.some(({ id, role }) => id !== 1 && role === "leader")),
      ],
      after: "Then it has handed over, and now it only learns.",
    },
  ],
};

const hastyChoice = [
  lead(1),
  leads(1),
  link(1, 3, "cut"),
  link(2, 3, "cut"),
  send(1, "x"),
  hasExecuted(1, 1, 2),
];
const blackout = [
  crash(1),
  crash(2),
  restart(1),
  restart(2),
  link(1, 3, "up"),
  link(2, 3, "up"),
  link(1, 2, "cut"),
];

export const DISK: Tour = {
  name: "disk",
  title: "First the disk, then the answer",
  claims: ["S13"],
  setup: THREE,
  stops: [
    {
      text: "Three replicas, and a bug: they answer before their disks have saved anything. That is quicker.",
      actions: [{ kind: "bug", bug: "answersEarly", isOn: true }, ...hastyChoice],
      after: "“x” is chosen by 1 and 2, while 3 is cut off. The client has been told.",
    },
    {
      text: "The power fails in the whole building, and comes back. Now 3 can reach the others, and a client sends “y” to it.",
      question: "What will replica 3 find?",
      answers: [
        { text: "Nothing", reply: "Right: “x” was only in memory.", isRight: true },
        { text: "“x”", reply: "It was never written to a disk, so nobody remembers it." },
      ],
      actions: [...blackout, send(3, "y"), lead(3), until(({ contradiction }) => contradiction !== null)],
      after: "The chosen value has vanished, and another one has taken its slot.",
    },
    {
      text: "A client was told that “x” is in slot 1, and another one that “y” is.",
      question: "What would have prevented this?",
      answers: [
        {
          text: "Saving promises and votes before answering",
          reply: "Right. That costs a disk write for each command, and it is what Synod does.",
          isRight: true,
        },
        {
          text: "More replicas",
          reply: "If the power fails everywhere, they all forget. They must save before they answer.",
        },
      ],
      actions: [hasExecuted(1, 3)],
      after: "So let us play the same scene without the bug.",
    },
    {
      newCluster: THREE,
      text: "The same scene, and each replica waits for its disk before it answers.",
      actions: hastyChoice,
      after: "“x” is chosen by 1 and 2, and it is on both disks.",
    },
    {
      text: "The power fails in the whole building and comes back. A client sends “y” to replica 3.",
      question: "What will replica 3 find this time?",
      answers: [
        { text: "“x”", reply: "Right: the promise of replica 1 or 2 reports it.", isRight: true },
        { text: "Nothing", reply: "1 and 2 have “x” on their disks, and one of them is in every majority." },
      ],
      actions: [...blackout, send(3, "y"), lead(3), hasExecuted(2, 3)],
      after: "“x” is still in slot 1, and “y” comes after it.",
    },
  ],
};
