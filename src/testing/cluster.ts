// A simulated cluster: replicas, the network between them, and what happens to both. `testCluster` lets a test use it,
// `simulate` uses it at random.
import { Random } from "../base/random.js";
import { MachineMismatch } from "../library/machine/machine.js";
import { Closed, OutcomeUnknown } from "../library/replica/calls/errors.js";
import type { ReplicaStatus } from "../library/replica/status.js";
import type { Entries } from "../objects/machine/catalog.js";
import type { Objects } from "../objects/machine/objects.js";
import { tryMigration } from "../objects/machine/reading.js";
import { UsedTooLate } from "../objects/machine/used-too-late.js";
import { missingMigrations } from "../objects/node/catalog-keeper.js";
import { defaultConfig } from "../paxos/cluster/genesis.js";
import { Deliveries } from "./deliveries.js";
import { commandOf, digestOf, type Execution, Executions } from "./executions.js";
import { Host, type OnStart, type Running } from "./host.js";
import { type LeaderRun, LeaderRuns, lineOf } from "./leader-runs.js";
import { allIds, objectsIn, type Program, resumeTime } from "./object-program.js";
import { type Call, PassingTime } from "./passing-time.js";
import type { Recorder } from "./recorder.js";
import { GOOD_WIRE, SimNetwork, UNWATCHED } from "./virtual/network.js";
import { EPOCH } from "./virtual/process-life.js";

export interface ClusterOptions {
  readonly replicas: number;
  readonly machine: Program;
  readonly seed: number;
  /** Otherwise a first state that does not fit is a `fault`, and an error only in `settle`. */
  readonly failsOnComplaints?: boolean;
  readonly recorder?: Recorder | undefined;
  readonly onStart?: OnStart;
  /** Called once for each command of the log. `runs`: those of objects that count because of it, with their states. */
  onExecuted?(execution: Execution, runs: readonly LeaderRun[]): void;
}

/** How often, and for how long, to look whether all replicas have executed the same. */
const LOOK_MS = 20;
const SETTLING_MS = 60_000;
/** Alarms and messages may never let a cluster come to rest, so this many looks at a growing log are enough. */
const RESTLESS_LOOKS = 100;

/** How much of the history an error shows. */
const HISTORY_LINES = 100;

export class Cluster {
  readonly time = new PassingTime();
  readonly ids: readonly number[];
  readonly #hosts: readonly Host[];
  readonly #network: SimNetwork;
  readonly #failsOnComplaints: boolean;
  readonly #recorder: Recorder | null;
  /** What happened when: lines of text, or commands that are written only if somebody asks. */
  readonly #history: { readonly at: number; readonly what: string | Execution }[] = [];
  readonly #deliveries = new Deliveries();
  #jumpedMs = 0;
  /** The last catalog of objects, and what its program lacks. */
  #catalog = { entries: new Map() as Entries, generation: 0, missing: [] as string[] };
  /** Two replicas differ, or an invariant is broken: the first such error. */
  failure: Error | null = null;

  constructor({
    replicas,
    machine,
    seed,
    recorder,
    onStart,
    onExecuted,
    failsOnComplaints = false,
  }: ClusterOptions) {
    this.#failsOnComplaints = failsOnComplaints;
    this.ids = Array.from({ length: replicas }, (_, i) => i + 1);
    const { queue } = this.time;
    this.#network = new SimNetwork(queue, new Random(seed), this.ids, recorder ?? UNWATCHED, false);
    this.#recorder = recorder ?? null;
    const leaderRuns = new LeaderRuns(onExecuted !== undefined);
    const executions = new Executions({
      onExecuted: (execution) => {
        const runs = leaderRuns.take(execution);
        for (const what of runs?.map(lineOf) ?? [execution]) this.#history.push({ at: queue.now, what });
        this.#deliveries.note(runs ?? []);
        this.#noteCatalog(objectsIn(execution.machine));
        onExecuted?.(execution, runs ?? []);
      },
      onDifference: (error) => this.fail(error),
      onOutcome: (execution, at) =>
        recorder?.executed({ ...execution, outcome: leaderRuns.outcomeText(execution) }, at),
    });
    const members = this.ids.map((id) => ({ id, address: `replica-${id}:1` }));
    const cluster = defaultConfig("test", members);
    const shared = {
      cluster,
      machine,
      time: this.time,
      network: this.#network,
      executions,
      recorder: recorder ?? null,
      runs: leaderRuns,
      onStart,
      until: this.until.bind(this),
    };
    this.#hosts = this.ids.map((id) => new Host({ ...shared, id, random: new Random(seed + id * 2 ** 33) }));
    recorder?.begin({
      ids: this.ids,
      now: () => queue.now,
      isDown: (id) => this.host(id).running === null,
      isCut: (a, b) => this.#network.wire(a, b).blocked,
      commandText: (command) => leaderRuns.commandText(command),
    });
  }

  host(id: number): Host {
    return this.#hosts[id - 1]!;
  }

  get running(): readonly Host[] {
    return this.#hosts.filter(({ running }) => running !== null);
  }

  /** Those of the running replicas, if they are nodes. */
  get objects(): Objects[] {
    return this.running.flatMap(({ running }) => objectsIn(running!.machine) ?? []);
  }

  /** The true time of day. */
  get now(): number {
    return EPOCH + Math.floor(this.time.queue.now) + this.#jumpedMs;
  }

  jump(ms: number): void {
    this.#note(`set the clocks ${ms} ms ahead`);
    this.#jumpedMs += ms;
    for (const host of this.#hosts) host.jump(ms);
  }

  #noteCatalog(objects: Objects | null): void {
    if (objects === null || objects.catalog.generation === this.#catalog.generation) return;
    const missing = missingMigrations(this.#catalog.entries, objects.catalog.entries);
    this.#catalog = { ...objects.catalog, missing };
    this.#deliveries.programChanged();
    if (this.#failsOnComplaints && missing.length > 0) this.fail(new Error(missing.join("; ")));
  }

  /** Whether all nodes run one program, which is not in force on all of them. */
  get #awaitsCatalog(): boolean {
    const { objects } = this;
    const programs = new Set(objects.map(({ ownSum }) => ownSum));
    return (
      objects.length === this.ids.length && programs.size === 1 && !objects.every((each) => each.isOwnInForce)
    );
  }

  /** Fails if a migration is missing or throws, even for objects that have not been used since the upgrade. */
  #checkObjects(): void {
    const objects = this.objects.find(
      (each) => each.isOwnInForce && each.fit === "fits" && each.openStore !== null,
    );
    if (objects === undefined) return;
    try {
      if (this.#catalog.missing.length > 0) throw new Error(this.#catalog.missing.join("; "));
      for (const id of allIds(objects)) tryMigration(objects, id);
    } catch (error) {
      this.fail(error as Error);
    }
  }

  /** The first error ends everything that somebody waits for. */
  fail(cause: Error): void {
    if (this.failure !== null) return;
    this.#recorder?.fail(cause);
    const failure = this.#withHistory(cause);
    this.failure = failure;
    this.time.endWaits(() => failure);
  }

  #withHistory(cause: Error): Error {
    return new Error(`${cause.message}\n\n${this.history()}`, { cause });
  }

  /** Throws if two replicas have differed. */
  check(): void {
    if (this.failure !== null) throw this.failure;
  }

  /** Starts all replicas, and waits until they have a leader. */
  async form(): Promise<void> {
    const ready = this.ids.map((replica) => {
      const running = this.#boot(replica);
      return this.until(running, running.replica.ready(), { replica, name: "ready" });
    });
    try {
      await Promise.all(ready);
    } catch (error) {
      this.fail(error as Error);
      await this.halt();
      throw error;
    }
  }

  /** Lets time pass until a replica has answered. Rejects if it has crashed, or crashes before. */
  until<T>(running: Running, answer: Promise<T>, call: Call): Promise<T> {
    resumeTime();
    const error = this.failure ?? (this.host(call.replica).running === running ? null : usedAfterCrash(call));
    if (error === null) return this.time.answer(answer, call);
    answer.catch(() => {});
    return Promise.reject(error);
  }

  /** Resolves when the replica has read its disk. */
  async start(replica: number): Promise<void> {
    this.#note(`start replica ${replica}`);
    const running = this.#boot(replica);
    await this.until(running, running.replica.started(), { replica, name: "started" });
  }

  #boot(replica: number): Running {
    const running = this.host(replica).start();
    if (!this.#failsOnComplaints) return running;
    running.replica.on("fault", ({ text, error }) => {
      // After a migration, nothing shows any more that an earlier one was changed.
      if (text === running.machine?.control?.first?.complaint()) this.fail(new Error(text));
      if (error instanceof UsedTooLate) this.fail(error);
    });
    void running.replica.crashed.then((error) => {
      if (error instanceof MachineMismatch && objectsIn(running.machine) !== null) this.fail(error);
    });
    return running;
  }

  /** The replica runs `program` from its next start on. */
  install(replica: number, program: Program): void {
    this.#note(`install another program on replica ${replica}`);
    this.host(replica).program = program;
    this.#deliveries.programChanged();
  }

  /** The version that all running replicas have, but that is not in force on all of them; otherwise null. */
  get #awaitedVersion(): number | null {
    if (this.running.length < this.ids.length) return null;
    const controls = this.running.map(({ running }) => running!.machine?.control);
    const version = Math.min(...controls.map((control) => control?.version ?? 0));
    return controls.some((control) => (control?.inForce() ?? version) < version) ? version : null;
  }

  /** Fails if a migration does, or if a first state does not fit the cluster's. Only for a cluster at rest. */
  #checkVersions(): void {
    const version = this.#awaitedVersion;
    for (const { running } of this.running) {
      const control = running!.machine?.control;
      try {
        if (version !== null) control!.raise(version, undefined, control!.manifest?.commands);
      } catch (error) {
        this.fail(error as Error);
      }
      const complaint = control?.first?.complaint() ?? null;
      if (complaint !== null) this.fail(new Error(complaint));
    }
  }

  crash(id: number): void {
    this.host(id).crash();
    this.#note(`crash replica ${id}`);
    this.time.endWaits((call) => (call.replica === id ? lossOf(call) : null));
  }

  /** Closes a replica as a program would. */
  async close(replica: number): Promise<void> {
    this.#note(`close replica ${replica}`);
    const host = this.host(replica);
    const running = host.running!;
    await this.until(running, running.replica.close(), { replica, name: "close" });
    host.end();
  }

  /** Closes all replicas. */
  async end(): Promise<void> {
    if (this.failure === null) await Promise.all(this.running.map(({ id }) => this.close(id)));
    await this.halt();
  }

  /** Ends all processes, and removes the files of their machines. */
  async halt(): Promise<void> {
    for (const host of this.running) host.end();
    await this.time.workDone();
  }

  #note(what: string): void {
    this.#history.push({ at: this.time.queue.now, what });
    this.#recorder?.note(`The test says: ${what}.`);
  }

  /** Each group can reach only its own members; nothing changes for replicas in no group. */
  cut(groups: readonly (readonly number[])[]): void {
    for (const group of groups) {
      for (const other of groups) if (other !== group) this.#block(group, other);
    }
    this.#note(`cut ${groups.map((group) => `[${group.join(", ")}]`).join(" ")}`);
    this.#network.changed();
  }

  #block(group: readonly number[], other: readonly number[]): void {
    for (const from of group) for (const to of other) this.#network.wire(from, to).blocked = true;
  }

  heal(): void {
    for (const from of this.ids) {
      for (const to of this.ids) if (from !== to) Object.assign(this.#network.wire(from, to), GOOD_WIRE);
    }
    this.#note("heal the network");
    this.#network.changed();
  }

  /**
   * Waits until all running replicas have executed the same commands, a version that all have is in force, and the
   * messages of objects are delivered. Compares their states.
   */
  async settle(): Promise<void> {
    const isDelivering = this.#deliveries.waitFrom(this.now);
    const hasMessages = (objects: Objects): boolean =>
      objects.openStore !== null && isDelivering(objects, this.now);
    do await this.#agree();
    while (this.objects.some(hasMessages));
    this.#checkObjects();
    if (commonSlot(this.#statuses) !== null) this.#compareStates();
    this.check();
  }

  async #agree(): Promise<void> {
    const { queue } = this.time;
    const until = queue.now + SETTLING_MS;
    let busyLooks = 0;
    for (let before = -1, chosenBefore = 0; ;) {
      const statuses = this.#statuses;
      const slot = commonSlot(statuses);
      const chosen = Math.max(0, ...statuses.map(({ chosenUpTo }) => chosenUpTo));
      // Under a steady load, the followers are always a little behind.
      const keepUp = statuses.every(({ leader, appliedUpTo }) => leader !== 0 && appliedUpTo >= chosenBefore);
      if (keepUp && chosen > chosenBefore && this.objects.length > 0) busyLooks += 1;
      // What is on its way may still add to it.
      if (slot === before || (keepUp && busyLooks >= RESTLESS_LOOKS)) {
        this.#checkVersions();
        if (this.#awaitedVersion === null && !this.#awaitsCatalog) return;
      }
      before = slot ?? -1;
      chosenBefore = chosen;
      if (queue.now >= until) throw this.#withHistory(new Error(this.#unsettled()));
      await this.time.pass(LOOK_MS);
      this.check();
    }
  }

  get #statuses(): ReplicaStatus[] {
    return this.running.flatMap(({ running }) => running?.replica.status() ?? []);
  }

  #compareStates(): void {
    const [first, ...others] = this.running;
    const digest = (host: Host | undefined) => digestOf(host!.running!.machine as never).digest;
    const expected = others.length === 0 ? null : digest(first);
    for (const other of others) {
      if (digest(other) === expected) continue;
      this.fail(
        new Error(`replicas ${first!.id} and ${other.id} have executed the same, but have different states`),
      );
    }
  }

  #unsettled(): string {
    if (this.running.length === 0) return "no replica is running";
    const where = this.running.map(({ id, running }) => {
      const { appliedUpTo, leader } = running!.replica.status();
      const leads = leader === 0 ? "knows no leader" : leader === id ? "leads" : `follows ${leader}`;
      return `replica ${id} ${leads} and has executed the log up to slot ${appliedUpTo}`;
    });
    return `the replicas do not agree after a minute: ${where.join("; ")}. Is the network still cut?`;
  }

  /** One line for each command and each fault; only the end of a long history. */
  history(): string {
    const lines = this.#history.slice(-HISTORY_LINES).map(({ at, what }) => {
      const text = typeof what === "string" ? what : `${commandOf(what)} -> ${what.outcome}`;
      return `${at.toFixed(1).padStart(10)} ms  ${text}`;
    });
    const left = this.#history.length - lines.length;
    return [...(left > 0 ? [`  (${left} earlier lines)`] : []), ...lines].join("\n");
  }
}

/** The slot that all these replicas have executed, if none of them knows of a later one. */
function commonSlot(statuses: readonly ReplicaStatus[]): number | null {
  let common: number | null = null;
  for (const { appliedUpTo, chosenUpTo, leader } of statuses) {
    if (leader === 0 || chosenUpTo !== appliedUpTo || appliedUpTo !== (common ?? appliedUpTo)) return null;
    common = appliedUpTo;
  }
  return common;
}

function usedAfterCrash({ replica, name }: Call): Error {
  return new Closed(
    `${name} was called on a replica that has ended: after a restart, get replica ${replica} from the cluster again`,
  );
}

/** What a caller learns whose replica crashes. */
function lossOf({ replica, name }: Call): Error {
  const what = `replica ${replica} has crashed before it answered ${name}`;
  return name === "propose" || name.startsWith("commands.") ? new OutcomeUnknown(what) : new Closed(what);
}
