// Members as processes that take orders, with a supervisor that restarts them when they die.
import assert from "node:assert/strict";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { RealCluster } from "../../test/support/real-cluster.js";
import type { Order, Report } from "./member.js";

const PROGRAM = fileURLToPath(new URL("./member.js", import.meta.url));
/** An order that takes longer than this has failed. */
const ORDER_MS = 6_000;

export class Members {
  readonly ids: readonly number[];
  readonly #cluster: RealCluster;
  /** The ids of those that are restarted when they die. */
  readonly #supervised = new Set<number>();
  readonly #said: string[][];
  /** The orders without an answer, by number. */
  readonly #waiting = new Map<number, { readonly id: number; end(answer: string | Error): void }>();
  #number = 0;

  private constructor(cluster: RealCluster) {
    this.#cluster = cluster;
    this.ids = cluster.members.map((_, i) => i + 1);
    this.#said = this.ids.map(() => []);
    for (const id of this.ids) this.launch(id);
  }

  static async start(count: number): Promise<Members> {
    return new Members(await RealCluster.create(count, { command: [process.execPath, PROGRAM], ipc: true }));
  }

  storeOf(id: number): string {
    return join(this.#cluster.dataDir(id - 1), "store", "data.mdb");
  }

  launch(id: number): void {
    this.#supervised.add(id);
    const running = this.#cluster.launch(id - 1);
    const said = this.#said[id - 1]!;
    running.process.on("message", (report: Report) => {
      if (report.kind === "fault") said.push(report.text);
      if (report.kind === "done") this.#waiting.get(report.number)?.end(report.value);
      if (report.kind === "failed")
        this.#waiting.get(report.number)?.end(new Error(`${report.name}: ${report.text}`));
    });
    void running.ended.then((how) => {
      for (const order of this.#waiting.values())
        if (order.id === id) order.end(new Error("the member has ended"));
      if (!this.#supervised.has(id)) return;
      said.push(
        `died of ${typeof how === "string" ? how : `status ${how}: ${running.output.slice(-1_000)}`}`,
      );
      this.launch(id);
    });
  }

  order(id: number, order: Order): Promise<string> {
    const child = this.#cluster.members[id - 1]!.running?.process;
    if (child?.connected !== true) return Promise.reject(new Error("the member is not there"));
    this.#number += 1;
    const number = this.#number;
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => end(new Error("the order took too long")), ORDER_MS);
      const end = (answer: string | Error): void => {
        clearTimeout(timer);
        this.#waiting.delete(number);
        if (typeof answer === "string") resolve(answer);
        else reject(answer);
      };
      this.#waiting.set(number, { id, end });
      child.send({ number, order }, (error) => error && end(error));
    });
  }

  /** What the member and its supervisor have reported since the last call. */
  said(id: number): string[] {
    return this.#said[id - 1]!.splice(0);
  }

  async stop(id: number): Promise<void> {
    assert(this.#supervised.delete(id), "the member runs");
    const running = this.#cluster.members[id - 1]!.running!;
    // If it finds damage while stopping, it is killed.
    await this.order(id, { kind: "stop" }).catch(() => running.stop());
    await running.ended;
  }

  close(): Promise<void> {
    this.#supervised.clear();
    return this.#cluster.close();
  }
}
