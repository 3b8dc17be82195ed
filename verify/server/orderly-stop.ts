// A member of a healthy cluster is stopped in order while calls arrive. None of them may fail because of that.
import { bytesOfLatin1 } from "../../src/base/latin1.js";
import type { Machine } from "../world/machine.js";
import { demand } from "./checks/answers.js";
import { type Client, ifRefused, isFinal, KV, LEASE, LOCK } from "./clients/client.js";
import { allOf, type Ground, someKey } from "./clients/ground.js";
import { put } from "./clients/writes.js";

const CALLS_BEFORE = 12;
const MOST_CALLS = 100;
/** Mean time between two calls. */
const PACE_MS = 2;
const CONNECTED_MS = 20_000;
const LOOK_MS = 50;

function isRelayed({ member }: Machine): boolean {
  const status = member?.replica.status();
  return status !== undefined && ![0, status.id, ...status.connected].includes(status.leader);
}

export async function checkOrderlyStop(ground: Ground, client: Client): Promise<void> {
  const { log, dice } = ground.site;
  // Wait for direct connections to the leader, or the stop might cut off a member that still depends on a relay.
  for (const end = log.now + CONNECTED_MS; ground.site.machines.some(isRelayed); await log.sleep(LOOK_MS))
    demand(log.now < end, () => "progress: a member has no connection to its leader");
  const { machines, leaders } = ground.site;
  const stopping = dice.pick([...machines, ...leaders]);
  const role = leaders.includes(stopping) ? "leader" : "follower";
  const kinds: Record<string, (at: Machine) => Promise<unknown>> = {
    put: (at) => put(ground, client, { at }),
    read: (at) => client.call(KV.range, { key: someKey(dice) }, { at }),
    "slow list": (at) => client.call(KV.range, allOf("a/"), { at, paceMs: 5 }),
    "streamed list": async (at) => {
      const call = client.open(KV.rangeStream, allOf("a/"), { at, paceMs: 5 });
      while ((await call.next()) !== null);
    },
    "question about a lease": (at) => client.call(LEASE.leaseTimeToLive, { ID: 1n }, { at }),
    "free lock": (at) => client.call(LOCK.lock, { name: bytesOfLatin1(`c/${dice.hex(4)}`) }, { at }),
  };
  const ask = async (at: Machine): Promise<void> => {
    const [kind, call] = dice.pick(Object.entries(kinds));
    const { replica } = at.member!;
    const { leader } = replica;
    const installed = () => replica.status().counters.snapshotsInstalled;
    const before = installed();
    try {
      await call(at);
    } catch (error) {
      ifRefused(error);
      // The quota and the limits of users still apply. And logs are so short here that a member may need a snapshot
      // after a handover, which has no results.
      demand(
        isFinal(error) || installed() !== before,
        () => `finishesCalls: a ${kind} at ${at.name} fails while ${stopping.name} stops: ${error}`,
      );
      return;
    }
    if (!at.process?.api) log.reach(`a stopping ${role} answers a call`);
    else if (role === "leader" && replica.leader !== leader)
      log.reach("a call outlasts the handover of a stopping leader");
  };
  const calls: Promise<void>[] = [];
  while (calls.length < MOST_CALLS && stopping.process !== null) {
    // With fewer than three, the others have no quorum.
    const listening = (machines.length < 3 ? [stopping] : machines).filter(({ process }) => process?.api);
    if (listening.length === 0) break;
    if (calls.push(ask(dice.pick(listening)).catch(log.fail)) === CALLS_BEFORE)
      stopping.process.askToStop("SIGTERM");
    await log.sleep(2 * PACE_MS * dice.next());
  }
  await Promise.all(calls);
}
