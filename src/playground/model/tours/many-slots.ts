// Tours about a log of many values, and about what must be on disk (S5 to S13).

import type { Move } from "../moves.js";
import {
  anotherLeads,
  crash,
  each,
  hasExecuted,
  haveArrived,
  isChosen,
  lead,
  leads,
  link,
  phaseOne,
  restart,
  right,
  send,
  type Tour,
  until,
  wrong,
} from "../tour.js";
import type { Cell } from "../view.js";
import { cellAt } from "../view.js";

const FRESH = { replicas: 5, seed: 1, filled: 0 };
const THREE = { replicas: 3, seed: 1, filled: 0 };

const has = (id: number, slot: number, state: Cell["state"]) =>
  until(({ replicas }) => cellAt(replicas[id - 1]!, slot)?.state === state);

export const COUNTER: Tour = {
  name: "counter",
  title: "One log, one result",
  claims: ["S5"],
  setup: THREE,
  stops: [
    {
      text: "Now the values are commands for a calculator. Its state is a number, at first 0: “+1” adds 1 to it, and “*2” doubles it. Proposer 1 becomes the leader.",
      actions: phaseOne(1),
      after:
        "Each slot of the log will hold one command, and is chosen just like the single value before. Learners execute the slots in order.",
    },
    {
      text: "At the same moment, one client sends “*2” to replica 2, another “+3” to replica 3, and a third “+1” to replica 1.",
      question: "Will all replicas end up in the same state?",
      answers: [
        wrong("Only if the commands arrive in order", "In whatever order they arrive, the log has only one."),
        right("Yes, always", "Every learner executes the same slots in the same order."),
      ],
      actions: [send(2, "*2"), send(3, "+3"), send(1, "+1"), hasExecuted(3, 1, 2, 3)],
      after:
        "Replicas 2 and 3 have forwarded their commands, and the leader has given each a slot. All three have the same state.",
    },
    {
      text: "The leader proposes “+1” in slot 4, but those accepts are lost. Then it proposes “*2” in slot 5, and these arrive.",
      question: "Slot 5 is chosen first. May the leader execute it?",
      answers: [
        right("No, slot 4 comes first", "The result depends on the order."),
        wrong("Yes, it is chosen", "Then a learner that executes slot 4 first would get a different result."),
      ],
      actions: [send(1, "+1"), each("lose", { kind: "accept" }), send(1, "*2"), has(1, 5, "chosen")],
      after: "The leader knows that slot 5 is chosen, but its state has not changed.",
    },
    {
      text: "The leader has had no votes for slot 4, so it sends the accept again.",
      actions: [hasExecuted(5, 1, 2, 3)],
      after: "As soon as slot 4 is chosen, both commands are executed, in order.",
    },
    {
      text: "Replica 3 loses power, and restarts. Its state was only in memory.",
      question: "How does it get its state back?",
      answers: [
        right("It executes its log again", "The same commands in the same order lead to the same state."),
        wrong("It copies the leader’s state", "It does not have to: its log is on its disk."),
        wrong("It cannot", "Its log is on its disk, and that is enough."),
      ],
      actions: [crash(3), restart(3)],
      after: "Only the log has to survive a crash. The state follows from it.",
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
      text: "This cluster has been running for a while. Slots 1 to 134 are chosen, and each holds the command “+1”, which adds 1 to the state. So every replica’s state is 134.",
      actions: phaseOne(1),
      after: "Replica 1 leads. The next command will go into slot 135.",
    },
    {
      text: "Clients send “a”, “b”, “c” and “d”, for slots 135 to 138. The accept for 135 reaches only acceptor 2, those for 136 and 137 are lost, and the one for 138 gets through.",
      actions: [
        send(1, "a"),
        each("lose", { kind: "accept", to: 3 }),
        each("lose", { kind: "accept", to: 4 }),
        each("lose", { kind: "accept", to: 5 }),
        has(2, FILLED + 1, "accepted"),
        haveArrived("accepted"),
        send(1, "b"),
        each("lose", { kind: "accept" }),
        send(1, "c"),
        each("lose", { kind: "accept" }),
        send(1, "d"),
        isChosen(FILLED + 4),
        haveArrived("accepted"),
      ],
      after:
        "Slot 138 is chosen. Slot 135 has two votes, and 136 and 137 have only the leader’s own. The log shows all votes, a replica’s box only its latest.",
    },
    {
      text: "Now the leader loses power. Proposer 3 wants to take over, and sends one prepare for many slots. It reaches acceptors 2 and 5.",
      question: "At which slot does its prepare begin?",
      answers: [
        wrong("At slot 1", "It already knows what is chosen in slots 1 to 134."),
        right("At slot 135", "It knows all slots before that. One prepare covers all the rest."),
        wrong("At slot 139", "Then 135 to 138 would stay open, and nobody could execute 139."),
      ],
      actions: [crash(1), lead(3), each("lose", { kind: "prepare", to: 4 }), haveArrived("prepare")],
      after: "A promise reports only the votes from slot 135 on. So it is short, however long the log is.",
    },
    {
      text: "The promises report “a” in slot 135 and “d” in slot 138, and nothing in between.",
      question: "What must proposer 3 do with slots 136 and 137?",
      answers: [
        wrong("Leave them empty", "Then 138 could never be executed, because slots are executed in order."),
        wrong("Wait for replica 1", "It may never come back."),
        right("Fill them with commands that do nothing", "Such a command is called a no-op."),
      ],
      actions: [leads(3)],
      after: "It proposes “a” and “d” again, because they may be chosen, and no-ops for 136 and 137.",
    },
    {
      text: "One accept carries the values for all four slots.",
      actions: [hasExecuted(FILLED + 4, 2, 3, 4, 5)],
      after:
        "The gap is closed, and the learners can execute slot 138 at last. A letter replaces the state, so the state is now “d”.",
    },
    {
      text: "Replica 1 restarts. Its votes for “b” and “c” are still on its disk.",
      question: "Will “b” and “c” ever be executed?",
      answers: [
        right("No, unless their clients try again", "Nobody was told that they had succeeded."),
        wrong("Yes, replica 1 still has them", "No-ops are chosen in their slots, and that is final."),
      ],
      actions: [restart(1), hasExecuted(FILLED + 4, 1)],
      after: "Learner 1 is told what was chosen. Its own votes in those slots no longer matter.",
    },
  ],
};

const oneCommand = (text: string, slot: number) => [
  send(1, text),
  hasExecuted(slot, 1),
  haveArrived("accepted"),
];

export const COST: Tour = {
  name: "cost",
  title: "What a command costs",
  claims: ["S8", "S10"],
  setup: THREE,
  stops: [
    {
      text: "There are three replicas. Proposer 1 goes through phase 1, once for all slots. The counters above the diagram count the messages and the disk writes.",
      actions: phaseOne(1),
      after:
        "Phase 1 has cost two prepares, two promises, and one write to each disk. Keep an eye on its counter.",
    },
    {
      text: "A client sends “x”.",
      question: "Which messages must arrive before the leader can answer its client?",
      answers: [
        wrong("All eight of both phases", "Phase 1 is already done, for all slots."),
        right("One accept and one vote", "With the leader’s own vote, that makes two of three."),
        wrong(
          "Two accepts and two votes",
          "All four are sent, but the leader does not wait for the second vote.",
        ),
      ],
      actions: oneCommand("x", 1),
      after:
        "Count them: a command costs two accepts, two votes (“accepted”), and one write to each disk. That is a single round trip.",
    },
    {
      text: "Two more commands follow, one after the other.",
      question: "How often will you see phase 1 again?",
      answers: [
        wrong(
          "Once for each command",
          "That would be plain Paxos. In Multi-Paxos, one prepare covers all slots.",
        ),
        right(
          "Not while all goes well",
          "It comes back when, for example, another proposer takes over or a proposal gets stuck.",
        ),
      ],
      actions: [...oneCommand("y", 2), ...oneCommand("z", 3)],
      after:
        "The counter of phase 1 still says 4: this is what Multi-Paxos saves. The four “other” messages tell the learners what is chosen, and the leader does not wait for them.",
    },
    {
      text: "Replica 3 loses power, and a client sends “u”.",
      question: "How many votes from others does the leader need now?",
      answers: [
        right("One", "With its own vote, that is still a majority of three."),
        wrong("Two", "Only one other acceptor is left, and that is enough."),
      ],
      actions: [crash(3), send(1, "u"), hasExecuted(4, 1)],
      after: "The command takes one round trip, as before.",
    },
    {
      text: "Replica 2 loses power as well, and a client sends “v”.",
      question: "What happens to this command?",
      answers: [
        wrong("The leader chooses it alone", "The other two could come back and choose something else."),
        right("It has to wait", "One acceptor of three is not a majority."),
      ],
      actions: [crash(2), send(1, "v"), until(({ replicas }) => replicas[0]!.role !== "leader")],
      after:
        "The leader gets no answer, and after a while it gives up. Without a majority Paxos stops, but it never chooses wrongly.",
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
      text: "Replica 1 leads, and a client sends the command “5”, which sets the state to 5.",
      actions: [...phaseOne(1), send(1, "5"), hasExecuted(1, 1, 2, 3, 4, 5)],
      after: "Every learner has executed it.",
    },
    {
      text: "Now replica 1 freezes, as a process does during a long garbage collection.",
      actions: [{ kind: "pause", at: 1 }],
      after: "It cannot notice that it is frozen, and the others cannot tell it from a crashed replica.",
    },
    {
      text: "The others hear no more heartbeats from it. After a while, one of them sends a prepare. Whatever is sent to replica 1 meanwhile is lost.",
      actions: [
        anotherLeads,
        haveArrived("promise"),
        each("lose", { kind: "prepare", to: 1 }),
        each("lose", { kind: "heartbeat", to: 1 }),
        each("deliver", { kind: "heartbeat" }),
      ],
      after: "There is a new leader. But replica 1 still believes that it leads, too.",
    },
    {
      text: "Replica 1 wakes up, and proposes its client’s command “+1”, which adds 1 to the state.",
      question: "There are two leaders now. What stops the old one from doing harm?",
      answers: [
        right("The acceptors reject its accepts", "They have promised a higher ballot."),
        wrong("Its clock", "Paxos needs no clocks to be safe."),
        wrong("Nothing", "The acceptors do: they have promised a higher ballot."),
      ],
      actions: [
        { kind: "resume", at: 1 },
        send(1, "+1"),
        each("lose", { kind: "heartbeat", from: 1 }),
        until(({ replicas }) => replicas[0]!.role !== "leader"),
      ],
      after:
        "A rejection names the higher ballot. A leader may skip phase 1 until it hears of one, because the acceptors keep their promises.",
    },
    {
      text: "Replica 1 no longer leads.",
      question: "What becomes of its client’s command?",
      answers: [
        right(
          "It is forwarded to the new leader",
          "Each command has a number, so it takes effect only once, even if it is chosen twice.",
        ),
        wrong("It is lost", "Replica 1 still has it, and forwards it."),
      ],
      actions: [hasExecuted(2, 1, 2, 3, 4, 5)],
      after: "The new leader gets it chosen in slot 2, and the state is 6 everywhere.",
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
      text: "Paxos has proposers, acceptors and learners. Here is a cluster of one replica.",
      question: "Can it choose a value all by itself?",
      answers: [
        right("Yes", "One acceptor of one is a majority."),
        wrong("No, it needs two others", "It needs a majority of all acceptors, and it is the only one."),
      ],
      actions: [lead(1), send(1, "x")],
      after:
        "It has proposed, accepted and learned “x” without a single message, but with two writes to its disk.",
    },
    {
      text: "Now it loses power, and restarts.",
      question: "Which of its roles must not forget anything?",
      answers: [
        wrong(
          "The proposer",
          "It must never reuse a ballot, but its own acceptor’s saved promise tells it which are used.",
        ),
        right("The acceptor", "Others rely on its promise and its votes."),
        wrong("The learner", "A learner can find out again what the acceptors have chosen."),
      ],
      actions: [crash(1), restart(1), lead(1)],
      after: "The acceptor has found its vote for “x” on the disk, so “x” is still in slot 1.",
    },
    {
      newCluster: THREE,
      text: "Now there are three replicas, and proposer 1 sends a prepare.",
      question: "How many acceptors are there?",
      answers: [
        wrong("Two: all but the proposer", "Replica 1 is an acceptor as well."),
        right("Three", "Replica 1 is one of them, and promises its own ballot."),
      ],
      actions: phaseOne(1),
      after: "A replica needs no message to reach its own acceptor. With that promise, one more is enough.",
    },
    {
      text: "A client sends “x”.",
      actions: [send(1, "x"), hasExecuted(1, 1, 2, 3)],
      after: "All three have accepted it as acceptors, and executed it as learners.",
    },
    {
      text: "The proposer loses power.",
      question: "Who can be the next proposer?",
      answers: [
        right("Any replica", "Every replica has all three roles, and only needs a majority."),
        wrong("Nobody, until replica 1 is back", "Then one crash would stop everything."),
      ],
      actions: [crash(1), lead(2), leads(2)],
      after: "Replica 2 leads now. It has been an acceptor and a learner all along.",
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
      text: "There are four replicas, but only 1, 2 and 3 are acceptors. Replica 4 is new: it is only a learner, and has no vote.",
      actions: [...phaseOne(1), send(1, "x"), hasExecuted(1, 1, 2, 3, 4)],
      after: "Two votes were enough to choose “x”, and learner 4 knows it, too.",
    },
    {
      text: "Replica 4 is to become an acceptor. From some moment on, a majority must be three of four instead of two of three.",
      question: "How do all replicas agree on that moment?",
      answers: [
        wrong("The leader announces it", "Some might hear it late, and still count with the old majority."),
        right(
          "They choose it in the log",
          "A change of the voters is a value like any other, in a slot of its own.",
        ),
      ],
      actions: [vote(1, 2, 3, 4), isChosen(2)],
      after: "The old acceptors have chosen the change, which the log calls “voters”, in slot 2.",
    },
    {
      text: "The change applies only from slot 6 on. In this cluster, a leader may propose up to four slots ahead of what it knows to be chosen.",
      question: "Why does it not apply from slot 3 on?",
      answers: [
        wrong(
          "Replica 4 has to start",
          "It is already running. And a number of slots is not a length of time.",
        ),
        wrong("To save messages", "Filling the slots in between even costs some."),
        right(
          "Slots 3 to 5 may be in use",
          "A proposer may have used them before it knew of the change, but not slot 6.",
        ),
      ],
      actions: [hasExecuted(5, 1, 2, 3, 4)],
      after:
        "The leader has filled slots 3 to 5 with no-ops, so that the change need not wait for more commands. Replica 4 gets these accepts too, but its vote does not count yet.",
    },
    {
      text: "A client sends “y”, which goes into slot 6.",
      question: "How many votes does it need?",
      answers: [
        wrong("Two", "Two of four are only half. The other half could choose something else."),
        right("Three", "Three of four are a majority."),
        wrong("Four", "A majority is still enough."),
      ],
      actions: [send(1, "y"), isChosen(6)],
      after: "From here on, the vote of acceptor 4 counts like any other.",
    },
    {
      text: "Finally, replica 1 is to lose its vote, although it leads.",
      question: "Who leads until this change applies?",
      answers: [
        right("Replica 1", "It goes on until the new acceptors have everything before their first slot."),
        wrong("Nobody", "That would only cost time."),
      ],
      actions: [hasExecuted(6, 1, 2, 3, 4), vote(2, 3, 4), anotherLeads],
      after:
        "Replica 1 has led up to slot 10, and has then handed over to another proposer. Now it is only a learner.",
    },
  ],
};

const hastyChoice = [
  ...phaseOne(1),
  link(1, 3, "cut"),
  link(2, 3, "cut"),
  send(1, "x"),
  hasExecuted(1, 1, 2),
  haveArrived("forwarded"),
];
const blackout = [crash(1), crash(2), restart(1), restart(2), link(1, 3, "up"), link(2, 3, "up")];

export const DISK: Tour = {
  name: "disk",
  title: "First the disk, then the answer",
  claims: ["S13"],
  setup: THREE,
  stops: [
    {
      text: "There are three replicas, and a planted bug: acceptors answer before their disks have saved anything. That is quicker.",
      actions: [{ kind: "bug", bug: "answersEarly", isOn: true }, ...hastyChoice],
      after:
        "“x” is chosen by 1 and 2 while 3 is cut off, and the client has been told. But the diagram shows no disk write yet.",
    },
    {
      text: "Replicas 1 and 2 lose power, and restart. Now proposer 3 can reach them. It sends a prepare, and its client wants “y”.",
      question: "What will it find in slot 1?",
      answers: [
        wrong("“x”", "It was never written to a disk, so no acceptor remembers it."),
        right("Nothing", "The votes for “x” were only in memory."),
      ],
      actions: [...blackout, lead(3), send(3, "y"), until(({ contradiction }) => contradiction !== null)],
      after: "The chosen value has vanished, and another one has taken its slot.",
    },
    {
      text: "One client was told that “x” is in slot 1, and another will be told that “y” is.",
      question: "What would have prevented this?",
      answers: [
        right(
          "Saving promises and votes before answering",
          "That costs a disk write for each command, and it is what Synod does.",
        ),
        wrong("More replicas", "If the power fails everywhere, they all forget."),
      ],
      actions: [hasExecuted(1, 3)],
      after: "Let us play the same scene without the bug.",
    },
    {
      newCluster: THREE,
      text: "This time each acceptor waits for its disk before it answers.",
      actions: hastyChoice,
      after: "“x” is chosen by 1 and 2. In the diagram, every promise and every vote starts at a disk write.",
    },
    {
      text: "Again 1 and 2 lose power and restart, and proposer 3 sends a prepare for its client’s “y”.",
      question: "What will it find in slot 1 this time?",
      answers: [
        wrong(
          "Nothing",
          "Acceptors 1 and 2 have “x” on their disks, and every majority includes one of them.",
        ),
        right("“x”", "Acceptors 1 and 2 have it on their disks, and every majority includes one of them."),
      ],
      actions: [...blackout, lead(3), send(3, "y"), hasExecuted(2, 3)],
      after:
        "The promises say that slot 1 is chosen, so learner 3 asks for its value. “x” is still there, and “y” comes after it.",
    },
  ],
};
