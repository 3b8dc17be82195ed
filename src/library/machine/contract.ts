// Tests that every state machine must pass. Run them with your own machine in any test runner:
// `for (const { name, run } of machineContract) test(name, () => run(subject));`
import { assert } from "../../base/assert.js";
import { anHourLater } from "./another-time.js";
import { begun } from "./begun-snapshot.js";
import type { Stamp, StateMachine } from "./machine.js";
import { resultText } from "./result-text.js";
import { isPromise } from "./synchronous.js";

/** The machine to test, and commands for it. */
export interface ContractSubject<Command, Result, Query, Answer> {
  /** Creates a new, empty machine. If it has `durable.openIn`, call that too. */
  make(): Promise<StateMachine<Command, Result, Query, Answer>>;
  /** For durable machines: opens the state that `machine` has committed. `machine` is not used afterwards. */
  readonly reopen?: (
    machine: StateMachine<Command, Result, Query, Answer>,
  ) => Promise<StateMachine<Command, Result, Query, Answer>>;
  /** At least ten. The result of some should depend on earlier ones. */
  readonly commands: readonly Command[];
  /** The whole state as text, or a summary that changes whenever the state does. */
  describe(machine: StateMachine<Command, Result, Query, Answer>): Promise<string>;
}

export interface ContractCase {
  readonly name: string;
  run<C, R, Q, A>(subject: ContractSubject<C, R, Q, A>): Promise<void>;
}

/** The tests. `for (const { name, run } of machineContract) test(name, () => run(subject));` runs them. */
export const machineContract: readonly ContractCase[] = [
  { name: "a command that is encoded and decoded is the same command", run: survivesEncoding },
  { name: "the same commands give the same state and results", run: isDeterministic },
  { name: "a snapshot restores the state, even if the machine had another one", run: restores },
  { name: "a snapshot has the state at the time it was taken", run: isFrozen },
  { name: "equal states have equal digests, and different states different ones", run: isDigested },
  { name: "queries and rejected commands do not change the state", run: changesOnlyByCommands },
  { name: "snapshotInSteps and digestInSteps agree with the state", run: isSameInSteps },
  { name: "applyInSteps agrees with apply, and queries see no part of a command", run: appliesInSteps },
  { name: "results are not promises, and changing them does not change the state", run: givesResultsAway },
  { name: "bytes that are not a command have the same effect on every replica", run: refusesNoise },
  { name: "a durable machine reopens with the state and slot that it committed", run: holds },
].map(({ name, run }) => ({ name, run: closingOnFailure(run) }));

/** Node.js ends the process if the garbage collector finds an open file, which would hide the other results. */
function closingOnFailure(run: ContractCase["run"]): ContractCase["run"] {
  return async <C, R, Q, A>(subject: ContractSubject<C, R, Q, A>) => {
    const made = new Set<StateMachine<C, R, Q, A>>();
    const noted = (machine: StateMachine<C, R, Q, A>) => {
      made.add(machine);
      return machine;
    };
    try {
      await run<C, R, Q, A>({
        make: async () => noted(await subject.make()),
        ...(subject.reopen && {
          reopen: async (machine) => {
            made.delete(machine);
            return noted(await subject.reopen!(machine));
          },
        }),
        commands: subject.commands,
        describe: (machine) => subject.describe(machine),
      });
    } catch (error) {
      await Promise.allSettled([...made].map(async ({ durable }) => durable?.close()));
      throw error;
    }
  };
}

const RULE =
  "apply may use only the state and the command, not the clock, random numbers, the time zone, the locale or other variables";

async function survivesEncoding<C, R, Q, A>(subject: ContractSubject<C, R, Q, A>): Promise<void> {
  const machine = await subject.make();
  for (const command of subject.commands) {
    const bytes = machine.encode(command, stampOf(1));
    const again = machine.encode(machine.decode(bytes));
    assert(textOf(again) === textOf(bytes), "encode(decode(bytes)) must return the same bytes");
  }
  await machine.durable?.close();
}

async function isDeterministic<C, R, Q, A>(subject: ContractSubject<C, R, Q, A>): Promise<void> {
  const one = await subject.make();
  const other = await subject.make();
  assert(one !== other, "make() must return a new machine each time, because every replica has its own");
  const results = apply(one, subject.commands, 1);
  const laterResults = anHourLater(() => apply(other, subject.commands, 1));
  assert(results === laterResults, `the same commands must have the same results on two machines: ${RULE}`);
  const isSame = (await subject.describe(one)) === (await subject.describe(other));
  assert(
    isSame && one.digest?.() === other.digest?.(),
    `the same commands must lead to the same state on two machines: ${RULE}`,
  );
  await one.durable?.close();
  await other.durable?.close();
}

const RESTORED = "a machine that restores a snapshot must have the same state as the one that made it";

/** Copies the chunks, because the machine may reuse their memory. */
async function* copiesOf(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  for await (const chunk of chunks) yield chunk.slice();
}

/** Commits, if the machine's snapshots need that. */
async function prepareSnapshot<C, R, Q, A>({ durable }: StateMachine<C, R, Q, A>): Promise<void> {
  if (durable?.snapshotsLastCommit === true) await durable.commit(durable.held().slot + 1, new Uint8Array(0));
}

async function snapshotOf<C, R, Q, A>(machine: StateMachine<C, R, Q, A>): Promise<AsyncIterable<Uint8Array>> {
  await prepareSnapshot(machine);
  return machine.snapshot();
}

async function restores<C, R, Q, A>(subject: ContractSubject<C, R, Q, A>): Promise<void> {
  const half = Math.floor(subject.commands.length / 2);
  const from = await subject.make();
  apply(from, subject.commands, 1);
  const into = await subject.make();
  apply(into, subject.commands.slice(0, half), 1);
  await into.restore(copiesOf(await snapshotOf(from)));
  assert((await subject.describe(into)) === (await subject.describe(from)), RESTORED);
  const at = subject.commands.length + 1;
  assert(
    apply(into, subject.commands, at) === apply(from, subject.commands, at),
    "after restoring a snapshot, commands must have the same results as on the machine that made it",
  );
  await from.durable?.close();
  await into.durable?.close();
}

async function isFrozen<C, R, Q, A>(subject: ContractSubject<C, R, Q, A>): Promise<void> {
  const half = Math.floor(subject.commands.length / 2);
  const from = await subject.make();
  apply(from, subject.commands.slice(0, half), 1);
  const before = await subject.describe(from);
  await prepareSnapshot(from);
  // As in a replica, the first step runs at once. No promise settles before the next command.
  const chunks = begun(copiesOf(from.snapshot()));
  apply(from, subject.commands.slice(half), half + 1);
  if (from.durable?.snapshotsLastCommit === true)
    await from.durable.commit(subject.commands.length, new Uint8Array(0));
  const into = await subject.make();
  await into.restore(chunks);
  assert(
    (await subject.describe(into)) === before,
    "a snapshot must not contain commands applied after snapshot() was called: copy the state before the first " +
      "await or yield",
  );
  await from.durable?.close();
  await into.durable?.close();
}

async function isDigested<C, R, Q, A>(subject: ContractSubject<C, R, Q, A>): Promise<void> {
  const half = Math.floor(subject.commands.length / 2);
  const one = await subject.make();
  const other = await subject.make();
  const seen = new Set<number | undefined>();
  for (let at = 0; at <= subject.commands.length; at += 1) {
    const digest = one.digest?.();
    assert(
      digest === other.digest?.(),
      `two machines that have executed the same commands must have the same digest: ${RULE}`,
    );
    assert(
      digest === undefined || (Number.isSafeInteger(digest) && digest >= 0),
      "a digest must be an integer from 0 to Number.MAX_SAFE_INTEGER",
    );
    if (at === 0 || at === half || at === subject.commands.length) seen.add(digest);
    for (const machine of [one, other]) apply(machine, subject.commands.slice(at, at + 1), at + 1);
  }
  assert(
    one.digest === undefined || seen.size === 3,
    "commands must change the state, and so the digest: apply must modify the state in place, because its return " +
      "value is only the result",
  );
  await other.restore(copiesOf(await snapshotOf(one)));
  assert(
    other.digest?.() === one.digest?.(),
    "a restored snapshot must have the same digest as the original state",
  );
  for (const machine of [one, other]) apply(machine, subject.commands, subject.commands.length + 1);
  assert(other.digest?.() === one.digest?.(), "the digests must still be equal after more commands");
  await one.durable?.close();
  await other.durable?.close();
}

async function changesOnlyByCommands<C, R, Q, A>(subject: ContractSubject<C, R, Q, A>): Promise<void> {
  const machine = await subject.make();
  for (const [i, command] of subject.commands.entries()) {
    const before = await subject.describe(machine);
    const digest = machine.digest?.();
    const isSame = async () => (await subject.describe(machine)) === before && machine.digest?.() === digest;
    assert(await isSame(), "a query must not change the state");
    if (!isRefused(apply(machine, [command], i + 1))) continue;
    assert(
      await isSame(),
      "a command that makes apply throw must not change the state: check it before the first change",
    );
  }
  await machine.durable?.close();
}

async function isSameInSteps<C, R, Q, A>(subject: ContractSubject<C, R, Q, A>): Promise<void> {
  const from = await subject.make();
  apply(from, subject.commands, 1);
  const into = await subject.make();
  if (from.snapshotInSteps !== undefined) {
    const copies = Array.from(from.snapshotInSteps(), (chunk) => chunk.slice());
    await into.restore(eachOf(copies));
    assert((await subject.describe(into)) === (await subject.describe(from)), RESTORED);
  } else apply(into, subject.commands, 1);
  assert(digestInSteps(into) === digestInSteps(from), "equal states must have equal digests");
  await from.durable?.close();
  await into.durable?.close();
}

async function appliesInSteps<C, R, Q, A>(subject: ContractSubject<C, R, Q, A>): Promise<void> {
  const one = await subject.make();
  const other = await subject.make();
  for (const [i, command] of other.applyInSteps === undefined ? [] : subject.commands.entries()) {
    const bytes = one.encode(command, stampOf(i + 1));
    const states = [await subject.describe(one)];
    const expected = outcomeOf(one, bytes, i + 1);
    states.push(await subject.describe(one));
    // They are awaited afterwards, because a query may wait for the end of the command.
    const seen: Promise<string>[] = [];
    const outcome = outcomeOfCall(() => {
      const steps = other.applyInSteps!(other.decode(bytes), i + 1);
      for (let step = steps.next(); ; step = steps.next()) {
        if (step.done === true) return step.value;
        seen.push(subject.describe(other));
      }
    });
    const isSame = outcome === expected && (await subject.describe(other)) === states[1];
    assert(isSame, "applyInSteps must have the same effect and result as apply");
    const isWhole = (await Promise.all(seen)).every((state) => states.includes(state));
    assert(isWhole, "between two steps, a query must see the state before the command, or wait for its end");
  }
  await one.durable?.close();
  await other.durable?.close();
}

async function* eachOf(chunks: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  yield* chunks;
}

function digestInSteps<C, R, Q, A>(machine: StateMachine<C, R, Q, A>): number | undefined {
  const steps = machine.digestInSteps?.();
  for (let step = steps?.next(); step !== undefined; step = steps!.next()) {
    if (step.done === true) return step.value;
  }
  return undefined;
}

async function givesResultsAway<C, R, Q, A>(subject: ContractSubject<C, R, Q, A>): Promise<void> {
  const machine = await subject.make();
  for (const [i, command] of subject.commands.entries()) {
    let result: R;
    try {
      result = machine.apply(machine.decode(machine.encode(command, stampOf(i + 1))), i + 1);
    } catch {
      continue;
    }
    assert(!isPromise(result), "apply must not be async: it must return its result, not a promise");
    // The replica copies the results of other machines.
    if (machine.sharesNothing !== true) continue;
    const before = await subject.describe(machine);
    spoil(result);
    assert(
      (await subject.describe(machine)) === before,
      "a caller who changes a result must not change the state",
    );
  }
  await machine.durable?.close();
}

/** Changes everything in a result that a caller could change, except bytes, which are shared for speed. */
function spoil(value: unknown): void {
  assert(!(value instanceof Promise), "if sharesNothing is true, results must not contain promises");
  if (typeof value !== "object" || value === null || ArrayBuffer.isView(value) || Object.isFrozen(value))
    return;
  for (const key of Object.keys(value)) {
    const fields = value as Record<string, unknown>;
    spoil(fields[key]);
    delete fields[key];
  }
}

async function refusesNoise<C, R, Q, A>(subject: ContractSubject<C, R, Q, A>): Promise<void> {
  const machine = await subject.make();
  const other = await subject.make();
  apply(machine, subject.commands, 1);
  apply(other, subject.commands, 1);
  let slot = subject.commands.length;
  for (const noise of noises(machine.encode(subject.commands[0]!))) {
    slot += 1;
    assert(
      outcomeOf(machine, noise, slot) === outcomeOf(other, noise, slot),
      "bytes that are not a command must have the same outcome on every replica",
    );
  }
  assert(
    (await subject.describe(machine)) === (await subject.describe(other)),
    "bytes that are not a command must leave the same state on every replica",
  );
  assert(
    machine.digest?.() === other.digest?.(),
    "bytes that are not a command must leave the same digest on every replica",
  );
  await machine.durable?.close();
  await other.durable?.close();
}

async function holds<C, R, Q, A>(subject: ContractSubject<C, R, Q, A>): Promise<void> {
  const machine = await subject.make();
  const { durable } = machine;
  if (durable === undefined || subject.reopen === undefined) return;
  assert(durable.held().slot === 0, "held() of an empty machine must return slot 0");
  const half = Math.floor(subject.commands.length / 2);
  apply(machine, subject.commands.slice(0, half), 1);
  const before = await subject.describe(machine);
  const digestBefore = machine.digest?.();
  const commit = durable.commit(half, Uint8Array.of(1, 2, 3));
  apply(machine, subject.commands.slice(half), half + 1);
  await commit;
  const after = await subject.describe(machine);
  const digestAfter = machine.digest?.();
  const again = await subject.reopen(machine);
  const held = again.durable!.held();
  assert(held.slot === half, "a reopened machine must return the slot of its last commit from held()");
  assert(
    textOf(held.meta) === "1,2,3",
    "a reopened machine must return the meta of its last commit from held()",
  );
  assert(
    (await subject.describe(again)) === before,
    "a reopened machine must have the state at the time commit() was called",
  );
  assert(again.digest?.() === digestBefore, "a reopened machine must have the digest of its committed state");
  apply(again, subject.commands.slice(half), half + 1);
  assert(
    (await subject.describe(again)) === after,
    "applying the remaining commands again must lead to the same state",
  );
  assert(
    again.digest?.() === digestAfter,
    "applying the remaining commands again must lead to the same digest",
  );
  await again.durable!.commit(subject.commands.length, new Uint8Array(0));
  assert(
    again.durable!.uncommittedBytes() === 0,
    "uncommittedBytes() must be 0 after everything was committed",
  );
  await again.durable!.close();
}

/** Applies the commands, the first one in `slot`, and returns the results as text. */
function apply<C, R, Q, A>(machine: StateMachine<C, R, Q, A>, commands: readonly C[], slot: number): string {
  const outcomes = commands.map((command, i) =>
    outcomeOf(machine, machine.encode(command, stampOf(slot + i)), slot + i),
  );
  return outcomes.join("\n");
}

/** 2030-01-01. */
const FIRST_MS = 1_893_456_000_000;

/** Each command is proposed a second after the one before. */
function stampOf(slot: number): Stamp {
  return { now: FIRST_MS + 1000 * slot, seed: slot };
}

function outcomeOf<C, R, Q, A>(machine: StateMachine<C, R, Q, A>, bytes: Uint8Array, slot: number): string {
  return outcomeOfCall(() => machine.apply(machine.decode(bytes), slot));
}

function outcomeOfCall(call: () => unknown): string {
  try {
    return resultText(call());
  } catch (error) {
    return `${REFUSED}${error instanceof Error ? error.name : "?"}`;
  }
}

const REFUSED = "refused: ";

function isRefused(outcome: string): boolean {
  return outcome.startsWith(REFUSED);
}

function noises(command: Uint8Array): Uint8Array[] {
  const all = [new Uint8Array(0), Uint8Array.of(0), Uint8Array.of(255, 254, 253), new Uint8Array(1000)];
  for (let cut = 1; cut < command.length && cut < 64; cut += 1) all.push(command.slice(0, cut));
  for (let at = 0; at < command.length && at < 64; at += 1) {
    const flipped = command.slice();
    flipped[at] = flipped[at]! ^ 0xff;
    all.push(flipped);
  }
  return all;
}

function textOf(bytes: Uint8Array): string {
  return bytes.join(",");
}
