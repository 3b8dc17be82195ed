// One seeded run of discovery. Machines with the same settings start in any order, under faults and with a DNS that
// lies, within what G5 assumes. There must never be two clusters. When the faults end, all must be voters of one
// cluster that has every acknowledged command; or, if too many disks were lost for that, those without a place must say
// what to do.
import { Random } from "../../src/base/random.js";
import { Closed, OutcomeUnknown, Unavailable } from "../../src/library/replica/calls/errors.js";
import type { ListReplica, Machine } from "./machine.js";
import { type Dns, nameOf, Site } from "./site.js";

const SIZES = [1, 2, 3, 3, 3, 3, 5];
const DNS: readonly Dns[] = ["true", "true", "any", "split", "split"];
const STEP_MS = 100;
const FAULTS_MS = 10_000;
const HEALING_MS = 60_000;
/** How long a cluster without a majority must stay as it is. */
const WAITING_MS = 8000;
const REPLACE_AFTER_MS = 3000;
const ADVICE = /start (?:the others|them) with empty data directories/;

/** What every campaign must see at least once. */
export const SITUATIONS = [
  "a cluster is whole in the end",
  "a disk is lost while the cluster forms",
  "a member takes the place of its lost disk",
  "a member that stays away is replaced",
  "a majority is lost, and the others wait",
  "all addresses change at once",
  "as many disks are lost as a new cluster needs",
  "twice as many machines start as a cluster needs",
] as const;

export interface Outcome {
  readonly violation: string | null;
  readonly reached: ReadonlySet<(typeof SITUATIONS)[number]>;
}

export async function runDiscovery(seed: number, trace?: (line: string) => void): Promise<Outcome> {
  const run = new Run(new Random(seed), trace);
  await run.form();
  if ((await run.heal()) && run.site.violation === null) {
    await run.disturb();
    await run.heal();
  }
  for (const machine of run.site.machines) machine.stop(false);
  return { violation: run.site.violation, reached: run.reached };
}

class Run {
  readonly site: Site;
  readonly reached = new Set<(typeof SITUATIONS)[number]>();
  readonly #random: Random;
  readonly #size: number;
  readonly #dns: Dns;
  /** Whether more disks may be lost than the cluster survives. */
  readonly #isReckless: boolean;
  readonly #acknowledged: number[] = [];
  /** It never loses its disk: nothing could know of a cluster that has lost all. */
  #kept: Machine;
  /** Machines without the cluster's data: beyond its first members, and since it was last whole. */
  #spare: number;
  #lost = 0;
  /** Counts the times that the faults have ended. */
  #healings = 0;
  #commands = 0;

  constructor(random: Random, trace?: (line: string) => void) {
    this.#random = random;
    const size = this.#pick(SIZES);
    const dns = this.#pick(DNS);
    this.#size = size;
    this.#isReckless = this.#chance(0.4);
    this.#spare = this.#chance(0.4) ? 0 : random.below(dns === "true" ? 4 : Math.min(size, 3));
    const witness = size >= 3 && this.#chance(0.2) ? nameOf(random.below(size)) : undefined;
    const replaceAfterMs =
      !this.#isReckless && this.#chance(0.3) ? REPLACE_AFTER_MS : Number.POSITIVE_INFINITY;
    const names = { token: "sim", name: undefined, hostName: "", peerUrls: undefined };
    const site = new Site(random, { ...names, size, quorum: "majority", witness, replaceAfterMs }, trace);
    this.site = site;
    this.#dns = dns;
    for (let i = 0; i < size + this.#spare; i += 1) site.add();
    if (this.#spare >= size) this.reached.add("twice as many machines start as a cluster needs");
    this.#kept = site.machines[random.below(size)]!;
    this.#takeSides();
    site.onRemoved = (machine) => this.#onRemoved(machine);
    trace?.(
      `size ${size}, ${site.machines.length} machines, DNS ${dns}, witness ${witness}, reckless ${this.#isReckless}`,
    );
  }

  #chance(of: number): boolean {
    return this.#random.next() < of;
  }

  #pick<T>(among: readonly T[]): T {
    return among[this.#random.below(among.length)]!;
  }

  /** Within `ms`, unless the faults have ended by then. */
  #later(ms: number, task: () => void): void {
    const healings = this.#healings;
    this.site.time.after(this.#random.next() * ms, () => healings === this.#healings && task());
  }

  #takeSides(): void {
    this.site.side = new Set(this.site.machines.filter(() => this.#chance(0.5)));
    this.site.rewire();
  }

  /** The machines start, and some faults aim at the moment of the first pledge. */
  async form(): Promise<void> {
    const { site } = this;
    if (this.#chance(0.3)) this.#partition(6000);
    for (const machine of site.machines) this.#later(this.#chance(0.1) ? 8000 : 1500, () => machine.start());
    site.onPledge = () => {
      site.onPledge = () => {};
      for (let i = this.#random.below(4); i > 0; i -= 1)
        this.#later(this.#pick([50, 600]), () => this.#fault());
    };
    await this.disturb();
  }

  async disturb(): Promise<void> {
    const { site } = this;
    site.dns = this.#dns;
    if (this.#chance(0.4)) site.noise = { loss: 0.02, delayMs: 300 };
    // These need a cluster that is whole, and so would be rare.
    if (this.#isWhole) this.#abandon(this.#pick(site.machines));
    if (this.#isWhole && this.#chance(0.5)) this.#wipeMost();
    for (let i = this.#random.below(7); i > 0; i -= 1) this.#later(FAULTS_MS, () => this.#fault());
    await this.#watch(FAULTS_MS, () => {
      if (this.#chance(0.2)) this.#propose();
      return false;
    });
  }

  #fault(): void {
    const { site } = this;
    const machine = this.#pick(site.machines);
    this.#pick([
      () => this.#restart(machine),
      () => this.#restart(machine),
      () => this.#wipe(machine),
      () => this.#wipe(machine),
      () => this.#wipeMost(),
      () => this.#moveAll(),
      () => this.#partition(4000),
      () => this.#pause(machine),
      () => this.#abandon(machine),
      () => this.#takeSides(),
    ])();
  }

  #restart(machine: Machine, moves = this.#chance(0.5)): void {
    machine.stop(this.#chance(0.5));
    if (moves) machine.address = this.site.freeAddress();
    this.#later(this.#pick([20, 2500]), () => this.site.machines.includes(machine) && machine.start());
  }

  #moveAll(): void {
    if (this.#isWhole) this.reached.add("all addresses change at once");
    for (const machine of this.site.machines) machine.stop(false);
    for (const machine of this.site.machines) this.#restart(machine, true);
  }

  #partition(ms: number): void {
    const { site } = this;
    site.isPartitioned = true;
    this.#takeSides();
    this.#later(ms, () => {
      site.isPartitioned = false;
      site.rewire();
    });
  }

  #pause({ process }: Machine): void {
    if (process === null || process.life.isPaused) return;
    process.life.isPaused = true;
    this.site.time.after(this.#random.next() * 3000, () => process.life.resume());
  }

  get #mayLose(): boolean {
    const mayFormAnother = this.site.dns !== "true" && this.#spare + this.#lost + 1 >= this.#size;
    return !mayFormAnother && (this.#isReckless || 2 * (this.#lost + 1) < this.#size);
  }

  #wipe(machine: Machine): void {
    if (machine === this.#kept || !this.#mayLose) return;
    this.#lost += 1;
    const isForming = this.site.clusterId === null;
    if (isForming) this.reached.add("a disk is lost while the cluster forms");
    else if (this.#lost === this.#size) this.reached.add("as many disks are lost as a new cluster needs");
    machine.wipe();
    this.#restart(machine);
  }

  /** Meanwhile, the last one with data is down or cut off. */
  #wipeMost(): void {
    const { site } = this;
    if (!this.#isReckless) return;
    for (const machine of site.machines) this.#wipe(machine);
    site.side = new Set([this.#kept]);
    site.isPartitioned = this.#chance(0.5);
    if (!site.isPartitioned) this.#kept.stop(false);
    site.rewire();
  }

  /** The machine is gone for good, and one with another name comes. */
  #abandon(machine: Machine): void {
    const { site } = this;
    const mayGo =
      site.settings.replaceAfterMs === REPLACE_AFTER_MS && machine !== this.#kept && this.#mayLose;
    if (!mayGo || !this.#isWhole) return;
    this.#lost += 1;
    machine.stop(false);
    site.machines.splice(site.machines.indexOf(machine), 1);
    const successor = site.add();
    this.#later(2 * REPLACE_AFTER_MS, () => successor.start());
    this.reached.add("a member that stays away is replaced");
  }

  #onRemoved(machine: Machine): void {
    if (this.site.settings.replaceAfterMs !== REPLACE_AFTER_MS)
      this.site.violate(`staysMember: ${machine.name} was removed, although it has its disk`);
    this.#spare += 1;
    machine.wipe();
    machine.start();
  }

  #propose(): void {
    const { process } = this.#pick(this.site.machines);
    if (!process?.identity || process.life.isPaused || this.#isWitness(process.replica)) return;
    this.#commands += 1;
    const command = this.#commands;
    process.replica.propose(command).then(
      () => this.#acknowledged.push(command),
      (error: Error) => {
        if (![Unavailable, OutcomeUnknown, Closed].some((kind) => error instanceof kind))
          this.site.violate(`a command fails: ${error.message}`);
      },
    );
  }

  #isWitness({ options }: ListReplica): boolean {
    return options.cluster.members.find(({ id }) => id === options.id)!.name === this.site.settings.witness;
  }

  get #leaders(): ListReplica[] {
    const replicas = this.site.machines.flatMap(({ process }) => process?.replica ?? []);
    return replicas.filter(({ leadingBallot }) => leadingBallot !== 0);
  }

  /** Whether every machine votes, nobody else is a member, and all know where the others are. */
  get #isWhole(): boolean {
    const { machines } = this.site;
    const wanted = machines.map(
      ({ name, address, process }) => `${process?.identity?.replica} ${name} ${address} true`,
    );
    const knowsAll = ({ process }: Machine): boolean => {
      const members = process?.replica.members() ?? [];
      const known = members.map(({ id, name, address, isVoter }) => `${id} ${name} ${address} ${isVoter}`);
      return known.length === wanted.length && known.every((member) => wanted.includes(member));
    };
    return this.#leaders[0]?.reconciler?.isSettled === true && machines.every(knowsAll);
  }

  /** Lets time pass until `isDone`, a violation, or for `ms`. */
  async #watch(ms: number, isDone: () => boolean): Promise<void> {
    const { site } = this;
    for (const end = site.time.queue.now + ms; site.time.queue.now < end && site.violation === null; ) {
      await site.time.pass(STEP_MS);
      if (this.#leaders.some(({ voters }) => voters.length < this.#size))
        site.violate("keepsSize: the cluster has fewer voters than its size");
      if (this.#isWhole) {
        if (this.#lost > 0) this.reached.add("a member takes the place of its lost disk");
        [this.#spare, this.#lost, this.#kept] = [0, 0, this.#pick(site.machines)];
      }
      if (isDone()) return;
    }
  }

  /** Resolves with whether the cluster is whole. */
  async heal(): Promise<boolean> {
    const { site } = this;
    this.#healings += 1;
    site.onPledge = () => {};
    Object.assign(site, { dns: "true", isPartitioned: false, noise: { loss: 0, delayMs: 1 } });
    for (const machine of site.machines) machine.start();
    site.rewire();
    const mayBeLost = 2 * this.#lost >= this.#size;
    let waitedMs = 0;
    let before: string | null = null;
    await this.#watch(HEALING_MS, () => {
      const states = mayBeLost && this.#leaders.length === 0 ? String(this.#states) : null;
      waitedMs = states !== null && states === before ? waitedMs + STEP_MS : 0;
      before = states;
      return this.#isWhole || waitedMs >= WAITING_MS;
    });
    if (site.violation !== null) return false;
    const isWhole = this.#isWhole;
    if (isWhole) await this.#checkCommands();
    else if (waitedMs >= WAITING_MS) this.#checkAdvice();
    else site.violate(`progress: the cluster is not whole: ${this.#states.join("; ")}`);
    return isWhole;
  }

  get #states(): string[] {
    return this.site.machines.map(({ name, process }) => {
      const { replica, identity } = process!;
      const members = replica
        .members()
        .map((one) => `${one.id}${one.name}${one.isVoter ? "" : "?"}@${one.address}`);
      return `${name}: ${identity ? `led by ${replica.leader}, with ${members.join(" ")}` : replica.notReady().message}`;
    });
  }

  #checkAdvice(): void {
    this.reached.add("a majority is lost, and the others wait");
    const states = this.#states;
    const waiting = states.filter((_, i) => !this.site.machines[i]!.process!.identity);
    const isFormed = waiting.length < states.length;
    const isAdvised = (state: string): boolean => ADVICE.test(state);
    if (!(isFormed ? waiting.every(isAdvised) : waiting.some(isAdvised)))
      this.site.violate(`advice: members wait without saying what to do: ${states.join("; ")}`);
  }

  async #checkCommands(): Promise<void> {
    const { site } = this;
    this.reached.add("a cluster is whole in the end");
    const acknowledged = [...this.#acknowledged];
    const list = await site.time.answer(this.#leaders[0]!.read(undefined));
    const lost = acknowledged.filter((command) => !list.includes(command));
    if (lost.length > 0) site.violate(`durability: the acknowledged commands ${lost.join(", ")} are lost`);
  }
}
