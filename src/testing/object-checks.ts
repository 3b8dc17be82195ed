// What `simulate` checks in one run with objects: the invariants, and the alarms and messages that are left at the end.
import { copyOf } from "../library/machine/copy.js";
import { describeId, keyIn, typeIn } from "../objects/machine/ids.js";
import type { Objects } from "../objects/machine/objects.js";
import { stateOf, tryMigration } from "../objects/machine/reading.js";
import { contentOf } from "../objects/store/message-records.js";
import type { Cluster } from "./cluster.js";
import type { FieldChanges } from "./field-changes.js";
import { judge } from "./invariant.js";
import { type LeaderRun, lineOf } from "./leader-runs.js";
import { allIds } from "./object-program.js";
import type { Release } from "./simulated-objects.js";

const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;
const LONGEST_JUMP_MS = 3650 * DAY_MS;
/** Alarms can set alarms, so a run ends after this many jumps. */
const LAST_JUMPS = 6;
/** An alarm or a message that is left after this many failures would probably be retried for ever. */
const ATTEMPTS = 4;
/** How many dropped messages an error names. */
const MOST_DROPPED = 5;

type Invariants = Pick<Release, "invariant" | "overall">;

export class ObjectChecks {
  readonly #given: Release & { readonly upgrade?: Release | undefined };
  readonly #fields: FieldChanges;
  readonly #isUpgraded: (objects: Objects) => boolean;
  /** By object, the last run that has failed. */
  readonly #failures = { alarm: new Map<string, LeaderRun>(), message: new Map<string, LeaderRun>() };
  /** The messages that were refused without `onRefused`. */
  readonly #dropped: LeaderRun[] = [];
  /** Of the catalog whose objects have been checked. */
  #revision = 1;

  constructor(given: Release, isUpgraded: (objects: Objects) => boolean, fields: FieldChanges) {
    this.#fields = fields;
    this.#given = given;
    this.#isUpgraded = isUpgraded;
  }

  /** After each command of the log, with the runs in it. Throws if a migration fails, or an invariant does not hold. */
  executed(objects: Objects, runs: readonly LeaderRun[]): void {
    const { invariant = {} } = this.#invariantsFor(objects);
    const check = (id: string, state: object, when: string): void =>
      this.#judge(invariant[typeIn(id)] ?? (() => true), state, when);
    let lastDone: string | null = null;
    for (const run of runs) {
      const { command, text } = run;
      if (command?.ending === "dropped") this.#dropped.push(run);
      if (command?.ending === "retried" && command.kind !== "call")
        this.#failures[command.kind].set(command.id, run);
      if (command?.state !== undefined) {
        check(command.id, command.state, `after ${text}`);
        this.#fields.checkAfterCommand(command.id, command.state, `after ${text}`);
      }
      if (command?.ending === "done" || command?.ending === "dropped") lastDone = text;
    }
    // This node cannot migrate the objects that no command has used.
    if (objects.fit === "behind") return;
    if (lastDone !== null) this.#checkOverall(objects, `after ${lastDone}`);
    if (objects.catalogRevision <= this.#revision) return;
    this.#revision = objects.catalogRevision;
    // Also those that no later command uses.
    for (const id of allIds(objects)) {
      const state = copyOf(stateOf(objects, id));
      check(id, state, `for ${describeId(id)} after the upgrade`);
      if (tryMigration(objects, id)) this.#fields.checkMigrated(id, state);
    }
    this.#checkOverall(objects, "after the upgrade");
  }

  #invariantsFor(objects: Objects): Invariants {
    const { upgrade, invariant, overall } = this.#given;
    if (upgrade === undefined || !this.#isUpgraded(objects)) return this.#given;
    // A release that only edits commands leaves the catalog, and so the shapes of the states, as they are.
    const isOnlyEdited = objects.catalogRevision === 1;
    return {
      invariant: upgrade.invariant ?? (isOnlyEdited ? invariant : undefined),
      overall: upgrade.overall ?? overall,
    };
  }

  /** Does nothing while a message is waiting. */
  #checkOverall(objects: Objects, when: string): void {
    const { overall } = this.#invariantsFor(objects);
    if (overall === undefined || objects.store.count("messages") > 0) return;
    // During an upgrade, this node's program may not be the one that `overall` belongs to.
    const release = this.#isUpgraded(objects) ? (this.#given.upgrade ?? this.#given) : this.#given;
    const statesOf = (type: string): Map<string, object> =>
      new Map(allIds(objects, [type]).map((id) => [keyIn(id), copyOf(stateOf(objects, id))]));
    const states = Object.fromEntries(Object.keys(release.objects).map((type) => [type, statesOf(type)]));
    this.#judge(overall, states, when, "overall");
  }

  #judge(holds: (state: never) => boolean, state: object, when: string, option?: "overall"): void {
    try {
      judge(holds, state, () => when, option);
    } catch (error) {
      if (this.#dropped.length === 0) throw error;
      const lines = this.#dropped.slice(-MOST_DROPPED).map((run) => `\n  ${lineOf(run)}`);
      const { message, cause } = error as Error;
      const note =
        "Before that, messages without onRefused were refused, and so became dead letters. The latest:";
      throw new Error(`${message}\n\n${note}${lines.join("")}`, { cause });
    }
  }

  /** Runs the alarms and messages of a settled cluster. Fails it if one is stuck, or `overall` does not hold then. */
  async finish(cluster: Cluster): Promise<void> {
    const [objects] = cluster.objects;
    if (objects === undefined) return;
    const jump = async (ms: number): Promise<void> => {
      cluster.jump(Math.min(ms, LONGEST_JUMP_MS));
      await cluster.settle();
    };
    for (let jumps = 0; jumps < LAST_JUMPS && alarmsOf(objects).length > 0; jumps += 1)
      await jump(alarmsOf(objects).reduce((most, { at }) => Math.max(most, at - cluster.now), DAY_MS));
    for (let jumps = 0; jumps < ATTEMPTS && blockedInboxesOf(objects).length > 0; jumps += 1)
      await jump(MINUTE_MS);
    try {
      this.#checkNothingStuck(objects);
      this.#checkOverall(objects, "at the end of the run");
    } catch (error) {
      cluster.fail(error as Error);
    }
    cluster.check();
  }

  #checkNothingStuck(objects: Objects): void {
    for (const { id, failures } of alarmsOf(objects)) {
      const last = this.#failures.alarm.get(id);
      if (last !== undefined && failures >= ATTEMPTS)
        throw stuck(last, `threw every time (${failures} times)`);
    }
    for (const { id, failures } of blockedInboxesOf(objects)) {
      const last = this.#failures.message.get(id);
      if (last !== undefined)
        throw stuck(
          last,
          `is stuck after ${failures} attempts, and later messages to that object wait for it`,
        );
    }
    if (this.#invariantsFor(objects).overall !== undefined && objects.store.count("messages") > 0)
      throw new Error("overall cannot be checked at the end of the run: the objects keep sending messages");
  }
}

function stuck({ text, command }: LeaderRun, what: string): Error {
  const cause = command?.error;
  return new Error(`${text} ${what}. The last error: ${String(cause)}`, { cause });
}

function alarmsOf(objects: Objects): { id: string; at: number; failures: number }[] {
  return allIds(objects, objects.catalog.entries.keys()).flatMap((id) =>
    (objects.store.get(id)?.alarms ?? []).map(({ at, failures }) => ({ id, at, failures })),
  );
}

function blockedInboxesOf({ store }: Objects): { id: string; failures: number }[] {
  return store.database.inboxes
    .ids("", "", 2 ** 30)
    .map((id) => ({ id, failures: contentOf(store, "inboxes", id)?.failures ?? 0 }))
    .filter(({ failures }) => failures > 0);
}
