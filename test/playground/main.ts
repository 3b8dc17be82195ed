// `npm run test:playground`: the playground's page in a real browser, clicked through as a student would.
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { pathToFileURL } from "node:url";
import { gzipSync } from "node:zlib";
import { jsonMachine } from "../../src/index.js";
import { counterexample } from "../../src/playground/model/counterexample.js";
import { writeLink } from "../../src/playground/model/link.js";
import { BUG_NAMES } from "../../src/playground/model/move-story.js";
import { TOURS } from "../../src/playground/model/tours/all.js";
import { simulate } from "../../src/testing/index.js";
import { ROOT } from "../support/checkout.js";
import { start, startSynod } from "../support/process.js";
import { Browser } from "./browser.js";
import { KeyboardStudent, MouseStudent, SCENES } from "./scenes.js";
import { faultsOnScreen } from "./screen.js";

const FILE = join(ROOT, "dist/program/playground.html");
const PAGE = pathToFileURL(FILE).href;
const DESKTOP = { width: 1366, height: 768 };
/** A run of the simulator takes seconds, and much longer on a busy machine. */
const SIMULATION_MS = 200_000;
const PHONE = { width: 390, height: 844, isPhone: true };

let browser: Browser;
before(async () => {
  browser = await Browser.launch(DESKTOP);
});
after(() => browser.close());

const card = (id: number): string => `[aria-label^="Replica ${id}: "]`;
const labelOf = (id: number): Promise<string> =>
  browser.value(`document.querySelector(${JSON.stringify(card(id))}).getAttribute("aria-label")`);
const textOf = (selector: string): Promise<string> =>
  browser.value(`document.querySelector(${JSON.stringify(selector)})?.textContent ?? ""`);
const everyone = (word: string): string =>
  `[...document.querySelectorAll(".card")].every((card) => card.textContent.includes(${JSON.stringify(word)}))`;

test("the whole page is small", () => {
  assert.ok(gzipSync(readFileSync(FILE)).length < 300_000);
});

describe("by hand", () => {
  test("a command is chosen, a crashed leader is replaced, and the link shows the same", async () => {
    await browser.open(PAGE);
    await browser.value(`document.querySelector("select").value = "4"`);
    await browser.value(
      `document.querySelector("select").dispatchEvent(new Event("change", { bubbles: true }))`,
    );
    await browser.click(card(2));
    await browser.click(".actions input");
    await browser.type("<b>x");
    await browser.press("Enter");
    await browser.until(everyone("executed state<b>x"));
    const leader = await browser.value<number>(
      `Number(document.querySelector(".card.leader .number").textContent)`,
    );
    await browser.click(card(leader));
    await browser.click(".actions button", "Crash");
    await browser.until(`document.querySelector(".card.leader:not(.down)") !== null`);
    assert.match(await labelOf(leader), /no power/);
    await browser.click("button", "Share");
    const cards = `[...document.querySelectorAll(".card")].map((card) => card.getAttribute("aria-label")).join()`;
    const before = await browser.value<string>(cards);
    const address = await browser.value<string>("location.href");
    assert.match(address, /#seed=1&moves=.*propose-2-%3Cb%3Ex/);
    await browser.open(address);
    assert.equal(await browser.value(cards), before);
  });

  test("the keyboard steps, goes back, plays and picks", async () => {
    await browser.open(PAGE);
    const first = await textOf(".what");
    await browser.press("ArrowRight");
    await browser.until(`document.querySelector(".what").textContent !== ${JSON.stringify(first)}`);
    await browser.press("ArrowLeft");
    assert.equal(await textOf(".what"), first);
    await browser.press(" ");
    await browser.until(`document.querySelector(".card.leader") !== null`);
    await browser.press(" ");
    await browser.until(`document.querySelector(".keys").textContent.includes("Play")`);
    await browser.value(`document.querySelector(${JSON.stringify(card(3))}).focus()`);
    await browser.press("Enter");
    await browser.until(`document.querySelector(".actions h2").textContent === "Replica 3"`);
  });

  test("changing the past replaces what came after, and this can be undone", async () => {
    await browser.open(`${PAGE}#seed=1&moves=1.lead-1,8.propose-1-x&at=31`);
    await browser.until(everyone("executed statex"));
    for (let i = 0; i < 6; i += 1) await browser.press("ArrowLeft");
    await browser.click(card(1));
    await browser.click(".actions button", "Crash");
    assert.match(await textOf(".undo"), /is replaced/);
    await browser.click(".undo button");
    assert.doesNotMatch(await labelOf(1), /no power/);
  });

  test("a link that is not a run says why", async () => {
    await browser.open(`${PAGE}#moves=1.explode-7`);
    assert.match(await textOf(".notice"), /cannot be opened: it has an unknown move, "1.explode-7"/);
  });

  test("three full disks of five stop every command, until one has room again", async () => {
    await browser.resize({ ...DESKTOP, isStill: true });
    const student = new MouseStudent(browser, PAGE);
    await student.begin();
    await student.tell(1, "Let it lead");
    await student.until(/Replica 1: leads/);
    for (const id of [2, 3, 4]) await student.tell(id, "Full", "Disk");
    await student.until(/The disk of replica 4 is full/);
    await student.send(1, "x");
    await student.until(/Acceptor 4 accepts “x”/);
    for (let i = 0; i < 10; i += 1) await browser.press("ArrowRight");
    assert.match(await labelOf(1), /waits: x/);
    await student.tell(4, "OK", "Disk");
    await student.until(/Replica 1: .*executed state x/);
    await browser.resize(DESKTOP);
  });

  test("each planted bug has a shortest run that breaks agreement, and one's own run can be restored", async () => {
    await browser.resize({ ...DESKTOP, isStill: true });
    await browser.open(`${PAGE}#seed=1&moves=1.lead-1,8.propose-1-mine&at=31`);
    await browser.click("header button", "Break it");
    for (const [i, name] of Object.values(BUG_NAMES).entries()) {
      await browser.click(`[aria-label="Shortest run: ${name}"]`);
      assert.equal((await textOf(".bug label:has(:checked)")).trim(), name);
      assert.match(await textOf(".invariant"), /^Agreement is broken.*slot 1 has both/);
      assert.equal(await textOf(".rules button"), ["P3", "A2", "A7"][i]);
    }
    await browser.press("ArrowLeft");
    assert.equal(await textOf(".invariant"), "");
    await browser.click(".bug :checked");
    await browser.click(".undo button");
    assert.match(await labelOf(5), /executed state mine/);
    await browser.resize(DESKTOP);
  });

  test("playing stops at the step that breaks agreement", async () => {
    const { setup, moves, last } = counterexample("ignoresVotes");
    await browser.open(`${PAGE}#${writeLink({ setup, moves, at: last - 1 })}`);
    await browser.press(" ");
    await browser.until(`document.querySelector("tr.broken") !== null`);
    await browser.until(`document.querySelector(".keys").textContent.includes("Play")`);
    assert.match(await textOf(".what"), /^Slot 1 now has two values/);
  });

  test("the log shows gaps and earlier slots, and its cells tell who has voted", async () => {
    await browser.open(`${PAGE}#tour=gap.3`);
    assert.match(await textOf(".log"), /gap/);
    const titles = await browser.value<string>(
      `[...document.querySelectorAll("td.cell")].map((td) => td.title).join()`,
    );
    assert.match(titles, /“b” is accepted at ballot 1.1 by replica 1. Nothing is chosen in this slot yet/);
    assert.match(titles, /“d” was chosen at \d+ ms, by replicas \d, \d and \d at ballot 1.1/);
    await browser.click(".earlier button", "Show slots 1 to 133");
    assert.equal(await textOf(".earlier + tr th"), "1");
  });

  test("every claim of the lecture leads to a tour", async () => {
    await browser.open(PAGE);
    await browser.click(".lecture summary");
    assert.equal(await browser.value(`document.querySelectorAll(".lecture dd:has(button)").length`), 13);
    await browser.click(".lecture dl div:nth-child(9) button");
    assert.equal(await textOf(".tour h2"), "The leader dies and leaves a gap 1 of 6");
  });

  test("in a race of seven replicas, no message covers another", async () => {
    await browser.resize({ ...DESKTOP, isStill: true });
    await browser.open(`${PAGE}#seed=1&replicas=7&moves=1.lead-1,2.lead-5&at=2`);
    assert.equal(await browser.value(`document.querySelectorAll(".flight").length`), 12);
    for (let step = 0; step < 10; step += 1) {
      assert.deepEqual(await faultsOnScreen(browser), []);
      await browser.press("ArrowRight");
    }
    await browser.resize(DESKTOP);
  });

  test("heartbeats that wait for a frozen replica do not fill the ring", async () => {
    await browser.open(`${PAGE}#seed=1&moves=1.lead-1,20.pause-2&at=1000`);
    await browser.click(".all");
    assert.ok(
      await browser.value(`document.querySelector('[aria-label="Message from 1 to 2: heartbeat"]') !== null`),
    );
    assert.deepEqual(await faultsOnScreen(browser), []);
  });

  test("a box shows the promise and the vote, and the log tells a vote from an empty cell", async () => {
    await browser.open(`${PAGE}#tour=gap.4`);
    assert.equal(
      await labelOf(2),
      "Replica 2: waits for 3, promised 2.3, accepted 1.1: d, executed state 134",
    );
    assert.equal(await labelOf(1), "Replica 1: no power, promised 1.1, accepted 1.1: d, executed state lost");
    const borderOf = (cell: string) =>
      browser.value(`getComputedStyle(document.querySelector("${cell}")).borderStyle`);
    assert.deepEqual([await borderOf("td.accepted"), await borderOf("td.empty")], ["solid", "none"]);
  });

  test("nothing is wider than a phone", async () => {
    await browser.resize(PHONE);
    await browser.open(`${PAGE}#tour=gap.4`);
    assert.equal(await browser.value("document.documentElement.scrollWidth"), PHONE.width);
    await browser.resize(DESKTOP);
  });
});

for (const [tool, Person] of Object.entries({ mouse: MouseStudent, keyboard: KeyboardStudent })) {
  describe(`the scenes of the lecture, by ${tool}`, () => {
    for (const { claims, title, play } of SCENES) {
      test(`${claims}: ${title}`, async () => {
        await browser.resize({ ...DESKTOP, isStill: true });
        await play(new Person(browser, PAGE));
      });
    }
  });
}

describe("the space-time diagram", () => {
  const count = (selector: string): Promise<number> =>
    browser.value(`document.querySelectorAll(${JSON.stringify(selector)}).length`);
  before(() => browser.resize({ ...DESKTOP, isStill: true }));

  test("it follows the slider, and so do its counters", async () => {
    await browser.open(`${PAGE}#tour=cost.3`);
    assert.match(await textOf(".diagram header"), /phase 1: 4phase 2: 4.*disk writes: 6/);
    assert.equal(await count(".sheet .write"), 6);
    await browser.value(`{ const slider = document.querySelector("[type=range]");
      slider.value = 1; slider.dispatchEvent(new Event("input")); }`);
    assert.match(await textOf(".diagram header"), /phase 1: 2phase 2: 0.*disk writes: 1/);
    assert.deepEqual(
      [await count(".arrow"), await count(".arrow.flying"), await count(".sheet .write")],
      [2, 2, 1],
    );
  });

  test("a click or a key explains an arrow, until the next step", async () => {
    await browser.open(`${PAGE}#tour=passed-on.4`);
    await browser.click('[aria-label^="Arrow from 3 to 5: promise"]');
    assert.match(await textOf(".what"), /^Promise from 3 to 5: .*I have accepted ‘x’ in slot 1 at 1.1/);
    assert.match(await textOf(".why"), /^Proposer 5 has/);
    await browser.press("ArrowUp");
    assert.equal(await textOf(".what"), "Acceptor 3 writes its promise of ballot 1.5 to its disk.");
    await browser.press("ArrowLeft");
    assert.equal(await count(".explained"), 0);
  });

  test("the up and down keys work in the empty command field", async () => {
    await browser.open(`${PAGE}#seed=1&moves=1.lead-1&at=1`);
    await browser.click(".actions input");
    await browser.press("ArrowDown");
    assert.equal(await count(".explained"), 1);
  });

  test("without a diagram, the up and down keys are left to the browser", async () => {
    await browser.open(PAGE);
    const key = `new KeyboardEvent("keydown", { key: "ArrowDown", cancelable: true })`;
    assert.equal(await browser.value(`dispatchEvent(${key})`), true);
  });

  test("the picture of a long run says what it leaves out", async () => {
    await browser.open(`${PAGE}#seed=1&moves=1.lead-1&at=1000`);
    await browser.click(".all");
    const { text } = await browser.download(() => browser.click(".diagram button", "Save as SVG"));
    assert.ok(text.includes("earlier steps are counted, but not drawn"));
  });

  test("a control character in a command does not spoil the picture", async () => {
    await browser.open(`${PAGE}#seed=1&moves=1.propose-1-%01&at=1`);
    const { text } = await browser.download(() => browser.click(".diagram button", "Save as SVG"));
    const picture = `new DOMParser().parseFromString(${JSON.stringify(text)}, "image/svg+xml")`;
    assert.equal(await browser.value(`${picture}.querySelector("parsererror")?.textContent ?? ""`), "");
  });

  test("it is saved as a picture that needs nothing from the page", async () => {
    await browser.open(`${PAGE}#tour=cost.3`);
    const file = await browser.download(() => browser.click(".diagram button", "Save as SVG"));
    assert.equal(file.name, "paxos-cost.svg");
    assert.doesNotMatch(file.text, /var\(|<style|NaN|undefined/);
    const picture = `new DOMParser().parseFromString(${JSON.stringify(file.text)}, "image/svg+xml")`;
    assert.equal(await browser.value(`${picture}.documentElement instanceof SVGSVGElement`), true);
    assert.equal(await browser.value(`${picture}.querySelectorAll(".arrow").length`), await count(".arrow"));
    assert.match(file.text, />prepare 1\.1<.*>phase 1: 4 messages</);
  });
});

describe("guided tours", () => {
  for (const tour of TOURS) {
    test(`${tour.title}: all is in view, and a wrong answer shows the right one`, async () => {
      await browser.resize({ ...DESKTOP, isStill: true });
      await browser.open(PAGE);
      await browser.click(".tours button", tour.title);
      for (const [i, { answers, after }] of tour.stops.entries()) {
        assert.equal(await textOf(".tour .right"), "");
        if (answers === undefined) await browser.click(".tour button", "Show me");
        else {
          await browser.click(
            `.answers li:nth-child(${answers.findIndex(({ isRight }) => !isRight) + 1}) button`,
          );
          assert.equal(await textOf(".answers .right"), answers.find(({ isRight }) => isRight)!.text);
        }
        assert.equal(await textOf(".tour .after"), after);
        const slots = [...after.matchAll(/slot (\d+)/gi)].map(([, slot]) => slot!);
        assert.deepEqual(await faultsOnScreen(browser, slots), [], `stop ${i + 1}`);
        if (i + 1 < tour.stops.length) await browser.click(".tour button", "Next");
      }
    });
  }

  test("a stop's conclusion waits for the end of its scene, and stays when one looks back", async () => {
    await browser.resize(DESKTOP);
    await browser.open(`${PAGE}#tour=chosen.1`);
    // In one go, so that the scene cannot end before the pause.
    await browser.value(
      `for (const name of [".onward", ".keys .main"]) document.querySelector(name).click()`,
    );
    assert.equal(await textOf(".tour .after"), "");
    await browser.click(".keys .main");
    await browser.until(`document.querySelector(".tour .after").textContent !== ""`);
    await browser.press("ArrowLeft");
    assert.equal(await textOf(".tour .after"), TOURS[0]!.stops[0]!.after);
    await browser.resize({ ...DESKTOP, isStill: true });
  });

  test("a link to a run ends the tour", async () => {
    await browser.open(`${PAGE}#tour=chosen.1`);
    await browser.value(`location.hash = "seed=1&replicas=3"`);
    await browser.until(`document.querySelectorAll(".card").length === 3`);
    assert.equal(await textOf(".touring .tour"), "");
  });

  test("the keyboard alone leads through a tour", async () => {
    await browser.open(`${PAGE}#tour=chosen.1`);
    await browser.value(`document.querySelector(".onward").focus()`);
    for (const key of ["Enter", "Enter", "Tab", "Tab", "Enter"]) await browser.press(key);
    assert.match(await textOf(".reply"), /^Right\. Three are a majority/);
  });
});

test("the end of a simulated run, as `npm run sim` suggests for a seed that fails", async (t) => {
  const running = start(process.execPath, [
    join(ROOT, "dist/verify/search/main.js"),
    "--seed",
    "1",
    "--show",
  ]);
  t.after(() => running.process.kill("SIGKILL"));
  const [url] = /http:\S+/.exec(await running.line("the run is at"))!;
  await browser.open(url);
  await browser.until(`document.querySelector(".trace [aria-current=true]") !== null`, SIMULATION_MS);
  const last = await textOf(".trace [aria-current=true]");
  await browser.press("ArrowLeft");
  await browser.until(
    `document.querySelector(".trace [aria-current=true]").textContent !== ${JSON.stringify(last)}`,
  );
  assert.equal(await running.stop("SIGTERM"), 0);
});

test("a failing run of `simulate`, with the machine that failed", async (t) => {
  const counter = () =>
    jsonMachine({
      initial: { total: 0 },
      commands: {
        add: (state, count: number) => {
          state.total += count;
          return state.total;
        },
      },
      queries: {},
    });
  const failing = simulate({
    machine: counter,
    commands: () => ({ add: 7 }),
    invariant: ({ total }) => total < 20,
  });
  const { message } = await failing.then(
    () => assert.fail("the invariant breaks"),
    (error: Error) => error,
  );
  const [, file] = /^npx synod playground --run (\S+)$/m.exec(message)!;
  const running = startSynod(["playground", "--port", "0", "--run", file!]);
  t.after(() => running.process.kill("SIGKILL"));
  const [url] = /http:\S+/.exec(await running.line("the playground is at"))!;
  await browser.resize({ ...DESKTOP, isStill: true });
  await browser.open(url);
  assert.equal(await textOf(".what"), "The invariant does not hold after { add: 7 }: it got { total: 21 }");
  assert.match(await textOf(".side"), /\{ total: 21 \}.*\{ add: 7 \}/s);
  assert.equal(await textOf(".outcome + .executed"), "✓");
  assert.match(await textOf('.outcome[title*="add: 7"] + .executed'), /^7/);
  for (let i = 0; i < 100; i += 1) await browser.press("ArrowLeft");
  assert.match(await textOf(".state"), /^\{ total: 0 \}$/);
  await browser.press("ArrowRight");
  assert.equal(await running.stop("SIGTERM"), 0);
});

// README shows the page as it is: `UPDATE=1 npm run test:playground` takes the picture again.
if (process.env.UPDATE === "1") {
  test("the picture for README", async () => {
    await browser.resize({ ...DESKTOP, isStill: true });
    await browser.open(`${PAGE}#tour=gap.5`);
    for (let i = 0; i < 2; i += 1) await browser.press("ArrowRight");
    await browser.until(`document.querySelector(".flight.answer") !== null`);
    writeFileSync(join(ROOT, "docs/playground.png"), await browser.picture());
  });
}

test("the page has reported no error", () => assert.deepEqual(browser.complaints, []));
