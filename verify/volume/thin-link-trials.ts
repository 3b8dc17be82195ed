// Trials in which one machine is behind a thin link (M7, M10, M18). Each begins with a command that has run for a while
// on a calm cluster. The log is short, so a machine that misses an upload has to copy the whole volume.
import assert from "node:assert/strict";
import type { FlawedMachines, Supervised } from "./flawed-machines.js";
import { type TwoServers, withNeverOwner } from "./never-own-trials.js";
import { UPLOAD_BYTES } from "./program.js";

const DELAY_MS = 20;
/** With these rates, a copy of the uploaded files takes longer than any failover. */
const COPY_BYTES_PER_MS = [100, 130];
/** Each round trip of a failover may wait behind one full batch, which takes a third of a second at those rates. */
const SMALL_BATCH_BYTES = 12 << 10;
/** For a copy of the whole volume, and a failover. */
const COPY_MS = 180_000;
const LOOK_MS = 200;

type ThinTrial = "thinRestart" | "thinLag";

export class ThinLinkTrials {
  readonly #run: Supervised;
  readonly #machines: FlawedMachines;
  /** After the owner's death. */
  readonly #failoverMs: number;

  constructor(run: Supervised, machines: FlawedMachines, failoverMs: number) {
    this.#run = run;
    this.#machines = machines;
    this.#failoverMs = failoverMs;
  }

  readonly trials: Record<ThinTrial, () => Promise<void>> = {
    thinRestart: async () => {
      const { world, dice, reach } = this.#run.stage;
      const { owner, server, third } = await this.#setUp(SMALL_BATCH_BYTES);
      world.kill(third);
      await this.#upload(UPLOAD_BYTES);
      this.#thin(third, dice.pick(COPY_BYTES_PER_MS));
      world.start(third);
      await world.sleep(dice.pick([1000, 5000]));
      await this.#failOver(owner, server);
      if (!this.#run.isReady(third))
        reach("a dead owner is replaced while a restarted machine copies the volume");
    },

    thinLag: async () => {
      const { stage, supervisorOn } = this.#run;
      const { world, dice, reach } = stage;
      const { owner, server, third } = await this.#setUp(SMALL_BATCH_BYTES);
      const { epoch } = supervisorOn(third).tenure!;
      this.#thin(third, dice.pick(COPY_BYTES_PER_MS));
      await this.#upload(UPLOAD_BYTES);
      await this.#failOver(owner, server);
      const supervisor = supervisorOn(third);
      const lags = (): boolean => supervisor.tenure!.epoch === epoch;
      if (lags()) reach("a dead owner is replaced while a standby lags");
      for (const end = world.time.now() + 5000; lags() && world.time.now() < end; await world.sleep(LOOK_MS))
        assert.deepEqual(
          supervisor.judgement.againstServing,
          [],
          "blamesNoFirewall: a standby that lags blames the firewall for a dead owner",
        );
    },
  };

  async #setUp(batchBytes: number): Promise<TwoServers> {
    await this.#machines.restartForThinLinks(batchBytes);
    return withNeverOwner(this.#run, this.#machines);
  }

  #thin(machine: number, bytesPerMs: number): void {
    this.#run.stage.world.isolate(machine, { bytesPerMs, delay: DELAY_MS, jitter: 0 });
  }

  /** Resolves when the command has written so much, as fast as the volume takes it, and has synced it. */
  async #upload(bytes: number, check = (): void => {}): Promise<void> {
    const { stage, commands } = this.#run;
    commands.upload = { leftBytes: bytes, pauseMs: 0.5 };
    const isDone = (): boolean => {
      check();
      return commands.upload === null;
    };
    await stage.until(isDone, COPY_MS, "uploads: an upload does not end");
  }

  /** The other server leads by then, so the time is that of the takeover, without an election. */
  async #failOver(owner: number, server: number): Promise<void> {
    const { world } = this.#run.stage;
    await this.#run.order(server, ({ peers }) => peers.moveLeader(peers.self));
    world.crash(owner);
    await world.sleep(200);
    await this.#run.untilRunning(
      this.#failoverMs,
      "failsOver: beside a thin link, a dead owner is not replaced in the usual time",
    );
  }
}
