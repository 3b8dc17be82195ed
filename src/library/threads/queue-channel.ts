// A channel whose ends are in the same thread. It only queues, and copies nothing.
import type { ChannelEnd, Delivery } from "./thread-port.js";

/** Runs `receive` later. Deliveries keep their order, whatever the delays are. */
type Schedule = (receive: () => void) => void;

function oneWay(schedule: Schedule): ChannelEnd {
  const queue: Delivery[] = [];
  let receive: (delivery: Delivery) => void;
  return {
    postMessage(delivery) {
      queue.push(delivery);
      schedule(() => receive(queue.shift()!));
    },
    on(_event, listener) {
      receive = listener;
    },
  };
}

/** Each end needs its listener before a delivery arrives. */
export function queueChannel(toFirst: Schedule, toSecond: Schedule = toFirst): [ChannelEnd, ChannelEnd] {
  const first = oneWay(toFirst);
  const second = oneWay(toSecond);
  return [
    { on: first.on, postMessage: second.postMessage },
    { on: second.on, postMessage: first.postMessage },
  ];
}
