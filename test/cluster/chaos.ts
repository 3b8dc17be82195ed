// Random faults for whole replicas, by seed: crashes with torn disk writes, partitions and transfers, with commands and
// reads on every replica. All acknowledged commands are executed, none twice, all replicas agree, and no read goes back
// in time.
import assert from "node:assert/strict";
import { Random } from "../../src/base/random.js";
import { jsonMachine } from "../../src/library/machine/json-machine.js";
import { MemoryCluster } from "../support/memory-cluster.js";

const STEPS = 60;

/** Every command in the order of execution. */
function history() {
  return jsonMachine({
    initial: { seen: [] as number[] },
    apply: (state, command: number) => state.seen.push(command),
    query: (state, _query: null) => [...state.seen],
  });
}

export interface ChaosOptions {
  readonly seed: number;
  /** This replica has no state. */
  readonly witness?: number;
}

export class Chaos {
  readonly #random: Random;
  readonly #cluster: MemoryCluster<number, number, null, number[]>;
  readonly #down = new Set<number>();
  readonly #cuts = new Set<string>();
  readonly #acknowledged = new Set<number>();
  /** The calls that must end, and the replica of each. */
  readonly #outcomes = new Map<Promise<void>, number>();
  #last = 0;
  #newestRead = 0;

  /** The replicas that take commands. */
  readonly #serving: readonly number[];

  constructor({ seed, witness }: ChaosOptions) {
    this.#random = new Random(seed);
    const small = { segmentBytes: 4096, tailBytes: 8192, snapshotBytes: 4096 };
    this.#cluster = new MemoryCluster({
      replicas: 3,
      machine: history,
      seed,
      ...(witness === undefined ? {} : { witness, ...small }),
    });
    this.#serving = this.#cluster.ids.filter((id) => id !== witness);
  }

  async run(): Promise<void> {
    const { clock } = this.#cluster;
    await this.#cluster.startAll();
    for (let step = 0; step < STEPS; step += 1) {
      await this.#step(this.#random.below(10));
      await clock.pass(this.#random.below(this.#random.below(4) === 0 ? 1500 : 30));
    }
    for (const pair of [...this.#cuts]) this.#toggle(pair);
    for (const id of this.#down) await this.#cluster.start(id);
    await clock.pass(8000);
    await clock.settle(Promise.all(this.#cluster.ids.map((id) => this.#cluster.replica(id).ready())));
    if (this.#serving.length === 2) await this.#takeTurns();
    await this.#check();
    await this.#cluster.closeAll();
  }

  /** With a witness, either of the others can go on alone, even with what was written while it was away. */
  async #takeTurns(): Promise<void> {
    const { clock } = this.#cluster;
    const [first, second] = this.#serving as [number, number];
    this.#crash(first);
    for (let i = 0; i < 20; i += 1) this.#propose(second);
    await clock.pass(3000);
    this.#crash(second);
    await this.#cluster.start(first);
    await clock.pass(3000);
    this.#last += 1;
    await clock.settle(this.#cluster.replica(first).propose(this.#last));
    await this.#cluster.start(second);
    await clock.settle(this.#cluster.replica(second).ready());
  }

  async #step(kind: number): Promise<void> {
    const up = this.#cluster.ids.filter((id) => !this.#down.has(id));
    const id = up[this.#random.below(up.length)]!;
    const replica = this.#cluster.replica(id);
    if (kind < 5) {
      if (this.#serving.includes(id)) for (let i = this.#random.below(30); i >= 0; i -= 1) this.#propose(id);
    } else if (kind === 5 && this.#down.size < 2) {
      this.#down.add(id);
      this.#crash(id);
    } else if (kind === 6) {
      for (const stopped of this.#down) {
        this.#down.delete(stopped);
        await this.#cluster.start(stopped);
        break;
      }
    } else if (kind === 7) {
      this.#toggle(["1-2", "2-3", "1-3"][this.#random.below(3)]!);
    } else if (kind === 8) {
      if (this.#serving.includes(id)) this.#read(id);
    } else if (kind === 9 && replica.status().role === "leader") {
      this.#outcomes.set(replica.transferLeadership().catch(assertCode("UNAVAILABLE")), id);
    }
  }

  #crash(id: number): void {
    this.#cluster.crash(id);
    for (const [outcome, at] of this.#outcomes) if (at === id) this.#outcomes.delete(outcome);
  }

  #propose(id: number): void {
    this.#last += 1;
    const command = this.#last;
    const outcome = this.#cluster
      .replica(id)
      .propose(command)
      .then(() => void this.#acknowledged.add(command), assertCode("OUTCOME_UNKNOWN", "UNAVAILABLE"));
    this.#outcomes.set(outcome, id);
  }

  #read(id: number): void {
    const floor = Math.max(this.#newestRead, this.#acknowledged.size);
    const outcome = this.#cluster
      .replica(id)
      .read(null)
      .then((seen) => {
        assert.ok(seen.length >= floor, `read ${seen.length} executed commands after ${floor}`);
        this.#newestRead = Math.max(this.#newestRead, seen.length);
      }, assertCode("UNAVAILABLE"));
    this.#outcomes.set(outcome, id);
  }

  #toggle(pair: string): void {
    const [a, b] = pair.split("-").map(Number) as [number, number];
    if (this.#cuts.delete(pair)) {
      this.#cluster.network.heal(a, b);
    } else {
      this.#cuts.add(pair);
      this.#cluster.network.cut(a, b);
    }
  }

  async #check(): Promise<void> {
    const { clock } = this.#cluster;
    const ids = this.#serving;
    await clock.settle(Promise.all(this.#outcomes.keys()));
    await clock.settle(this.#cluster.replica(ids[0]!).propose(0));
    await this.#cluster.level(ids);
    const states = await Promise.all(ids.map((id) => this.#cluster.replica(id).read(null, { local: true })));
    for (const state of states) assert.deepEqual(state, states[0]);
    const seen = new Set(states[0]);
    assert.equal(seen.size, states[0]!.length, "no command was executed twice");
    for (const command of this.#acknowledged) assert.ok(seen.has(command), `${command} was acknowledged`);
    for (const id of this.#cluster.ids) {
      const surprises = this.#cluster.faults(id).filter((text) => !text.includes("cannot reach a majority"));
      assert.deepEqual(surprises, []);
    }
  }
}

function assertCode(...codes: readonly string[]): (error: Error & { code?: string }) => void {
  return (error) => assert.ok(codes.includes(error.code ?? ""), `${error.name}: ${error.message}`);
}
