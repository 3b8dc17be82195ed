// The members with which `record.ts` creates data and the tests open it: complete replicas on the real disk
// that communicate within this process, so the addresses in the data need not be free on this machine.
import { join } from "node:path";
import { inspect } from "node:util";
import { jsonMachine } from "../../src/index.js";
import type { StateMachine } from "../../src/library/machine/machine.js";
import { embeddedStorage } from "../../src/library/node/embedded-storage.js";
import { NodeClock } from "../../src/library/node/node-clock.js";
import { randomHex } from "../../src/library/node/random-hex.js";
import type { MemberStatus } from "../../src/library/replica/members/member-status.js";
import { Replica } from "../../src/library/replica/replica.js";
import { type ClusterMember, defaultConfig } from "../../src/paxos/cluster/genesis.js";
import { Paxos } from "../../src/paxos/paxos.js";
import { range } from "../../src/server/kv/requests/requests-for-tests.js";
import { MEMBER } from "../../src/server/kv/state/accounts.js";
import type { KvAnswer, KvCommand, KvQuery, KvResult } from "../../src/server/kv/state/commands.js";
import { openKv } from "../../src/server/lmdb/kv-opening.js";
import { EventQueue } from "../../src/testing/virtual/event-queue.js";
import { idealNetwork } from "../../src/testing/virtual/network.js";
import { ProcessLife } from "../../src/testing/virtual/process-life.js";
import { GOLDEN } from "./golden-disk.js";

/** The folder with the data of a release. */
export const released = (version: string): string => join(GOLDEN, `release-${version}`);
export const TOKEN = "synod-cluster";

/** A user of the recorded cluster `secured`, who may use the keys under `app/`. */
export const APP = { name: "app", password: "the password of app" };

/** The address of a `synod serve` without flags. */
export const ONE = numbered(["localhost:2380"]);

export function numbered(addresses: readonly string[]): ClusterMember[] {
  return addresses.map((address, i) => ({ id: i + 1, address }));
}

/** The answers of a machine to its commands, in order. */
export type Outcomes = string[];

/** What a release has found in its own data. */
export interface Expected {
  /** The machine's answer to each command that it executes at the start. */
  readonly outcomes: Outcomes;
  readonly state: readonly string[];
  /** Since 0.3.0: see `settingsOf`. */
  readonly settings?: readonly string[];
  /** Only for clusters of real processes. */
  readonly members?: readonly MemberStatus[];
}

export interface MemberOptions<C, R, Q, A> {
  readonly members: readonly ClusterMember[];
  /** The directory of each member, in the same order. Null: it stays down. */
  readonly directories: readonly (string | null)[];
  readonly machine: (dataDir: string) => StateMachine<C, R, Q, A> | Promise<StateMachine<C, R, Q, A>>;
  readonly snapshotBytes?: number;
}

// Real disks need the real clock. Only the network is virtual, and its events run as they come.
const queue = new EventQueue();
setInterval(() => {
  while (queue.step());
}, 1).unref();

/** Starts all members. Resolves when they serve. */
export async function startMembers<C, R, Q, A>(
  options: MemberOptions<C, R, Q, A>,
): Promise<Replica<C, R, Q, A>[]> {
  const clock = new NodeClock();
  const { members, directories, machine } = options;
  const cluster = defaultConfig(TOKEN, members);
  const network = idealNetwork(
    queue,
    members.map(({ id }) => id),
  );
  const replicas = members.flatMap(({ id }, i) => {
    const dataDir = directories[i]!;
    if (dataDir === null) return [];
    return new Replica<C, R, Q, A>({
      id,
      cluster,
      openStorage: embeddedStorage<C, R, Q, A>({
        id,
        cluster,
        dataDir,
        machine,
        storage: null,
        restore: null,
        faults: [],
      }),
      network: network.port(id, new ProcessLife(queue)),
      clock,
      randomHex,
      makeCore: (core) => new Paxos(core),
      heartbeatMs: 50,
      electionMs: 500,
      requestTimeoutMs: 60_000,
      ...(options.snapshotBytes === undefined ? {} : { snapshotBytes: options.snapshotBytes }),
    });
  });
  for (const replica of replicas) replica.start();
  for (const replica of replicas) await replica.ready();
  return replicas;
}

/** Makes `machine` record its answer to each command. */
function noting<C, R, Q, A>(
  machine: StateMachine<C, R, Q, A>,
  outcomes: Outcomes,
  textOf: (result: R) => string,
): StateMachine<C, R, Q, A> {
  const apply = machine.apply.bind(machine);
  machine.apply = (command, slot) => {
    try {
      const result = apply(command, slot);
      outcomes.push(textOf(result));
      return result;
    } catch (error) {
      outcomes.push(`refused: ${(error as Error).message}`);
      throw error;
    }
  };
  const applyInSteps = machine.applyInSteps?.bind(machine);
  if (applyInSteps === undefined) return machine;
  // A machine may call this method of its own again for the same command.
  let isInCommand = false;
  const noted = function* (command: C, slot: number): Generator<undefined, R> {
    isInCommand = true;
    const steps = applyInSteps(command, slot);
    let step = steps.next();
    for (; step.done !== true; step = steps.next()) yield;
    isInCommand = false;
    outcomes.push(textOf(step.value));
    return step.value;
  };
  machine.applyInSteps = (command, slot) => (isInCommand ? applyInSteps : noted)(command, slot);
  return machine;
}

/** A single line that distinguishes `undefined`, dates and `NaN`. */
export function shown(value: unknown): string {
  return inspect(value, { depth: null, breakLength: Infinity });
}

/** JSON with bytes as latin1 text. */
function withBytes(value: unknown): string {
  return JSON.stringify(value, function (this: Record<string, unknown>, name, converted) {
    const raw = this[name];
    if (raw instanceof Uint8Array) return Buffer.from(raw).toString("latin1");
    return typeof raw === "bigint" ? raw.toString() : converted;
  });
}

export async function kvMachine(dataDir: string, isAlone: boolean, outcomes: Outcomes) {
  const tell = (fault: string) => {
    throw new Error(fault);
  };
  return noting(await openKv(dataDir, { isAlone, tell }), outcomes, withBytes);
}

export type KvReplica = Replica<KvCommand, KvResult, KvQuery, KvAnswer>;

/**
 * The contents of a key-value member: the changes of each revision that can still be read, everything in the last one,
 * the leases and the sessions of clients.
 */
export async function kvState(replica: KvReplica): Promise<string[]> {
  const read = (query: KvQuery) => replica.read({ ...query, caller: MEMBER });
  const status = await read({ kind: "status" });
  if (status.kind !== "status") throw new Error(status.kind);
  const { revision, compactRevision, keys } = status;
  const lines = [`revision ${revision}, compacted ${compactRevision}, ${keys} keys`];
  for (let at = Math.max(1, compactRevision); at <= revision; at += 1) {
    const all = await read({ kind: "range", request: range("\0", { rangeEnd: "\0", revision: at }) });
    if (all.kind !== "range") throw new Error(all.kind);
    const { kvs } = all.response;
    const changed = at === revision ? kvs : kvs.filter((kv) => kv.modRevision === at);
    lines.push(`revision ${at}, ${kvs.length} keys: ${withBytes(changed)}`);
  }
  const leases = await read({ kind: "leases" });
  if (leases.kind !== "leases") throw new Error(leases.kind);
  for (const id of leases.ids) {
    lines.push(`lease ${id}: ${withBytes(await read({ kind: "lease", id, keys: true }))}`);
  }
  return [...lines, ...(await sessionsOf(replica)).map((session) => `session ${withBytes(session)}`)];
}

/** The leader lease, the priorities, and the hash of the whole state, which covers users, roles and limits. */
export async function settingsOf(replica: KvReplica): Promise<string[]> {
  const hash = await replica.read({ kind: "hash", caller: MEMBER });
  const { lease, members } = replica.roster!;
  return [{ lease, priorities: members.map(({ priority = 0 }) => priority) }, hash].map(withBytes);
}

/** In the order of their last use. */
export async function sessionsOf(replica: KvReplica) {
  const answer = await replica.read({ kind: "sessions", caller: MEMBER });
  if (answer.kind !== "sessions") throw new Error(answer.kind);
  return answer.sessions;
}

interface Ledger {
  total: number;
  [name: string]: unknown;
}

export type LedgerCommand =
  | { readonly do: "add"; readonly amount: number }
  | { readonly do: "keep"; readonly as: string; readonly value?: unknown }
  | { readonly do: "refuse" | "refuse too late" | "nothing" | "divide" | "date" | "give all" };

/**
 * A machine as users write them: some of its state and results cannot be represented in JSON, and it refuses some
 * commands.
 */
export function ledger(outcomes: Outcomes): StateMachine<LedgerCommand, unknown, "all", string> {
  const machine = jsonMachine({
    initial: { total: 0 } as Ledger,
    apply(state, command: LedgerCommand): unknown {
      switch (command.do) {
        case "add":
          state.total += command.amount;
          return state.total;
        case "keep": {
          const before = state[command.as];
          state[command.as] = command.value;
          return { before, now: command.value };
        }
        case "refuse":
          throw new RangeError("not today");
        case "refuse too late":
          state.total += 1000;
          throw new Error("it was added all the same");
        case "nothing":
          state.nothing = undefined;
          return undefined;
        case "divide":
          state.share = (state.total - state.total) / 0;
          return state.share;
        case "date":
          state.date = new Date(86_400_000 * state.total);
          return state.date;
        case "give all":
          return state;
        default:
          return null;
      }
    },
    query: (state, _query: "all") => shown(state),
  });
  return noting(machine, outcomes, shown);
}

export interface Job {
  readonly token: number;
  claimedAt?: Date;
}

/** A machine with named commands, which use the time and random numbers. */
export function jobs() {
  return jsonMachine({
    initial: { open: {} as Record<string, Job>, done: [] as Map<string, Job>[], lastClaim: 0 },
    commands: {
      add(state, name: string, { random }) {
        state.open[name] = { token: random() };
        return random();
      },
      claim(state, name: string, { now }) {
        state.lastClaim = now;
        const job = state.open[name];
        if (job === undefined) throw new RangeError(`there is no job ${name}`);
        job.claimedAt = new Date(now);
        return job;
      },
      finishAll(state) {
        state.done.push(new Map(Object.entries(state.open)));
        state.open = {};
      },
    },
    queries: { all: (state) => state },
  });
}
