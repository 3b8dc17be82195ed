// Every guided tour comes to its end, keeps its promises, and covers the lecture.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { ROOT } from "../../../test/support/checkout.js";
import { replicaOf } from "../../paxos/terms/ballot.js";
import { tellArrow } from "./arrow-story.js";
import { readLink, writeLink } from "./link.js";
import { textOf } from "./replica.js";
import { Run } from "./run.js";
import { countsOf, spaceTimeOf } from "./space-time.js";
import { tell } from "./story.js";
import { arriveAt, perform } from "./tour.js";
import { TOURS } from "./tours/all.js";
import type { WorldView } from "./view.js";
import { ballotText } from "./wording.js";

const protocol = readFileSync(join(ROOT, "docs/internals/protocol.md"), "utf8");

const code = JSON.parse(readFileSync(join(ROOT, "src/playground/page/rule-code.json"), "utf8")) as object;

describe("guided tours", () => {
  for (const tour of TOURS) {
    test(`${tour.name}: ${tour.title}`, () => {
      for (const [i, { newCluster }] of tour.stops.entries()) {
        const { run, from } = perform(tour, i + 1);
        const arrival = arriveAt(tour, i);
        assert.equal(arrival.last, from, `stop ${i + 1} begins where the one before ends`);
        assert.deepEqual(arrival.steps[from], run.steps[from]);
        assert.equal(from === 0, i === 0 || newCluster !== undefined);
        const next = tour.stops[i + 1];
        if (next === undefined || next.newCluster !== undefined) checkRun(run);
      }
    });
  }

  /** Checks a run whose cluster is not used any further. */
  function checkRun(run: Run): void {
    const { contradiction, bugs } = run.steps[run.last]!.view;
    assert.equal(contradiction !== null, bugs.length > 0, "only a planted bug leads to two values");
    for (const [i, step] of run.steps.entries()) {
      if (i === 0) continue;
      const { what, rules } = tell(run.steps[i - 1]!.view, step);
      assert.match(what, /^[A-Z].*\.$/);
      checkBoxes(step.view);
      if (step.cause.kind === "message" && what.startsWith(`Acceptor ${step.cause.flight.to} accepts`)) {
        const { to, message } = step.cause.flight;
        assert.ok(message.kind === "accept");
        const { ballot, texts } = step.view.replicas[to - 1]!.vote!;
        assert.deepEqual([ballot, texts.at(-1)], [message.ballot, textOf(message.values.at(-1)!)], what);
      }
      for (const rule of rules) {
        assert.ok(protocol.includes(`**${rule}**`), `${rule} is in protocol.md`);
        assert.ok(Object.hasOwn(code, rule), `src/playground/page/rule-code.json has the code of ${rule}`);
      }
    }
    for (const arrow of spaceTimeOf(run.steps, true).arrows) {
      const { what, why } = tellArrow(arrow, run.steps);
      assert.match(`${what} ${why}`, /^[A-Z][^:]* from \d to \d: “[A-Z].*[.?]” [A-Z].*\.$/);
    }
    const link = readLink(writeLink({ setup: run.setup, moves: run.moves, at: run.last }));
    assert.ok(typeof link === "object", String(link));
    const again = Run.replay(link.setup, link.moves, link.at);
    assert.equal(again.last, run.last);
    assert.deepEqual(again.steps[run.last], run.steps[run.last], "the link leads to the same end");
  }

  /** Nobody follows one proposer after a promise to another, unless the first has come back with a higher ballot. */
  function checkBoxes({ replicas }: WorldView): void {
    for (const { id, leader, promised } of replicas) {
      if (leader === 0 || promised === 0 || leader === replicaOf(promised)) continue;
      assert.ok(
        replicas[leader - 1]!.promised > promised,
        `${id} follows ${leader} after promising ${ballotText(promised)}`,
      );
    }
  }

  test("each has five to ten stops", () => {
    for (const { name, stops } of TOURS) assert.ok(stops.length >= 5 && stops.length <= 10, name);
  });

  test("each question has one right answer, and a reply to every other", () => {
    for (const { name, stops } of TOURS) {
      assert.ok(
        stops.some(({ question }) => question !== undefined),
        name,
      );
      for (const { question, answers = [] } of stops) {
        assert.equal(
          answers.filter(({ isRight }) => isRight).length,
          question === undefined ? 0 : 1,
          question,
        );
        assert.ok(
          answers.every(({ reply }) => reply !== ""),
          question,
        );
      }
    }
  });

  test("the place of an answer does not give it away", () => {
    const questions = TOURS.flatMap(({ stops }) =>
      stops.flatMap(({ answers }) => (answers ? [answers] : [])),
    );
    for (const size of [2, 3]) {
      const places = questions
        .filter(({ length }) => length === size)
        .map((each) => each.findIndex(({ isRight }) => isRight));
      for (let place = 0; place < size; place += 1) {
        const share = places.filter((each) => each === place).length / places.length;
        assert.ok(
          Math.abs(share - 1 / size) < 0.17,
          `answer ${place + 1} of ${size} is right in ${share} of the cases`,
        );
      }
    }
  });

  test("the first tour introduces the words of the lecture", () => {
    const words = TOURS[0]!.stops.map(({ text, after }) => `${text} ${after}`).join(" ");
    for (const word of [
      "proposer",
      "acceptor",
      "learner",
      "prepare",
      "promise",
      "accept",
      "ballot",
      "slot",
    ]) {
      assert.match(words, new RegExp(`\\b${word}s?\\b`), word);
    }
  });

  test("they cover all claims of the lecture", () => {
    const claims = new Set(TOURS.flatMap((tour) => tour.claims));
    for (let number = 1; number <= 13; number += 1) assert.ok(claims.has(`S${number}`), `S${number}`);
  });
});

// The texts are fixed, while the runs follow from the core and the seed.
describe("the tours show what their texts say", () => {
  const after = (name: string, stop?: number) => {
    const tour = TOURS.find((each) => each.name === name)!;
    const { run, from } = perform(tour, stop ?? tour.stops.length);
    const { view } = run.steps[run.last]!;
    return {
      view,
      told: tell(run.steps[run.last - 1]!.view, run.steps[run.last]!).what,
      answers: run.steps
        .slice(from + 1)
        .flatMap(({ readings }) =>
          readings.map(({ register, isStale }) => (isStale ? `stale ${register}` : register)),
        ),
      added: countsOf(run.steps, false, from + 1),
      log: [...view.decisions]
        .sort(([a], [b]) => a - b)
        .map(([, { text }]) => text)
        .join(" "),
      states: view.replicas.map(({ register }) => register).join(" "),
    };
  };

  test("the chosen values", () => {
    const logs: readonly (readonly [string, number, string])[] = [
      ["chosen", 3, ""],
      ["chosen", 4, "x"],
      ["passed-on", 4, "x y"],
      ["seen", 4, ""],
      ["seen", 5, "x y"],
      ["unseen", 4, "y x"],
      ["duel", 4, ""],
      ["gap", 2, "d"],
      ["gap", 6, "a no-op no-op d"],
      ["cost", 5, "x y z u"],
      ["frozen", 5, "5 +1"],
      ["voters", 5, "x voters no-op no-op no-op y voters no-op no-op no-op"],
      ["disk", 5, "x y"],
    ];
    for (const [name, stop, log] of logs) assert.equal(after(name, stop).log, log, `${name}, stop ${stop}`);
  });

  test("the steps at which they stop", () => {
    assert.match(after("learned", 2).told, /^Acceptor 5 accepts “x”/);
    assert.match(after("unseen", 3).told, /^Acceptor 3 rejects the accept with ballot 1.1, .* 2.5/);
    assert.match(after("duel", 2).told, /^Acceptor 2 rejects the accept with ballot 1.1, .* 1.3/);
    assert.match(after("duel", 3).told, /^Acceptor 2 rejects the accept with ballot 1.3/);
    assert.match(
      after("frozen", 4).told,
      /^Proposer 1 hears that acceptor \d has promised .* gives up ballot 1.1/,
    );
    assert.equal(after("duel").view.replicas[2]!.role, "leader");
    assert.equal(after("gap", 1).states, "134 134 134 134 134");
    assert.equal(after("frozen").states, "6 6 6 6 6");
  });

  test("a promise says that a slot is chosen, if the prepare has asked about it", () => {
    const lastPromise = (name: string, stop: number): string => {
      const { steps } = perform(TOURS.find((each) => each.name === name)!, stop).run;
      const arrow = spaceTimeOf(steps, false).arrows.findLast(
        ({ flight }) => flight.message.kind === "promise",
      )!;
      const sending = steps.findIndex(({ sent }) => sent.includes(arrow.flight));
      return `${tell(steps[sending - 1]!.view, steps[sending]!).what} ${tellArrow(arrow, steps).what}`;
    };
    assert.match(
      lastPromise("disk", 5),
      /It reports that slot 1 is chosen\..*I know that slot 1 is chosen\./,
    );
    assert.match(lastPromise("gap", 1), /It reports no votes\..*I have no votes to report\./);
  });

  test("a lease saves the messages of a read, and only a slow clock makes it stale", () => {
    const reads = [2, 4, 5, 7].map((stop) => after("lease", stop));
    assert.deepEqual(
      reads.map(({ answers }) => answers),
      [["x"], ["x"], [], ["stale x"]],
    );
    assert.deepEqual(reads[0]!.added, { phase1: 0, phase2: 0, other: 4, writes: 0 });
    assert.deepEqual(reads[1]!.added, { phase1: 0, phase2: 0, other: 0, writes: 0 });
    assert.equal(reads[2]!.log, "x y");
    assert.equal(after("lease").states, "y y y");
  });

  test("the counters", () => {
    assert.deepEqual(after("cost", 1).added, { phase1: 4, phase2: 0, other: 0, writes: 3 });
    assert.deepEqual(after("cost", 2).added, { phase1: 0, phase2: 4, other: 0, writes: 3 });
    assert.deepEqual(after("cost", 3).added, { phase1: 0, phase2: 8, other: 4, writes: 6 });
    assert.deepEqual(after("roles", 1).added, { phase1: 0, phase2: 0, other: 0, writes: 2 });
    assert.equal(after("disk", 1).added.writes, 0);
  });
});
