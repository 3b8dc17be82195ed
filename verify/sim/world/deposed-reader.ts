// The worst clients for a leader lease. While two replicas believe that they lead, these write at the newer one and
// read at the older one, whether that is running or paused.
import type { Recorded } from "../observer/execution-order.js";
import { Client } from "./client.js";
import type { World } from "./world.js";

const LOOK_MS = 4;
/** Above the ids of all other clients. */
const FIRST_ID = 900;
const KEY = "deposed";

export class DeposedReader {
  readonly #world: World;
  readonly #history: Recorded[];
  readonly #writer: Client;
  #readers = 0;
  #writes = 0;
  /** The ballot of the older leader that was last read from, and the newer one's. One read for each pair is enough. */
  #lastPair = "";
  #isStopped = false;

  constructor(world: World, history: Recorded[]) {
    this.#world = world;
    this.#history = history;
    this.#writer = new Client({ world, id: FIRST_ID, history });
    this.#look();
  }

  stop(): void {
    this.#isStopped = true;
  }

  #look(): void {
    const world = this.#world;
    if (this.#isStopped) return;
    world.queue.after(LOOK_MS, () => this.#look());
    const leaders = [...world.hosts.values()].filter(({ core }) => core?.isLeading === true);
    if (leaders.length < 2) return;
    const [newer, older] = leaders.sort((a, b) => b.core!.promised - a.core!.promised);
    const pair = `${older!.core!.promised} ${newer!.core!.promised}`;
    if (pair === this.#lastPair) return;
    if (world.ghost.visibleUpTo <= older!.core!.chosenUpTo) {
      this.#writes += 1;
      this.#writer.ask(newer!, { kind: "put", key: KEY, value: `deposed ${this.#writes}` });
      return;
    }
    this.#lastPair = pair;
    this.#readers += 1;
    world.reach("a deposed leader is asked to read");
    const reader = new Client({ world, id: FIRST_ID + this.#readers, history: this.#history });
    reader.ask(older!, { kind: "get", key: KEY });
  }
}
