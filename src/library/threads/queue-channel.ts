// A channel whose ends are in the same thread. It only queues, and copies nothing.
import type { ChannelEnd, Delivery } from "./thread-port.js";

/** Runs `receive` later. Deliveries keep their order, whatever the delays are. */
type Schedule = (receive: () => void) => void;

function oneWay(schedule: Schedule): ChannelEnd {
  const queue: Delivery[] = [];
  let receive: ((delivery: Delivery) => void) | undefined;
  const deliverLater = (): void => schedule(() => receive!(queue.shift()!));
  return {
    postMessage(delivery) {
      queue.push(delivery);
      if (receive !== undefined) deliverLater();
    },
    on(_event, listener) {
      receive = listener;
      queue.forEach(deliverLater);
    },
  };
}

/** Each end takes one listener, for which its deliveries wait. */
export function queueChannel(toFirst: Schedule, toSecond: Schedule = toFirst): [ChannelEnd, ChannelEnd] {
  const first = oneWay(toFirst);
  const second = oneWay(toSecond);
  return [
    { on: first.on, postMessage: second.postMessage },
    { on: second.on, postMessage: first.postMessage },
  ];
}
