// A worker of a campaign: runs or shrinks the seeds that it receives, one by one.
import { answerOrders } from "../pool/answer-orders.js";
import type { ShrinkOrder } from "./search.js";
import { type SeededName, seeded } from "./searches.js";
import { shrinkSeed } from "./shrink-seed.js";
import { trySeed } from "./try-seed.js";

export type Order =
  | {
      readonly kind: "run";
      readonly name: SeededName;
      readonly seed: number;
      readonly scenario: string | undefined;
    }
  | ({ readonly kind: "shrink"; readonly name: SeededName } & ShrinkOrder);

// An error that escapes from a run ends the campaign.
answerOrders(async (order: Order) => {
  const search = await seeded(order.name).load();
  return order.kind === "run"
    ? trySeed(search, order.seed, { scenario: order.scenario })
    : shrinkSeed(search, order);
});
