// Puts a new version of the state machine in force once every member runs a program that has it. Until then, members
// with a newer one tell the leader again and again, and the leader proposes the highest version that all of them have.
// Rule: only recent reports count, because a member may have gone back to an older program.

import { ByteReader, ByteWriter } from "../../base/bytes.js";
import type { MachineControl } from "../machine/machine.js";
import { hearReports, REPORT_MS, reportToLeader } from "../replica/calls/leader-reports.js";
import { Topic } from "../replica/calls/questions.js";
import type { MemberStatus } from "../replica/members/member-status.js";
import type { Replica } from "../replica/replica.js";
import { failsUnlessBusy } from "./busy.js";
import { waitUntil } from "./waiting.js";

const VERSIONS = { topic: Topic.version, keptMs: 3 * REPORT_MS, decode: decodeReport };
/** To try a migration may take long. */
const AFTER_FAILURE_MS = 30_000;
const RAISING = "put the new version of the state machine in force";
const NOTHING = new Uint8Array(0);

/** Resolves when the version of this program is in force, or the replica is closed. */
export async function keepVersion<C, R, Q, A>(replica: Replica<C, R, Q, A>): Promise<void> {
  await waitUntil(replica, () => replica.isReadable);
  const { control, clock } = replica;
  if (control === undefined) return;
  const raiser = new Raiser(replica, control);
  hearReports(replica, clock, VERSIONS, (_report, recent) => {
    void raiser.raise(recent);
    return NOTHING;
  });
  const writer = new ByteWriter(16);
  writer.varint(replica.status().id);
  writer.varint(control.version);
  // Synod 0.2.0 ignores these.
  for (const pair of control.migrationSums ?? []) for (const number of pair) writer.varint(number);
  const report = writer.finish();
  const isInForce = () => control.inForce() >= control.version;
  while (replica.isOpen && !isInForce()) {
    await waitUntil(replica, () => isInForce() || replica.leader !== 0);
    await reportToLeader(replica, VERSIONS, report);
    await waitUntil(replica, isInForce, { at: clock.now() + REPORT_MS });
  }
}

/** Those who must have a program before it comes into force. One that has not started yet gets a later state. */
export function executing(members: readonly MemberStatus[]): MemberStatus[] {
  return members.filter(({ hasStarted, goal, isWitness }) => hasStarted && goal !== "gone" && !isWitness);
}

interface Report {
  readonly id: number;
  readonly version: number;
  readonly sums: ReadonlyMap<number, number>;
}

function decodeReport(bytes: Uint8Array): Report {
  const reader = new ByteReader(bytes);
  const [id, version] = [reader.varint(), reader.varint()];
  const sums = new Map<number, number>();
  while (!reader.failed && reader.remaining > 0) sums.set(reader.varint(), reader.varint());
  if (reader.failed) throw new TypeError("not a report of a version");
  return { id, version, sums };
}

/** The leader's side. */
class Raiser<C, R, Q, A> {
  readonly #replica: Replica<C, R, Q, A>;
  readonly #control: MachineControl;
  /** The last difference between migrations that was reported. */
  #difference: string | null = null;
  #nextRaise = Number.NEGATIVE_INFINITY;

  constructor(replica: Replica<C, R, Q, A>, control: MachineControl) {
    this.#replica = replica;
    this.#control = control;
  }

  async raise(recent: ReadonlyMap<number, Report>): Promise<void> {
    const members = executing(this.#replica.members());
    const version = Math.min(...members.map(({ id }) => recent.get(id)?.version ?? 0));
    const { clock } = this.#replica;
    if (version <= this.#control.inForce() || clock.now() < this.#nextRaise) return;
    // A new cluster starts at its newest version, and an old one must have recorded its first state.
    if (this.#control.first?.isRequired === true && !this.#control.first.isKnown()) return;
    const difference = this.#differenceUpTo(
      version,
      members.map(({ id }) => recent.get(id)!),
    );
    if (difference !== null && difference !== this.#difference)
      this.#replica.report(`cannot ${RAISING}: ${difference}`);
    this.#difference = difference;
    if (difference !== null) return;
    this.#nextRaise = Number.POSITIVE_INFINITY;
    const hasFailed = await failsUnlessBusy(this.#replica, RAISING, () =>
      this.#replica.proposeEncoded(this.#control.raise(version, this.#replica.wallNow())),
    );
    this.#nextRaise = clock.now() + (hasFailed ? AFTER_FAILURE_MS : 0);
  }

  /** Replicas with different migrations would get different states, and only the leader's has been tried. */
  #differenceUpTo(version: number, reports: readonly Report[]): string | null {
    for (const number of new Set(reports.flatMap(({ sums }) => [...sums.keys()]))) {
      if (number <= this.#control.inForce() || number > version) continue;
      const other = reports.find(({ sums }) => sums.get(number) !== reports[0]!.sums.get(number));
      if (other !== undefined)
        return `migration ${number} differs between replicas ${reports[0]!.id} and ${other.id}: run the same program on all of them`;
    }
    return null;
  }
}
