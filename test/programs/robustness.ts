// The traffic of etcd's robustness tests, while members are killed, paused and changed. The program in
// test/go/robustness sends it, and has etcd's validator judge what its clients saw.
import { buildGoProgram } from "../support/go-programs.js";
import { type Running, start } from "../support/process.js";
import type { RealCluster } from "../support/real-cluster.js";
import { until } from "../support/until.js";
import { addMember, besides, removeMember, replaceMember } from "./member-changes.js";
import { FAULTS, type Program, type Trial, whileMemberIs } from "./trial.js";

const FOUNDERS = [0, 1, 2];
const WITNESS = 2;
const SPARE = 3;
/** Written before, during and after each fault. */
const REVISIONS = 50;

interface Round {
  /** etcd's name for the mix of requests. */
  readonly mix: string;
  /** The control has a third full member instead. */
  readonly hasWitness: boolean;
  /** The control has none. */
  readonly hasLeaderLease?: boolean;
}

const QUICK_ROUNDS: readonly Round[] = [
  { mix: "EtcdPutDeleteLease", hasWitness: false },
  { mix: "Kubernetes", hasWitness: true, hasLeaderLease: true },
];

const ROUNDS: readonly Round[] = [
  ...QUICK_ROUNDS,
  { mix: "EtcdPutDeleteLease", hasWitness: true },
  { mix: "Kubernetes", hasWitness: false },
  { mix: "Kubernetes", hasWitness: true },
  { mix: "EtcdPutDeleteLease", hasWitness: false, hasLeaderLease: true },
  { mix: "EtcdPut", hasWitness: true },
  { mix: "KubernetesCreateDelete", hasWitness: false },
];

/** Waits until member `i` has executed some more of the traffic. */
async function progress(cluster: RealCluster, traffic: Running, i: number): Promise<void> {
  let first = Number.NaN;
  const hasAdvanced = async (): Promise<boolean> => {
    if (!traffic.isRunning) throw new Error(`the traffic has ended:\n${traffic.output}`);
    const revision = await cluster.metric(i, "etcd_debugging_mvcc_current_revision");
    if (Number.isNaN(first)) first = revision;
    return revision >= first + REVISIONS;
  };
  await until(hasAdvanced, () => cluster.outputs, { everyMs: 200 });
}

/** The faults of a round, by their descriptions. `goesOn` waits for traffic at a member. */
function faultsOf(
  trial: Trial,
  cluster: RealCluster,
  goesOn: (i: number) => Promise<void>,
): Map<string, () => Promise<void>> {
  const victims = new Map([["the leader", () => cluster.leader()]]);
  if (!trial.isQuick) victims.set("a follower", async () => besides(await cluster.leader()));
  if (cluster.witness !== null) victims.set("the witness", async () => WITNESS);

  const faults = new Map<string, () => Promise<void>>();
  for (const [who, find] of victims) {
    for (const fault of FAULTS) {
      faults.set(`${who} is ${fault}`, async () => {
        const i = await find();
        await whileMemberIs(fault, cluster, i, () => goesOn(besides(i)));
      });
    }
    if (trial.etcd === null)
      faults.set(`${who} is replaced`, async () => replaceMember(cluster, await find()));
  }
  faults.set("all are killed", async () => {
    await Promise.all(FOUNDERS.map((i) => cluster.signal(i, "SIGKILL")));
    for (const i of FOUNDERS) cluster.launch(i);
    await cluster.ready();
  });
  faults.set("a fourth member is added and removed", async () => {
    await addMember(cluster, SPARE);
    await goesOn(SPARE);
    await removeMember(cluster, SPARE);
  });
  faults.set("the leader is removed and added again", async () => {
    const i = await cluster.leader();
    await removeMember(cluster, i);
    await goesOn(besides(i));
    await addMember(cluster, i);
  });
  return faults;
}

async function runRound(trial: Trial, program: string, round: Round): Promise<void> {
  const { mix, hasWitness } = round;
  const lease = round.hasLeaderLease && trial.etcd === null ? ["--leader-lease=500ms"] : [];
  const cluster = await trial.startCluster({
    spares: 1,
    flags: ["--watch-progress-notify-interval=100ms", ...lease],
    ...(hasWitness && trial.etcd === null ? { witness: WITNESS } : {}),
  });
  const extras = [...(cluster.witness === null ? [] : ["a witness"]), ...lease.map(() => "a leader lease")];
  const name = extras.length === 0 ? mix : `${mix} with ${extras.join(" and ")}`;
  const serving = FOUNDERS.filter((i) => i !== cluster.witness);
  const traffic = start(program, [`-traffic=${mix}`, ...serving.map((i) => cluster.endpoint(i))], {
    input: "",
  });
  trial.atEnd(() => traffic.stop());
  const goesOn = (i: number): Promise<void> => progress(cluster, traffic, i);

  await goesOn(0);
  for (const [what, inject] of faultsOf(trial, cluster, goesOn)) {
    await trial.step(`${name}: ${what}`, async () => {
      await inject();
      await Promise.all(serving.map(goesOn));
    });
  }
  traffic.process.stdin!.end();
  const summary = await trial.step(`${name}: the validator accepts the history`, () => traffic.succeeded());
  console.log(`robustness: ${name}: ${summary}`);
  await trial.end();
}

async function run(trial: Trial): Promise<void> {
  const program = buildGoProgram("./robustness", "robustness");
  for (const round of trial.isQuick ? QUICK_ROUNDS : ROUNDS) await runRound(trial, program, round);
}

export const robustness: Program = {
  name: "robustness",
  what: "etcd's robustness traffic and validator",
  run,
};
