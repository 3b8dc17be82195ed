// The trial of `search/ailing-members.ts` in a new cluster: one member stays connected, but ails. Every replica has a
// job that runs while it leads.

import type { Random } from "../../../src/base/random.js";
import { lead } from "../../../src/library/api/lead.js";
import { keptMs } from "../../../src/paxos/terms/lease-terms.js";
import { streamOf } from "../../dice.js";
import { type AilingCluster, outlastAilment } from "../../search/ailing-members.js";
import { checkMajorityServes } from "../../search/majority-serves.js";
import { InvariantBroken } from "../observer/ghost.js";
import { Client } from "../world/client.js";
import type { Host } from "../world/host.js";
import type { World, WorldOptions } from "../world/world.js";
import { type Case, drawCase, setUp } from "./sick-member.js";

const EVERY = 8;
const AILING_MS = 8000;
/** An election, and a call that was sent to the old leader. A lease adds its length. */
const FAILOVER_MS = 4000;
/** A call that takes longer counts as failed. */
const CALL_MS = 1000;
const POLL_MS = 20;
const JOB_MS = 200;
/** Too slow to keep up with the callers. */
const SLOW_COMMAND_MS = 150;

/** Each makes `host` ail, and returns what ends that. */
const AILMENTS = {
  "has a disk that hangs"({ disk }: Host) {
    disk.setAilment("hangs");
    return () => disk.setAilment(null);
  },
  "has a disk that is a hundred times slower"({ disk }: Host) {
    disk.setAilment("isHundredTimesSlower");
    return () => disk.setAilment(null);
  },
  "cannot open files"({ disk }: Host) {
    disk.setAilment("hasNoDescriptors");
    return () => disk.setAilment(null);
  },
  "has slow commands"(host: Host) {
    host.commandMs = SLOW_COMMAND_MS;
    return () => {
      host.commandMs = 0;
    };
  },
  "has a disk that stays full"(host: Host) {
    host.fill(0, true);
    return () => host.free();
  },
} as const;

export interface AilingCase extends Pick<Case, "replicas" | "hasWitness" | "leaseMs" | "role"> {
  readonly ailment: keyof typeof AILMENTS;
  /** Milliseconds per operation of all disks while they are sound. */
  readonly diskMs: number;
}

export function drawAilingCase(random: Random): AilingCase {
  const { replicas, hasWitness, leaseMs, role } = drawCase(random);
  const ailments = Object.keys(AILMENTS) as AilingCase["ailment"][];
  const ailment = ailments[random.below(ailments.length)]!;
  return { replicas, hasWitness, leaseMs, role, ailment, diskMs: [0.2, 2, 8][random.below(3)]! };
}

export async function outlastAilingMember(world: World): Promise<void> {
  const { founders: _, witness: __, ...options } = world.options;
  const random = streamOf(options.seed, "ailing member");
  if (!random.decide("hasAilingMember", 1 / EVERY)) return;
  world.absorb(await ailingMember({ ...options, seed: random.below(2 ** 32) }, drawAilingCase(random)));
}

export async function ailingMember(
  options: Omit<WorldOptions, "replicas">,
  drawn: AilingCase,
): Promise<World> {
  const { world, sick } = await setUp(options, drawn);
  if (sick === null) return world;
  world.reach(`a member ${drawn.ailment}`);
  let isOver = false;
  play(world, sick, drawn)
    .catch(({ message }: Error) => {
      world.violate(new InvariantBroken(`${message}; ${sick.id} ails: ${JSON.stringify(drawn)}`));
    })
    .finally(() => {
      isOver = true;
    });
  await world.run(Number.POSITIVE_INFINITY, () => isOver);
  world.checkAll();
  return world;
}

async function play(world: World, sick: Host, drawn: AilingCase): Promise<void> {
  const cluster = clusterOf(world, drawn);
  const fault = `a member ${drawn.ailment}`;
  for (const { disk } of cluster.members) disk.manners.slowness = drawn.diskMs;
  let endAilment = (): void => {};
  const begin = (): Promise<void> => {
    endAilment = AILMENTS[drawn.ailment](sick);
    const callers = cluster.servers.filter((host) => host !== sick).map((host) => () => cluster.use(host));
    return checkMajorityServes({
      ...cluster,
      fault,
      durationMs: AILING_MS,
      maxStalledMs: cluster.failoverMs,
      callers,
    });
  };
  const wasTested = await outlastAilment(cluster, {
    fault,
    sick: [sick],
    begin,
    cure: async () => endAilment(),
  });
  world.reach(
    wasTested
      ? "a promised failure comes beside an ailing member"
      : "an ailing member lowers the status to 0",
  );
}

function clusterOf(world: World, { leaseMs }: AilingCase): AilingCluster<Host> {
  const { queue } = world;
  const members = [...world.hosts.values()];
  const servers = members.filter((host) => !host.isWitness);
  const random = streamOf(world.options.seed, "victim");
  const sleep = (ms: number): Promise<void> =>
    new Promise((resolve) => {
      queue.after(ms, () => {
        queue.isStirred = true;
        resolve();
      });
    });
  let clients = 0;
  const call = async (host: Host, kind: "put" | "get"): Promise<boolean> => {
    clients += 1;
    const client = new Client({ world, id: clients, history: [] });
    const key = "ailing";
    const asked = client.ask(host, kind === "get" ? { kind, key } : { kind, key, value: String(clients) });
    for (const end = queue.now + CALL_MS; queue.now < end; await sleep(POLL_MS))
      if (asked?.outcome.kind === "ok") return true;
    return false;
  };
  let jobRuns = 0;
  const startJob = (host: Host): void => {
    if (host.isWitness) return;
    const { replica } = host;
    lead(replica!, async ({ signal }) => {
      for (; !signal.aborted && host.replica === replica; await sleep(JOB_MS))
        if (await call(host, "put")) jobRuns += 1;
    });
  };
  members.forEach(startJob);
  return {
    members,
    servers,
    knowsHealth: true,
    failoverMs: FAILOVER_MS + keptMs({ ms: leaseMs, drift: 0.1 }),
    toleratedFailures: ({ replica }) => replica?.status().toleratedFailures ?? 0,
    use: async (host) => (await call(host, "put")) && call(host, "get"),
    async useLeader() {
      const before = jobRuns;
      await sleep(2 * JOB_MS);
      return jobRuns > before;
    },
    kill(host) {
      host.kill();
      return () => host.start();
    },
    processOf: ({ replica }) => replica,
    pick: (hosts) => hosts[random.below(hosts.length)]!,
    now: () => queue.now,
    sleep,
  };
}
