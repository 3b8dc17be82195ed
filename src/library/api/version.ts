// Puts a new version of the state machine in force once every member runs a program that has it. Until then, members
// with a newer one tell the leader again and again, and the leader proposes the highest version that all of them have.
// Rule: only recent reports count, because a member may have gone back to an older program.
import { ByteReader, ByteWriter } from "../../base/bytes.js";
import type { MachineControl } from "../machine/machine.js";
import { Topic } from "../replica/calls/questions.js";
import type { Replica } from "../replica/replica.js";
import { failsUnlessBusy } from "./busy.js";
import { waitUntil } from "./waiting.js";

const REPORT_MS = 1000;
const RECENT_MS = 3 * REPORT_MS;
/** To try a migration may take long. */
const AFTER_FAILURE_MS = 30_000;
const RAISING = "put the new version of the state machine in force";
const NOTHING = new Uint8Array(0);

/** Resolves when the version of this program is in force, or the replica is closed. */
export async function keepVersion<C, R, Q, A>(replica: Replica<C, R, Q, A>): Promise<void> {
  await waitUntil(replica, () => replica.isReadable);
  const { control, clock } = replica;
  if (control === undefined) return;
  const reports = new Reports(replica, control);
  replica.answerQuestions(async (report) => reports.add(report), Topic.version);
  const writer = new ByteWriter(16);
  writer.varint(replica.status().id);
  writer.varint(control.version);
  // Synod 0.2.0 ignores these.
  for (const pair of control.migrationSums ?? []) for (const number of pair) writer.varint(number);
  const report = writer.finish();
  const isInForce = () => control.inForce() >= control.version;
  while (replica.isOpen && !isInForce()) {
    await waitUntil(replica, () => isInForce() || replica.leader !== 0);
    await failsUnlessBusy(replica, RAISING, () => replica.askLeader(report, { topic: Topic.version }));
    const next = clock.now() + REPORT_MS;
    await waitUntil(replica, () => isInForce() || clock.now() >= next, { at: next });
  }
}

interface Report {
  readonly version: number;
  readonly sums: ReadonlyMap<number, number>;
  readonly at: number;
}

/** What the members have told this replica while it led. */
class Reports<C, R, Q, A> {
  readonly #replica: Replica<C, R, Q, A>;
  readonly #control: MachineControl;
  /** By member. */
  readonly #reports: Map<number, Report>;
  /** The last difference between migrations that was reported. */
  #difference: string | null = null;
  #nextRaise: number;

  constructor(replica: Replica<C, R, Q, A>, control: MachineControl) {
    this.#replica = replica;
    this.#control = control;
    this.#reports = new Map();
    this.#nextRaise = Number.NEGATIVE_INFINITY;
  }

  add(report: Uint8Array): Uint8Array {
    const reader = new ByteReader(report);
    const member = reader.varint();
    const version = reader.varint();
    const sums = new Map<number, number>();
    while (!reader.failed && reader.position < report.length) sums.set(reader.varint(), reader.varint());
    if (reader.failed) throw new TypeError("not a report of a version");
    this.#reports.set(member, { version, sums, at: this.#replica.clock.now() });
    void this.#raise();
    return NOTHING;
  }

  async #raise(): Promise<void> {
    // A new member that has not started yet will get a state of the new version, or refuse to work.
    const members = this.#replica
      .members()
      .filter(({ hasStarted, goal, isWitness }) => hasStarted && goal !== "gone" && !isWitness);
    const since = this.#replica.clock.now() - RECENT_MS;
    const versions = members.map(({ id }) => {
      const report = this.#reports.get(id);
      return report === undefined || report.at < since ? 0 : report.version;
    });
    const version = Math.min(...versions);
    const { clock } = this.#replica;
    if (version <= this.#control.inForce() || clock.now() < this.#nextRaise) return;
    // A new cluster starts at its newest version, and an old one must have recorded its first state.
    if (this.#control.first?.isRequired === true && !this.#control.first.isKnown()) return;
    const ids = members.map(({ id }) => id);
    const difference = this.#differenceUpTo(version, ids);
    if (difference !== null && difference !== this.#difference)
      this.#replica.report(`cannot ${RAISING}: ${difference}`);
    this.#difference = difference;
    if (difference !== null) return;
    this.#nextRaise = Number.POSITIVE_INFINITY;
    const hasFailed = await failsUnlessBusy(this.#replica, RAISING, () =>
      this.#replica.proposeEncoded(this.#control.raise(version)),
    );
    this.#nextRaise = clock.now() + (hasFailed ? AFTER_FAILURE_MS : 0);
  }

  /** Replicas with different migrations would get different states, and only the leader's has been tried. */
  #differenceUpTo(version: number, ids: readonly number[]): string | null {
    const sumsOf = (id: number): Report["sums"] => this.#reports.get(id)!.sums;
    for (const number of new Set(ids.flatMap((id) => [...sumsOf(id).keys()]))) {
      if (number <= this.#control.inForce() || number > version) continue;
      const other = ids.find((id) => sumsOf(id).get(number) !== sumsOf(ids[0]!).get(number));
      if (other !== undefined)
        return `migration ${number} differs between replicas ${ids[0]} and ${other}: run the same program on all of them`;
    }
    return null;
  }
}
