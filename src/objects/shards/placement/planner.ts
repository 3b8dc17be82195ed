// Notes how long nodes have been away and, while this node leads the placement group, takes the steps of
// `next-step.ts`.

import { MemberError } from "../../../library/for-products/errors.js";
import { Absences, executing, failsUnlessBusy } from "../../../library/for-products/replicas.js";
import type { Entries } from "../../machine/catalog.js";
import { missingMigrations } from "../../node/catalog-keeper.js";
import type { Plan } from "../mesh/plan.js";
import type { NodeId } from "../mesh/reports.js";
import { entryFor, NO_VIEW, type View } from "../mesh/view.js";
import { nextStep, type Step } from "./next-step.js";
import { type PlacementGroup, revisePlan } from "./placement-group.js";

export class Planner {
  readonly #group: PlacementGroup;
  readonly #entries: Entries;
  readonly #replaceAfterMs: number;
  readonly #absences = new Absences();
  #view = NO_VIEW;
  #isBusy = false;
  /** These inputs were the last that needed no action, so there is nothing to do until one changes. */
  #atRest: readonly unknown[] = [];

  constructor(group: PlacementGroup, entries: Entries, replaceAfterMs: number) {
    this.#group = group;
    this.#entries = entries;
    this.#replaceAfterMs = replaceAfterMs;
    group.replica.waiters.observe(() => this.#planSoon());
  }

  onView(view: View): void {
    this.#view = view;
    for (const node of view.nodes.keys()) this.#absences.onReturned(node);
    this.#planSoon();
  }

  /** Call this every `ms`. */
  tick(ms: number): void {
    const { replica } = this.#group;
    // In this order, a node that has only just gone is not charged with the whole interval.
    this.#absences.pass(ms, replica.leader);
    const away = (replica.roster?.members ?? []).filter(
      ({ id, diskId }) => diskId !== undefined && !this.#view.nodes.has(id),
    );
    this.#absences.setAway(away.map(({ id }) => id));
    this.#planSoon();
  }

  #planSoon(): void {
    const { replica } = this.#group;
    if (this.#isBusy || replica.leadingBallot === 0 || !replica.isOpen) return;
    // The first state must be in the log before any command.
    if (replica.control?.first?.isKnown() !== true) return;
    this.#isBusy = true;
    replica.clock.soon(() => {
      const view = this.#view;
      void failsUnlessBusy(replica, "place the shards", () => this.#plan()).then(() => {
        this.#isBusy = false;
        if (view !== this.#view) this.#planSoon();
      });
    });
  }

  #next(): Step | null {
    const { replica } = this.#group;
    const { roster } = replica;
    const view = this.#view;
    const overdue = this.#absences.awayForAtLeast(this.#replaceAfterMs);
    const inputs = [view, roster, String(replica.voters), String(overdue)];
    if (roster === null || inputs.every((input, i) => input === this.#atRest[i])) return null;
    const step = nextStep({
      view,
      overdue,
      entries: this.#entries,
      lease: roster.lease ?? null,
      version: roster.version,
      members: executing(replica.members()).filter(({ id }) => view.stage !== "joining" || this.#isFirst(id)),
      newToken: () => replica.options.randomHex(16),
    });
    if (step === null) this.#atRest = inputs;
    return step;
  }

  /** Only the initial nodes create shards, because a node that joins later has no backup to restore. */
  #isFirst(node: NodeId): boolean {
    const { roster, firstDiskIds } = this.#group.replica;
    const diskId = roster?.members.find(({ id }) => id === node)?.diskId;
    return diskId !== undefined && firstDiskIds?.includes(diskId) === true;
  }

  async #plan(): Promise<void> {
    const { replica, embedded } = this.#group;
    if (this.#next() === null) return;
    // A new leader may not have executed the last changes yet.
    const plan = await embedded.read("plan");
    const revision = plan?.revision ?? 0;
    const isViewCurrent = revision === (this.#view.stage === "joining" ? 0 : this.#view.plan.revision);
    const step = isViewCurrent && replica.leadingBallot !== 0 ? this.#next() : null;
    if (step === null) return;
    if (step.kind === "revise") {
      if (await revisePlan(this.#group, revision, step.changes)) this.#log(plan, step.changes);
      return;
    }
    try {
      await (step.kind === "promote" ? replica.promoteMember(step.node) : replica.removeMember(step.node));
      if (step.kind === "remove" && !plan?.draining.includes(step.node))
        replica.report(`removed node ${step.node}, which had been away for longer than replaceAfterMs`);
    } catch (error) {
      // It is behind, or a shard needs it, or other members are missing. The status shows each of these.
      if (!(error instanceof MemberError)) throw error;
    }
  }

  #log(before: Plan | null, { wanted = [], catalog }: Partial<Plan>): void {
    const { replica } = this.#group;
    if (before === null) return;
    for (const text of catalog ? missingMigrations(before.catalog.entries, this.#entries) : [])
      replica.report(text);
    for (const [shard, to] of wanted.entries()) {
      const from = entryFor(before.wanted, shard);
      if (String(from) !== String(to))
        replica.options.logger?.info(
          { replica: replica.options.id, shard },
          `moving shard ${shard} from nodes ${from.join(", ")} to ${to.join(", ")}`,
        );
    }
  }
}
