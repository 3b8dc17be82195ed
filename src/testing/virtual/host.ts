// Where a replica runs in virtual time, one life after the other. It is the real replica, with the clock of its
// process, a port of the virtual network, and seeded random numbers.
import type { Random } from "../../base/random.js";
import { Replica, type ReplicaOptions } from "../../library/replica/replica.js";
import { Paxos } from "../../paxos/paxos.js";
import type { ReplicaId } from "../../paxos/terms/ballot.js";
import type { SimNetwork } from "./network.js";
import type { ProcessLife } from "./process-life.js";

/** What the host does not know about a replica. The timeouts default to those of `createReplica`. */
type Program<C, R, Q, A> = Pick<ReplicaOptions<C, R, Q, A>, "cluster" | "openStorage"> &
  Partial<ReplicaOptions<C, R, Q, A>>;

export class VirtualHost {
  readonly #id: ReplicaId;
  readonly #network: SimNetwork;
  readonly #random: Random;
  #life: ProcessLife | null = null;

  constructor(id: ReplicaId, network: SimNetwork, random: Random) {
    this.#id = id;
    this.#network = network;
    this.#random = random;
  }

  /** Ends the life before this one. The caller starts the replica, after it has added its listeners. */
  boot<C, R, Q, A>(life: ProcessLife, program: Program<C, R, Q, A>): Replica<C, R, Q, A> {
    this.halt();
    this.#life = life;
    const hexByte = () => this.#random.below(256).toString(16).padStart(2, "0");
    return new Replica({
      id: this.#id,
      network: this.#network.port(this.#id, life),
      clock: life,
      randomHex: (bytes) => Array.from({ length: bytes }, hexByte).join(""),
      makeCore: (options) => new Paxos(options),
      heartbeatMs: 50,
      electionMs: 500,
      requestTimeoutMs: 6000,
      ...program,
    });
  }

  /** The process ends at once: none of its tasks runs any more, and its connections close. */
  halt(): void {
    if (this.#life === null) return;
    this.#life.die();
    this.#life = null;
    this.#network.gone(this.#id);
  }
}
