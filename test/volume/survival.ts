// Runs a program that knows nothing of Synod through a kill, a pause and a partition of its owner, or through another
// scenario, while a client on each forwarded port writes. Afterwards it must have all that it has confirmed.
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { type Deployment, HOSTS, type Hosts, withHosts } from "./hosts.js";

export interface Program extends Deployment {
  /** Stores `id` through the forwarded port at that address. False unless the program has confirmed it. */
  write(address: string, id: number): Promise<boolean>;
  /** All ids that it has, after it has checked its files. */
  read(address: string): Promise<readonly number[]>;
}

const WRITES_BETWEEN_FAULTS = 10;

/** Each resolves with the function that ends it. */
const FAULTS: Readonly<Record<string, (hosts: Hosts, owner: number) => Promise<() => unknown>>> = {
  async kill(hosts, owner) {
    await hosts.supervisor(owner).stop("SIGKILL");
    return () => hosts.start(owner);
  },
  async pause(hosts, owner) {
    const { process } = hosts.supervisor(owner);
    process.kill("SIGSTOP");
    return () => process.kill("SIGCONT");
  },
  partition: async (hosts, owner) => hosts.isolate(owner),
};

/** Starts the supervisors, and does things to them. It can wait for writes through any host, or a certain one. */
type Scenario = (hosts: Hosts, untilMoreAreConfirmed: (through?: number) => Promise<void>) => Promise<void>;

export function survivesItsOwners(program: Program): Promise<void> {
  return keepsConfirmedWrites(program, async (hosts, untilMoreAreConfirmed) => {
    for (const host of HOSTS) hosts.start(host);
    for (const inflict of Object.values(FAULTS)) {
      await hosts.untilSound();
      await untilMoreAreConfirmed();
      const owner = await hosts.owner();
      const mend = await inflict(hosts, owner);
      await hosts.owner(HOSTS.filter((host) => host !== owner));
      await untilMoreAreConfirmed();
      mend();
    }
    await hosts.untilSound();
  });
}

export function keepsConfirmedWrites(program: Program, scenario: Scenario): Promise<void> {
  return withHosts(program, async (hosts) => {
    const confirmed: { readonly id: number; readonly host: number }[] = [];
    let lastId = 0;
    let isOver = false;
    const untilMoreAreConfirmed = async (through?: number): Promise<void> => {
      const count = (): number =>
        confirmed.filter(({ host }) => through === undefined || host === through).length;
      const before = count();
      await hosts.until(() => count() >= before + WRITES_BETWEEN_FAULTS);
    };
    const writers = HOSTS.map(async (host) => {
      for (; !isOver; await sleep(30)) {
        const id = ++lastId;
        if (await program.write(hosts.address(host), id)) confirmed.push({ id, host });
      }
    });
    try {
      await scenario(hosts, untilMoreAreConfirmed);
    } finally {
      isOver = true;
      await Promise.all(writers);
    }
    const kept = new Set(await program.read(hosts.address(await hosts.owner())));
    assert.deepEqual(
      confirmed.filter(({ id }) => !kept.has(id)),
      [],
      hosts.logs,
    );
  });
}
