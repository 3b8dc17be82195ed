// The trial of `search/ailing-members.ts` for a volume: one machine stays connected but ails, and the command must run
// on a cluster that takes writes.
import { isPassing } from "../../src/volume/store/connection.js";
import { type AilingCluster, outlastAilment } from "../search/ailing-members.js";
import { injects } from "../search/current-run.js";
import { checkMajorityServes } from "../search/majority-serves.js";
import { endAilment, SICKNESSES } from "../world/sicknesses.js";
import { AILMENTS } from "../world/situations.js";
import type { Supervised } from "./flawed-machines.js";

const AILING_MS = 12_000;

/** `failoverMs` is how long the command may take to move after its owner has failed. */
export async function outlastAilingMachine(run: Supervised, failoverMs: number): Promise<void> {
  const { world, dice, faults, reach } = run.stage;
  const { site } = world;
  const fault = dice.choose("lastingFault", AILMENTS);
  const sick = dice.pick(world.ids);
  if (!injects(`${fault}, on machine ${sick}`)) return;
  const machine = world.machine(sick);
  const cluster = clusterOf(run, failoverMs);
  let isOver = false;
  const begin = async (): Promise<void> => {
    faults.hasFilledDisk ||= fault === "a minority's disks stay full";
    SICKNESSES[fault]({ site, machine, thinBytesPerMs: [], isOver: () => isOver });
    const callers = world.ids.filter((id) => id !== sick).map((id) => () => cluster.use(id));
    await checkMajorityServes({
      ...cluster,
      fault,
      durationMs: AILING_MS,
      maxStalledMs: failoverMs,
      callers,
    });
  };
  const cure = async (): Promise<void> => {
    isOver = true;
    endAilment(site, machine);
  };
  await outlastAilment(cluster, { fault, sick: [sick], begin, cure });
  reach("the command runs on beside a machine that ails");
}

function clusterOf({ stage, commands, isUpgraded }: Supervised, failoverMs: number): AilingCluster<number> {
  const { world, hosts, dice } = stage;
  const isRunning = (): boolean => commands.running?.isCommandRunning === true;
  // The command may have finished its work, so a table beside the volume's own shows whether commits go on.
  const write = async (id: number): Promise<boolean> => {
    const host = hosts.get(id)!;
    try {
      await host.connect().transact((sql) => {
        sql("CREATE TABLE IF NOT EXISTS probes (at)");
        sql("INSERT INTO probes VALUES (?)", world.time.now());
      });
      return true;
    } catch (error) {
      if (!isPassing(error)) throw error;
      return false;
    }
  };
  return {
    members: world.ids,
    servers: world.ids,
    knowsHealth: isUpgraded(),
    failoverMs,
    toleratedFailures: (id) =>
      world.machine(id).process === null ? 0 : world.life(id).replica.status().toleratedFailures,
    use: async (id) => isRunning() && write(id),
    useLeader: async () => isRunning(),
    kill(id) {
      world.crash(id);
      return () => void world.start(id);
    },
    processOf: (id) => world.machine(id).process,
    pick: (ids) => dice.pick(ids),
    now: () => world.time.now(),
    sleep: (ms) => world.sleep(ms),
  };
}
