// A pool answers every order once, and ends with an error whichever way a thread fails.
import assert from "node:assert/strict";
import { test } from "node:test";
import { OrderFailed, type Pool, runPool } from "./pool.js";

const SOURCE = `
  import { answerOrders } from "${new URL("./answer-orders.js", import.meta.url)}";
  answerOrders(async (order) => {
    if (order === "throw") throw new RangeError("thrown");
    if (order === "wait") await new Promise(() => {});
    while (order === "loop");
    return order.toUpperCase();
  });`;

async function answersTo(orders: string[], more: Partial<Pool<string, string>> = {}): Promise<string[]> {
  const answers: string[] = [];
  await runPool<string, string>({
    worker: new URL(`data:text/javascript,${encodeURIComponent(SOURCE)}`),
    size: 2,
    next: () => orders.shift() ?? null,
    answered: (answer, order) => answers.push(`${order} ${answer}`),
    ...more,
  });
  return answers.sort();
}

const failsWith = (cause: RegExp) => (error: unknown) =>
  error instanceof OrderFailed && cause.test(String(error.cause));

test("every order is answered once", async () => {
  assert.deepEqual(await answersTo([..."abcde"]), ["a A", "b B", "c C", "d D", "e E"]);
  assert.deepEqual(await answersTo([]), []);
});

test("a thread that throws, waits for nothing or hangs fails its order, and ends the others", async () => {
  await assert.rejects(answersTo(["loop", "throw"]), failsWith(/RangeError: thrown/));
  await assert.rejects(answersTo(["loop", "wait"]), failsWith(/cannot happen/));
  await assert.rejects(answersTo(["loop"], { hangMs: 50 }), failsWith(/it hangs/));
});

test("a signal ends threads that are busy, and no further order is taken", async () => {
  const stop = new AbortController();
  const orders = ["loop", "a", "b"];
  await answersTo(orders, { signal: stop.signal, answered: () => stop.abort() });
  assert.deepEqual(orders, ["b"]);
});
