// `testCluster`: a cluster in the memory of a test, which cuts, crashes and restarts it.

/// <reference lib="esnext.disposable" preserve="true" />
import { checkKnown } from "../base/known-options.js";
import type { ReplicaOf } from "../library/api/named.js";
import { Closed } from "../library/replica/calls/errors.js";
import type { ObjectTypes } from "../objects/machine/json-object.js";
import type { ObjectNode } from "../objects/node/object-node.js";
import type { ObjectOptions } from "../objects/object-machine.js";
import { checkGroups, checkId, checkJump, checkMake, checkReplicas, checkSeed } from "./check-options.js";
import { Cluster } from "./cluster.js";
import { handleOf, type Until } from "./handle.js";
import type { Host } from "./host.js";
import { objectProgram, type Program } from "./object-program.js";
import type { MakeMachine, SomeMachine } from "./some-machine.js";

export interface TestClusterOptions<Machine extends SomeMachine> {
  /** Makes a new state machine. It is called whenever a replica starts. */
  readonly machine: MakeMachine<Machine>;
  /** How many replicas there are; their ids are 1, 2 and so on. Default: 3. */
  readonly replicas?: number | undefined;
  /** The same seed gives the same delays, elections and losses. Default: 1. */
  readonly seed?: number | undefined;
}

/**
 * A cluster in memory and in virtual time. Time passes only while the test waits for a replica or for a method of the
 * cluster, and then as fast as the computer can. As soon as two replicas differ, whatever the test waits for rejects.
 */
export interface TestCluster<Machine extends SomeMachine> {
  /** A running replica, as `createReplica` returns it. After a restart, call this again. */
  replica(id: number): ReplicaOf<Machine>;
  /** Disconnects groups of replicas from each other, such as `cut([1], [2, 3])`. */
  cut(...groups: readonly (readonly number[])[]): void;
  /** Undoes all cuts. */
  heal(): void;
  /** A power failure: the replica stops at once, and loses what it has not synced or committed. */
  crash(id: number): void;
  /** Starts a replica again, and resolves when it has read its disk. One that is running is closed before. */
  restart(id: number): Promise<ReplicaOf<Machine>>;
  /**
   * Restarts a replica with another program, which it keeps from then on. Returns this cluster, with the types of the
   * new machine.
   */
  upgrade<Next extends SomeMachine>(id: number, machine: MakeMachine<Next>): Promise<TestCluster<Next>>;
  /**
   * Waits until all running replicas have executed the same commands, and a version that all have is in force. Rejects
   * with the history if their states differ, if a migration fails or is missing, or if they do not get that far.
   */
  settled(): Promise<void>;
  /** Lets this many milliseconds of virtual time pass. */
  sleep(ms: number): Promise<void>;
  /** The virtual time of day in milliseconds since 1970. The clocks of the replicas differ from it by a little. */
  now(): number;
  /** What has happened so far, as text: one line for each command and each fault. */
  history(): string;
  /** Closes all replicas. */
  close(): Promise<void>;
  /** The same as `close`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void>;
}

export interface ObjectClusterOptions<Types extends ObjectTypes>
  extends Omit<ObjectOptions<Types>, "cacheSize">,
    Omit<TestClusterOptions<never>, "machine"> {}

/**
 * A `TestCluster` of nodes. It calls the program's `effects`. Virtual time stands still for each, until it ends, calls
 * a node or its `objects`, or has taken two real seconds. In commands, queries and migrations, `Date` shows the node's
 * virtual time of day, and `Math.random` and the global `crypto.randomUUID` follow from the seed.
 */
export interface ObjectCluster<Types extends ObjectTypes>
  extends Omit<TestCluster<never>, "replica" | "restart" | "upgrade"> {
  /** A running node, as `createNode` returns it. After a restart, call this again. */
  node(id: number): ObjectNode<Types>;
  /** Starts a node again, and resolves when it has read its disk. One that is running is closed before. */
  restart(id: number): Promise<ObjectNode<Types>>;
  /** Restarts a node with other objects, which it keeps from then on. Returns this cluster, with their types. */
  upgrade<Next extends ObjectTypes>(id: number, objects: Next): Promise<ObjectCluster<Next>>;
  /**
   * Also waits until the messages are delivered, except those that wait behind one that has failed. If objects
   * never stop sending messages, it waits for about a thousand in a row.
   */
  settled(): Promise<void>;
  /** Sets the time of day ahead on all nodes at once. Then `settled` waits for the alarms that have become due. */
  jump(ms: number): void;
}

/**
 * Starts a cluster in memory, with a `machine` or with `objects`, and resolves when it is ready.
 *
 * @example
 * ```ts
 * import { jsonMachine } from "synod";
 * import { testCluster } from "synod/testing";
 *
 * const machine = () => jsonMachine({
 *   initial: { total: 0 },
 *   commands: { add: (state, amount: number) => (state.total += amount) },
 *   queries: { total: (state) => state.total },
 * });
 * const cluster = await testCluster({ machine });
 * await cluster.replica(1).commands.add(2);
 * cluster.crash(1);
 * console.log(await cluster.replica(2).queries.total()); // 2
 * await cluster.close();
 * ```
 */
export function testCluster<Machine extends SomeMachine, Types extends ObjectTypes | undefined = undefined>(
  options: TestClusterOptions<Machine> | ObjectClusterOptions<NonNullable<Types>>,
): Promise<undefined extends Types ? TestCluster<Machine> : ObjectCluster<NonNullable<Types>>>;
export async function testCluster(
  options: Partial<TestClusterOptions<SomeMachine> & ObjectClusterOptions<ObjectTypes>>,
): Promise<unknown> {
  const hasObjects = options?.objects !== undefined;
  checkKnown("testCluster", options, [
    ...(hasObjects ? ["objects", "driver"] : ["machine", "objects"]),
    "replicas",
    "seed",
  ]);
  const { replicas, seed, driver } = options;
  const programOf = (given: unknown): Program => {
    if (hasObjects) return objectProgram("testCluster", { objects: given as ObjectTypes, driver });
    checkMake(given);
    return given as MakeMachine;
  };
  const machine = programOf(hasObjects ? options.objects : options.machine);
  const cluster = new Cluster({ machine, replicas: checkReplicas(replicas), seed: checkSeed(seed) });
  await cluster.form();
  return new World(cluster, programOf);
}

class World<Machine extends SomeMachine> implements TestCluster<Machine> {
  readonly #cluster: Cluster;
  readonly #programOf: (given: unknown) => Program;

  constructor(cluster: Cluster, programOf: (given: unknown) => Program) {
    this.#cluster = cluster;
    this.#programOf = programOf;
  }

  node(id: number): unknown {
    return this.replica(id);
  }

  jump(ms: number): void {
    this.#cluster.jump(checkJump(ms));
  }

  replica(id: number): ReplicaOf<Machine> {
    const { running } = this.#host(id);
    if (running === null)
      throw new Closed(`replica ${id} has crashed: start it with \`await restart(${id})\``);
    const until: Until = (answer, call) => this.#cluster.until(running, answer, call);
    return handleOf(running.replica, id, until) as unknown as ReplicaOf<Machine>;
  }

  #host(id: number): Host {
    return this.#cluster.host(checkId(id, this.#cluster.ids));
  }

  cut(...groups: readonly (readonly number[])[]): void {
    checkGroups(groups, this.#cluster.ids);
    this.#cluster.cut(groups);
  }

  heal(): void {
    this.#cluster.heal();
  }

  crash(id: number): void {
    if (this.#host(id).running === null) throw new Closed(`replica ${id} has crashed already`);
    this.#cluster.crash(id);
  }

  async restart(id: number): Promise<ReplicaOf<Machine>> {
    const host = this.#host(id);
    this.#cluster.check();
    if (host.running !== null) await this.#cluster.close(id);
    await this.#cluster.start(id);
    return this.replica(id);
  }

  async upgrade<Next extends SomeMachine>(
    id: number,
    machine: MakeMachine<Next>,
  ): Promise<TestCluster<Next>> {
    this.#cluster.install(this.#host(id).id, this.#programOf(machine));
    await this.restart(id);
    return new World(this.#cluster, this.#programOf);
  }

  async settled(): Promise<void> {
    this.#cluster.check();
    await this.#cluster.settle();
  }

  async sleep(ms: number): Promise<void> {
    this.#cluster.check();
    await this.#cluster.time.pass(ms);
  }

  now(): number {
    return this.#cluster.now;
  }

  history(): string {
    return this.#cluster.history();
  }

  async close(): Promise<void> {
    await this.#cluster.end();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
