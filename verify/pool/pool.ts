// A pool of worker threads for the searches. Each thread gets one order at a time, and the next when it has answered.
// The other side is `answer-orders.ts`.
import { type ResourceLimits, Worker } from "node:worker_threads";

export interface Pool<Order, Answer> {
  /** The compiled module that the threads run. It calls `answerOrders`. */
  readonly worker: URL | string;
  /** The most threads. One is started only if there is an order for it. */
  readonly size: number;
  /** Called whenever a thread is free. Null ends that thread. */
  next(): Order | null;
  answered(answer: Answer, order: Order): void;
  /** Ends the threads at once. Their orders stay unanswered. */
  readonly signal?: AbortSignal;
  /** An order that takes longer fails. */
  readonly hangMs?: number;
  readonly resourceLimits?: ResourceLimits;
}

/** A thread has thrown, run out of memory, hung or ended instead of answering. `cause` says which. */
export class OrderFailed extends Error {
  constructor(order: unknown, cause: unknown) {
    super(`a worker failed at ${JSON.stringify(order)}`, { cause });
  }
}

/** Settles when all threads have ended. The first failure ends the others, and is thrown. */
export async function runPool<Order, Answer>(pool: Pool<Order, Answer>): Promise<void> {
  const workers: Worker[] = [];
  let isStopped = pool.signal?.aborted === true;
  const stop = (): Promise<unknown> => {
    isStopped = true;
    return Promise.all(workers.map((worker) => worker.terminate()));
  };
  const work = async (): Promise<void> => {
    let worker: Worker | undefined;
    while (!isStopped) {
      const order = pool.next();
      if (order === null) break;
      if (worker === undefined) {
        worker = new Worker(pool.worker, { resourceLimits: pool.resourceLimits });
        workers.push(worker);
      }
      const reply = await ask<Answer>(worker, order, pool.hangMs);
      if (isStopped) break;
      if ("failure" in reply) throw new OrderFailed(order, reply.failure);
      pool.answered(reply.answer, order);
    }
    await worker?.terminate();
  };
  pool.signal?.addEventListener("abort", stop);
  try {
    await Promise.all(Array.from({ length: pool.size }, work));
  } finally {
    pool.signal?.removeEventListener("abort", stop);
    await stop();
  }
}

type Reply<Answer> = { readonly answer: Answer } | { readonly failure: unknown };

function ask<Answer>(worker: Worker, order: unknown, hangMs: number | undefined): Promise<Reply<Answer>> {
  return new Promise((resolve) => {
    const settle = (reply: Reply<Answer>): void => {
      clearTimeout(watchdog);
      worker.off("message", onAnswer).off("error", fail).off("exit", onExit);
      resolve(reply);
    };
    const fail = (failure: unknown): void => settle({ failure });
    const onAnswer = (answer: Answer): void => settle({ answer });
    const onExit = (): void => fail("it waits for something that cannot happen any more");
    const watchdog =
      hangMs === undefined
        ? undefined
        : setTimeout(fail, hangMs, `it hangs: no answer for ${hangMs / 1000} s`);
    worker.on("message", onAnswer).on("error", fail).on("exit", onExit);
    worker.postMessage(order);
  });
}
