// The middle of a node with shards: its member of the directory and its connections. It passes messages between the
// router, the hosts and the other nodes, and gives each part a view of the cluster whenever that changes.

import { every } from "../../base/wait.js";
import { pause } from "../../library/api/waiting.js";
import type { OwnOptions, ReplicaOptions } from "../../library/create-replica.js";
import { fault } from "../../library/faults/sentence.js";
import { MachineMismatch } from "../../library/machine/machine.js";
import { isBusy } from "../../library/replica/calls/errors.js";
import type { Identity } from "../../library/replica/ports.js";
import type { ReplicaEvents } from "../../library/replica/status.js";
import { checkCatalog, type Entries } from "../machine/catalog.js";
import { missingCommands } from "../node/catalog-keeper.js";
import { Backups, type BackupsOptions } from "./backups/backups.js";
import { type Directory, startDirectory } from "./directory/directory.js";
import { Planner } from "./directory/planner.js";
import { hostOf } from "./host/host.js";
import type { Ask, Frame, HostPort, HubPort, Message, Reply, RouterPort } from "./mesh/messages.js";
import { Multiplexer, type MultiplexerEvents } from "./mesh/multiplexer.js";
import {
  type ConnectedNode,
  type CopyReport,
  isFormed,
  NO_VIEW,
  type NodeFacts,
  type NodeId,
  type NodeReport,
  type Plan,
  type View,
} from "./mesh/view.js";

const TICK_MS = 1000;
const RETRY_MS = 100;

export interface HubOptions {
  readonly own: OwnOptions;
  readonly replica: Omit<ReplicaOptions<never>, "machine">;
  readonly facts: NodeFacts;
  readonly entries: Entries;
  readonly replaceAfterMs: number;
  readonly windowBytes: number | undefined;
  readonly backups: Omit<BackupsOptions, "hub">;
}

export class Hub implements HubPort {
  readonly directory: Directory;
  readonly backups: Backups;
  /** Resolves with the reason if the node has to stop. */
  readonly crashed: Promise<Error>;
  readonly #options: HubOptions;
  readonly #multiplexer: Multiplexer;
  readonly #planner: Planner;
  readonly #ownCopies = new Map<number, CopyReport>();
  readonly #reports = new Map<NodeId, NodeReport>();
  readonly #links = new Map<NodeId, number>();
  readonly #stopTimer: () => void;
  /** Set by `attach`. */
  #router!: RouterPort;
  #hosts: readonly HostPort[] = [];
  #identity: Identity | null = null;
  #plan: Plan | null = null;
  #isPlanConfirmed = false;
  #resets = 0;
  /** Whether the other nodes lack the newest report, and the parts here the newest view. */
  #isReportDue = false;
  #isViewDue = false;
  view: View = NO_VIEW;
  fail!: (error: Error) => void;

  /** Throws a `TypeError` if an option is invalid. Call `attach` next. */
  constructor(options: HubOptions) {
    this.#options = options;
    const events: MultiplexerEvents = {
      onOpen: (identity) => {
        this.#identity = identity;
        this.#changed(false);
      },
      onReset: (node) => {
        this.#links.set(node, ++this.#resets);
        this.#multiplexer.send(node, ["report", this.#report]);
        this.#changed(false);
      },
      onDown: (node) => {
        this.#reports.delete(node);
        this.#changed(false);
      },
      onCarrying: (node) => {
        for (const host of this.#hosts) host.carrying(node);
      },
      onMessage: (from, message) => this.#onMessage(from, message),
      onMalformed: (from, error) => this.warn({ text: `node ${from} sent a malformed message`, error }),
    };
    this.#multiplexer = new Multiplexer(events, options.windowBytes);
    this.backups = new Backups({ ...options.backups, hub: this });
    const backing = this.backups.backing(options.facts.shards, options.entries);
    this.directory = startDirectory(
      options.facts.shards,
      { ...options.own, tunnel: this.#multiplexer, backing },
      options.replica,
    );
    this.#planner = new Planner(this.directory, options.entries, options.replaceAfterMs);
    this.crashed = new Promise((resolve) => {
      this.fail = resolve;
    });
    this.#stopTimer = every(this.directory.replica.clock, TICK_MS, () => {
      this.#multiplexer.probe();
      this.#planner.tick(TICK_MS);
    });
    void this.directory.replica.crashed.then(this.fail);
    void this.crashed.then((error) => {
      // The directory reports its own failure.
      if (this.directory.replica.failure === null)
        this.warn({ code: "STOPPED", text: `this node has stopped: ${error.message}` });
    });
    this.#followPlan().catch(this.fail);
    this.#confirmPlan().catch(this.fail);
  }

  attach(router: RouterPort, hosts: readonly HostPort[]): void {
    this.#router = router;
    this.#hosts = hosts;
  }

  async #followPlan(): Promise<void> {
    for await (const plan of this.directory.embedded.watch("plan")) this.#know(plan);
  }

  async #confirmPlan(): Promise<void> {
    const { replica, embedded } = this.directory;
    while (replica.isOpen && !this.#isPlanConfirmed) {
      try {
        this.#know(await embedded.read("plan"));
        this.#isPlanConfirmed = true;
        this.#changed(false);
      } catch (error) {
        if (!isBusy(error)) throw error;
        await pause(replica, RETRY_MS);
      }
    }
    if (!isFormed(this.#plan)) return;
    for (const text of missingCommands(this.#plan!.catalog.entries, this.#options.entries))
      this.warn({ text });
  }

  /** Throws if this node's options or program do not fit the cluster. */
  #know(plan: Plan | null): void {
    const { facts, entries } = this.#options;
    if (plan === null || plan.revision <= (this.#plan?.revision ?? 0)) return;
    if (plan.wanted.length !== facts.shards) {
      throw new MachineMismatch(
        `the cluster has ${plan.wanted.length} shards, but the option shards is ${facts.shards}: correct it, or restore a backup into a new cluster to change the number`,
      );
    }
    checkCatalog(plan.catalog, entries);
    this.#plan = plan;
    this.#changed(true);
  }

  send(to: NodeId, message: Frame | Ask | Reply): void {
    if (to === this.#identity?.replica) this.#deliver(to, message);
    else {
      this.#sendReport();
      this.#multiplexer.send(to, message);
    }
  }

  #onMessage(from: NodeId, message: Message): void {
    if (message[0] === "report") {
      this.#reports.set(from, message[1]);
      this.#changed(false);
      return;
    }
    // The message may be from a copy that has only just been reported.
    this.#sendView();
    this.#deliver(from, message);
  }

  /** Later releases may add kinds, which this one ignores. */
  #deliver(from: NodeId, message: Frame | Ask | Reply): void {
    if (message[0] === "reply") {
      this.#router.receive(from, message);
      this.backups.receive(from, message);
    } else if (message[0] === "frame" || message[0] === "ask")
      this.#hosts[hostOf(message[1], this.#hosts.length)]!.receive(from, message);
  }

  publish(shard: number, copy: CopyReport | null): void {
    if (copy !== null) this.#ownCopies.set(shard, copy);
    else if (!this.#ownCopies.delete(shard)) return;
    this.#changed(true);
  }

  warn({ text, code, error }: ReplicaEvents["fault"]): void {
    this.directory.replica.report(code === undefined ? text : fault(code, text), error);
  }

  /** Changes come in bursts, such as the elections of all shards, so they are passed on together. */
  #changed(isOwn: boolean): void {
    this.#isReportDue ||= isOwn;
    if (this.#isViewDue) return;
    this.#isViewDue = true;
    this.directory.replica.clock.soon(() => this.#sendView());
  }

  get #report(): NodeReport {
    return {
      facts: this.#options.facts,
      revision: this.#plan?.revision ?? 0,
      copies: [...this.#ownCopies.values()],
    };
  }

  #sendReport(): void {
    if (!this.#isReportDue) return;
    this.#isReportDue = false;
    const report = this.#report;
    for (const node of this.#multiplexer.connected) this.#multiplexer.send(node, ["report", report]);
  }

  #sendView(): void {
    if (!this.#isViewDue) return;
    this.#isViewDue = false;
    if (this.#identity === null) return;
    this.#sendReport();
    const { replica: self, incarnation } = this.#identity;
    const nodes = new Map<NodeId, ConnectedNode>();
    const copies = Array.from({ length: this.#options.facts.shards }, (): CopyReport[] => []);
    for (const [node, report] of [[self, this.#report] as const, ...this.#reports]) {
      nodes.set(node, { facts: report.facts, revision: report.revision, link: this.#links.get(node) ?? 0 });
      for (const copy of report.copies) copies[copy.shard]?.push(copy);
    }
    this.view = {
      self,
      incarnation,
      plan: this.#plan,
      isPlanConfirmed: this.#isPlanConfirmed,
      nodes,
      copies,
    };
    for (const part of [...this.#hosts, this.#router, this.#planner, this.backups]) part.know(this.view);
  }

  async close(): Promise<void> {
    this.#stopTimer();
    await Promise.all([this.directory.embedded.close(), this.backups.close()]);
  }
}
