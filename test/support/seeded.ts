// The seed of the tests that draw at random. It is fixed, so that a run can be repeated; `SEED` chooses another one.
import * as fc from "fast-check";

export const SEED: number = Number(process.env.SEED ?? 1);

fc.configureGlobal({ seed: SEED });

export { fc };
