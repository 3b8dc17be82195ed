// The tour about a follower that counts votes itself, and what that means for reads (L7, R9).
import {
  crash,
  each,
  hasExecuted,
  haveArrived,
  isFlying,
  link,
  phaseOne,
  read,
  right,
  send,
  type Tour,
  until,
  wrong,
} from "../tour.js";

const OWN_VOTE = { kind: "accepted", from: 2, to: 1 } as const;

export const EARLY: Tour = {
  name: "early",
  title: "A follower that knows first",
  claims: [],
  setup: { replicas: 3, seed: 1, filled: 0 },
  stops: [
    {
      text: "Most clients do not talk to the leader, but to the replica beside them. First, proposer 1 becomes the leader.",
      actions: phaseOne(1),
      after: "Replicas 2 and 3 follow. They forward their clients’ commands to the leader.",
    },
    {
      text: "A client sends “x” to replica 2, which forwards it to the leader.",
      question: "How many messages, one after the other, until replica 2 can know that “x” is chosen?",
      answers: [
        wrong(
          "Four: forward, accept, vote and the news",
          "That works too. But replica 2 need not wait for the leader to count.",
        ),
        right("Two", "The leader is an acceptor too. Its vote and that of replica 2 are a majority."),
      ],
      actions: [send(2, "x"), hasExecuted(1, 1, 2, 3)],
      after:
        "The leader has sent its own vote to replica 2, as soon as that was on its disk. Any learner may count votes, so replica 2 has answered its client after one round trip.",
    },
    {
      text: "Now replica 3 is cut off from the leader. The client of replica 2 sends “y”, and the vote of acceptor 2 is lost on its way to the leader.",
      question: "Is “y” chosen?",
      answers: [
        right("Yes", "Two of three acceptors have accepted it. It does not matter who knows that."),
        wrong(
          "No, the leader has counted only one vote",
          "A value is chosen by votes, not by counting them.",
        ),
      ],
      actions: [
        link(1, 3, "cut"),
        send(2, "y"),
        isFlying(OWN_VOTE),
        each("lose", OWN_VOTE),
        hasExecuted(2, 2),
      ],
      after: "Replica 2 has executed “y”, and has told its client. The leader’s state is still “x”.",
    },
    {
      text: "That client now reads at the leader. Acceptor 2 confirms that replica 1 still leads.",
      question: "May the leader then answer “x”?",
      answers: [
        wrong(
          "Yes, no other leader can have got a value chosen",
          "True, but its own proposal may be chosen.",
        ),
        right(
          "No, it must wait for the outcome of “y”",
          "It has sent its vote, so a follower may know more.",
        ),
      ],
      actions: [read(1), until(({ replicas }) => !replicas[0]!.isReading), haveArrived("heartbeatAck")],
      after:
        "The leader has held the read, has sent its accept again, and has answered “y”. That is the price of the shortcut: a read waits for every slot whose vote the leader has sent.",
    },
    {
      text: "Again only replica 2 learns of its command, “z”. This time the leader crashes, and never finds out.",
      question: "Can the next leader get another value chosen in that slot?",
      answers: [
        wrong(
          "Yes, the old leader never counted a majority",
          "The votes are there, whoever has counted them.",
        ),
        right(
          "No",
          "Every majority has an acceptor that has voted for “z”, and reports that in its promise.",
        ),
      ],
      actions: [
        send(2, "z"),
        isFlying(OWN_VOTE),
        each("lose", OWN_VOTE),
        hasExecuted(3, 2),
        crash(1),
        hasExecuted(3, 3),
      ],
      after: "Replica 3 has “z” too. The shortcut changes who learns first, but not what is chosen.",
    },
  ],
};
