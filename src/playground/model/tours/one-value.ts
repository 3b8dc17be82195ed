// Tours about a single value: how it is chosen, passed on and learned (S1 to S3).
import {
  type Action,
  connectOnly,
  crash,
  each,
  endOfPhaseOne,
  hasExecuted,
  haveExecuted,
  isChosen,
  isFlying,
  lead,
  leads,
  link,
  phaseOne,
  right,
  send,
  type Tour,
  until,
  wrong,
} from "../tour.js";

const FRESH = { replicas: 5, seed: 1, filled: 0 };

export const CHOSEN: Tour = {
  name: "chosen",
  title: "A value is chosen",
  claims: ["S12"],
  setup: FRESH,
  stops: [
    {
      text: "Five replicas must agree on one value. Each has three roles: a proposer suggests a value, acceptors vote on it, and learners find out the result. Proposer 1 begins by sending a prepare.",
      actions: [lead(1), isFlying({ kind: "promise" })],
      after:
        "The prepare carries a number, the ballot: 1.1 is round 1 of replica 1. An acceptor answers with a promise to reject all lower ballots from now on.",
    },
    {
      text: "The first promise is on its way back. In the diagram, time runs to the right, each arrow is a message, and each square a write to a disk. Click on one to have it explained.",
      question: "How many of the five acceptors must promise?",
      answers: [
        wrong("One", "Another proposer could ask the other four, and neither would hear of the other."),
        right("Three", "Three are a majority, and replica 1 itself is one of them."),
        wrong("All five", "Then a single crash would stop everything. A majority is enough."),
      ],
      actions: endOfPhaseOne(1),
      after:
        "That was phase 1: prepare and promise. A proposer that has promises from a majority is called the leader.",
    },
    {
      text: "A client sends the value “x” to replica 1. Phase 2 begins: the proposer sends an accept, which asks every acceptor to vote for “x”.",
      actions: [send(1, "x"), isFlying({ kind: "accepted" })],
      after:
        "To accept a value is to vote for it. The log at the bottom left shows the votes. It has a slot for each decision, and for now we need only slot 1.",
    },
    {
      text: "Two acceptors have accepted “x”: replica 1 itself, and one other.",
      question: "When exactly will “x” be chosen?",
      answers: [
        wrong("When all accept it", "A majority is enough."),
        wrong("When replica 1 counts three votes", "That is when replica 1 learns it. It is chosen earlier."),
        right("When a third one accepts it", "Three votes at the same ballot are a majority."),
      ],
      actions: [isChosen(1)],
      after:
        "“x” is chosen, and nobody knows it yet: the votes are still on their way. Even if they were all lost, it would stay chosen.",
    },
    {
      text: "Now the learners have to find out. Replica 1 counts the votes, and then tells the others.",
      actions: [hasExecuted(1, 1, 2, 3, 4, 5)],
      after:
        "Every learner knows that “x” is chosen, and has executed it: its state is now “x”. Use the slider or ← to look at any step again.",
    },
  ],
};

/** “x” gets a majority of 1, 2 and 3, while 4 and 5 hear nothing; then 1 and 2 lose their power. */
const hiddenChoice = [connectOnly(1, 2, 3), ...phaseOne(1), send(1, "x"), isChosen(1)];
const otherSide = [crash(1), crash(2), connectOnly(3, 4, 5), send(5, "y")];

export const PASSED_ON: Tour = {
  name: "passed-on",
  title: "A later proposer must pass it on",
  claims: ["S1", "S2"],
  setup: FRESH,
  stops: [
    {
      text: "Replicas 4 and 5 are cut off. Proposer 1 goes through both phases with acceptors 1, 2 and 3.",
      actions: hiddenChoice,
      after: "“x” is chosen: 1, 2 and 3 have accepted it. Replicas 4 and 5 know nothing about it.",
    },
    {
      text: "Now 1 and 2 lose power, and 3, 4 and 5 can reach each other. A client sends “y” to replica 5, which becomes a proposer and sends a prepare.",
      question: "Can proposer 5 find a majority in which nobody has accepted “x”?",
      answers: [
        wrong(
          "Yes: 4 and 5 have not",
          "Two are not a majority. It needs a third acceptor, and all the others have accepted “x”.",
        ),
        right("No", "Any two majorities have an acceptor in common. Here it is acceptor 3."),
      ],
      actions: [...otherSide, lead(5), isFlying({ kind: "promise", from: 3 })],
      after:
        "The promise of acceptor 3 reports its vote: “x” at ballot 1.1. (In the same round, the higher replica has the higher ballot: 1.5 beats 1.1.)",
    },
    {
      text: "The client of proposer 5 wants “y”, but a promise reports “x”.",
      question: "What will proposer 5 propose in slot 1?",
      answers: [
        right("“x”", "“x” may be chosen, so it has to be proposed again."),
        wrong("“y”", "Then slot 1 would have two values."),
        wrong("Nothing", "Then no learner could ever execute slot 1."),
      ],
      actions: [leads(5)],
      after: "It proposes “x” in slot 1, at its own ballot. “y” is not lost: it gets slot 2.",
    },
    {
      text: "The accept reaches acceptors 3 and 4.",
      actions: [hasExecuted(2, 3, 4, 5)],
      after: "“x” has been chosen twice, at two ballots. That does no harm, because it is the same value.",
    },
    {
      newCluster: FRESH,
      text: "What if proposer 5 insisted on “y”? Here is the same scene with a planted bug: proposers ignore the votes that promises report.",
      actions: [...hiddenChoice, ...otherSide, { kind: "bug", bug: "ignoresVotes", isOn: true }],
      after: "“x” is chosen, as before. This time proposer 5 will not listen to acceptor 3.",
    },
    {
      text: "Proposer 5 sends its prepare.",
      question: "What will its client be told?",
      answers: [
        wrong("“x” is in slot 1", "That would need the rule that we have just switched off."),
        right("“y” is in slot 1", "And yet “x” was chosen in the same slot."),
      ],
      actions: [lead(5), until(({ contradiction }) => contradiction !== null)],
      after: "Slot 1 has two values. All the rules of Paxos exist to prevent this.",
    },
    {
      text: "Replicas 1 and 2 restart, and everyone is connected again.",
      actions: [
        hasExecuted(1, 3, 4, 5),
        { kind: "restart", at: 1 },
        { kind: "restart", at: 2 },
        connectOnly(1, 2, 3, 4, 5),
        hasExecuted(1, 1, 2),
      ],
      after:
        "They have voted for “x”, but are told that “y” is chosen, and execute it. A value that was chosen is gone.",
    },
  ],
};

export const LEARNED: Tour = {
  name: "learned",
  title: "Everyone learns the outcome",
  claims: ["S3"],
  setup: FRESH,
  stops: [
    {
      text: "Replica 2 is cut off from all the others. Proposer 1 sends a prepare.",
      actions: [connectOnly(1, 3, 4, 5), ...phaseOne(1)],
      after: "Four acceptors are left, and three promises are enough.",
    },
    {
      text: "A client sends “x” to replica 1, which asks the acceptors to accept it.",
      actions: [send(1, "x"), isFlying({ kind: "accepted" })],
      after: "Acceptor 5 is the first of the others to accept “x”.",
    },
    {
      text: "Replica 5 is also a learner, and it has “x” in its log.",
      question: "May it execute “x” now?",
      answers: [
        wrong("Yes", "Another value might still win. Accepted is not the same as chosen."),
        right("No", "Its own vote does not tell it what the other acceptors have accepted."),
      ],
      actions: [hasExecuted(1, 1, 3, 4, 5)],
      after: "The other learners execute “x” only after the leader has told them that slot 1 is chosen.",
    },
    {
      text: "Replica 2 is connected again. It hears that slot 1 is chosen, but it has never seen the value.",
      question: "Whom may learner 2 ask for the value?",
      answers: [
        right("Anyone who knows it", "A chosen value never changes, so everyone gives the same answer."),
        wrong("Only the leader", "That works, but so does any other learner that knows the value."),
        wrong(
          "Only a majority",
          "A majority has already decided. One learner that knows the outcome is enough.",
        ),
      ],
      actions: [connectOnly(1, 2, 3, 4, 5), isFlying({ kind: "learned" })],
      after: "The answer is a fact and not a vote, so it carries no ballot.",
    },
    {
      text: "The answer arrives.",
      actions: [hasExecuted(1, 2)],
      after:
        "Learner 2 has executed “x” without ever accepting it. However late a learner comes, it learns the same value.",
    },
  ],
};

export const SEEN: Tour = {
  name: "seen",
  title: "A race: seen, but not chosen",
  claims: ["S4"],
  setup: FRESH,
  stops: [
    {
      text: "Proposer 1 finishes phase 1, and a client sends “x” to it.",
      actions: [...phaseOne(1), send(1, "x")],
      after: "It asks every acceptor to accept “x”. Four accepts are on their way.",
    },
    {
      text: "Three of the accepts are lost. Only the one for acceptor 3 arrives.",
      question: "Is “x” chosen then?",
      answers: [
        wrong("Yes", "Only 1 and 3 have accepted it."),
        right("No", "Two acceptors of five are not a majority."),
      ],
      actions: [
        each("lose", { kind: "accept", to: 2 }),
        each("lose", { kind: "accept", to: 4 }),
        each("lose", { kind: "accept", to: 5 }),
        isFlying({ kind: "accepted", from: 3 }),
      ],
      after: "“x” has two votes, from acceptors 1 and 3.",
    },
    {
      text: "Replicas 1 and 2 lose power. Proposer 5 sends a prepare, and its client wants “y”.",
      actions: [crash(1), crash(2), lead(5), send(5, "y"), isFlying({ kind: "promise", from: 3 })],
      after: "The promise of acceptor 3 reports “x”.",
    },
    {
      text: "You can see that “x” has only two votes, and is not chosen.",
      question: "Can proposer 5 know that, too?",
      answers: [
        right("No", "Acceptors 1 and 2 are silent. If both had accepted “x”, it would be chosen."),
        wrong(
          "Yes: it hears of only one vote",
          "But 1 and 2 are silent. If both had accepted “x”, it would be chosen.",
        ),
      ],
      actions: [leads(5)],
      after: "It has to play safe, so it proposes “x” again.",
    },
    {
      text: "Acceptors 3 and 4 get the accept.",
      actions: [hasExecuted(2, 3, 4, 5)],
      after:
        "“x” is in slot 1, and “y” in slot 2. Paxos does not care whose value wins a slot, as long as only one does.",
    },
  ],
};

/** “x” is accepted by 1 and 2; the accept for 3 is slow, and the others are lost. */
const slowProposal = [
  ...phaseOne(1),
  link(1, 3, "slow"),
  send(1, "x"),
  each("lose", { kind: "accept", to: 4 }),
  each("lose", { kind: "accept", to: 5 }),
  isFlying({ kind: "accepted", from: 2 }),
];
const lateAccept = each("deliver", { kind: "accept", from: 1, to: 3 });
/** Replica 5 gets its promises from 3 and 4. */
const quickRival = [
  lead(5),
  send(5, "y"),
  each("lose", { kind: "prepare", to: 1 }),
  each("lose", { kind: "prepare", to: 2 }),
  leads(5),
];

export const UNSEEN: Tour = {
  name: "unseen",
  title: "A race: not seen",
  claims: ["S4"],
  setup: FRESH,
  stops: [
    {
      text: "Replica 1 leads and proposes “x”, but the accepts for 4 and 5 are lost, and the one for 3 is slow.",
      actions: slowProposal,
      after: "Acceptors 1 and 2 have accepted “x”. One more accept is still on its way.",
    },
    {
      text: "Proposer 5 does not wait. It sends a prepare with a higher ballot, and its client wants “y”.",
      actions: quickRival,
      after:
        "Acceptors 3, 4 and 5 have promised, and none of them had accepted “x”. So proposer 5 is free to propose “y”.",
    },
    {
      text: "The slow accept will soon reach acceptor 3. With its vote, “x” would have three.",
      question: "What will acceptor 3 do with it?",
      answers: [
        wrong("Accept it", "Then both “x” and “y” would be chosen. Its promise to proposer 5 forbids that."),
        right("Reject it", "It has promised ballot 2.5, so it rejects all lower ones."),
      ],
      actions: [lateAccept],
      after:
        "After the promises of 3, 4 and 5, “x” can never be chosen at ballot 1.1. That is why it was safe to propose “y”.",
    },
    {
      text: "The rejection reaches proposer 1, which gives up its ballot. The accepts of proposer 5 arrive.",
      actions: [link(1, 3, "up"), each("deliver", { kind: "reject" }), hasExecuted(2, 1, 2, 3, 4, 5)],
      after: "“y” is in slot 1. Replica 1 has forwarded “x” to the new leader, which has put it into slot 2.",
    },
    {
      newCluster: FRESH,
      text: "What if a promise were broken? Here is the same race with a planted bug: acceptors accept lower ballots than they have promised.",
      actions: [{ kind: "bug", bug: "breaksPromises", isOn: true }, ...slowProposal],
      after: "Acceptors 1 and 2 have accepted “x” at ballot 1.1. The accept for 3 is slow, as before.",
    },
    {
      text: "Proposer 5 gets “y” chosen. Then the slow accept with “x” arrives.",
      question: "What happens if an acceptor breaks its promise?",
      answers: [
        right("Slot 1 gets two values", "Its vote is the third one for “x”."),
        wrong(
          "Nothing: “y” is already chosen",
          "Acceptor 3 does not know that yet. Its vote is the third one for “x”.",
        ),
      ],
      actions: [...quickRival, isChosen(1), lateAccept],
      after: "Two majorities have accepted two values. Paxos is only safe if acceptors keep their promises.",
    },
  ],
};

/** Acceptor 2 hears the prepare of `id` before the accept of its rival, and rejects that. */
const overtakes = (id: number): Action[] => [
  each("deliver", { kind: "heartbeat" }),
  lead(id),
  each("deliver", { kind: "prepare", to: 2 }),
  isFlying({ kind: "reject" }),
];
/** The rival hears of its rejection, and `id` gets its promise. */
const prevails = (id: number): Action[] => [each("deliver", { kind: "reject" }), leads(id)];

export const DUEL: Tour = {
  name: "duel",
  title: "A duel of two proposers",
  claims: ["S4", "S6"],
  setup: { ...FRESH, replicas: 3 },
  stops: [
    {
      text: "Proposers 1 and 3 cannot reach each other, so both need acceptor 2 for a majority. Proposer 1 gets its promise, and proposes “x”.",
      actions: [link(1, 3, "cut"), ...phaseOne(1), send(1, "x")],
      after: "Its accept is on its way to acceptor 2.",
    },
    {
      text: "Proposer 3 has a client that wants “y”. Its prepare has a higher ballot, and arrives just before that accept.",
      actions: [send(3, "y"), ...overtakes(3)],
      after: "Acceptor 2 has promised 1.3, so it rejects the accept with ballot 1.1.",
    },
    {
      text: "Proposer 3 sends its accept. But proposer 1 tries again at once, and does the same to it.",
      question: "How long can this go on?",
      answers: [
        wrong("Until the ballots run out", "There is always a higher ballot."),
        wrong("Until each has had three tries", "Nothing in Paxos counts the tries."),
        right("Forever", "Nothing wrong is chosen, but nothing is chosen at all."),
      ],
      actions: [...prevails(3), ...overtakes(1)],
      after:
        "Now the accept of proposer 3 is rejected. Safety is never in danger, only progress. (A command that is tried again may get a second slot, but takes effect only once.)",
    },
    {
      text: "And now it is proposer 3’s turn again.",
      actions: [...prevails(1), ...overtakes(3)],
      after: "After four ballots, acceptor 2 has made four promises and has accepted nothing.",
    },
    {
      text: "From here on we stop interfering, and repair the link.",
      question: "What ends such a duel?",
      answers: [
        wrong("The higher ballot wins", "There is always a higher one."),
        right("A random wait before each new try", "Then one proposer is left in peace for long enough."),
      ],
      actions: [...prevails(3), link(1, 3, "up"), haveExecuted("x", "y")],
      after:
        "Proposer 1 waits, so 3 becomes the leader: the one distinguished proposer. The others forward their commands to it.",
    },
  ],
};
