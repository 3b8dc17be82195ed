// Puts a new version of the state machine in force once every member runs a program that has it, and records which
// commands all members know. Members whose program differs from the record tell the leader again and again, and the
// leader proposes what all of them have. Rule: only recent reports count, because a member may have been rolled back.

import { ByteReader, ByteWriter, concatBytes } from "../../base/bytes.js";
import { decodeUtf8, encodeUtf8 } from "../../base/utf8.js";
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
/** In a report it takes the place of a migration's number. The names of the commands follow, as JSON. */
const COMMANDS_FOLLOW = 0;

/** Resolves when the replica is closed. */
export async function keepVersion<C, R, Q, A>(replica: Replica<C, R, Q, A>): Promise<void> {
  await waitUntil(replica, () => replica.isReadable);
  const { control, clock } = replica;
  if (control === undefined) return;
  const raiser = new Raiser(replica, control);
  hearReports(replica, clock, VERSIONS, (_report, recent) => {
    void raiser.onReport(recent);
    return NOTHING;
  });
  const { id } = replica.status();
  let toldObstacle: string | null = null;
  while (replica.isOpen) {
    await waitUntil(replica, () => replica.leader !== 0 && !isProgramRecorded(replica));
    if (!replica.isOpen) return;
    const { leader } = replica;
    const inForce = control.inForce();
    const withCommands = usesManifest(replica);
    const obstacle = replica.isReadable ? (control.obstacle?.() ?? null) : null;
    if (obstacle !== null && obstacle !== toldObstacle) replica.report(`cannot ${RAISING}: ${obstacle}`);
    toldObstacle = obstacle;
    if (obstacle === null) await reportToLeader(replica, VERSIONS, encodeReport(id, control, withCommands));
    const hasNews = (): boolean =>
      replica.leader !== leader || control.inForce() !== inForce || usesManifest(replica) !== withCommands;
    await waitUntil(replica, hasNews, { at: clock.now() + REPORT_MS });
  }
}

/** Whether this program's version is in force, and the manifest needs nothing from it. */
export function isProgramRecorded<C, R, Q, A>(replica: Replica<C, R, Q, A>): boolean {
  const { control } = replica;
  if (control === undefined) return true;
  if (control.inForce() < control.version) return false;
  if (!usesManifest(replica)) return true;
  // Only the leader's labels count, so replicas whose files have other names do not take turns.
  return control.manifest!.hasCommands() && (replica.leadingBallot === 0 || control.manifest!.hasLabels());
}

function usesManifest<C, R, Q, A>({ control, roster }: Replica<C, R, Q, A>): boolean {
  return control?.manifest?.isUsed(roster?.version ?? 0) === true;
}

/** Those who must have a program before it comes into force. One that has not started yet gets a later state. */
export function executing(members: readonly MemberStatus[]): MemberStatus[] {
  return members.filter(({ hasStarted, goal, isWitness }) => hasStarted && goal !== "gone" && !isWitness);
}

interface Report {
  readonly id: number;
  readonly version: number;
  readonly sums: ReadonlyMap<number, number>;
  /** Null unless the cluster uses a manifest. */
  readonly commands: readonly string[] | null;
}

function encodeReport(id: number, control: MachineControl, withCommands: boolean): Uint8Array {
  const writer = new ByteWriter(16);
  writer.varint(id);
  writer.varint(control.version);
  for (const pair of control.migrationSums ?? []) for (const number of pair) writer.varint(number);
  if (!withCommands) return writer.finish();
  writer.varint(COMMANDS_FOLLOW);
  return concatBytes([writer.finish(), encodeUtf8(JSON.stringify(control.manifest!.commands))]);
}

function decodeReport(bytes: Uint8Array): Report {
  const reader = new ByteReader(bytes);
  const id = reader.varint();
  const version = reader.varint();
  const sums = new Map<number, number>();
  let commands: string[] | null = null;
  while (!reader.failed && reader.remaining > 0 && commands === null) {
    const number = reader.varint();
    if (number !== COMMANDS_FOLLOW) sums.set(number, reader.varint());
    else commands = JSON.parse(decodeUtf8(bytes, bytes.length - reader.remaining) ?? "") as string[];
  }
  if (reader.failed) throw new TypeError("not a report of a version");
  return { id, version, sums, commands };
}

/** The leader's side. */
class Raiser<C, R, Q, A> {
  readonly #replica: Replica<C, R, Q, A>;
  readonly #control: MachineControl;
  /** The last difference between migrations that was reported. */
  #difference: string | null = null;
  /** The last ballot in which this leader has made sure that it has all commands of earlier leaders. */
  #caughtUpIn: number | null = null;
  #isRaising = false;
  #hasNewReport = false;
  /** What has failed without a manifest may succeed with one, so it is then tried at once. */
  #failed: { readonly at: number; readonly withManifest: boolean } | null = null;

  constructor(replica: Replica<C, R, Q, A>, control: MachineControl) {
    this.#replica = replica;
    this.#control = control;
  }

  /** A report that comes while a proposal is under way counts right after it, since `ready` may wait for that. */
  async onReport(recent: ReadonlyMap<number, Report>): Promise<void> {
    this.#hasNewReport = true;
    if (this.#isRaising) return;
    this.#isRaising = true;
    while (this.#hasNewReport) {
      this.#hasNewReport = false;
      await this.#raise(recent);
    }
    this.#isRaising = false;
  }

  async #raise(recent: ReadonlyMap<number, Report>): Promise<void> {
    const replica = this.#replica;
    const control = this.#control;
    const withManifest = usesManifest(replica);
    const isResting =
      this.#failed?.withManifest === withManifest && replica.clock.now() < this.#failed.at + AFTER_FAILURE_MS;
    const members = executing(replica.members());
    if (isResting || !replica.takesCommands || members.length === 0) return;
    // A new cluster starts at its newest version, and an old one must have recorded its first state.
    if (control.first?.isRequired === true && !control.first.isKnown()) return;
    const version = this.#commonVersion(members.map(({ id }) => recent.get(id)));
    const commands = withManifest ? this.#commonCommands(members, recent, version) : undefined;
    if (commands === null) return;
    if (version === control.inForce() && (commands === undefined || this.#isRecorded(commands))) return;
    const hasFailed = await failsUnlessBusy(replica, RAISING, () => {
      try {
        return replica.proposeEncoded(control.raise(version, replica.wallNow(), commands));
      } catch (error) {
        return this.#failUnlessBehind(error);
      }
    });
    this.#failed = hasFailed ? { at: replica.clock.now(), withManifest } : null;
  }

  /**
   * A new leader may have tried a migration without the last commands, such as the one that corrects a row for it. The
   * next report then makes it try again.
   */
  async #failUnlessBehind(error: unknown): Promise<void> {
    const replica = this.#replica;
    const { leadingBallot, revision } = replica;
    if (this.#caughtUpIn === leadingBallot) throw error;
    await replica.catchUp();
    this.#caughtUpIn = leadingBallot;
    if (replica.revision === revision) throw error;
  }

  /** The highest version that all members have, with the same migrations; otherwise the one in force. */
  #commonVersion(reports: readonly (Report | undefined)[]): number {
    const inForce = this.#control.inForce();
    const version = Math.min(...reports.map((report) => report?.version ?? 0));
    if (version <= inForce) return inForce;
    const difference = this.#differenceUpTo(version, reports as readonly Report[]);
    if (difference !== null && difference !== this.#difference)
      this.#replica.report(`cannot ${RAISING}: ${difference}`);
    this.#difference = difference;
    return difference === null ? version : inForce;
  }

  /**
   * The commands that all members know at `version`; null if that is not known yet. Members that are away do not
   * count, so that one lost machine does not keep the others from using a new command.
   */
  #commonCommands(
    members: readonly MemberStatus[],
    recent: ReadonlyMap<number, Report>,
    version: number,
  ): readonly string[] | null {
    const manifest = this.#control.manifest!;
    const recorded = manifest.recordedCommands();
    const { id: self, connected } = this.#replica.status();
    const reports = members
      .filter(({ id }) => id === self || connected.includes(id))
      .map(({ id }) => recent.get(id));
    // A member is silent while it has exactly the recorded commands.
    const lists = reports.map((report) => (report === undefined ? recorded : report.commands));
    // The commands that come with a later version may need its migrations.
    if (reports.every((report) => report !== undefined && report.version > version)) lists.push(recorded);
    if (lists.includes(null)) return null;
    return manifest.commands.filter((name) => lists.every((list) => list!.includes(name)));
  }

  #isRecorded(commands: readonly string[]): boolean {
    const manifest = this.#control.manifest!;
    return manifest.hasLabels() && JSON.stringify(commands) === JSON.stringify(manifest.recordedCommands());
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
