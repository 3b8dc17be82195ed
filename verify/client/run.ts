// One seeded run: programs use a cluster through `synod/client`, under the faults of the simulated server and faults
// of their own. Afterwards every client must work again, every watch must catch up, and closing must leave nothing.
import { AUTH, Client, ifRefused } from "../server/clients/client.js";
import { FAULTS_MS, Faults } from "../server/faults.js";
import { Operator } from "../server/operator.js";
import { Contest, holdLease } from "./holders.js";
import { compareAndSwap, get, list, put, remove } from "./keys.js";
import { Network } from "./network.js";
import { Program } from "./program.js";
import type { Situation } from "./situations.js";
import { Troubles } from "./troubles.js";
import { Watcher } from "./watcher.js";
import { World } from "./world.js";

const PROGRAMS = ["ann", "bob"];
/** How many calls each program makes at once, besides those for its lease and its lock. */
const CALLERS = 3;
const CALLS = [put, put, put, compareAndSwap, remove, get, get, list];
const LOOK_MS = 100;
const PATIENCE_MS = 60_000;

export interface Outcome {
  readonly failure: Error | null;
  readonly reached: Set<Situation>;
}

export async function runClients(seed: number): Promise<Outcome> {
  const world = new World(seed);
  const { log } = world;
  await log.play(() => new Run(world).play());
  return { failure: log.violation === null ? null : new Error(log.violation), reached: world.reached };
}

/** Clients have a fixed list of endpoints, so members are added and replaced, but none is removed. */
class KeepingOperator extends Operator {
  override remove(): void {}
}

class Run {
  readonly #world: World;
  readonly #network: Network;
  /** The operator's client, which is not under test. */
  readonly #root: Client;
  readonly #faults: Faults;
  readonly #contest = new Contest();
  readonly #watchers = new Map<Program, Watcher>();
  #isBusy = true;

  constructor(world: World) {
    const { site } = world;
    this.#world = world;
    this.#network = new Network(world);
    this.#root = new Client(site, "root");
    this.#faults = new Faults(site, new KeepingOperator(site, this.#root));
  }

  async play(): Promise<void> {
    const { log, dice, site, reached } = this.#world;
    for (const machine of site.machines) machine.start();
    await this.#until("the cluster does not form", () => this.#faults.isWhole);
    const hasLateUsers = site.settings.hasUsers && dice.chance(0.3);
    if (site.settings.hasUsers && !hasLateUsers) await this.#addUsers();
    const programs = PROGRAMS.map((name) => this.#start(name));
    this.#faults.begin();
    await Promise.all([
      new Troubles(this.#world, this.#network, this.#root).run(FAULTS_MS),
      dice.chance(0.4) && this.#closeEarly(dice.pick(programs)),
      this.#endFaults(),
      hasLateUsers &&
        log.sleep(dice.below(FAULTS_MS / 2)).then(async () => {
          await this.#addUsers();
          reached.add("authentication is turned on under load");
        }),
    ]);
    this.#isBusy = false;
    for (const [program, watcher] of this.#watchers)
      if (!program.isClosed) await this.#checkRecovery(program, watcher);
    await Promise.all([...this.#watchers.keys()].map((program) => program.close()));
  }

  #start(name: string): Program {
    const { log, dice } = this.#world;
    const program = new Program(this.#world, this.#network, name);
    const repeat = async (pauseMs: number, act: () => Promise<void>): Promise<void> => {
      while (this.#isBusy && !program.isClosed) {
        await act();
        await log.sleep(dice.below(pauseMs));
      }
    };
    for (let i = 0; i < CALLERS; i += 1) repeat(300, () => dice.pick(CALLS)(program)).catch(log.fail);
    repeat(1000, () => holdLease(program)).catch(log.fail);
    repeat(1000, () => this.#contest.hold(program)).catch(log.fail);
    const watcher = new Watcher(program);
    this.#watchers.set(program, watcher);
    watcher.run().catch(log.fail);
    return program;
  }

  async #closeEarly(program: Program): Promise<void> {
    const { log, dice, reached } = this.#world;
    await log.sleep(dice.below(FAULTS_MS));
    reached.add("a client is closed during its calls");
    await Promise.all([program.close(), this.#start("cy")]);
  }

  async #endFaults(): Promise<void> {
    const { log } = this.#world;
    const faults = this.#faults;
    for (const end = log.now + FAULTS_MS; log.now < end; await log.sleep(LOOK_MS)) faults.look();
    log.tell("-", "the faults of the members end");
    faults.end();
    await this.#until("the cluster is not whole", () => {
      faults.supervise();
      return faults.isWhole;
    });
  }

  /** Under faults any step may fail, or have its effect unnoticed, so all are repeated until the last succeeds. */
  #addUsers(): Promise<void> {
    const root = this.#root;
    return this.#until("authentication cannot be turned on", async () => {
      await root.call(AUTH.userAdd, { name: "root", password: "root" }).catch(ifRefused);
      await root.call(AUTH.roleAdd, { name: "root" }).catch(ifRefused);
      await root.call(AUTH.userGrantRole, { user: "root", role: "root" }).catch(ifRefused);
      return (await root.call(AUTH.authEnable, {}).catch(ifRefused)) !== undefined;
    });
  }

  async #checkRecovery(program: Program, watcher: Watcher): Promise<void> {
    const world = this.#world;
    let revision = 0;
    await this.#until(`${program.name} cannot write`, async () => {
      this.#faults.supervise();
      const outcome = await program.attempt("a put", () =>
        program.client.put(world.someKey(), world.newValue()),
      );
      if (outcome.kind === "answered") ({ revision } = outcome.result);
      return outcome.kind === "answered";
    });
    await this.#until(`the watch of ${program.name} does not get revision ${revision}`, () => {
      this.#faults.supervise();
      return watcher.revision >= revision;
    });
  }

  async #until(otherwise: string, isDone: () => boolean | Promise<boolean>): Promise<void> {
    const { log } = this.#world;
    for (const end = log.now + PATIENCE_MS; !(await isDone()); await log.sleep(LOOK_MS)) {
      if (log.now > end) log.violate(`progress: ${otherwise}`);
    }
  }
}
