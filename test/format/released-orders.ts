// The objects with which `record.ts` creates a final refusal and an alarm that has timed out, and the tests open them.
import { CommandRefused, createNode, jsonObject } from "../../src/objects/index.js";
import { freePort } from "../support/free-port.js";

interface OrderOptions {
  readonly dataDir: string;
  readonly hasBugs: boolean;
  readonly restore?: string | undefined;
}

/** A single node. Resolves when it serves. */
export async function openOrders({ dataDir, hasBugs, restore }: OrderOptions) {
  const order = jsonObject({
    initial: { steps: [] as string[] },
    commands: {
      place: (_state, _: undefined, { effect }) => effect("settle", undefined),
      pay(state) {
        if (hasBugs) throw new RangeError("the card is declined");
        state.steps.push("paid");
      },
      note: (state, step: string) => void state.steps.push(step),
      planReport: (_state, _: undefined, { schedule, now }) => schedule("report", now),
      report(state) {
        while (hasBugs);
        state.steps.push("reported");
      },
    },
    queries: { steps: (state) => state.steps },
    effects: { settle: (_: undefined, { id, key }): Promise<void> => settle(id, key) },
  });

  async function settle(id: string, key: string): Promise<void> {
    const { commands } = node.objects.order.get(key);
    try {
      await commands.pay(undefined, { once: id });
    } catch (error) {
      if (!(error instanceof CommandRefused)) throw error;
      await commands.note("canceled", { once: `${id}-cancel` });
      // The refusal would be forgotten now, had the last command not made it final.
      if (hasBugs) throw error;
    }
    await commands.note("settled", { once: `${id}-settle` });
  }

  const members = { 1: `127.0.0.1:${await freePort()}` };
  const faults: string[] = [];
  const node = createNode({ id: 1, members, dataDir, objects: { order }, restore });
  node.on("fault", ({ text }) => faults.push(text));
  await node.ready();
  return { node, order: node.objects.order, faults };
}
