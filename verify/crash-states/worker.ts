// Runs the variants that the campaign sends, one after the other, and returns the results.
import { answerOrders } from "../pool/answer-orders.js";
import { Unit, type UnitOptions, type UnitResult } from "./unit.js";
import { workloadNamed } from "./workloads.js";

export interface UnitOrder extends UnitOptions {
  readonly workload: string;
}

let escaped: (error: Error) => void;
// An assertion in the recovery code may throw where no promise catches it.
process.on("uncaughtException", (error) => escaped(error));

answerOrders(
  ({ workload, ...options }: UnitOrder) =>
    new Promise<UnitResult>((resolve) => {
      const unit = new Unit(workloadNamed(workload)!, options);
      escaped = (error) => {
        const failure = { spot: unit.spot, what: `${error.name}: ${error.message}` };
        resolve({ points: 0, sampled: 0, recoveries: 0, sums: new Float64Array(0), failure });
      };
      unit.run().then(resolve, escaped);
    }),
);
