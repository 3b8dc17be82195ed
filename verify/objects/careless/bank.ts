// Deploys releases of the accounts, uses them as their customers do, and checks that no money is lost.

import type { ObjectNode, PendingOptions, PendingWork } from "../../../src/objects/index.js";
import type { Dice } from "../../dice.js";
import { demand } from "../../server/checks/answers.js";
import { tolerate } from "../callers.js";
import type { Cluster } from "../cluster.js";
import type { NodeMachine, Running } from "../node-machine.js";
import { listed } from "../pending-work.js";
import { ACCOUNTS, type AccountRelease, type accountOf } from "./account.js";

type BankNode = ObjectNode<{ account: ReturnType<typeof accountOf> }>;

export class Bank {
  readonly cluster: Cluster;
  readonly #dice: Dice;
  /** What the customers have paid in. */
  cents = 0;
  /** While it is set, a request may fail only if its own node is being stopped. */
  mustServe = false;
  /** With shards, it may have been away for so long that it is removed when it comes back. */
  absent: NodeMachine | null = null;
  #calls = 0;

  constructor(cluster: Cluster) {
    this.cluster = cluster;
    this.#dice = cluster.site.dice.fork("bank");
  }

  /** Node by node, each when the last is ready. Null removes the type. */
  async deploy(release: AccountRelease | null, spared?: NodeMachine): Promise<void> {
    const { cluster } = this;
    const { log } = cluster.site;
    const dice = this.#dice;
    const outdated = (): NodeMachine[] =>
      cluster.machines.filter((one) => one.account !== release && one !== spared);
    log.tell("-", `the accounts get the release ${JSON.stringify(release)}`);
    cluster.account = release;
    while (outdated().length > 0) {
      const machine = dice.pick(outdated());
      const before = machine.running;
      machine.account = release;
      machine.close();
      await cluster.until(
        () => machine.isGone || machine.running !== before,
        () => `progress: ${machine.name} does not stop`,
      );
      await cluster.whole();
      await log.sleep(dice.below(300));
    }
  }

  /** Repeats a request through any node until it succeeds. */
  async insist<Result>(request: (node: BankNode, running: Running) => Promise<Result>): Promise<Result> {
    const results: Result[] = [];
    let failure: unknown = "no node answers";
    const attempt = async (running: Running): Promise<void> => {
      try {
        results.push(await request(running.node as unknown as BankNode, running));
      } catch (error) {
        tolerate(this.cluster, running, "", error);
        failure = error;
        demand(
          !this.mustServe || running.process.isStopping || running.machine === this.absent,
          () => `deployFailsNoCall: on ${running.machine.name}, ${error}`,
        );
      }
    };
    const hasSucceeded = (): Promise<boolean> =>
      this.cluster.withAnyNode(attempt).then(() => results.length > 0);
    await this.cluster.until(hasSucceeded, () => `progress: the accounts cannot be used: ${failure}`);
    return results[0] as Result;
  }

  /** It takes effect once. */
  async call(
    key: string,
    command: "deposit" | "topUp" | "claim" | "pay" | "remind",
    argument: unknown,
  ): Promise<void> {
    this.#calls += 1;
    const once = `call ${this.#calls}`;
    await this.insist((node) => node.objects.account.get(key).commands[command](argument as never, { once }));
    if (command !== "pay" && command !== "remind") this.cents += argument as number;
  }

  /** Begins from nothing, with the same ids for `once` as the first time. */
  async open(): Promise<void> {
    this.cents = 0;
    this.#calls = 0;
    await Promise.all(ACCOUNTS.map((key) => this.call(key, "deposit", 100)));
  }

  /** One random request. */
  use(): Promise<unknown> {
    const dice = this.#dice;
    const key = dice.pick(ACCOUNTS);
    const cents = 1 + dice.below(100);
    const kind = dice.weighted({ deposit: 2, pay: 3, topUp: 1, remind: 1, query: 2 });
    if (kind === "query") return this.#read(key);
    if (kind !== "pay") return this.call(key, kind, cents);
    return this.call(key, kind, { to: dice.pick(ACCOUNTS), cents, wantsRefund: dice.chance(0.3) });
  }

  async underLoad(work: () => Promise<unknown>): Promise<void> {
    const { log } = this.cluster.site;
    const dice = this.#dice;
    let isOver = false;
    const customer = async (): Promise<void> => {
      for (; !isOver; await log.sleep(dice.below(300))) await this.use();
    };
    const ended = work().finally(() => {
      isOver = true;
    });
    await Promise.all([ended, customer(), customer()]);
  }

  #read(key: string): Promise<number> {
    return this.insist(async (node, { account }) => {
      const { cents, migrations } = await node.objects.account.get(key).queries.cents();
      if (migrations > account!.migrations.length)
        this.cluster.model.reached.add("a query of an older program is answered by a newer one");
      return cents;
    });
  }

  async pending(options: PendingOptions = {}): Promise<PendingWork[]> {
    const all = await this.insist((_node, running) => listed(running, options));
    return all.filter(({ type }) => type === "account");
  }

  /** Waits until no work is left, and the accounts have all the money. `meanwhile` is what the operator does. */
  async checkMoney(meanwhile?: () => Promise<void>): Promise<void> {
    let flaw = "";
    const isRight = async (): Promise<boolean> => {
      await meanwhile?.();
      await this.cluster.site.log.sleep(300);
      const left = await this.pending();
      const balances = await Promise.all(ACCOUNTS.map((key) => this.#read(key)));
      const sum = balances.reduce((total, cents) => total + cents);
      flaw = `the accounts have ${sum} of ${this.cents} cents, and ${JSON.stringify(left)} wait`;
      return left.length === 0 && sum === this.cents;
    };
    await this.cluster.until(isRight, () => `conservesMoney: ${flaw}`);
  }
}
