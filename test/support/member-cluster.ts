// The member that we ship, on the machines of the simulated server, but with a real client port and real bcrypt.
// Nothing is drawn, and nothing goes wrong unless the test causes it.
import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import type { Client } from "@grpc/grpc-js";
import { PROTOCOL_VERSION } from "../../src/base/protocol-versions.js";
import type { AuthOptions, EtcdApi } from "../../src/server/etcd/api.js";
import { Passwords } from "../../src/server/etcd/auth/passwords.js";
import type { KvReplica } from "../../src/server/etcd/calls/kv-replica.js";
import { DEFAULT_LIMITS } from "../../src/server/etcd/calls/limits.js";
import { memberIdOf } from "../../src/server/etcd/calls/member-id.js";
import { type EtcdServer, type ServerOptions, startEtcdServer } from "../../src/server/etcd/server.js";
import type { KvMachine } from "../../src/server/kv/machine.js";
import { Member, type MemberPlan } from "../../src/server/member/member.js";
import { Dice } from "../../verify/dice.js";
import type { Machine } from "../../verify/world/machine.js";
import { RunLog } from "../../verify/world/run-log.js";
import { drawSettings } from "../../verify/world/settings.js";
import { Site } from "../../verify/world/site.js";
import { FollowingQueue } from "./following-queue.js";
import { connect } from "./grpc-calls.js";

export const LOOPBACK = { host: "127.0.0.1", port: 0, isSecure: false };
/** Three members, of which none gives up on another while a test runs. */
export const PATIENT_THREE = { size: 3, electionMs: 60_000 };

/** They apply to every member. */
export interface RunOptions
  extends Partial<ServerOptions>,
    Partial<Pick<MemberPlan, "electionMs" | "maxRequestBytes" | "watchProgressMs" | "limitFlags">> {
  /** How many members there are: a, b and so on, with the ids 1, 2 and so on. Default: 1. */
  readonly size?: number;
  readonly witness?: string;
  /** The newest protocol version that they know. */
  readonly version?: number;
  readonly auth?: AuthOptions;
  /** Otherwise nothing looks at the memory, which makes skipped time cheaper. */
  readonly hasMemoryLimit?: boolean;
}

/** A member that listens for clients. */
export interface Running {
  readonly cluster: MemberCluster;
  readonly machine: Machine;
  readonly replica: KvReplica;
  readonly store: KvMachine;
  readonly api: EtcdApi;
  readonly server: EtcdServer;
  readonly address: string;
  readonly port: number;
  readonly client: Client;
}

/** Nothing happens by chance, and every choice is the first, so that all sizes have their defaults. */
class PlainDice extends Dice {
  static #made = 0;
  override readonly hex = new Dice(++PlainDice.#made).hex;

  override fork(): Dice {
    return this;
  }

  override next(): number {
    return 0.5;
  }

  override below(): number {
    return 0;
  }

  override chance(): boolean {
    return false;
  }

  override decide(): boolean {
    return false;
  }

  override choose<T>(_choice: string, among: readonly T[]): T {
    return among[0]!;
  }
}

/** Shared, because its threads take long to start. */
const PASSWORDS = new Passwords(4);
const SEGMENT_BYTES = 1 << 16;

export class MemberCluster {
  readonly time = new FollowingQueue();
  readonly site: Site;
  /** What the members have logged as errors. A test takes out those that it expects. */
  readonly bugs: unknown[] = [];
  /** The rest of their logs. */
  readonly notices: string[] = [];
  readonly #options: RunOptions;
  readonly #listening = new Map<Machine, Running>();

  /** Starts nobody. */
  constructor(options: RunOptions = {}) {
    const { size = 1, witness, version = PROTOCOL_VERSION } = options;
    const dice = new PlainDice(0);
    this.#options = options;
    const settings = { ...drawSettings(dice), size, witness, commandMs: 0 };
    this.site = new Site(new RunLog(this.time), dice, settings, {
      follow: () => {},
      backupDirectory: () => assert.fail("no backups are scheduled"),
    });
    this.site.assemble = (machine, plan, host) => {
      const { life } = machine.process!;
      life.wallAhead += Date.now() - life.wallNow();
      const listen: typeof host.listen = async (api) => {
        const limits = { lastCallMs: 0, ...options.limits };
        const server = await startEtcdServer(api, { listenClientUrls: [LOOPBACK], ...options, limits });
        this.#onListening(machine, api, server);
        return server;
      };
      const note = (_: object, text: string): void => void this.notices.push(text);
      const error = (fields: { error?: unknown }, text: string): void =>
        void this.bugs.push(fields.error ?? text);
      const memory = options.hasMemoryLimit ? host.memory : { ...host.memory, limit: 0 };
      return new Member(
        this.#planOf(plan),
        { ...host, passwords: PASSWORDS, memory, listen },
        { info: note, warn: note, error },
      );
    };
    for (let i = 0; i < size; i += 1) this.site.add(version);
  }

  #planOf(plan: MemberPlan): MemberPlan {
    const { electionMs = plan.electionMs, maxRequestBytes = DEFAULT_LIMITS.maxRequestBytes } = this.#options;
    const { watchProgressMs = 600_000, limitFlags = {}, auth = {} } = this.#options;
    return {
      ...plan,
      electionMs,
      maxRequestBytes,
      watchProgressMs,
      limitFlags,
      auth: () => auth,
      // A test holds calls for as long as a busy machine needs. The client port is known only when it listens.
      replica: {
        ...plan.replica,
        heartbeatMs: electionMs / 5,
        requestTimeoutMs: 120_000,
        clientUrls: undefined,
      },
      ownOptions: { ...plan.ownOptions, segmentBytes: SEGMENT_BYTES, tailBytes: 4 * SEGMENT_BYTES },
      members: () =>
        [...this.#listening.values()].map(({ replica, machine, address }) => ({
          id: replica.options.id,
          name: machine.name,
          peerUrls: [],
          clientUrls: [`http://${address}`],
        })),
    };
  }

  #onListening(machine: Machine, api: EtcdApi, server: EtcdServer): void {
    const { replica } = api.options;
    const { store } = machine.member!;
    const [address = "127.0.0.1:0"] = server.addresses;
    this.#listening.set(machine, {
      cluster: this,
      machine,
      replica,
      store: store!,
      address,
      port: Number(address.split(":")[1]),
      api,
      server,
      client: connect(address),
    });
  }

  get clusterId(): string {
    return this.site.clusterId!;
  }

  /** The ID that clients see. */
  idOf(replica: number): bigint {
    return memberIdOf(this.clusterId, replica);
  }

  member(name: string): Running {
    return [...this.#listening.values()].find(({ machine }) => machine.name === name)!;
  }

  /** Starts all members, and returns a, which leads. */
  async form(): Promise<Running> {
    const { machines } = this.site;
    await Promise.all(machines.map((machine) => this.start(machine)));
    await this.settled();
    await this.lead("a");
    return this.member("a");
  }

  /** Resolves when it listens, with or without a quorum. A witness does not listen. */
  async start(machine: Machine): Promise<Running> {
    machine.start();
    await this.time.skipUntil(() => machine.member !== undefined);
    await this.#skipFor(machine.member!.replica.started());
    for (; machine.member?.store !== undefined && !this.#listening.has(machine); this.check())
      await new Promise(setImmediate);
    return this.#listening.get(machine)!;
  }

  /** Adds a member without a vote, and starts it. */
  async addLearner(): Promise<Running> {
    const machine = this.site.add(PROTOCOL_VERSION);
    const { name, address } = machine;
    machine.joins = true;
    await this.#leader.addMember({ name, address, learner: true });
    const running = await this.start(machine);
    await this.settled();
    return running;
  }

  /** Resolves when the members that run are ready, and have told each other about themselves. */
  async settled(): Promise<void> {
    const members = this.site.machines.flatMap(({ member }) => member ?? []);
    await this.#skipFor(Promise.all(members.map((member) => member.ready())));
    const knowsAll = ({ replica }: Member): boolean =>
      (replica.roster?.members ?? []).filter(({ peerUrls }) => peerUrls?.length).length >= members.length;
    await this.time.skipUntil(() => members.every(knowsAll));
  }

  async lead(name: string): Promise<void> {
    const { id } = this.member(name).replica.options;
    await this.#skipFor(this.#leader.transferLeadership(id));
    await this.settled();
  }

  get #leader(): Member["replica"] {
    return this.site.leaders[0]!.member!.replica;
  }

  /** Pauses all but a, which goes on leading for an election timeout. Returns the function that ends this. */
  pauseOthers(): () => void {
    const lives = this.site.machines.slice(1).map(({ process }) => process!.life);
    for (const life of lives) life.isPaused = true;
    return () => {
      for (const life of lives) life.resume();
    };
  }

  /** Cuts the links of a member, and resolves when it knows no leader. */
  async cutOff(name: string): Promise<void> {
    const { machine, replica } = this.member(name);
    Object.assign(this.site, { side: new Set([machine]), isPartitioned: true }).rewire();
    await this.time.skipUntil(() => replica.leader === 0 && replica.status().connected.length === 0);
  }

  async reconnect(): Promise<void> {
    Object.assign(this.site, { isPartitioned: false }).rewire();
    await this.settled();
  }

  /** Resolves when the member has noticed, with the function that frees the space. */
  async fillDisk(name: string): Promise<() => Promise<void>> {
    const { machine, replica } = this.member(name);
    const { memory } = machine.disk;
    memory.quota = memory.used;
    // A log needs space only for its next file. This changes no key.
    const request = { key: new Uint8Array(SEGMENT_BYTES), rangeEnd: new Uint8Array(0), prevKv: false };
    while (!replica.status().isOutOfSpace)
      await this.#skipFor(this.#leader.propose({ kind: "deleteRange", request }));
    // Or a compaction of the log would end it.
    memory.quota = 0;
    return () => {
      memory.quota = Number.POSITIVE_INFINITY;
      return this.time.skipUntil(() => !replica.status().isOutOfSpace);
    };
  }

  /** Ends the process of a member without an orderly stop. */
  async kill(machine: Machine): Promise<void> {
    const running = this.#listening.get(machine);
    this.#listening.delete(machine);
    running?.client.close();
    await running?.server.close();
    machine.stop(false);
  }

  /** Throws if a member has logged an error, or has stopped by itself. */
  check(): void {
    assert.ifError(this.site.log.violation ?? this.bugs[0]);
  }

  async close(): Promise<void> {
    await Promise.all(this.site.machines.map((machine) => this.kill(machine)));
    this.time.stop();
    this.check();
  }

  async #skipFor(work: Promise<unknown>): Promise<void> {
    let isOver = false;
    const watched = work.finally(() => {
      isOver = true;
    });
    await Promise.all([watched, this.time.skipUntil(() => isOver)]);
  }
}

/** Forms a cluster that runs until the test ends. Returns its member a, which leads. */
export function run(t: TestContext, options: RunOptions = {}): Promise<Running> {
  const cluster = new MemberCluster(options);
  t.after(() => cluster.close());
  return cluster.form();
}
