// One seeded run. A cluster forms, and clients use it while faults happen. Then a core of replicas heals while
// everything else stays faulty, and the core must make progress. At the end, all of it must agree. Source: the two
// modes of "Paxos Made Live", section 6.

import { Dice, streamOf } from "../../dice.js";
import { inScenario } from "../../scenario.js";
import { MEMBER_CHANGES } from "../faults/member-changes.js";
import { REPLAY } from "../faults/network-faults.js";
import { checkHistory } from "../history/check.js";
import type { Recorded } from "../observer/execution-order.js";
import { executionOrderOf } from "../observer/execution-order.js";
import { InvariantBroken } from "../observer/ghost.js";
import { checkGuardedWrites } from "../observer/guarded-writes.js";
import { outlastAilingMember } from "../trials/ailing-member.js";
import { keepBusy } from "../trials/busy-cluster.js";
import { outlastFarVoter } from "../trials/far-voter.js";
import { outliveChanges, outliveLosses } from "../trials/gone-for-good.js";
import { HealedCore } from "../trials/healed-core.js";
import { drawHealing, heal } from "../trials/healing.js";
import { formInVain } from "../trials/lost-forming.js";
import { restoreMajorities } from "../trials/majorities.js";
import { probe } from "../trials/probes.js";
import { demandProgress, isLeftAlone } from "../trials/progress.js";
import { rushCommands } from "../trials/rush-of-commands.js";
import { settleStates } from "../trials/settle-states.js";
import { outlastSickness } from "../trials/sick-member.js";
import { Client } from "../world/client.js";
import { DeposedReader } from "../world/deposed-reader.js";
import { form } from "../world/forming.js";
import { KeyMover } from "../world/key-mover.js";
import { changeLease, skewClocks } from "../world/leader-lease.js";
import { LeaseHolder } from "../world/lease-holder.js";
import { GUARDED, LockUser } from "../world/lock-user.js";
import { RepeatingClient } from "../world/repeating-client.js";
import { Requests } from "../world/requests.js";
import { WatchingClient } from "../world/watching-client.js";
import { type TraceSink, World, type WorldOptions } from "../world/world.js";
import { Disturbance } from "./disturbance.js";
import type { OperationLine, Schedule } from "./schedule.js";

export interface RunOptions {
  readonly schedule: Schedule;
  /** Returns the operations after those of the schedule, for a run that gets that far. Default: none. */
  readonly later?: () => readonly OperationLine[];
  readonly drain: () => Promise<void>;
  readonly trace?: TraceSink;
}

export interface RunResult {
  readonly seed: number;
  /** Null: no invariant was violated. */
  readonly violation: string | null;
  /** Equal runs have equal hashes. */
  readonly hash: string;
  readonly virtualMs: number;
  /** When the core healed; null: the run ended before that, or the schedule has no healing. */
  readonly healedAt: number | null;
  readonly events: number;
  readonly operations: number;
  /** How often each kind of fault began. */
  readonly faults: Readonly<Record<string, number>>;
  readonly reached: ReadonlyMap<string, number>;
  /** Virtual milliseconds from the healing until the core made progress. */
  readonly recoveryMs: number;
  readonly history: readonly Recorded[];
}

/**
 * A run counts if it has at least one operation per this many virtual milliseconds (600 a minute), and enough faults.
 */
const MS_AN_OPERATION = 100;
const MS_A_FAULT = 6000;
const LEAST_KINDS = 3;
/** How many keys the requests to a healed core use. */
const KEYS = 4;

/** If the members change, there are fewer at first, and more can be added. */
const FOUNDERS = [5, 3, 4] as const;
const WITH_ADDED = 9;

function membersOf({ seed, faults, replicas, witness }: Schedule): Partial<WorldOptions> {
  const change = faults.some(({ fault }) => MEMBER_CHANGES.some(({ name }) => name === fault));
  if (witness > 0) return { witness, founders: witness, replicas: change ? WITH_ADDED : replicas };
  return change && replicas === FOUNDERS[0]
    ? { founders: streamOf(seed, "founders").choose("founders", FOUNDERS), replicas: WITH_ADDED }
    : { replicas };
}

class Run {
  readonly world: World;
  readonly schedule: Schedule;
  /** For the healing and everything after it. */
  readonly random: Dice;
  readonly history: Recorded[] = [];
  readonly clients: Client[];
  readonly watching: readonly WatchingClient[];
  readonly requests: Requests;
  readonly disturbance: Disturbance;
  readonly holders: readonly LeaseHolder[];
  readonly lockUsers: readonly LockUser[];
  readonly mover: KeyMover;
  readonly repeating: readonly RepeatingClient[];
  healedAt: number | null = null;
  recoveryMs = 0;

  constructor({ schedule, later, drain, trace }: RunOptions) {
    this.schedule = schedule;
    const { seed, replicas } = schedule;
    const keepsPast = schedule.faults.some(({ fault }) => fault === REPLAY);
    const traced = trace === undefined ? {} : { trace };
    this.world = new World({
      seed,
      replicas,
      sizes: schedule.sizes,
      keepsPast,
      drain,
      ...traced,
      ...membersOf(schedule),
    });
    this.random = new Dice(schedule.healing ?? 0);
    const clients = schedule.operations.reduce((most, { client }) => Math.max(most, client), replicas);
    this.clients = Array.from({ length: clients }, (_, i) => {
      return new Client({ world: this.world, id: i + 1, history: this.history });
    });
    this.watching = Array.from(
      { length: schedule.watching },
      (_, i) => new WatchingClient(this.world, i + 1),
    );
    this.requests = new Requests("healed", this.random, KEYS);
    this.disturbance = new Disturbance(this.world, schedule, this.clients, later);
    this.holders = Array.from(
      { length: schedule.holders },
      (_, i) => new LeaseHolder(this.world, i + 1, seed),
    );
    this.world.executions.onExpired = (id) => {
      for (const holder of this.holders) holder.expired(id);
    };
    this.lockUsers = this.holders.map((holder, i) => new LockUser(this.world, i + 1, holder, this.history));
    this.mover = new KeyMover(this.world, this.holders, this.history);
    this.repeating = Array.from(
      { length: schedule.repeating },
      (_, i) => new RepeatingClient(this.world, i + 1, this.history),
    );
    this.world.executions.onKeysExpired = (keys, payload) => this.#noteExpired(keys, payload);
  }

  /** The leader has deleted these keys, like a client that never gets an answer. */
  #noteExpired(keys: readonly string[], payload: string): void {
    const deletes = keys.map((key) => ({ kind: "delete", key }) as const);
    this.history.push({
      process: 0,
      call: this.world.queue.now,
      return: Number.POSITIVE_INFINITY,
      request:
        deletes.length === 1 ? deletes[0]! : { kind: "txn", compares: [], success: deletes, failure: [] },
      outcome: { kind: "unknown" },
      payload,
    });
  }

  async form(): Promise<void> {
    await formInVain(this.world);
    if (this.world.violation === null) await keepBusy(this.world);
    if (this.world.violation === null) await rushCommands(this.world);
    if (this.world.violation === null) await outlastSickness(this.world);
    if (this.world.violation === null) await outlastAilingMember(this.world);
    if (this.world.violation === null) await outlastFarVoter(this.world);
    if (this.world.violation !== null) return;
    const { hasLeaderLease } = this.schedule;
    if (hasLeaderLease) skewClocks(this.world);
    const isFormed = await form(this.world);
    if (hasLeaderLease) changeLease(this.world, streamOf(this.schedule.seed, "first lease"), false);
    if (this.world.violation === null && !isFormed) this.#fail("the cluster does not form");
  }

  #fail(text: string): void {
    this.world.violate(new InvariantBroken(`progress: ${text}`));
  }

  async disturb(): Promise<void> {
    const { world, disturbance } = this;
    const { end, goesOn } = this.schedule;
    disturbance.start();
    const reader = this.schedule.hasLeaderLease ? new DeposedReader(world, this.history) : null;
    for (const holder of this.holders) holder.start();
    for (const user of this.lockUsers) user.start();
    this.mover.start();
    for (const client of this.repeating) client.start();
    for (const client of this.watching) client.start();
    await world.run(end);
    // If replicas were down for a long time, clients need more time to send enough requests.
    while (world.violation === null && !this.#isEnough() && world.queue.now < end + goesOn) {
      await world.run(world.queue.now + 1000);
    }
    disturbance.stop();
    reader?.stop();
    for (const holder of this.holders) holder.stop();
    for (const user of this.lockUsers) user.stop();
    this.mover.stop();
    for (const client of this.repeating) client.stop();
  }

  /** Whether the run has enough operations and faults to count. */
  #isEnough(): boolean {
    const { history, disturbance } = this;
    const { end } = this.schedule;
    if (history.length < end / MS_AN_OPERATION) return false;
    return disturbance.begun >= end / MS_A_FAULT && disturbance.kinds >= LEAST_KINDS;
  }

  /** Heals the core and leaves everything else as it is; then the core must make progress. */
  async heal(): Promise<void> {
    const { world, random, disturbance } = this;
    world.rot.calm();
    const healing = drawHealing(world, random);
    if (healing.outside === "none") disturbance.endAll();
    disturbance.forget();
    heal(world, random, healing);
    this.healedAt = world.queue.now;
    const core = new HealedCore(
      world,
      healing.core,
      this.clients,
      this.history,
      this.requests,
      this.watching,
    );
    await settleStates(core);
    if (healing.isAmidChanges) await outliveChanges(core, random);
    this.recoveryMs = core.isOver ? 0 : await demandProgress(core, healing);
    if (!core.isOver && isLeftAlone(healing) && this.schedule.hasLeaderLease) await restoreMajorities(core);
    if (!core.isOver && isLeftAlone(healing)) await probe(core, random);
    if (!core.isOver && isLeftAlone(healing)) await outliveLosses(core, random);
  }

  checkLocks(): void {
    try {
      checkGuardedWrites(this.world.executions.keys, GUARDED);
    } catch (error) {
      this.world.violate(error as Error);
    }
  }

  /** Checks every operation against the order in which commands were executed (19, 22, 23). */
  checkHistory(): void {
    const { verdict, evidence } = checkHistory(this.history, {
      executionOrder: executionOrderOf(this.history, this.world.executions.executed),
    });
    if (verdict !== "linearizable")
      this.world.violate(new InvariantBroken(`history: ${verdict}: ${evidence}`));
  }

  get result(): RunResult {
    const { world } = this;
    return {
      seed: this.schedule.seed,
      violation: world.violation === null ? null : world.violation.message,
      hash: world.hash,
      virtualMs: world.queue.now,
      healedAt: this.healedAt,
      events: world.queue.events,
      operations: this.history.length,
      faults: this.disturbance.faults,
      reached: world.reached,
      recoveryMs: this.recoveryMs,
      history: this.history,
    };
  }
}

export function simulate(options: RunOptions): Promise<RunResult> {
  const { choices } = options.schedule;
  return choices === undefined ? play(options) : inScenario(choices, () => play(options));
}

async function play(options: RunOptions): Promise<RunResult> {
  const run = new Run(options);
  await run.form();
  if (run.world.violation === null) await run.disturb();
  if (run.world.violation === null && options.schedule.healing !== null) await run.heal();
  run.world.checkAll();
  run.checkLocks();
  if (run.world.violation === null) run.checkHistory();
  return run.result;
}
