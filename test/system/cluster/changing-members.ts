// Members come and go under load, by the commands of `synod` or `etcdctl`, while processes are killed at random
// moments. Everything acknowledged must be there in the end.
import assert from "node:assert/strict";
import { rm } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { Random } from "../../../src/base/random.js";
import { type Client, connect } from "../../../src/client/index.js";
import { type Running, start } from "../../support/process.js";
import { get, RealCluster } from "../../support/real-cluster.js";
import { until } from "../../support/until.js";
import { isVoter, type ListedMember, listedBy } from "./member-list.js";

/** A change may take long on a busy machine. */
const WAIT = { timeoutMs: 90_000, everyMs: 100 };

/** The command line that changes the members. */
export interface MemberTool {
  /** The program and its first arguments. */
  readonly command: readonly [string, ...string[]];
  /** Whether it has `member replace`. */
  readonly canReplace: boolean;
}

/** Puts one key after the other, through any member, and knows what was acknowledged. */
class Writer {
  readonly #client: Client;
  readonly #written: Promise<void>;
  readonly acknowledged: string[];
  #isOver: boolean;

  constructor(endpoints: readonly string[]) {
    this.#client = connect({ endpoints });
    this.acknowledged = [];
    this.#isOver = false;
    this.#written = this.#write();
  }

  async #write(): Promise<void> {
    for (let n = 0; !this.#isOver; n += 1) {
      const key = `w/${n}`;
      const isDone = await this.#client.put(key, "v").then(
        () => true,
        () => false,
      );
      if (isDone) this.acknowledged.push(key);
    }
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    await this.#written;
    this.#client.close();
  }
}

class ChangingMembers {
  readonly #cluster: RealCluster;
  readonly #tool: MemberTool;
  readonly #random: Random;
  /** The members by index. */
  readonly #current: Set<number>;
  /** Processes are started and ended by one at a time. */
  #last: Promise<unknown>;
  #isOver: boolean;
  readonly #loops: Promise<unknown>;
  kills: number;

  constructor(cluster: RealCluster, first: number, tool: MemberTool, seed: number) {
    this.#cluster = cluster;
    this.#tool = tool;
    this.#random = new Random(seed);
    this.#current = new Set(Array.from({ length: first }, (_, i) => i));
    this.#last = Promise.resolve();
    this.#isOver = false;
    this.kills = 0;
    this.#loops = Promise.all([this.#killAtRandom(), this.#restartEnded()]);
  }

  async #killAtRandom(): Promise<void> {
    let restartMs = 0;
    while (!this.#isOver) {
      // The command line needs about as long to start as a member, and has to find one that is up.
      await sleep(this.#random.next() * Math.max(3000, 2 * restartMs));
      let victim = 0;
      await this.#alone(async () => {
        const running = [...this.#current].filter((i) => this.#cluster.members[i]!.running !== null);
        victim = running[this.#random.below(running.length)]!;
        await this.#cluster.signal(victim, "SIGKILL");
        this.kills += 1;
        await sleep(this.#random.below(500));
        this.#cluster.launch(victim);
      });
      const launchedAt = performance.now();
      while (!this.#isOver && this.#current.has(victim) && !(await this.#isServing(victim))) {
        await sleep(WAIT.everyMs);
      }
      restartMs = Math.min(performance.now() - launchedAt, 10_000);
    }
  }

  /** Restarts the member until it stays up, because a joining member exits if no other member answers. */
  async #restartEnded(): Promise<void> {
    while (!this.#isOver) {
      await sleep(WAIT.everyMs);
      await this.#alone(async () => this.#relaunchExited());
    }
  }

  async #isServing(i: number): Promise<boolean> {
    return (await get(`http://${this.#cluster.endpoint(i)}/readyz?exclude=non_learner`)) !== null;
  }

  /** The last victim may still be starting, for longer than a client waits for a connection. */
  async #untilServing(i: number): Promise<void> {
    const { name } = this.#cluster.members[i]!;
    const serves = (): Promise<boolean> => {
      this.#relaunchExited();
      return this.#isServing(i);
    };
    await until(serves, () => `${name} does not serve:\n${this.#cluster.outputs}`, WAIT);
  }

  #relaunchExited(): void {
    for (const i of this.#current) {
      if (typeof this.#cluster.members[i]!.running?.process.exitCode === "number") this.#cluster.launch(i);
    }
  }

  #alone(work: () => Promise<void>): Promise<void> {
    const done = this.#last.then(work);
    this.#last = done.catch(() => {});
    return done;
  }

  /** Adds spare member `i`, and waits until it votes. */
  async add(i: number): Promise<void> {
    const url = this.#cluster.peerUrl(i);
    const { name } = this.#cluster.members[i]!;
    const isAdded = (list: readonly ListedMember[]) => list.some(({ peerURLs }) => peerURLs.includes(url));
    await this.#change(["member", "add", name, `--peer-urls=${url}`], isAdded);
    const all = (await this.#list()).map((member) => `${member.name || name}=${member.peerURLs[0]}`);
    await this.#join(i, ["--initial-cluster", all.join(","), "--initial-cluster-state", "existing"]);
    let list: readonly ListedMember[] = [];
    const votes = async (): Promise<boolean> => {
      list = await this.#list();
      return isVoter(list, name);
    };
    await until(
      votes,
      () => `${name} is no voter in ${JSON.stringify(list)}\n${this.#cluster.outputs}`,
      WAIT,
    );
  }

  async #join(i: number, flags: readonly string[]): Promise<void> {
    await this.#alone(async () => {
      this.#cluster.launch(i, { flags });
      this.#current.add(i);
    });
  }

  async remove(i: number): Promise<void> {
    const { name } = this.#cluster.members[i]!;
    const ID = await this.#idOf(name);
    await this.#change(["member", "remove", hex(ID)], (list) => list.every((member) => member.ID !== ID));
    await this.#end(i);
  }

  async #end(i: number): Promise<void> {
    await this.#alone(async () => {
      this.#current.delete(i);
      if (this.#cluster.members[i]!.running !== null) await this.#cluster.signal(i, "SIGKILL");
    });
  }

  /** Member `i` loses its disk, and comes back as a new one at the same address. */
  async replace(i: number): Promise<void> {
    const { name } = this.#cluster.members[i]!;
    const ID = await this.#idOf(name);
    await this.#end(i);
    await rm(this.#cluster.dataDir(i), { recursive: true });
    if (!this.#tool.canReplace) {
      await this.#change(["member", "remove", hex(ID)], (list) => list.every((member) => member.ID !== ID));
      await this.add(i);
      return;
    }
    // Interrupted, it goes on when it is started again.
    const command = await this.#untilItSays(["member", "replace", hex(ID)], /^ {2}synod serve (.*)$/m);
    await this.#join(i, [...command.split(" ").slice(2), "--data-dir", this.#cluster.dataDir(i)]);
    await this.#untilItSays(["member", "replace", hex(ID)], /^Member \w+ (has replaced) member/m);
    assert.ok(isVoter(await this.#list(), name));
  }

  /** Runs the tool again and again until it prints something. Then it is killed. */
  #untilItSays(args: readonly string[], wanted: RegExp): Promise<string> {
    let tool: Running;
    const says = async (): Promise<string | undefined> => {
      tool = this.#start(args, (line) => wanted.test(line) && tool.process.kill("SIGKILL"));
      await tool.ended;
      return wanted.exec(tool.output)?.[1];
    };
    return until(says, () => `${args.join(" ")} printed only ${tool.output}\n${this.#cluster.outputs}`, WAIT);
  }

  #start(args: readonly string[], onLine: (line: string) => void = () => {}): Running {
    const [program, ...first] = this.#tool.command;
    const endpoints = [...this.#current].map((i) => this.#cluster.endpoint(i)).join(",");
    return start(program, [...first, `--endpoints=${endpoints}`, ...args], {
      env: { ETCDCTL_API: "3" },
      onLine,
    });
  }

  /** A command can fail because a process was killed just then, and may have had its effect all the same. */
  async #change(args: readonly string[], isDone: (list: readonly ListedMember[]) => boolean): Promise<void> {
    let tool: Running;
    const hasEffect = async (): Promise<boolean> => {
      if (isDone(await this.#list())) return true;
      tool = this.#start(args);
      await tool.ended;
      return false;
    };
    await until(hasEffect, () => `${args.join(" ")} has no effect: ${tool.output}`, WAIT);
  }

  async #idOf(name: string): Promise<string> {
    return (await this.#list()).find((member) => member.name === name)!.ID;
  }

  /** From any member that answers. */
  #list(): Promise<readonly ListedMember[]> {
    const ask = async (): Promise<readonly ListedMember[] | null> => {
      for (const i of this.#current) {
        const members = await listedBy(this.#cluster.endpoint(i));
        if (members !== null) return members;
      }
      return null;
    };
    return until(ask, () => `no member answers:\n${this.#cluster.outputs}`, WAIT);
  }

  /** Ends the faults, and checks that every member has everything that was acknowledged. */
  async check({ acknowledged }: Writer): Promise<void> {
    this.#isOver = true;
    await this.#loops;
    assert.ok(acknowledged.length > 20, `only ${acknowledged.length} puts were acknowledged`);
    for (const i of this.#current) {
      await this.#untilServing(i);
      const client = connect({ endpoints: this.#cluster.endpoint(i) });
      const { kvs } = await client.list({ prefix: "w/" }, { timeoutMs: WAIT.timeoutMs });
      client.close();
      const held = new Set(kvs.map(({ key }) => key));
      const lost = acknowledged.filter((key) => !held.has(key));
      assert.deepEqual(lost, [], `lost at ${this.#cluster.members[i]!.name}`);
    }
  }

  async close(): Promise<void> {
    this.#isOver = true;
    await this.#loops;
  }
}

const hex = (id: string): string => BigInt(id).toString(16);

async function underLoad(
  first: number,
  spares: number,
  tool: MemberTool,
  work: (members: ChangingMembers) => Promise<void>,
): Promise<void> {
  const cluster = await RealCluster.start(first, { spares });
  const writer = new Writer(cluster.endpoints);
  const members = new ChangingMembers(cluster, first, tool, 1);
  try {
    await work(members);
    await writer.stop();
    await members.check(writer);
    assert.ok(members.kills > 0);
  } finally {
    await writer.stop();
    await members.close();
    await cluster.close();
  }
}

/** One member becomes three and five, and then three again: those that came last. */
export function growAndShrink(tool: MemberTool): Promise<void> {
  return underLoad(1, 4, tool, async (members) => {
    for (const i of [1, 2, 3, 4]) await members.add(i);
    for (const i of [0, 1]) await members.remove(i);
  });
}

/** Each of three members loses its disk, one after the other. */
export function replaceEach(tool: MemberTool): Promise<void> {
  return underLoad(3, 0, tool, async (members) => {
    for (const i of [0, 1, 2]) await members.replace(i);
  });
}
