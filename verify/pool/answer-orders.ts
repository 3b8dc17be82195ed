// The side of a pool (`pool.ts`) that runs in each of its threads.
import { parentPort } from "node:worker_threads";

/** If `answer` throws, or anything else in the thread does, the order fails. */
export function answerOrders<Order, Answer>(answer: (order: Order) => Promise<Answer>): void {
  const port = parentPort;
  if (port === null) throw new Error("this module must be started by a pool");
  port.on("message", async (order: Order) => {
    // An order that waits for something that cannot happen then ends the thread, instead of blocking it for ever.
    port.unref();
    port.postMessage(await answer(order));
    port.ref();
  });
}
