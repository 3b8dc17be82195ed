// The checks for a minority that stays connected but ails, in whatever world a search runs:
// - `steadyStatus`: a sound cluster under load says all the time that it can survive a failure.
// - `leaderWorks`: work that only the leader does, such as the job of `lead`, goes on.
// - `statusKeepsPromise`: if a replica has said for some seconds that a failure is survivable, it is.
// - `recoversInPlace`: when the ailment ends, the member serves and counts again, without a restart.
import { InvariantBroken } from "../sim/observer/ghost.js";
import { checkMajorityServes } from "./majority-serves.js";

const LOOK_MS = 100;
/** How long the status of a sound cluster is watched. */
const STEADY_MS = 2000;
/** How long a replica must have promised something before it is held to that. */
const PROMISED_MS = 3000;
/** How long the cluster must serve after the promised failure. */
const SURVIVED_MS = 1000;
/** Enough to catch up, and for a lease that a restarted member must wait for. */
const RECOVERY_MS = 30_000;

export interface AilingCluster<Member> {
  /** All that vote, witnesses included. */
  readonly members: readonly Member[];
  /** Those that take calls. */
  readonly servers: readonly Member[];
  /** How long the callers of a sound member may wait when another member fails. */
  readonly failoverMs: number;
  /** Whether all members have a release that reports its health. If not, the status counts only connections. */
  readonly knowsHealth: boolean;
  /** What the status of that member says; 0 while it is down. */
  toleratedFailures(member: Member): number;
  /** Writes and reads through that member, and resolves with whether both have succeeded. */
  use(member: Member): Promise<boolean>;
  /** Does a piece of the leader's own work, and resolves with whether that has succeeded. */
  useLeader(): Promise<boolean>;
  /** Ends the process, and returns what starts it again. */
  kill(member: Member): () => void;
  /** Something that is the same as long as the process is. */
  processOf(member: Member): unknown;
  pick(members: readonly Member[]): Member;
  now(): number;
  sleep(ms: number): Promise<void>;
}

export interface LastingAilment<Member> {
  /** For the messages. */
  readonly fault: string;
  readonly sick: readonly Member[];
  /** Resolves when the sound members have served beside the ailment for a while. It must have begun by then. */
  begin(): Promise<void>;
  cure(): Promise<void>;
}

/** Begins with a cluster that is whole, and ends with one. Resolves with whether the status was put to the test. */
export async function outlastAilment<Member>(
  cluster: AilingCluster<Member>,
  { fault, sick, begin, cure }: LastingAilment<Member>,
): Promise<boolean> {
  await untilAllPromise(cluster, "steadyStatus: a sound cluster");
  if (cluster.knowsHealth) await checkSteadyStatus(cluster);
  const processes = sick.map(cluster.processOf);
  await begin();
  await checkServes(cluster, "leaderWorks", fault, [() => cluster.useLeader()]);
  const victim =
    cluster.knowsHealth && (await isFailurePromised(cluster)) ? cluster.pick(cluster.members) : null;
  if (victim !== null) {
    const restart = cluster.kill(victim);
    const left = cluster.servers.filter((member) => member !== victim);
    const sound = left.filter((member) => !sick.includes(member));
    // Beside a witness, the sick member may be the only server that is left. Then the promise was about that member.
    const callers = (sound.length > 0 ? sound : left).map((member) => () => cluster.use(member));
    await checkServes(cluster, "statusKeepsPromise", `${fault} and the promised failure has come`, callers);
    restart();
  }
  await cure();
  for (const [index, member] of sick.entries()) {
    if (member === victim || !cluster.servers.includes(member)) continue;
    await until(
      cluster,
      () => cluster.use(member),
      `recoversInPlace: after ${fault}, the member does not serve`,
    );
    if (cluster.processOf(member) !== processes[index])
      throw new InvariantBroken(`recoversInPlace: after ${fault}, it has restarted`);
  }
  await untilAllPromise(cluster, `recoversInPlace: after ${fault}, the cluster`);
  return victim !== null;
}

async function checkSteadyStatus<Member>(cluster: AilingCluster<Member>): Promise<void> {
  const end = cluster.now() + STEADY_MS;
  const keepUsing = async (member: Member): Promise<void> => {
    for (; cluster.now() < end; await cluster.sleep(LOOK_MS)) await cluster.use(member);
  };
  const keepLooking = async (): Promise<void> => {
    for (; cluster.now() < end; await cluster.sleep(LOOK_MS / 4))
      if (!doAllPromise(cluster))
        throw new InvariantBroken("steadyStatus: a sound cluster under load has promised no failover");
  };
  await Promise.all([keepLooking(), ...cluster.servers.map(keepUsing)]);
}

/** Whether any replica says all the time, for some seconds, that the cluster can survive a failure. */
async function isFailurePromised<Member>(cluster: AilingCluster<Member>): Promise<boolean> {
  let promising = cluster.members;
  for (const end = cluster.now() + PROMISED_MS; cluster.now() < end; await cluster.sleep(LOOK_MS)) {
    promising = promising.filter((member) => cluster.toleratedFailures(member) > 0);
    if (promising.length === 0) return false;
  }
  return true;
}

function checkServes<Member>(
  { failoverMs, now, sleep }: AilingCluster<Member>,
  check: string,
  fault: string,
  callers: readonly (() => Promise<boolean>)[],
): Promise<void> {
  return checkMajorityServes({
    check,
    fault,
    durationMs: SURVIVED_MS,
    maxStalledMs: failoverMs,
    callers,
    now,
    sleep,
  });
}

function doAllPromise<Member>(cluster: AilingCluster<Member>): boolean {
  return cluster.members.every((member) => cluster.toleratedFailures(member) > 0);
}

function untilAllPromise<Member>(cluster: AilingCluster<Member>, who: string): Promise<void> {
  return until(
    cluster,
    async () => doAllPromise(cluster),
    `${who} does not say that it can survive a failure`,
  );
}

async function until<Member>(
  { now, sleep }: AilingCluster<Member>,
  holds: () => Promise<boolean>,
  violation: string,
): Promise<void> {
  for (const end = now() + RECOVERY_MS; !(await holds()); await sleep(LOOK_MS))
    if (now() >= end) throw new InvariantBroken(violation);
}
