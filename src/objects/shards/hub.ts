// The middle of a node with shards: its member of the placement group and its connections. It passes messages between
// the router, the hosts and the other nodes, and gives each part a view of the cluster whenever that changes.

import { assert } from "../../base/assert.js";
import { every } from "../../base/wait.js";
import { fault, isBusy } from "../../library/for-products/errors.js";
import {
  decodeMessage,
  type Identity,
  pause,
  type ReplicaEvents,
} from "../../library/for-products/replicas.js";
import type { Entries } from "../machine/catalog.js";
import { checkProgram } from "../machine/shapes.js";
import { missingCommands } from "../node/catalog-keeper.js";
import { Backups, type BackupsOptions } from "./backups/backups.js";
import { hostOf } from "./host/host.js";
import type { HostPort, HubPort, Message, RouterPort, ShardMessage } from "./mesh/messages.js";
import { Multiplexer, type MultiplexerEvents } from "./mesh/multiplexer.js";
import { isFormed, type Plan } from "./mesh/plan.js";
import type { CopyReport, NodeFacts, NodeId, NodeReport } from "./mesh/reports.js";
import type { SharedClock } from "./mesh/shared-clock.js";
import { type ConnectedNode, NO_VIEW, plannedView, type View } from "./mesh/view.js";
import { nodeRules } from "./placement/node-changes.js";
import {
  type CheckedPlacementGroup,
  checkShards,
  type PlacementGroup,
  startPlacementGroup,
} from "./placement/placement-group.js";
import { Planner } from "./placement/planner.js";

const TICK_MS = 1000;
/** A link that stays busy counts as blocked for this much longer, or readiness would flap between long messages. */
const BLOCKED_HOLD_MS = 10_000;
const RETRY_MS = 100;

export interface HubOptions {
  readonly placementGroup: CheckedPlacementGroup;
  readonly facts: NodeFacts;
  readonly entries: Entries;
  readonly replaceAfterMs: number;
  readonly windowBytes: number | undefined;
  readonly clock: SharedClock;
  readonly backups: Omit<BackupsOptions, "hub">;
}

export class Hub implements HubPort {
  readonly placementGroup: PlacementGroup;
  readonly backups: Backups;
  /** Resolves with the reason if the node has to stop. */
  readonly crashed: Promise<Error>;
  readonly #options: HubOptions;
  readonly #multiplexer: Multiplexer;
  readonly #planner: Planner;
  readonly #ownCopies = new Map<number, CopyReport>();
  readonly #reports = new Map<NodeId, NodeReport>();
  /** Each node's number changes with every reset of its connection, in which messages may be lost. */
  readonly #connections = new Map<NodeId, number>();
  readonly #stopTimer: () => void;
  /** `attach` sets this, because the router and the hub need each other. */
  #router!: RouterPort;
  #hosts: readonly HostPort[] = [];
  #identity: Identity | null = null;
  #plan: Plan | null = null;
  #isPlanConfirmed = false;
  #resets = 0;
  /** When the link from each of these nodes was last found to be blocked by one long message. */
  readonly #blockedAt = new Map<NodeId, number>();
  /** The other nodes lack the newest report. */
  #isReportDue = false;
  /** The parts of this node lack the newest view. */
  #isViewDue = false;
  view: View = NO_VIEW;
  fail!: (error: Error) => void;

  /** Call `attach` next. */
  constructor(options: HubOptions) {
    this.#options = options;
    const events: MultiplexerEvents = {
      onOpen: (identity) => {
        this.#identity = identity;
        this.#viewChanged();
      },
      onReset: (node) => {
        this.#connections.set(node, ++this.#resets);
        this.#multiplexer.send(node, { kind: "report", report: this.#report });
        this.#viewChanged();
      },
      onDown: (node) => {
        this.#reports.delete(node);
        this.#viewChanged();
      },
      onCarrying: (node) => {
        this.#router.onCarrying?.(node);
        if (this.placementGroup.replica.isSlowPeer(node)) return;
        for (const host of this.#hosts) host.onCarrying(node);
      },
      onMessage: (from, message) => this.#onMessage(from, message),
      onMalformed: (from, error) => this.warn({ text: `node ${from} sent a malformed message`, error }),
    };
    this.#multiplexer = new Multiplexer(events, options.clock, options.windowBytes);
    this.backups = new Backups({ ...options.backups, hub: this });
    const backing = this.backups.backing(options.entries);
    const ownerRules = nodeRules(this);
    this.placementGroup = startPlacementGroup(options.placementGroup, {
      tunnel: this.#multiplexer,
      backing,
      ownerRules,
    });
    this.#planner = new Planner(this.placementGroup, options.entries, options.replaceAfterMs);
    this.crashed = new Promise((resolve) => {
      this.fail = resolve;
    });
    this.#stopTimer = every(this.placementGroup.replica.clock, TICK_MS, () => {
      this.#multiplexer.probe();
      this.#followBlockedLinks();
      this.#planner.tick(TICK_MS);
    });
    void this.placementGroup.replica.crashed.then(this.fail);
    void this.crashed.then((error) => {
      // The placement group reports its own failure.
      if (this.placementGroup.replica.failure === null)
        this.warn({ code: "STOPPED", text: `this node has stopped: ${error.message}` });
    });
    this.placementGroup.replica.waiters.observe(() => {
      if (this.#refusal !== this.view.refusal) this.#viewChanged();
    });
    this.#followPlan().catch(this.fail);
    this.#confirmPlan().catch(this.fail);
  }

  attach(router: RouterPort, hosts: readonly HostPort[]): void {
    this.#router = router;
    this.#hosts = hosts;
  }

  async #followPlan(): Promise<void> {
    for await (const plan of this.placementGroup.embedded.watch("plan")) this.#onPlan(plan);
  }

  async #confirmPlan(): Promise<void> {
    const { replica, embedded } = this.placementGroup;
    while (replica.isOpen && !this.#isPlanConfirmed) {
      try {
        this.#onPlan(await embedded.read("plan"));
        if (this.#plan !== null) checkProgram(this.#plan.catalog.entries, this.#options.entries);
        this.#isPlanConfirmed = true;
        this.#viewChanged();
      } catch (error) {
        if (!isBusy(error)) throw error;
        await pause(replica, RETRY_MS);
      }
    }
    if (this.#plan === null || !isFormed(this.#plan)) return;
    for (const text of missingCommands(this.#plan.catalog.entries, this.#options.entries))
      this.warn({ text });
  }

  /** Throws if this node's options or program do not fit the cluster. */
  #onPlan(plan: Plan | null): void {
    const { facts, entries } = this.#options;
    if (plan === null || plan.revision <= (this.#plan?.revision ?? 0)) return;
    checkShards(plan, facts.shards);
    // An older plan may have a type that has since been deleted.
    if (this.#isPlanConfirmed) checkProgram(plan.catalog.entries, entries);
    assert(this.#plan === null || !isFormed(this.#plan) || isFormed(plan), "shards that are formed stay so");
    this.#plan = plan;
    this.#reportChanged();
  }

  send(to: NodeId, message: ShardMessage): void {
    if (to === this.#identity?.replica) this.#deliver(to, message);
    else {
      this.#sendReport();
      this.#multiplexer.send(to, message);
    }
  }

  #onMessage(from: NodeId, message: Message): void {
    if (message.kind === "report") {
      this.#reports.set(from, message.report);
      this.#viewChanged();
      return;
    }
    if (this.#isFromSlowLeader(from, message)) return;
    // The message may be from a copy that has only just been reported.
    this.#sendView();
    this.#deliver(from, message);
  }

  /** All shards share the placement group's links, so its verdict on a slow one holds for them too (E8). */
  #isFromSlowLeader(from: NodeId, message: ShardMessage): boolean {
    if (message.kind !== "frame" || !this.placementGroup.replica.isSlowPeer(from)) return false;
    const kind = decodeMessage(message.bytes)?.kind;
    return kind === "heartbeat" || kind === "prepare";
  }

  #deliver(from: NodeId, message: ShardMessage): void {
    if (message.kind === "reply") {
      this.#router.receive(from, message);
      this.backups.receive(from, message);
    } else hostOf(this.#hosts, message.shard).receive(from, message);
  }

  publish(shard: number, copy: CopyReport | null): void {
    if (copy !== null) this.#ownCopies.set(shard, copy);
    else if (!this.#ownCopies.delete(shard)) return;
    this.#reportChanged();
  }

  warn({ text, code, error }: ReplicaEvents["fault"]): void {
    this.placementGroup.replica.report(code === undefined ? text : fault(code, text), error);
  }

  #reportChanged(): void {
    this.#isReportDue = true;
    this.#viewChanged();
  }

  /** Changes come in bursts, such as the elections of all shards, so they are passed on together. */
  #viewChanged(): void {
    if (this.#isViewDue) return;
    this.#isViewDue = true;
    this.placementGroup.replica.clock.soon(() => this.#sendView());
  }

  /** The shards do not need the placement group, so only its reasons of G13 concern them. */
  get #refusal(): string | undefined {
    const { options, unreadyReason } = this.placementGroup.replica;
    const { policy } = options;
    const isStopped = policy?.refusal || (policy?.holdReason && policy.alarms.length > 0);
    return isStopped ? (unreadyReason ?? undefined) : undefined;
  }

  get #report(): NodeReport {
    return {
      facts: this.#options.facts,
      revision: this.#plan?.revision ?? 0,
      copies: [...this.#ownCopies.values()].map((copy) =>
        this.#isLeaderBlocked(copy) ? { ...copy, isFarBehind: true } : copy,
      ),
    };
  }

  /** A copy gets no updates over a blocked link to its leader, so it cannot detect its own lag. */
  #isLeaderBlocked(own: CopyReport): boolean {
    if (this.#blockedAt.size === 0) return false;
    // It stops following a leader behind a slow link (E8), while the other copies may keep that leader.
    const others = [...this.#reports.values()]
      .flatMap(({ copies }) => copies)
      .filter(({ shard, node }) => shard === own.shard && !this.#blockedAt.has(node));
    const leader = [own, ...others].find((copy) => copy.leader !== 0)?.leader;
    return own.members.some(({ id, node }) => id === leader && this.#blockedAt.has(node));
  }

  #followBlockedLinks(): void {
    const { replica } = this.placementGroup;
    const now = replica.clock.now();
    const wasAnyBlocked = this.#blockedAt.size > 0;
    for (const [node, blockedAt] of this.#blockedAt) {
      const isStillBusy = now - replica.carriedAt(node) < TICK_MS;
      if (!isStillBusy || now - blockedAt > BLOCKED_HOLD_MS) this.#blockedAt.delete(node);
    }
    for (const node of this.#multiplexer.connected)
      if (replica.isLinkBlocked(node)) this.#blockedAt.set(node, now);
    if (wasAnyBlocked || this.#blockedAt.size > 0) this.#reportChanged();
  }

  #sendReport(): void {
    if (!this.#isReportDue) return;
    this.#isReportDue = false;
    const report = this.#report;
    for (const node of this.#multiplexer.connected) this.#multiplexer.send(node, { kind: "report", report });
  }

  #sendView(): void {
    if (!this.#isViewDue) return;
    this.#isViewDue = false;
    // No copy starts before the placement group takes part, which a restored one may not do for long (G13).
    if (this.#identity === null) {
      this.view = { ...NO_VIEW, refusal: this.#refusal };
      this.#router.onView(this.view);
      return;
    }
    this.#sendReport();
    const { replica: self, incarnation } = this.#identity;
    const nodes = new Map<NodeId, ConnectedNode>([[self, { ...this.#report, connection: 0 }]]);
    for (const [node, report] of this.#reports) {
      const connection = this.#connections.get(node);
      assert(connection !== undefined, "reports come only from connected nodes");
      nodes.set(node, { ...report, connection });
    }
    const surroundings = { self, incarnation, nodes, refusal: this.#refusal };
    this.view =
      this.#plan === null
        ? { ...surroundings, stage: "joining" }
        : plannedView(surroundings, this.#plan, this.#isPlanConfirmed);
    for (const host of this.#hosts) host.onView(this.view);
    for (const part of [this.#router, this.#planner, this.backups]) part.onView(this.view);
  }

  /** Call this after the hosts have closed. A bundle that has not left by then is lost, as with a broken connection. */
  async close(): Promise<void> {
    this.#stopTimer();
    await Promise.all([this.placementGroup.embedded.close(), this.backups.close()]);
  }
}
