// Runs a node's copies of some of the shards, in one thread.
import { assert } from "../../../base/assert.js";
import { every } from "../../../base/wait.js";
import type { HostMessage, HostPort } from "../mesh/messages.js";
import type { NodeId } from "../mesh/reports.js";
import type { View } from "../mesh/view.js";
import type { HostOptions } from "./copy.js";
import { CopyKeeper } from "./copy-keeper.js";
import { Requests } from "./requests.js";

const ALARMS_MS = 2000;

function hostIndexOf(shard: number, hosts: number): number {
  return shard % hosts;
}

/** Which of a node's hosts has a shard. */
export function hostOf<AnyHost>(hosts: readonly AnyHost[], shard: number): AnyHost {
  const host = hosts[hostIndexOf(shard, hosts.length)];
  assert(host !== undefined, "a node has at least one host");
  return host;
}

/** Waits for all, even if one fails. */
export async function closeAll(parts: Iterable<{ close(): Promise<void> }>): Promise<void> {
  const closings = Array.from(parts, (part) => part.close());
  await Promise.allSettled(closings);
  await Promise.all(closings);
}

export class Host implements HostPort {
  readonly #index: number;
  readonly #hosts: number;
  readonly #options: HostOptions;
  readonly #keepers = new Map<number, CopyKeeper>();
  readonly #requests: Requests;
  readonly #share = { copies: 1 };
  readonly #stopTimer: () => void;
  #isClosing = false;

  constructor(index: number, hosts: number, options: HostOptions) {
    this.#index = index;
    this.#hosts = hosts;
    this.#options = options;
    this.#requests = new Requests(options.hub, 1 / hosts);
    this.#stopTimer = every(options.platform.clock, ALARMS_MS, () => {
      for (const { copy } of this.#keepers.values()) copy?.review();
    });
  }

  onView(view: View): void {
    this.#requests.onView(view);
    if (view.stage === "joining") return;
    this.#share.copies = Math.max(1, view.shards.filter(({ wanted }) => wanted.includes(view.self)).length);
    for (const keeper of this.#keepers.values()) keeper.onView(view);
    if (this.#keepers.size > 0 || this.#isClosing) return;
    for (const { shard } of view.shards)
      if (hostIndexOf(shard, this.#hosts) === this.#index)
        this.#keepers.set(shard, new CopyKeeper(shard, view, this.#share, this.#options));
  }

  receive(from: NodeId, message: HostMessage): void {
    const copy = this.#keepers.get(message.shard)?.copy ?? null;
    if (message.kind === "request") this.#requests.answer(from, message, copy);
    else copy?.network.receive(from, message);
  }

  onCarrying(node: NodeId): void {
    for (const { copy } of this.#keepers.values()) copy?.network.onCarrying(node);
  }

  /** The copies hand over their leadership, so the hub must stay open until this has settled. */
  async close(): Promise<void> {
    this.#isClosing = true;
    this.#stopTimer();
    await closeAll(this.#keepers.values());
  }
}
