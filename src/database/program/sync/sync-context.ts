// What the synchronous connections of one database share: an engine in the program's thread, and the time.

import { messageOf } from "../../../base/thrown.js";
import { SqlError } from "../../../sql/queries/sql-error.js";
import { LinkedBlocks } from "../../blocks/changes/links.js";
import { ScratchFile } from "../../blocks/files/scratch-file.js";
import { LatestTime } from "../../border/latest-time.js";
import type { SqlOptions } from "../../border/setup.js";
import type { Grant } from "../../border/sync-calls.js";
import { Code, sqliteError } from "../../engine/codes.js";
import { Engine } from "../../engine/engine.js";
import { UserFunctions } from "../../engine/user-functions.js";
import type { RunnerHost } from "../../tasks/runner.js";
import type { ProgramSide } from "../program-side.js";
import { MAX_CLOCK_STEP_MS } from "../quick-reads.js";
import type { RemoteReplica } from "../remote-replica.js";
import { type PinHost, ReadPins } from "./read-pins.js";

export interface SyncHost extends RunnerHost, PinHost {
  readonly options: Pick<SqlOptions, "statementTimeoutMs" | "idleTransactionMs">;
  isDateFaked(): boolean;
  /** Runs `task` outside any synchronous call, as early as possible. */
  readonly defer: (task: () => void) => void;
  /** The same, but only after the event loop has had a turn. */
  readonly soon: (task: () => void) => void;
}

export interface SyncEngine {
  readonly engine: Engine;
  readonly functions: UserFunctions;
  /** An exception has unwound its stack, so nothing may call it any more. */
  isBroken: boolean;
}

export class SyncContext {
  readonly program: ProgramSide;
  readonly replica: RemoteReplica;
  readonly host: SyncHost;
  readonly pins: ReadPins;
  readonly linked: LinkedBlocks;
  #engine: SyncEngine | null = null;
  #latestTime: LatestTime | null = null;
  /** How far the cluster's time was ahead of the monotonic clock at the last grant. */
  #clusterOffsetMs = 0;

  constructor(program: ProgramSide, host: SyncHost) {
    this.program = program;
    this.replica = program.replica;
    this.host = host;
    this.pins = new ReadPins(this);
    this.linked = new LinkedBlocks(host.blocks);
    void this.replica.waiters
      .until(() => this.replica.isClosing)
      .then(() => {
        this.pins.drop();
        this.#discardEngine();
      });
  }

  get engine(): SyncEngine {
    if (this.#engine !== null) return this.#engine;
    const { module, settings, disk, sizes, fillRandom } = this.host;
    const engine = new Engine(
      module,
      {
        fillRandom,
        wallNow: () => this.#sqlNow(),
        openScratch: () => new ScratchFile(disk, sizes),
      },
      settings,
    );
    this.#engine = { engine, functions: new UserFunctions(engine), isBroken: false };
    return this.#engine;
  }

  get needsLatestTime(): boolean {
    return this.#latestTime === null;
  }

  noteGrant({ now, latestTime }: Grant): void {
    if (latestTime !== null) this.#latestTime = new LatestTime(latestTime);
    this.#clusterOffsetMs = now - this.replica.clock.now();
  }

  /** For what a call of the engine has thrown. Anything but an `SqlError`, such as a stack overflow, breaks it. */
  errorOf(thrown: unknown): SqlError {
    if (thrown instanceof SqlError) return thrown;
    this.#discardEngine();
    return Object.assign(
      sqliteError(Code.INTERNAL, `the statement caused SQLite to fail (${messageOf(thrown)}): simplify it`),
      { cause: thrown },
    );
  }

  #discardEngine(): void {
    if (this.#engine === null) return;
    this.#engine.isBroken = true;
    this.#engine.engine.vfs.closeFiles();
    this.#engine = null;
  }

  #sqlNow(): number {
    const { clock, shared } = this.replica;
    const shown = clock.wallNow() + shared.read().correctionMs;
    const expected = clock.now() + this.#clusterOffsetMs;
    // The replica has yet to compare the clock with others after a step.
    const hasJumped = Math.abs(shown - expected) > MAX_CLOCK_STEP_MS && !this.host.isDateFaked();
    return this.#latestTime!.at(hasJumped ? expected : shown);
  }
}
