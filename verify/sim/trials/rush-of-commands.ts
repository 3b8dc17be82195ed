// Many short commands at once do not cost a cluster its leader. In a separate world without failures, each command
// takes a few milliseconds on every replica. The first rush shares a long slot, which must pause without misleading a
// caller or a snapshot. By the second rush the leader knows that commands are slow, and must keep its slots short.

import type { Slot } from "../../../src/paxos/terms/ballot.js";
import { type Dice, streamOf } from "../../dice.js";
import { InvariantBroken, payloadKey } from "../observer/ghost.js";
import type { Host } from "../world/host.js";
import { commandOf, queryOf } from "../world/kv-calls.js";
import { World, type WorldOptions } from "../world/world.js";

const EVERY = 32;
const REPLICAS = 3;
const FORMING_MS = 5000;
/** The commands of a rush take several election timeouts together. */
const RUSH_MS = 2000;
const COMMAND_MS = [3, 7, 20];
/** Twice what the leader aims at. */
const MOST_SLOT_MS = 100;
/** Far more time than needed: what is not done by then never will be. */
const MOST_MS = 60_000;

export async function rushCommands(world: World): Promise<void> {
  // Tiny sizes would keep every slot short.
  const { founders: _, witness: __, sizes: ___, ...options } = world.options;
  const random = streamOf(options.seed, "rush");
  if (!random.decide("hasRush", 1 / EVERY)) return;
  world.absorb(await rushOfCommands({ ...options, seed: random.below(2 ** 32) }));
}

export async function rushOfCommands(options: Omit<WorldOptions, "replicas">): Promise<World> {
  const world = new World({
    ...options,
    replicas: REPLICAS,
    requestTimeoutMs: MOST_MS,
    isUpgraded: false,
    rushedCommands: RUSH_MS / Math.min(...COMMAND_MS),
  });
  const random = streamOf(options.seed, "rush");
  const hosts = [...world.hosts.values()];
  for (const host of hosts) host.start();
  await world.run(FORMING_MS, () => hosts.every(({ core }) => core !== null && core.leader !== 0));
  const leader = hosts.find(({ core }) => core?.isLeading === true)?.core ?? null;
  if (world.violation !== null || leader === null) return world;
  const { ballot } = leader;
  const host = random.pick(hosts);
  // It leaves a snapshot behind, which a later call must not be given.
  await rush(world, host, ["first"], random);
  const commandMs = random.pick(COMMAND_MS);
  for (const one of hosts) one.commandMs = commandMs;
  world.reach("a rush of short commands");
  const values = (name: string): string[] =>
    Array.from({ length: RUSH_MS / commandMs }, (_, i) => `${name} ${i}`);
  await rush(world, host, values("early"), random);
  const slots = await rush(world, random.pick(hosts), values("late"), random);
  if (!leader.isLeading || leader.ballot !== ballot)
    world.violate(new InvariantBroken(`keepsLeader: the leader is lost to commands of ${commandMs} ms`));
  const longest = Math.max(...slots.map((slot) => slots.filter((other) => other === slot).length));
  if (longest * commandMs > MOST_SLOT_MS)
    world.violate(new InvariantBroken(`shortSlots: ${longest} commands of ${commandMs} ms share a slot`));
  world.checkAll();
  return world;
}

/** Puts all values at once, and asks for a snapshot while they are executed. Returns the slot of each command. */
async function rush(world: World, host: Host, values: readonly string[], random: Dice): Promise<Slot[]> {
  const replica = host.replica!;
  const { executions } = world;
  const fail = (text: string): void => world.violate(new InvariantBroken(text));
  const slots: Slot[] = [];
  const put = async (value: string): Promise<void> => {
    const command = commandOf({ kind: "put", key: "rush", value }, 0n)!;
    const payload = payloadKey(executions.encode(command));
    await replica.propose(command);
    const { slot } = executions.executed.findLast((executed) => executed.payload === payload)!;
    if (replica.appliedUpTo < slot)
      fail(`repliesAfterSlot: ${host.id} replies before the end of slot ${slot}`);
    slots.push(slot);
  };
  const snapshot = async (): Promise<void> => {
    const { revision } = await replica.read(queryOf({ kind: "get", key: "rush" }), { local: true });
    const atLeast = executions.executed.find((executed) => executed.revision === revision)?.slot ?? 0;
    const { slot } = await replica.snapshot();
    if (slot < atLeast)
      fail(`snapshotIsCurrent: ${host.id} has shown a write of slot ${atLeast}, and saves slot ${slot}`);
  };
  let open = 0;
  const follow = (call: Promise<void>): void => {
    open += 1;
    call.then(
      () => {
        open -= 1;
      },
      (error: Error) => fail(`progress: a call in a rush of commands fails: ${error.message}`),
    );
  };
  const end = world.queue.now + MOST_MS;
  const { revision } = replica;
  const steps = 1 + random.below(values.length);
  host.await(1);
  for (const value of values) follow(put(value));
  await world.run(end, () => replica.revision >= revision + steps);
  follow(snapshot());
  await world.run(end, () => open === 0);
  host.await(-1);
  if (open > 0) fail(`progress: ${open} calls in a rush of commands have not ended`);
  return slots;
}
