// Tours about a single value: how it is chosen, passed on and learned (S1 to S3).
import {
  connectOnly,
  crash,
  each,
  hasExecuted,
  haveExecuted,
  isChosen,
  isFlying,
  lead,
  leads,
  link,
  send,
  type Tour,
  until,
} from "../tour.js";

const FRESH = { replicas: 5, seed: 1, filled: 0 };

export const CHOSEN: Tour = {
  name: "chosen",
  title: "A value is chosen",
  claims: ["S12"],
  setup: FRESH,
  stops: [
    {
      text: "Five replicas have to agree on one value. Replica 1 will suggest one. Before it may, it has to ask the others for a promise, under a number that is called a ballot.",
      actions: [lead(1), isFlying({ kind: "promise" })],
      after:
        "The ballot is 1.1: round 1 of replica 1. Whoever promises it will accept nothing with a lower ballot from now on.",
    },
    {
      text: "The first promises are on their way back.",
      question: "How many of the five replicas must promise?",
      answers: [
        {
          text: "Three",
          reply: "Right: three are a majority, and replica 1 itself is one of them.",
          isRight: true,
        },
        {
          text: "All five",
          reply: "Then a single crash would stop everything. A majority is enough: three.",
        },
        {
          text: "One",
          reply:
            "Another replica could ask the other four, and neither would hear of the other. It takes a majority: three.",
        },
      ],
      actions: [leads(1)],
      after: "Replica 1 leads. That was phase 1.",
    },
    {
      text: "A client sends “x” to replica 1. Phase 2 begins: it asks everyone to accept “x” in slot 1.",
      actions: [send(1, "x"), isFlying({ kind: "accepted" })],
      after: "Accepting is voting. The log on this page shows who has voted: a dashed cell is a vote.",
    },
    {
      text: "Replica 1 has voted for its own value, and one other replica too.",
      question: "When exactly will “x” be chosen?",
      answers: [
        {
          text: "When a third replica accepts it",
          reply: "Right: three votes at one ballot, and it is chosen.",
          isRight: true,
        },
        {
          text: "When replica 1 has received three votes",
          reply: "That is when replica 1 knows. It is chosen earlier: when the third replica accepts it.",
        },
        {
          text: "When all five have accepted it",
          reply: "A majority is enough: it is chosen when the third replica accepts it.",
        },
      ],
      actions: [isChosen(1)],
      after:
        "“x” is chosen, and nobody knows it yet: the votes are still on their way. Even if all these messages were lost, it would stay chosen.",
    },
    {
      text: "Replica 1 counts the votes. Then it tells the others.",
      actions: [hasExecuted(1, 1, 2, 3, 4, 5)],
      after: "Now everyone knows, and has executed the command. Go back with ← and look at any step again.",
    },
  ],
};

/** “x” gets a majority of 1, 2 and 3, while 4 and 5 hear nothing; then 1 and 2 lose their power. */
const hiddenChoice = [connectOnly(1, 2, 3), lead(1), leads(1), send(1, "x"), isChosen(1)];
const otherSide = [crash(1), crash(2), connectOnly(3, 4, 5), send(5, "y")];

export const PASSED_ON: Tour = {
  name: "passed-on",
  title: "A later proposer must pass it on",
  claims: ["S1", "S2"],
  setup: FRESH,
  stops: [
    {
      text: "Replicas 4 and 5 are cut off. The other three go on without them.",
      actions: hiddenChoice,
      after: "“x” is chosen by 1, 2 and 3. Replicas 4 and 5 have no idea.",
    },
    {
      text: "Now 1 and 2 lose their power, and 3, 4 and 5 can talk to each other. A client sends “y” to replica 5, which wants to lead.",
      question: "Can replica 5 find a majority in which nobody has heard of “x”?",
      answers: [
        {
          text: "No",
          reply: "Right: any two majorities have a replica in common. Here it is replica 3.",
          isRight: true,
        },
        {
          text: "Yes: 4 and 5 have not",
          reply: "Two are no majority. It needs a third, and everyone else has accepted “x”.",
        },
      ],
      actions: [...otherSide, lead(5), isFlying({ kind: "promise", from: 3 })],
      after: "The promise of replica 3 carries its vote: “x” at ballot 1.1.",
    },
    {
      text: "The client of replica 5 wants “y”.",
      question: "What will replica 5 propose in slot 1?",
      answers: [
        { text: "“x”", reply: "Right: “x” may be chosen, so it has to be proposed again.", isRight: true },
        { text: "“y”", reply: "Then slot 1 would have two values. It has to propose “x”." },
        { text: "Nothing", reply: "Then nobody could ever execute slot 1. It proposes “x”." },
      ],
      actions: [leads(5)],
      after: "It proposes “x” in slot 1 at its own ballot. “y” is not lost: it gets slot 2.",
    },
    {
      text: "3, 4 and 5 vote again.",
      actions: [hasExecuted(2, 3, 4, 5)],
      after: "“x” has been chosen twice, at two ballots, and that is fine: it is the same value.",
    },
    {
      newCluster: FRESH,
      text: "What if replica 5 insisted on “y”? The same scene once more, with a bug: candidates ignore the votes in promises.",
      actions: [...hiddenChoice, ...otherSide, { kind: "bug", bug: "ignoresVotes", isOn: true }],
      after: "Replica 5 is about to lead, and it will not listen to replica 3.",
    },
    {
      text: "Replica 5 asks for promises.",
      question: "What will the client of replica 5 be told?",
      answers: [
        {
          text: "“y” is in slot 1",
          reply: "Right, and the client of replica 1 may have been told that “x” is.",
          isRight: true,
        },
        { text: "“x” is in slot 1", reply: "That would need the rule that we have just switched off." },
      ],
      actions: [lead(5), until(({ contradiction }) => contradiction !== null)],
      after: "Slot 1 has two values. All rules of Paxos exist so that this cannot happen.",
    },
    {
      text: "Replicas 1 and 2 get their power back, and everyone is connected again.",
      actions: [
        hasExecuted(1, 3, 4, 5),
        { kind: "restart", at: 1 },
        { kind: "restart", at: 2 },
        connectOnly(1, 2, 3, 4, 5),
        hasExecuted(1, 1, 2),
      ],
      after: "The vote for “x” is overwritten. If somebody had already read “x”, it would now be gone.",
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
      text: "Replica 1 wants to lead. Replica 2 is cut off from all others.",
      actions: [connectOnly(1, 3, 4, 5), lead(1), leads(1)],
      after: "Four replicas are left, and three promises are enough.",
    },
    {
      text: "A client sends “x” to replica 1.",
      actions: [send(1, "x"), isFlying({ kind: "accepted" })],
      after: "The first of the others has accepted “x”.",
    },
    {
      text: "A replica has accepted “x”.",
      question: "May it execute “x” now?",
      answers: [
        {
          text: "No",
          reply: "Right: its own vote does not tell it what the others have voted for.",
          isRight: true,
        },
        {
          text: "Yes",
          reply: "Its vote might be the only one, and another value might win. Accepted is not chosen.",
        },
      ],
      actions: [hasExecuted(1, 1, 3, 4, 5)],
      after: "They execute “x” only after the leader has said that slot 1 is chosen.",
    },
    {
      text: "Now replica 2 is connected again. It hears that slot 1 is chosen, but it has never seen a value for it.",
      question: "Whom may it ask for the value?",
      answers: [
        {
          text: "Anyone who knows it",
          reply: "Right: a chosen value never changes, so everybody gives the same answer.",
          isRight: true,
        },
        {
          text: "Only the leader",
          reply: "That works, but any replica that knows the value will do: it never changes.",
        },
        {
          text: "A majority",
          reply: "A majority has already decided. One replica that knows the outcome is enough.",
        },
      ],
      actions: [connectOnly(1, 2, 3, 4, 5), isFlying({ kind: "learned" })],
      after: "The answer is a fact and not a vote, so there is no ballot in it.",
    },
    {
      text: "The answer arrives.",
      actions: [hasExecuted(1, 2)],
      after: "However late a replica comes, it learns the same value.",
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
      text: "Replica 1 leads, and a client sends “x” to it.",
      actions: [lead(1), leads(1), send(1, "x")],
      after: "It asks everyone to accept “x”. Four messages are on their way.",
    },
    {
      text: "Three of them get lost. Only replica 3 receives one.",
      question: "Is “x” chosen now?",
      answers: [
        {
          text: "No",
          reply: "Right: 1 and 3 have voted for it, and two of five are no majority.",
          isRight: true,
        },
        { text: "Yes", reply: "Only 1 and 3 have voted for it, and two of five are no majority." },
      ],
      actions: [
        each("lose", { kind: "accept", to: 2 }),
        each("lose", { kind: "accept", to: 4 }),
        each("lose", { kind: "accept", to: 5 }),
        isFlying({ kind: "accepted", from: 3 }),
      ],
      after: "“x” has two votes.",
    },
    {
      text: "1 and 2 lose their power. Replica 5 wants to lead, for a client who sends “y”.",
      actions: [crash(1), crash(2), send(5, "y"), lead(5), isFlying({ kind: "promise", from: 3 })],
      after: "The promise of replica 3 reports “x”.",
    },
    {
      text: "You know that “x” has only two votes.",
      question: "Could replica 5 know it, too?",
      answers: [
        {
          text: "No",
          reply: "Right: 1 and 2 are silent. Both may have voted, and then “x” would be chosen.",
          isRight: true,
        },
        {
          text: "Yes: it hears of one vote only",
          reply: "But 1 and 2 are silent. Both may have voted, and then “x” would be chosen.",
        },
      ],
      actions: [leads(5)],
      after: "It has to play safe, and proposes “x” again.",
    },
    {
      text: "3, 4 and 5 accept.",
      actions: [hasExecuted(2, 3, 4, 5)],
      after:
        "Both clients get what they want: “x” is in slot 1, “y” in slot 2. Paxos does not care whose value wins, only that there is one.",
    },
  ],
};

/** “x” is accepted by 1 and 2; the messages for the others are slow. */
const slowProposal = [
  lead(1),
  leads(1),
  link(1, 3, "slow"),
  link(1, 4, "slow"),
  link(1, 5, "slow"),
  send(1, "x"),
  isFlying({ kind: "accepted", from: 2 }),
];
/** Replica 5 gets its promises from 3 and 4. */
const quickRival = [
  send(5, "y"),
  lead(5),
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
      text: "Replica 1 leads and proposes “x”, but its links are slow. Only replica 2 has received the message.",
      actions: slowProposal,
      after: "Two votes for “x”. Three more messages are on their way, slowly.",
    },
    {
      text: "Replica 5 does not wait. It asks for promises, for a client who sends “y”.",
      actions: quickRival,
      after: "3, 4 and 5 have promised, and none of them had heard of “x”. So replica 5 proposes “y”.",
    },
    {
      text: "The late message for replica 3 will arrive soon. With its vote, “x” would have three.",
      question: "What will replica 3 do with it?",
      answers: [
        {
          text: "Refuse it",
          reply: "Right: it has promised ballot 2.5, and refuses all lower ones.",
          isRight: true,
        },
        {
          text: "Accept it",
          reply: "Then “x” would be chosen, and “y” as well. Its promise to replica 5 forbids it.",
        },
      ],
      actions: [isFlying({ kind: "reject", from: 3 })],
      after: "Its promise has made “x” impossible at ballot 1.1. That is why it was safe to propose “y”.",
    },
    {
      text: "Everyone finds out.",
      actions: [hasExecuted(2, 1, 2, 3, 4, 5)],
      after: "“y” is in slot 1. Replica 1 passes “x” on to the new leader, which puts it into slot 2.",
    },
    {
      newCluster: FRESH,
      text: "What if it broke its promise? The same race, with a bug: acceptors break their promises. “x” has two votes, and slow messages are on their way.",
      actions: [{ kind: "bug", bug: "breaksPromises", isOn: true }, ...slowProposal],
      after: "Replicas 1 and 2 have accepted “x” at ballot 1.1.",
    },
    {
      text: "Replica 5 leads, and “y” is chosen. Then the late message with “x” reaches replica 3.",
      question: "What happens if replica 3 forgets its promise?",
      answers: [
        {
          text: "Slot 1 gets two values",
          reply: "Right: the vote of 3 is the third one for “x”.",
          isRight: true,
        },
        {
          text: "Nothing: “y” is chosen already",
          reply: "Replica 3 does not know that. Its vote is the third one for “x”.",
        },
      ],
      actions: [...quickRival, until(({ contradiction }) => contradiction !== null)],
      after: "Two majorities, two values. A promise is worth something only if it is kept.",
    },
  ],
};

export const DUEL: Tour = {
  name: "duel",
  title: "A duel of two proposers",
  claims: ["S4", "S6"],
  setup: FRESH,
  stops: [
    {
      text: "Two replicas are eager to lead. Replica 1 has its promises and proposes “x”.",
      actions: [lead(1), leads(1), send(1, "x")],
      after: "The messages of phase 2 are on their way.",
    },
    {
      text: "Just before they arrive, replica 5 asks for promises, and its messages are quicker.",
      actions: [
        send(5, "y"),
        lead(5),
        each("deliver", { kind: "prepare", from: 5 }),
        isFlying({ kind: "reject", to: 1 }),
      ],
      after: "Everyone has promised 2.5, so nobody accepts “x” at 1.1.",
    },
    {
      text: "Replica 1 does the same to replica 5.",
      question: "How long can this go on?",
      answers: [
        {
          text: "For ever",
          reply: "Right. Nothing wrong is chosen, but nothing is chosen at all.",
          isRight: true,
        },
        { text: "Until the ballots run out", reply: "There is always a higher one. It can go on for ever." },
      ],
      actions: [
        leads(5),
        lead(1),
        each("deliver", { kind: "prepare", from: 1 }),
        isFlying({ kind: "reject", to: 5 }),
      ],
      after: "Now the proposals of replica 5 are refused. Safety is never in danger, only progress.",
    },
    {
      text: "And now replica 5 again.",
      actions: [
        leads(1),
        lead(5),
        each("deliver", { kind: "prepare", from: 5 }),
        isFlying({ kind: "reject", to: 1 }),
      ],
      after: "Three rounds, five promises each time, and nothing is chosen.",
    },
    {
      text: "Now nobody pushes them any more.",
      question: "What will end the duel?",
      answers: [
        {
          text: "Each waits for a random time before it tries again",
          reply: "Right: then one of them is left in peace for a moment.",
          isRight: true,
        },
        {
          text: "The higher ballot wins in the end",
          reply: "There is always a higher one. They have to wait for a random time before they try again.",
        },
      ],
      actions: [haveExecuted("x", "y")],
      after:
        "Both commands are chosen. This is why there is a leader: one replica that does all the proposing.",
    },
  ],
};
