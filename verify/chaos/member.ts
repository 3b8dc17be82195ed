// One replica as a real process on a lossy disk, which can be launched and killed again and again. If it ends by
// itself, `onEnded` is called. The output of all its lives is in a file.
import { appendFileSync, existsSync, mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { Client } from "@grpc/grpc-js";
import type { Random } from "../../src/base/random.js";
import type { Running } from "../../test/support/process.js";
import type { RealCluster } from "../../test/support/real-cluster.js";
import { connect } from "../../test/system/cluster/unary.js";
import { BadSectors } from "./bad-sectors.js";
import { type Loss, losePower, settledJournal, type WatchedDirectory } from "./crash-image.js";
import { dataDirIn, watchedEnvironment, watchedIn } from "./lossy-disk.js";

const SHOWN_OUTPUT = 3_000;
/** The next leader comes soon, so that a cycle is short. */
const QUICK_TIMING = ["--heartbeat-interval", "20", "--election-timeout", "200"];

export interface MemberPlan {
  /** All files of the campaign are in this folder. */
  readonly folder: string;
  /** The path of the `synod` program. */
  readonly program: string;
  readonly library: string;
}

/** Of those that this process may use. */
function firstProcessor(): string {
  return /^Cpus_allowed_list:\s*(\d+)/m.exec(readFileSync("/proc/self/status", "utf8"))![1]!;
}

export class Member {
  readonly name: string;
  readonly watched: WatchedDirectory;
  readonly badSectors: BadSectors;
  /** Null while no process runs. */
  client: Client | null;
  launches: number;
  readonly #plan: MemberPlan;
  readonly #cluster: RealCluster;
  readonly #index: number;
  #running: Running | null;
  #isReady: boolean;
  #isKilled: boolean;
  /** How many faults in the journal were already reported. */
  #toldFaults: number;
  /** Called if the process has ended by itself, with a description. */
  onEnded: (how: string) => void;
  /** Called with the milliseconds from the launch until the replica serves. */
  onReady: (ms: number) => void;

  constructor(plan: MemberPlan, cluster: RealCluster, index: number) {
    this.name = cluster.members[index]!.name;
    this.#plan = plan;
    this.#cluster = cluster;
    this.#index = index;
    this.watched = watchedIn(plan.folder, this.name);
    mkdirSync(this.watched.root);
    this.badSectors = new BadSectors(this.watched.bad);
    this.client = null;
    this.launches = 0;
    this.#running = null;
    this.#isReady = false;
    this.#isKilled = false;
    this.#toldFaults = 0;
    this.onEnded = () => {};
    this.onReady = () => {};
  }

  get isReady(): boolean {
    return this.#isReady;
  }

  /** `isCrowded`: on the one processor that all crowded members share, and with the timing of a plain `synod serve`. */
  launch(faults: readonly string[], isCrowded = false): void {
    const { folder, program, library } = this.#plan;
    this.#append(`launched with ${faults.join(",") || "no faults"}`);
    const serve = [process.execPath, program, "serve"] as const;
    const launchedAt = performance.now();
    this.launches += 1;
    this.#isKilled = false;
    this.#running = this.#cluster.launch(this.#index, {
      command: isCrowded ? ["taskset", "--cpu-list", firstProcessor(), ...serve] : serve,
      flags: ["--data-dir", dataDirIn(join(folder, this.name)), ...(isCrowded ? [] : QUICK_TIMING)],
      env: watchedEnvironment(library, this.watched, faults),
      onLine: (line) => {
        this.#append(line);
        if (this.#isReady || !line.startsWith("ready: ")) return;
        this.#isReady = true;
        this.onReady(performance.now() - launchedAt);
      },
    });
    void this.#running.ended.then((how) => this.#ended(typeof how === "string" ? how : `status ${how}`));
    // A separate connection: one shared with the previous life would wait before it reconnects.
    this.client = connect(this.#cluster.endpoint(this.#index), {
      "grpc.use_local_subchannel_pool": 1,
      "grpc.max_receive_message_length": -1,
      "grpc.initial_reconnect_backoff_ms": 100,
      "grpc.max_reconnect_backoff_ms": 200,
    });
  }

  #ended(how: string): void {
    this.#append(`ended: ${how}`);
    this.#running = null;
    this.#isReady = false;
    this.client?.close();
    this.client = null;
    if (!this.#isKilled) this.onEnded(how);
  }

  /** Kills the process, if there is one, and resolves when it is gone. */
  async kill(): Promise<void> {
    this.#isKilled = true;
    await this.#running?.stop();
  }

  /** Faults that happened since the last call. The process must be dead. */
  newFaults(): string[] {
    const told = settledJournal(this.watched).flatMap((record) =>
      record.kind === "fault" ? [record.text] : [],
    );
    const fresh = told.slice(this.#toldFaults);
    this.#toldFaults = told.length;
    return fresh;
  }

  losePower(random: Random): Loss {
    this.#toldFaults = 0;
    const loss = losePower(this.watched, random);
    this.#append(`power lost: ${loss.sectors} sectors, ${loss.entries} entries`);
    return loss;
  }

  get #logPath(): string {
    return join(this.#plan.folder, `${this.name}.log`);
  }

  #append(line: string): void {
    appendFileSync(this.#logPath, `${line}\n`);
  }

  /** The end of its output. */
  output(): string {
    return existsSync(this.#logPath) ? readFileSync(this.#logPath, "utf8").slice(-SHOWN_OUTPUT) : "";
  }
}
