// The scenes of the lecture as a student makes them happen on the page, without the tours.
import assert from "node:assert/strict";
import type { Browser } from "./browser.js";

/** A scene ends long before this many steps. */
const MOST_STEPS = 150;
/** Everything on the page is within reach. */
const MOST_TABS = 60;

/** Someone at the page. The subclasses say how the same things are done with a mouse and with a keyboard. */
export abstract class Student {
  readonly browser: Browser;
  readonly #page: string;

  constructor(browser: Browser, page: string) {
    this.browser = browser;
    this.#page = page;
  }

  protected abstract pick(replica: number): Promise<void>;
  protected abstract pickMessage(name: string): Promise<void>;
  /** Presses the first button with this text; `within` says where to look. */
  protected abstract press(button: string, within: string): Promise<void>;
  protected abstract write(command: string): Promise<void>;
  /** Switches on a bug of “Break it”. */
  abstract plant(bug: string): Promise<void>;
  abstract switchOnLeases(): Promise<void>;

  /** Opens the page, and chooses how many replicas there are. After a pause, the run does not go on by itself. */
  async begin(replicas = 5): Promise<void> {
    await this.browser.open(this.#page);
    if (replicas !== 5) await this.press(String(replicas), "[name=Replicas]");
    await this.browser.value("document.activeElement.blur()");
    await this.browser.press(" ");
    await this.browser.press(" ");
  }

  /** Picks a replica, and then presses one of its buttons; some buttons belong to a group with a name. */
  async tell(id: number, button: string, group = ""): Promise<void> {
    await this.pick(id);
    await this.press(button, group === "" ? ".actions" : `.actions [name=${group}]`);
  }

  async send(id: number, command: string): Promise<void> {
    await this.pick(id);
    await this.write(command);
    await this.browser.press("Enter");
  }

  /** Loses or delivers every message whose name begins like this, such as `Message from 1 to 2: accept`. */
  async handle(button: "Lose it" | "Deliver now", ...messages: readonly string[]): Promise<void> {
    for (const message of messages) {
      await this.pickMessage(message);
      await this.press(button, ".actions");
    }
  }

  /** Steps until a text appears in what is told, in the cards or in the log. */
  async until(text: RegExp): Promise<void> {
    const all = `[document.querySelector(".what").textContent, document.querySelector(".why")?.textContent ?? "",
      ...[...document.querySelectorAll(".card")].map((card) => card.getAttribute("aria-label")),
      ...[...document.querySelectorAll(".log tr")].map((row) => "row " + row.firstChild.textContent + ": " + row.lastChild.textContent)].join("\\n")`;
    for (let i = 0; i < MOST_STEPS; i += 1) {
      if (text.test(await this.browser.value<string>(all))) return;
      await this.browser.press("ArrowRight");
    }
    assert.fail(`${text} has not come true: ${await this.browser.value<string>(all)}`);
  }
}

export class MouseStudent extends Student {
  protected override pick(replica: number): Promise<void> {
    return this.browser.click(`[aria-label^="Replica ${replica}: "]`);
  }

  protected override pickMessage(name: string): Promise<void> {
    return this.browser.click(`[aria-label^="${name}"]`);
  }

  protected override press(button: string, within: string): Promise<void> {
    return this.browser.click(`${within} button`, button);
  }

  protected override async write(command: string): Promise<void> {
    await this.browser.click(".actions input");
    await this.browser.type(command);
  }

  override async plant(bug: string): Promise<void> {
    await this.press("Break it", "header");
    await this.browser.click(".bug", bug);
  }

  override switchOnLeases(): Promise<void> {
    return this.browser.click(".actions label", "Leases");
  }
}

/** The page tells about these keys. */
export class KeyboardStudent extends Student {
  protected override async pick(replica: number): Promise<void> {
    await this.browser.press("Escape");
    await this.browser.press(String(replica));
    await this.browser.until(`document.querySelector(".actions").contains(document.activeElement)`);
  }

  protected override async pickMessage(name: string): Promise<void> {
    const picked = `document.querySelector(".flight[aria-pressed=true]")?.getAttribute("aria-label") ?? ""`;
    await this.browser.press("Escape");
    for (let i = 0; i < MOST_TABS; i += 1) {
      await this.browser.press("m");
      if ((await this.browser.value<string>(picked)).startsWith(name)) return;
    }
    const all = await this.browser.value<string>(`document.querySelector(".ring").textContent`);
    assert.fail(`no message ${name} in ${all}`);
  }

  protected override async press(button: string, within: string): Promise<void> {
    await this.#goTo(`${within} button`, button);
    await this.browser.press("Enter");
  }

  async #goTo(selector: string, text: string): Promise<void> {
    const isThere = `document.activeElement.matches(${JSON.stringify(selector)}) &&
      (document.activeElement.labels?.[0] ?? document.activeElement).textContent.includes(${JSON.stringify(text)})`;
    for (let i = 0; i < MOST_TABS; i += 1) {
      if (await this.browser.value<boolean>(isThere)) return;
      await this.browser.press("Tab");
    }
    assert.fail(`the Tab key does not lead to ${selector} with "${text}"`);
  }

  protected override write(command: string): Promise<void> {
    return this.browser.type(command);
  }

  override async plant(bug: string): Promise<void> {
    await this.press("Break it", "header");
    await this.#goTo(".bug input", bug);
    await this.browser.press(" ");
  }

  override async switchOnLeases(): Promise<void> {
    await this.#goTo(".actions input", "Leases");
    await this.browser.press(" ");
  }
}

interface Scene {
  readonly claims: string;
  readonly title: string;
  play(student: Student): Promise<void>;
}

const accepts = (...to: readonly number[]): string[] => to.map((id) => `Message from 1 to ${id}: accept `);
const prepares = (from: number, ...to: readonly number[]): string[] =>
  to.map((id) => `Message from ${from} to ${id}: prepare`);

export const SCENES: readonly Scene[] = [
  {
    claims: "S1, S2",
    title: "a later proposer finds a chosen value, and must pass it on",
    async play(student) {
      await student.begin();
      for (const id of [4, 5]) await student.tell(id, "Cut", "Links");
      await student.tell(1, "Let it lead");
      await student.until(/Replica 1: leads/);
      await student.send(1, "x");
      await student.until(/“x” is chosen in slot 1/);
      for (const id of [1, 2]) await student.tell(id, "Crash");
      for (const id of [4, 5]) await student.tell(id, "OK", "Links");
      await student.send(5, "y");
      await student.tell(5, "Let it lead");
      await student.until(/It reports its vote: “x” in slot 1/);
      await student.until(/It proposes “x” in slot 1/);
      await student.until(/row 2: y/);
    },
  },
  {
    claims: "S3",
    title: "a replica that has slept learns the outcome",
    async play(student) {
      await student.begin();
      await student.tell(2, "Freeze");
      await student.tell(1, "Let it lead");
      await student.until(/Replica 1: leads/);
      await student.send(1, "x");
      await student.until(/Replica 5: .*executed state x/);
      await student.tell(2, "Wake up");
      await student.until(/Replica 2: .*executed state x/);
    },
  },
  {
    claims: "S4",
    title: "a value that is seen, but not chosen, wins",
    async play(student) {
      await student.begin();
      await student.tell(1, "Let it lead");
      await student.until(/Replica 1: leads/);
      await student.send(1, "x");
      await student.handle("Lose it", ...accepts(2, 4, 5));
      await student.until(/Acceptor 3 accepts “x”/);
      for (const id of [1, 2]) await student.tell(id, "Crash");
      await student.send(5, "y");
      await student.tell(5, "Let it lead");
      await student.until(/row 1: x/);
      await student.until(/row 2: y/);
    },
  },
  {
    claims: "S4",
    title: "a value that is not seen can never be chosen",
    async play(student) {
      await student.begin();
      await student.tell(1, "Let it lead");
      await student.until(/Replica 1: leads/);
      await student.tell(1, "Slow", "Links");
      await student.send(1, "x");
      await student.send(5, "y");
      await student.tell(5, "Let it lead");
      await student.until(/rejects the accept with ballot 1.1/);
      await student.until(/row 1: y/);
    },
  },
  {
    claims: "S4, S6",
    title: "two proposers keep each other from winning",
    async play(student) {
      await student.begin();
      await student.tell(1, "Let it lead");
      await student.until(/Replica 1: leads/);
      await student.send(1, "x");
      await student.tell(5, "Let it lead");
      await student.handle("Deliver now", ...prepares(5, 1, 2, 3, 4));
      await student.until(/rejects the accept with ballot 1.1/);
      await student.tell(1, "Let it lead");
      await student.handle("Deliver now", ...prepares(1, 2, 3, 4, 5));
      await student.until(/row 1: $/m);
      await student.until(/row 1: x/);
    },
  },
  {
    claims: "S5",
    title: "commands from everywhere give the same result everywhere",
    async play(student) {
      await student.begin();
      await student.tell(1, "Let it lead");
      await student.until(/Replica 1: leads/);
      await student.send(2, "+1");
      await student.send(3, "*2");
      await student.send(4, "+3");
      await student.until(/^(?:Replica \d: .*executed state 5\n){5}/m);
    },
  },
  {
    claims: "S7, S8, S9",
    title: "a new leader fills the gap that the old one has left",
    async play(student) {
      await student.begin();
      await student.tell(1, "Let it lead");
      await student.until(/Replica 1: leads/);
      await student.send(1, "a");
      await student.handle("Lose it", ...accepts(3, 4, 5));
      await student.until(/Acceptor 2 accepts “a”/);
      for (const command of ["b", "c"]) {
        await student.send(1, command);
        await student.handle("Lose it", ...accepts(2, 3, 4, 5));
      }
      await student.send(1, "d");
      await student.until(/“d” is chosen in slot 4/);
      await student.tell(1, "Crash");
      await student.tell(3, "Let it lead");
      await student.until(/sends a prepare with ballot 2.3, for all slots from 1 on/);
      await student.until(/row 1: a\nrow 2: no-op\nrow 3: no-op\nrow 4: d/);
    },
  },
  {
    claims: "S10",
    title: "a command costs one round of messages",
    async play(student) {
      await student.begin(3);
      await student.tell(1, "Let it lead");
      await student.until(/Replica 1: leads/);
      await student.send(1, "x");
      await student.until(/one round of messages is enough/);
      await student.until(/Learner 1 has counted 2 votes/);
    },
  },
  {
    claims: "S11",
    title: "an old leader goes on until somebody says no",
    async play(student) {
      await student.begin();
      await student.tell(1, "Let it lead");
      await student.until(/Replica 1: leads/);
      await student.tell(1, "Freeze");
      await student.until(/Replica [2-5]: leads/);
      await student.tell(1, "Wake up");
      await student.send(1, "x");
      await student.until(/Replica 1: follows/);
      await student.until(/^(?:Replica \d: .*executed state x\n){5}/m);
    },
  },
  {
    claims: "S12",
    title: "a single replica plays all roles",
    async play(student) {
      await student.begin(1);
      await student.tell(1, "Let it lead");
      await student.send(1, "x");
      await student.until(/row 1: x/);
    },
  },
  {
    claims: "S13",
    title: "a chosen value vanishes if nobody waits for the disk",
    async play(student) {
      await student.begin(3);
      await student.plant("Replicas answer before the disk");
      await student.tell(1, "Let it lead");
      await student.until(/Replica 1: leads/);
      await student.tell(3, "Cut", "Links");
      await student.send(1, "x");
      await student.until(/Replica 1: .*executed state x/);
      for (const id of [1, 2]) await student.tell(id, "Crash");
      for (const id of [1, 2]) await student.tell(id, "Restart");
      await student.tell(3, "OK", "Links");
      await student.send(3, "y");
      await student.tell(3, "Let it lead");
      await student.until(/Slot 1 now has two values/);
    },
  },
  {
    claims: "R2",
    title: "a leader with a lease and a slow clock answers a read with an old state",
    async play(student) {
      await student.begin(3);
      await student.switchOnLeases();
      await student.tell(1, "Let it lead");
      await student.until(/Replica 1: .*holds lease/);
      await student.tell(1, "Slow", "Clock");
      await student.tell(1, "Cut", "Links");
      await student.send(2, "y");
      await student.until(/Replica 2: .*executed state y/);
      await student.tell(1, "Read");
      await student.until(/The read is stale/);
    },
  },
  {
    claims: "V1",
    title: "a replica loses its vote and gets it back",
    async play(student) {
      await student.begin(3);
      await student.tell(1, "Let it lead");
      await student.until(/Replica 1: leads/);
      await student.tell(3, "No", "Votes");
      await student.until(/Replica 3: only learns/);
      await student.tell(3, "Yes", "Votes");
      await student.until(/Replica 3: follows 1/);
    },
  },
];
