// Keeps the functions for vectors out of the schema until all replicas have them (V7). Each attempt has a gate.
// A new cluster has a low version until it takes commands (V8). What runs before that is judged before its commit.
import { allKnow, PREVIOUS_VERSION, RELEASES, SINCE } from "../../../base/protocol-versions.js";
import { waitUntil } from "../../../library/for-products/replicas.js";
import { functionsInSchema } from "../../engine/schema-functions.js";
import { VECTOR_FUNCTIONS } from "../../engine/vector-functions.js";
import type { Task } from "../../tasks/messages.js";
import type { Context } from "./context.js";

const BARRED: ReadonlyMap<string, string> = new Map(
  VECTOR_FUNCTIONS.map((name) => [
    name,
    `the schema cannot use ${name}() until all replicas run Synod ${RELEASES.get(SINCE.vectors)} or later: finish the upgrade first`,
  ]),
);

export function isVersionKnown({ replica }: Context): boolean {
  return (replica.roster?.version ?? 0) >= PREVIOUS_VERSION;
}

export async function untilVersionIsKnown(context: Context, deadline: number): Promise<void> {
  await waitUntil(context.replica, () => isVersionKnown(context), { at: deadline });
  context.replica.checkOpen();
  if (!isVersionKnown(context)) throw context.gate.timedOut();
}

/** As `barredFromSchema` of `Conditions`, once the version is known. */
export function barredVectorFunctions({ replica }: Context): ReadonlyMap<string, string> | undefined {
  return allKnow(replica.roster, "vectors") ? undefined : BARRED;
}

export class VectorGate {
  readonly #context: Context;
  /** A task may have stored such a function before the version was known. Then the commit has to `confirm` that. */
  isInDoubt = false;

  constructor(context: Context) {
    this.#context = context;
  }

  /** Returns the tasks as the worker is to get them. */
  restrict(tasks: readonly Task[]): readonly Task[] {
    if (allKnow(this.#context.replica.roster, "vectors")) return tasks;
    if (isVersionKnown(this.#context)) return tasks.map((task) => ({ ...task, barredFromSchema: BARRED }));
    this.isInDoubt ||= tasks.some(storesVectorFunction);
    return tasks;
  }

  /** If this resolves with false, the tasks must run again, and are refused then. */
  async confirm(): Promise<boolean> {
    const { replica, gate } = this.#context;
    await untilVersionIsKnown(this.#context, gate.deadline());
    return allKnow(replica.roster, "vectors");
  }
}

function storesVectorFunction({ queries }: Task): boolean {
  return queries.some(({ sql }) => [...functionsInSchema(sql)].some((name) => BARRED.has(name)));
}
