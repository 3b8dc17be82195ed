// Notes how long nodes have been away and, while this node leads the directory, takes the steps of `next-step.ts`.
import { failsUnlessBusy } from "../../../library/api/busy.js";
import { executing } from "../../../library/api/version.js";
import { MemberError } from "../../../library/replica/members/member-error.js";
import type { Entries } from "../../machine/catalog.js";
import { missingMigrations } from "../../node/catalog-keeper.js";
import { NO_VIEW, type NodeId, type Plan, type View } from "../mesh/view.js";
import type { Directory } from "./directory.js";
import { nextStep, type Step } from "./next-step.js";

export class Planner {
  readonly #directory: Directory;
  readonly #entries: Entries;
  readonly #replaceAfterMs: number;
  #view = NO_VIEW;
  #awayMs = new Map<NodeId, number>();
  #isBusy = false;
  /** The last inputs that needed no action. */
  #atRest: readonly unknown[] = [];

  constructor(directory: Directory, entries: Entries, replaceAfterMs: number) {
    this.#directory = directory;
    this.#entries = entries;
    this.#replaceAfterMs = replaceAfterMs;
    directory.replica.waiters.observe(() => this.#planSoon());
  }

  know(view: View): void {
    this.#view = view;
    for (const node of view.nodes.keys()) this.#awayMs.delete(node);
    this.#planSoon();
  }

  /** Call this every `ms`. Counting calls keeps a pause of this process from looking like an absence of the others. */
  tick(ms: number): void {
    const { replica } = this.#directory;
    // Without a leader, it may be this node that is away.
    const passed = replica.leader === 0 ? 0 : ms;
    const away = (replica.roster?.members ?? []).filter(
      ({ id, diskId }) => diskId !== undefined && !this.#view.nodes.has(id),
    );
    this.#awayMs = new Map(away.map(({ id }) => [id, (this.#awayMs.get(id) ?? -passed) + passed]));
    this.#planSoon();
  }

  #planSoon(): void {
    const { replica } = this.#directory;
    if (this.#isBusy || replica.leadingBallot === 0 || !replica.isOpen || !replica.control!.first!.isKnown())
      return;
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
    const { replica } = this.#directory;
    const overdue = [...this.#awayMs].filter(([, ms]) => ms >= this.#replaceAfterMs).map(([node]) => node);
    const inputs = [this.#view, replica.roster, String(overdue)];
    if (inputs.every((input, i) => input === this.#atRest[i])) return null;
    const { lease = null, version } = replica.roster!;
    const step = nextStep({
      ...{ view: this.#view, overdue, entries: this.#entries, lease, version },
      members: executing(replica.members()).filter(({ id }) => this.#view.plan !== null || this.#isFirst(id)),
      newToken: () => replica.options.randomHex(16),
    });
    if (step === null) this.#atRest = inputs;
    return step;
  }

  /** Only the initial nodes create shards, because a node that joins later has no backup to restore. */
  #isFirst(node: NodeId): boolean {
    const { roster, firstDiskIds } = this.#directory.replica;
    return roster!.members.some(({ id, diskId }) => id === node && firstDiskIds!.includes(diskId!));
  }

  async #plan(): Promise<void> {
    const { replica, embedded } = this.#directory;
    if (this.#next() === null) return;
    // A new leader may not have executed the last changes yet.
    const plan = await embedded.read("plan");
    const step =
      plan?.revision === this.#view.plan?.revision && replica.leadingBallot !== 0 ? this.#next() : null;
    if (step === null) return;
    if (step.kind === "revise") {
      if (await embedded.propose({ planShards: [plan?.revision ?? 0, step.changes] }))
        this.#log(plan, step.changes);
      return;
    }
    try {
      await (step.kind === "promote" ? replica.promoteMember(step.node) : replica.removeMember(step.node));
      if (step.kind === "remove" && !plan!.draining.includes(step.node))
        replica.report(`removed node ${step.node}, which had been away for longer than replaceAfterMs`);
    } catch (error) {
      // It is behind, or other members are missing, which the directory reports itself.
      if (!(error instanceof MemberError)) throw error;
    }
  }

  #log(before: Plan | null, { wanted = [], catalog }: Partial<Plan>): void {
    const { replica } = this.#directory;
    if (before === null) return;
    for (const text of catalog ? missingMigrations(before.catalog.entries, this.#entries) : [])
      replica.report(text);
    for (const [shard, to] of wanted.entries()) {
      const from = before.wanted[shard]!;
      if (String(from) !== String(to))
        replica.options.logger?.info(
          { replica: replica.options.id, shard },
          `moving shard ${shard} from nodes ${from.join(", ")} to ${to.join(", ")}`,
        );
    }
  }
}
