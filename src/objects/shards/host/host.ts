// Runs a node's copies of some of the shards, in one thread.
import { every } from "../../../base/wait.js";
import type { Ask, Frame, HostPort } from "../mesh/messages.js";
import type { NodeId, View } from "../mesh/view.js";
import type { HostOptions } from "./copy.js";
import { CopyKeeper } from "./copy-keeper.js";
import { Requests } from "./requests.js";

const ALARMS_MS = 2000;

/** Which of a node's `hosts` has a shard. */
export function hostOf(shard: number, hosts: number): number {
  return shard % hosts;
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
      for (const { copy } of this.#keepers.values()) copy?.publish();
    });
  }

  know(view: View): void {
    const { plan, self } = view;
    this.#requests.know(view);
    if (plan === null) return;
    this.#share.copies = Math.max(1, plan.wanted.filter((nodes) => nodes.includes(self)).length);
    for (const keeper of this.#keepers.values()) keeper.know(view);
    if (this.#keepers.size > 0 || this.#isClosing) return;
    for (const shard of plan.wanted.keys())
      if (hostOf(shard, this.#hosts) === this.#index)
        this.#keepers.set(shard, new CopyKeeper(shard, view, this.#share, this.#options));
  }

  receive(from: NodeId, message: Frame | Ask): void {
    const copy = this.#keepers.get(message[1])?.copy ?? null;
    if (message[0] === "ask") void this.#requests.answer(from, message, copy);
    else copy?.network.receive(from, message);
  }

  carrying(node: NodeId): void {
    for (const { copy } of this.#keepers.values()) copy?.network.carrying(node);
  }

  /** The copies hand over their leadership, so the hub must stay open until this has settled. */
  async close(): Promise<void> {
    this.#isClosing = true;
    this.#stopTimer();
    await closeAll(this.#keepers.values());
  }
}
