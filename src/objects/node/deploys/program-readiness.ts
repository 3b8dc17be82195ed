// Whether a node is ready without a migration that is in force (O10). One that has started so is not, which stops a
// rollback before it reaches the last node that can run commands. One that was running is, while another serves it.
import { type CancelSignal, untilCanceled } from "../../../base/cancel.js";
import { Unavailable } from "../../../library/for-products/errors.js";
import { failsUnlessBusy, pause, waitUntil } from "../../../library/for-products/replicas.js";
import type { Group } from "../group.js";
import { fitOfMember } from "./fitting-leader.js";

const RETRY_MS = 100;

export const LACKS_MIGRATION =
  "its program lacks a migration that is in force, and that cannot be rolled back: start the newer program here";

/** For a node with one shard. */
export class ProgramReadiness {
  readonly #group: Group;
  /** The program has had all migrations of a catalog that was the latest. */
  #hasFitted = false;

  constructor(group: Group) {
    this.#group = group;
    void this.#judgeStart();
  }

  /** Also resolves when the node has stopped. */
  async ready(signal: CancelSignal | undefined): Promise<void> {
    const { replica, objects } = this.#group;
    const notReady = (): Error =>
      new Unavailable(`this node is not ready: ${LACKS_MIGRATION}`, { cause: signal?.reason });
    while (replica.isOpen && objects.fit === "behind") {
      if (signal?.aborted) throw notReady();
      const isServed = this.#isServedByLeader();
      if (await (signal ? untilCanceled(isServed, signal, notReady) : isServed)) return;
      await pause(replica, RETRY_MS, signal);
    }
  }

  async #judgeStart(): Promise<void> {
    const group = this.#group;
    const { replica, objects } = group;
    for (; !this.#hasFitted; await pause(replica, RETRY_MS)) {
      await waitUntil(replica, () => replica.isReadable && replica.leader !== 0 && objects.fit !== "behind");
      if (!replica.isOpen || group.isWitness) return;
      await failsUnlessBusy(replica, "compare the program with the catalog", async () => {
        await replica.catchUp();
        this.#hasFitted = objects.fit !== "behind";
      });
    }
  }

  async #isServedByLeader(): Promise<boolean> {
    const { replica } = this.#group;
    const { leader } = replica;
    if (!this.#hasFitted || leader === 0 || leader === replica.options.id) return false;
    let fits = false;
    await failsUnlessBusy(replica, "ask which program the leader has", async () => {
      fits = (await fitOfMember(this.#group, leader)) === "fits";
    });
    return fits;
  }
}
