// Makes snapshot pieces between replicas of one process slow or lost; all other messages arrive at once.
import type { MemoryHub } from "../../src/library/replica/memory-network.js";
import type { Network } from "../../src/library/replica/ports.js";
import type { VirtualClock } from "./virtual-clock.js";

/** To be called before the replicas start. A piece takes `ms`; replicas in the returned set send none. */
export function slowPieces(c: { readonly hub: MemoryHub; readonly clock: VirtualClock }, ms: number) {
  const silent = new Set<number>();
  const network = c.hub.network.bind(c.hub);
  c.hub.network = (id): Network => {
    const made = network(id);
    const send: Network["send"] = (to, message) => {
      const isOfSnapshot = message.kind === "snapshotChunk" || message.kind === "snapshotOffer";
      if (isOfSnapshot && silent.has(id)) return;
      if (message.kind !== "snapshotChunk") made.send(to, message);
      else c.clock.at(c.clock.now() + ms, () => made.send(to, message));
    };
    return { ...made, send };
  };
  return silent;
}
