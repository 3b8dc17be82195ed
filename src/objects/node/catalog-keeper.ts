// Puts a program's types of objects in force once every node runs it. Nodes whose types differ from the catalog tell
// the leader every second, and the leader proposes its own when all have reported the same. A new cluster takes its
// first leader's at once.
import { ByteReader, ByteWriter } from "../../base/bytes.js";
import { stateIn } from "../../library/for-products/machines.js";
import {
  executing,
  failsUnlessBusy,
  hearReports,
  REPORT_MS,
  reportToLeader,
  waitUntil,
} from "../../library/for-products/replicas.js";
import { type Entries, nodesWithOtherProgram, shapeOf } from "../machine/catalog.js";
import { ObjectTopic } from "../machine/topics.js";
import { mismatchIn } from "./deploys/program-check.js";
import type { Group } from "./group.js";

interface Report {
  readonly id: number;
  readonly sum: number;
}

const REPORTS = { topic: ObjectTopic.catalog, keptMs: 3 * REPORT_MS, decode: decodeReport };

function decodeReport(bytes: Uint8Array): Report {
  const reader = new ByteReader(bytes);
  const report = { id: reader.varint(), sum: reader.varint() };
  if (reader.failed) throw new TypeError("not a report of a catalog");
  return report;
}

export class CatalogKeeper {
  readonly #group: Group;
  #isProposing = false;
  #lastDifference = "";

  constructor(group: Group) {
    this.#group = group;
  }

  get #isInForce(): boolean {
    return this.#group.objects.isOwnInForce || this.#group.isWitness;
  }

  /** Resolves when the replica is closed. */
  async run(): Promise<void> {
    const { replica, objects } = this.#group;
    hearReports(replica, replica.clock, REPORTS, (_report, recent) => {
      if (!this.#isProposing && !this.#isInForce && this.#allHaveIt(recent)) void this.#propose();
      return new Uint8Array(0);
    });
    while (replica.isOpen) {
      await waitUntil(replica, () => !this.#isInForce && replica.isReadable && replica.leader !== 0);
      const { leader } = replica;
      const writer = new ByteWriter(16);
      writer.varint(replica.options.id);
      writer.varint(objects.ownSum);
      await reportToLeader(replica, REPORTS, writer.finish());
      await waitUntil(replica, () => replica.leader !== leader, { at: replica.clock.now() + REPORT_MS });
    }
  }

  #allHaveIt(recent: ReadonlyMap<number, Report>): boolean {
    const { replica, objects } = this.#group;
    if (objects.catalog.generation === 0) return true;
    if (mismatchIn(objects) !== null) return false;
    const ids = executing(replica.members()).map(({ id }) => id);
    const others = nodesWithOtherProgram(ids, (id) => recent.get(id)?.sum, objects.ownSum)?.join(", ");
    if (others === undefined) return false;
    if (others !== "" && others !== this.#lastDifference) {
      replica.report(
        `cannot put the new objects in force, because node ${replica.options.id} differs from ${others}: run the same program on all nodes, with a constant initial`,
      );
    }
    this.#lastDifference = others;
    return others === "";
  }

  async #propose(): Promise<void> {
    const { replica, objects } = this.#group;
    const { entries } = objects.catalog;
    const generation = objects.catalogRevision;
    this.#isProposing = true;
    await failsUnlessBusy(replica, "put the new objects in force", async () => {
      await this.#group.log.propose({
        kind: "define",
        definition: { generation, entries: objects.ownEntries },
      });
      for (const text of missingMigrations(entries, objects.ownEntries)) replica.report(text);
    });
    this.#isProposing = false;
  }
}

/** A sentence for each type whose `initial` has new fields that no migration gives to existing objects. */
export function missingMigrations(before: Entries, after: Entries): string[] {
  return [...after].flatMap(([name, entry]) => {
    const old = before.get(name);
    if (old === undefined || shapeOf(entry) > shapeOf(old)) return [];
    const known = stateIn(old.initial) as object;
    const added = Object.keys(stateIn(entry.initial) as object).filter(
      (field) => !Object.hasOwn(known, field),
    );
    if (added.length === 0) return [];
    return `the initial of ${name} now has ${added.join(", ")}, but existing objects do not: add a migration`;
  });
}

/** A sentence for each type with commands in force that this program does not have. */
export function missingCommands(inForce: Entries, own: Entries): string[] {
  return [...inForce].flatMap(([type, { commands }]) => {
    const missing = commands.filter((name) => own.get(type)?.commands.includes(name) !== true);
    if (missing.length === 0) return [];
    return `this program lacks ${missing.map((name) => `${type}.${name}`).join(", ")}, so while this node leads, such calls fail, and such alarms and messages wait`;
  });
}
