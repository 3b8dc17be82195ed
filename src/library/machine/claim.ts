// A machine object contains one state, so only one replica at a time can use it. If another replica uses it after the
// first was closed, it is reset to its initial state, because that replica replays its own log.
import type { StateMachine } from "./machine.js";

type AnyMachine = Pick<
  StateMachine<unknown, unknown, unknown, unknown>,
  "durable" | "restore" | "snapshot" | "snapshotInSteps"
>;

/** A larger initial state is not kept, so that machine can be used only once. */
const KEPT_BYTES = 16 << 20;
const ADVICE = "create a new one for each replica, because it contains the state";

/** The replica that uses a machine. */
const owners = new WeakMap<AnyMachine, number>();
/** The initial state of each machine; null if it is not known. */
const firstStates = new WeakMap<AnyMachine, readonly Uint8Array[] | null>();

/**
 * Reserves `machine` for replica `id` until the returned function is called. Rejects with a `TypeError` if another
 * replica in this process uses it.
 */
export async function claimMachine(machine: AnyMachine, id: number): Promise<() => void> {
  const owner = owners.get(machine);
  if (owner !== undefined) {
    throw new TypeError(`replica ${owner} in this process already uses this state machine: ${ADVICE}`);
  }
  owners.set(machine, id);
  const release = () => void owners.delete(machine);
  try {
    // A durable machine knows which slot its state belongs to.
    if (machine.durable === undefined) await startAnew(machine);
  } catch (error) {
    release();
    throw error;
  }
  return release;
}

async function startAnew(machine: AnyMachine): Promise<void> {
  const first = firstStates.get(machine);
  if (first === undefined) firstStates.set(machine, await firstStateOf(machine));
  else if (first === null)
    throw new TypeError(`another replica has used this state machine before: ${ADVICE}`);
  else await machine.restore(eachOf(first));
}

async function firstStateOf(machine: AnyMachine): Promise<readonly Uint8Array[] | null> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  try {
    for await (const chunk of machine.snapshotInSteps?.() ?? machine.snapshot()) {
      chunks.push(chunk.slice());
      bytes += chunk.length;
      if (bytes > KEPT_BYTES) return null;
    }
  } catch {
    // This is reported when a snapshot is needed.
    return null;
  }
  return chunks;
}

async function* eachOf(chunks: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  for (const chunk of chunks) yield chunk.slice();
}
