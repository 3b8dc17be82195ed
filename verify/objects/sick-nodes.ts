// The trial with a minority that stays sick, for nodes with or without shards.
import { serveBesideSickMinority } from "../world/sick-minority.js";
import { type Callers, tolerate } from "./callers.js";
import type { Cluster } from "./cluster.js";
import type { NodeMachine, Running } from "./node-machine.js";
import { KEYS } from "./program.js";

function leadsOneOfSeveral({ running }: NodeMachine): boolean {
  if (running === null) return false;
  const { id, placement } = running.node.status();
  const own = placement?.shards.filter(({ nodes }) => nodes.includes(id)) ?? [];
  return own.length > 1 && own.some(({ leader }) => leader === id);
}

/** In a cluster at rest that can do without a node. It is not whole afterwards. */
export async function minorityStaysSick(cluster: Cluster, callers: Callers): Promise<void> {
  const { site, model, withState } = cluster;
  const dice = site.dice.fork("trial");
  const use = async (running: Running): Promise<boolean> => {
    const key = dice.pick(KEYS);
    if (!(await callers.call(running, "room", key))) return false;
    try {
      await running.node.objects.room!.get(key).queries.state();
      return true;
    } catch (error) {
      tolerate(cluster, running, key, error);
      return false;
    }
  };
  cluster.mayLackSpace = true;
  const fault = await serveBesideSickMinority({
    site,
    servers: withState,
    voters: cluster.machines,
    leader: () => withState.find(({ isLeader }) => isLeader),
    leadsOneOfSeveral,
    spare: cluster.spareNodes,
    use: async ({ running }) => running !== null && use(running),
    toleratedFailures: ({ running }) => running?.node.status().toleratedFailures ?? 0,
    kill(machine) {
      machine.downUntil = Number.POSITIVE_INFINITY;
      machine.stop(false);
      return () => {
        machine.downUntil = 0;
      };
    },
  });
  if (fault !== null) model.reached.add(fault);
}
