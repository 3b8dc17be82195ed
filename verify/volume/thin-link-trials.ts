// Trials in which one machine is behind a thin link (M7, M10, M18, L6, P9). Each begins with a command that has run
// for a while on a calm cluster. The log is short, so a machine that misses an upload has to copy the whole volume.
//
// While that machine lags or copies, a dead owner must be replaced in the usual time, and no firewall may be blamed. An
// upload must end no term, even through the owner's own thin link or if the standby server dies. A cut between the two
// servers must move the command at most once, and a server that returns must find the writes that only the third
// machine has. Links that become thin during an upload may cost the lease, but no standby may take over before that.
// A stuck owner must be replaced even while its link stays busy.
import assert from "node:assert/strict";
import type { LogPosition } from "../../src/paxos/terms/health.js";
import { FORGET_MS } from "../../src/volume/files/batch-limit.js";
import { EpochLost } from "../../src/volume/store/tenure.js";
import { type FlawedMachines, type Supervised, TIMEOUT_MS } from "./flawed-machines.js";
import { type TwoServers, withNeverOwner } from "./never-own-trials.js";
import { UPLOAD_BYTES, UPLOAD_WRITE_BYTES } from "./program.js";

const DELAY_MS = 20;
/** With these rates, a copy of the uploaded files takes longer than any failover. */
const COPY_BYTES_PER_MS = [100, 130];
/** Each round trip of a failover may wait behind one full batch, which takes a third of a second at those rates. */
const SMALL_BATCH_BYTES = 12 << 10;
/** With these rates and this size, a full batch would take longer than a lease. */
const UPLOAD_BYTES_PER_MS = [50, 70];
const LARGE_BATCH_BYTES = 192 << 10;
/** With this size, it takes two or three seconds, as a real one does at 3 Mbit/s. */
const MEDIUM_BATCH_BYTES = 64 << 10;
/** With these rates, all that the leader may have on the link takes three seconds, as it really does at 5 Mbit/s. */
const LOSS_BYTES_PER_MS = [170, 200];
/** With these rates, a medium batch takes about a second. After an election (E8), it crosses the link again. */
const ONSET_BYTES_PER_MS = [130, 150, 170];
/** From the end of the longest excuse for a silence (M7) to the takeover, with round trips on a busy link. */
const CLAIM_MS = 3000;
/** Many times a failover, so that servers which take the volume from each other show that. */
const CUT_MS = 40_000;
/** For a copy of the whole volume, and a failover. */
const COPY_MS = 180_000;
const LOOK_MS = 200;
/** The share of a thin link that steady writes take. Their entries in the log are larger than the data. */
const STEADY_SHARES = [0.15, 0.3];
/** For so long the leader sends a voter values before it notices that the voter is far behind, with a margin. */
const NOTICE_MS = 6000;

type ThinTrial =
  | "thinRestart"
  | "thinLag"
  | "thinCopy"
  | "thinUpload"
  | "thinOnset"
  | "thinStuck"
  | "thinLoss"
  | "thinCut"
  | "thinSwap";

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

    thinCopy: async () => {
      const { world, dice, reach } = this.#run.stage;
      const servers = await this.#setUp(SMALL_BATCH_BYTES);
      const { owner, third } = servers;
      const bytesPerMs = dice.pick(COPY_BYTES_PER_MS);
      const isAbsent = dice.decide("missesUpload", 0.5);
      this.#thin(third, bytesPerMs);
      if (isAbsent) world.kill(third);
      const installedBefore = isAbsent ? 0 : this.#installedBy(third);
      await this.#upload(isAbsent ? UPLOAD_BYTES : UPLOAD_BYTES / 2);
      if (isAbsent) world.start(third);
      if (isAbsent && dice.decide("movesDuringCopy", 0.6)) await this.#moveDuringCopy(servers);
      const pauseMs = UPLOAD_WRITE_BYTES / (dice.pick(STEADY_SHARES) * bytesPerMs);
      this.#run.commands.upload = { leftBytes: Number.POSITIVE_INFINITY, pauseMs };
      const hasCaughtUp = (): boolean => {
        const installed = this.#installedBy(third) - installedBefore;
        assert.ok(installed <= 1, `copiesOnce: the third machine has installed ${installed} snapshots`);
        const { voteBytes } = world.machine(third).core!.state.acceptor;
        assert.ok(voteBytes <= NOTICE_MS * bytesPerMs, `withholds: it has ${voteBytes} bytes of votes`);
        return world.life(third).replica.appliedUpTo >= world.life(owner).replica.appliedUpTo;
      };
      await this.#run.stage.until(hasCaughtUp, COPY_MS, "catchesUp: the third machine stays behind");
      await this.#upload(UPLOAD_WRITE_BYTES);
      reach("a machine behind a thin link catches up under steady writes");
    },

    thinUpload: async () => {
      const { world, dice, reach } = this.#run.stage;
      await this.#machines.restartForThinLinks(LARGE_BATCH_BYTES);
      if (dice.decide("hasNeverOwner", 0.5)) await withNeverOwner(this.#run, this.#machines);
      const [owner, ...standbys] = await this.#machines.settle();
      const isOwnerThin = dice.decide("isOwnerThin", 0.7);
      this.#thin(isOwnerThin ? owner : dice.pick(standbys), dice.pick(UPLOAD_BYTES_PER_MS));
      // The owner's last commits were on the good link.
      await world.sleep(FORGET_MS + 1000);
      let hasLostLead = false;
      await this.#upload(UPLOAD_BYTES / 2, () => {
        this.#checkTerm();
        const { leader } = world;
        assert.ok(
          !(isOwnerThin && hasLostLead && leader === owner),
          "staysFollower: an owner behind a busy thin link takes the leadership back",
        );
        hasLostLead ||= leader !== 0 && leader !== owner;
      });
      if (isOwnerThin) reach("an owner behind a thin link stores an upload");
    },

    /**
     * The batches have grown on good links, so the owner's answers to the standbys are queued behind a large one. That
     * may even outlast the lease, which is never extended (M10). But no standby may end the term before.
     */
    thinOnset: async () => {
      const { stage, commands, supervisorOn } = this.#run;
      const { world, dice, reach } = stage;
      await this.#machines.restartForThinLinks(MEDIUM_BATCH_BYTES);
      if (dice.decide("hasNeverOwner", 0.5)) await withNeverOwner(this.#run, this.#machines);
      const [owner] = await this.#machines.settle();
      const { signal } = supervisorOn(owner).term!;
      commands.upload = { leftBytes: Number.POSITIVE_INFINITY, pauseMs: 0.5 };
      await world.sleep(dice.pick([100, 300, 1000]));
      const areAllThin = dice.decide("areAllThin", 0.5);
      const bytesPerMs = dice.pick(areAllThin ? UPLOAD_BYTES_PER_MS : ONSET_BYTES_PER_MS);
      for (const machine of areAllThin ? world.ids : [owner]) this.#thin(machine, bytesPerMs);
      for (let waitedMs = 0; waitedMs < 3 * TIMEOUT_MS; waitedMs += LOOK_MS) {
        await world.sleep(LOOK_MS);
        assert.ok(
          signal.aborted ? !(signal.reason instanceof EpochLost) : commands.owners.length === 0,
          "leavesAlone: a standby takes over from an owner whose answers are only queued",
        );
      }
      if (!signal.aborted) reach("an upload goes on after the owner's links have become thin");
      world.heal();
      await this.#upload(UPLOAD_WRITE_BYTES);
    },

    /** The owner's replica goes on sending the upload to the third machine, whose word the takeover needs. */
    thinStuck: async () => {
      const { stage, commands } = this.#run;
      const { world, dice, hosts, reach } = stage;
      const { owner, server, third } = await this.#setUp(SMALL_BATCH_BYTES);
      this.#thin(third, dice.pick(COPY_BYTES_PER_MS));
      await this.#upload(UPLOAD_BYTES);
      const unblock = await hosts.get(owner)!.thread.block();
      const stuckAt = world.time.now();
      await stage.until(
        () => commands.owners.includes(server),
        TIMEOUT_MS + CLAIM_MS,
        "failsOver: a busy link keeps a stuck owner from being replaced",
      );
      unblock();
      if (world.time.now() >= stuckAt + TIMEOUT_MS)
        reach("a stuck owner is replaced although a busy link has excused its silence");
    },

    /** The batches have grown on the link between the servers, and the third machine has yet to fetch them. */
    thinLoss: async () => {
      const { stage, commands } = this.#run;
      const { world, dice, reach } = stage;
      const { server, third } = await this.#setUp(MEDIUM_BATCH_BYTES);
      this.#thin(third, dice.pick(LOSS_BYTES_PER_MS));
      commands.upload = { leftBytes: Number.POSITIVE_INFINITY, pauseMs: 0.5 };
      await world.sleep(dice.pick([100, 300, 1000]));
      world.crash(server);
      await world.sleep(CUT_MS);
      this.#checkTerm();
      await this.#upload(UPLOAD_WRITE_BYTES);
      reach("an upload goes on through a thin link after the standby server has died");
    },

    thinCut: async () => {
      const { stage, commands } = this.#run;
      const { world, dice, reach } = stage;
      const { owner, server, third } = await this.#setUp(MEDIUM_BATCH_BYTES);
      this.#thin(third, dice.pick(UPLOAD_BYTES_PER_MS));
      // The batches grow on the good link, so the third machine has to catch up on large entries after the cut.
      if (dice.decide("lagsAtCut", 0.5)) await this.#upload(UPLOAD_BYTES / 4);
      const [a, b] = [owner, server].map((id) => world.life(id).replica.options.id);
      world.site.network.cut(a!, b!);
      await world.sleep(dice.pick([0, 3000]));
      commands.upload = { leftBytes: Number.POSITIVE_INFINITY, pauseMs: 0.5 };
      await world.sleep(CUT_MS);
      assert.ok(
        commands.owners.length <= 1,
        `movesOnce: after a cut between the servers, the volume goes to the machines ${commands.owners}`,
      );
      await this.#upload(UPLOAD_WRITE_BYTES);
      reach("the command works on while the two servers are cut off from each other");
    },

    /** The survivor of the last writes is the third machine alone. `Survival` checks what the new owner finds. */
    thinSwap: async () => {
      const { stage, commands } = this.#run;
      const { world, dice, reach } = stage;
      const { owner, server, third } = await this.#setUp(MEDIUM_BATCH_BYTES);
      this.#thin(third, dice.pick(UPLOAD_BYTES_PER_MS));
      world.crash(server);
      await this.#upload(dice.pick([UPLOAD_WRITE_BYTES, UPLOAD_BYTES / 4]));
      world.crash(owner);
      world.start(server);
      await stage.until(
        () => commands.running?.host.life.id === server,
        COPY_MS,
        "failsOver: a server does not take over from the copy on the third machine",
      );
      reach("a server gets the last writes from the third machine");
    },
  };

  async #setUp(batchBytes: number): Promise<TwoServers> {
    await this.#machines.restartForThinLinks(batchBytes);
    return withNeverOwner(this.#run, this.#machines);
  }

  /**
   * The owner sends the snapshot, and so keeps the log after it in any case. Here an upload gives the other server a
   * reason to compact, and then that one gets to own and lead, so the third machine has to ask it for the log.
   */
  async #moveDuringCopy({ owner, server, third }: TwoServers): Promise<void> {
    const { stage, switchOver } = this.#run;
    const { world } = stage;
    const { replica } = world.life(third);
    const { health, learner } = world.machine(server).core!.state;
    const knownCopy = (): LogPosition | undefined =>
      health.survey?.positions?.find(({ id, isCopying }) => id === replica.options.id && isCopying);
    const missedUpTo = world.life(owner).replica.appliedUpTo;
    await stage.until(
      () => knownCopy() !== undefined || replica.appliedUpTo >= missedUpTo,
      COPY_MS,
      "catchesUp: the third machine gets neither a snapshot nor the log",
    );
    // Logs are so short here that a single commit may end in a compaction before the heartbeats tell of the copy.
    const copy = knownCopy();
    if (copy === undefined || copy.neededAfter < learner.compactedUpTo) return;
    await this.#upload(UPLOAD_BYTES / 4);
    assert.ok(await switchOver(owner, server), "switchesOver: a copy on a thin link prevents a switchover");
  }

  #checkTerm(): void {
    assert.deepEqual(this.#run.commands.owners, [], "keepsTerm: an upload ends the term of a sound owner");
  }

  /** How many snapshots its current process has installed. */
  #installedBy(machine: number): number {
    return this.#run.stage.world.life(machine).replica.status().counters.snapshotsInstalled ?? 0;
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
