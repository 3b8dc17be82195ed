// A cluster archives its log under faults. Then its operator restores it, copies it, goes back to snapshots of its
// disks, or deletes a file, and always leaves the place of the backups as it was. Whichever cluster remains must get
// all its writes into the archive again, and every rewind must give a state that a cluster had.

import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { crc32 } from "../../src/base/crc32.js";
import { sleep } from "../../src/base/wait.js";
import { NotLeading } from "../../src/library/machine/machine.js";
import type { Chain } from "../../src/library/node/backup/archive/chains.js";
import type { BackupPlan } from "../../src/library/node/backup/plan.js";
import { withArchiveRoute } from "../../src/library/node/rewind/archive-route.js";
import { withBackupStream } from "../../src/library/node/rewind/backup-stream.js";
import type { Candidate } from "../../src/library/node/rewind/directory-log.js";
import { DirectoryLog } from "../../src/library/node/rewind/directory-log.js";
import { OutOfReach } from "../../src/library/node/rewind/route.js";
import { spansOf } from "../../src/library/node/rewind/spans.js";
import { CommandRefused, isBusy } from "../../src/library/replica/calls/errors.js";
import { PassingTime } from "../../src/testing/passing-time.js";
import { GOOD_WIRE } from "../../src/testing/virtual/network.js";
import { Dice } from "../dice.js";
import { injects, trace } from "../search/current-run.js";
import type { World } from "./cluster.js";
import { ArchivingCluster, inNoTime } from "./cluster.js";
import { Past } from "./past.js";
import type { RewoundState, Subject } from "./rewinds.js";
import { archiveOf, follow, Rewinds } from "./rewinds.js";
import type { ArchiveSituation } from "./situations.js";
import { destinationOf, SimStore } from "./store.js";

const PATIENCE_MS = 150_000;
const AMPLE_BYTES = 1 << 30;

/** The clusters propose `commands` in their order, again and again. Resolves with what it has come across. */
export async function operateCarelessly(
  seed: number,
  subject: Subject,
  commands: readonly Uint8Array[],
): Promise<Set<ArchiveSituation>> {
  const dice = new Dice(seed);
  const time = new PassingTime();
  const world: World = {
    time,
    dice,
    subject,
    store: new SimStore(dice),
    plan: drawPlan(dice, [6000, 20_000, 60_000]),
    size: dice.choose("archivingReplicas", [1, 3]),
    mostHeldBytes: dice.decide("holdsNoLog", 1 / 3) ? 0 : AMPLE_BYTES,
    machines: [],
    tell: (text) => trace?.(`${time.now().toFixed(1).padStart(9)} archive: ${text}`),
    fail: (error) => time.endWaits(() => error as Error),
  };
  try {
    await time.answer(new Story(world, commands).play());
    return world.store.reached;
  } finally {
    await time.workDone();
    for (const machine of world.machines) await machine.durable?.close();
  }
}

export function drawPlan(dice: Dice, intervals: readonly number[]): BackupPlan {
  return {
    directory: "backups",
    intervalMs: dice.pick(intervals),
    keep: dice.choose("keptBackups", [1, 2, 9]),
    logEveryMs: 1000,
    pieceBytes: dice.pick([2000, 20_000, 1 << 20]),
  };
}

class Story {
  readonly #world: World;
  readonly #commands: readonly Uint8Array[];

  constructor(world: World, commands: readonly Uint8Array[]) {
    this.#world = world;
    this.#commands = commands;
  }

  async play(): Promise<void> {
    const { dice, store, subject, time, size, mostHeldBytes, plan, tell } = this.#world;
    tell(JSON.stringify({ size, mostHeldBytes, plan }));
    const first = new ArchivingCluster(this.#world, new Past("the first cluster"), "site");
    await first.start();
    await this.#serve(first, 5000);
    for (let faults = 1 + dice.below(2); faults > 0; faults -= 1) await this.#disturb(first);
    const latest = await this.#untilArchived(first);
    // A lone replica installs no snapshot, so its log has all that it has held back.
    if (size === 1 && mostHeldBytes === AMPLE_BYTES && plan.keep > 2) {
      // A chain has not begun while its first piece is not stored intact, and a crash then leaves only its backup.
      const hasBegun = ({ start, end }: Chain): boolean =>
        start !== end || !store.files.get(start.name)!.isDamaged;
      const spans = spansOf(await archiveOf(store.files)).filter(({ chains }) => chains.some(hasBegun));
      assert.equal(spans.length, 1, "holdsLog: the archive has a gap");
    }
    await inNoTime(time, this.#rewindDirectory(first));
    await this.#untilArchived(await this.#actCarelessly(first, latest));
    await inNoTime(time, new Rewinds(subject, store, dice, true).check());
  }

  /** Proposes commands for `ms`. */
  async #serve(cluster: ArchivingCluster, ms: number): Promise<void> {
    const { dice, time, fail } = this.#world;
    for (const end = time.now() + ms; time.now() < end; await sleep(time, dice.pick([1, 20, 20, 20, 900]))) {
      const serving = cluster.serving.filter(({ executedLog }) => executedLog?.end !== undefined);
      if (serving.length === 0) continue;
      // Now and then out of order, or a copy would have the same history as its original.
      const index = dice.chance(0.1) ? dice.below(this.#commands.length) : cluster.proposed++;
      dice
        .pick(serving)
        .propose(this.#commands[index % this.#commands.length])
        .catch(
          (error: Error) =>
            isBusy(error) || error instanceof CommandRefused || error instanceof NotLeading || fail(error),
        );
    }
  }

  async #disturb(cluster: ArchivingCluster): Promise<void> {
    const { dice, store } = this.#world;
    // The first one is the most likely to have the turn.
    const id = dice.pick([1, ...cluster.ids]);
    const fault = dice.choose("archiveFault", [
      "crash",
      "blackout",
      "close",
      "cut",
      "lossy links",
      "outage",
      "outage",
    ]);
    if (!injects(`${fault}, at ${id}`)) return;
    if (fault === "crash" || fault === "blackout") cluster.crash(fault === "crash" ? [id] : cluster.ids);
    if (fault === "close") await cluster.close(id);
    if (fault === "cut") cluster.setLinks(id, { blocked: true });
    if (fault === "lossy links") cluster.setLinks(id, { loss: 0.2, doubling: 0.5, jitter: 30 });
    store.isDown = fault === "outage";
    await this.#serve(cluster, dice.choose("archiveFaultMs", [500, 8000]));
    store.isDown = false;
    cluster.setLinks(id, GOOD_WIRE);
    await cluster.start();
    await this.#serve(cluster, dice.below(2000));
  }

  /** Resolves with the cluster that remains. */
  async #actCarelessly(first: ArchivingCluster, latest: RewoundState): Promise<ArchivingCluster> {
    const { dice, store, tell } = this.#world;
    const act = dice.choose("carelessAct", ["restore", "clone", "clone elsewhere", "go back", "delete"]);
    tell(`* the operator's act: ${act}`);
    if (act === "delete") {
      store.files.delete(dice.pick([...store.files.keys()].slice(-12)));
      await this.#serve(first, 1000);
      return first;
    }
    const second =
      act === "restore"
        ? new ArchivingCluster(this.#world, new Past("the restored cluster"), "site", latest)
        : first.copy(act === "clone elsewhere" ? "staging" : "site");
    second.proposed = first.proposed;
    await this.#serve(first, dice.pick([0, 1500]));
    if (act === "go back" || dice.chance(0.3)) first.crash();
    await second.start();
    await Promise.all([this.#serve(first, dice.pick([0, 6000])), this.#serve(second, 6000)]);
    store.reached.add(
      act === "restore"
        ? "a restored cluster archives to the same place"
        : "a copy of a cluster archives to the same place",
    );
    const keepsFirst = first.processes.size > 0 && dice.chance(0.5);
    (keepsFirst ? second : first).crash();
    return keepsFirst ? first : second;
  }

  /** Waits until a chain has the cluster's present state and its archive is recent, and resolves with that state. */
  async #untilArchived({ past, processes }: ArchivingCluster): Promise<RewoundState> {
    const { store, subject, time } = this.#world;
    const { trouble, files } = store;
    const since = time.wallNow();
    store.trouble = 0;
    const wanted = Math.max(...[...processes.values()].map(({ replica }) => replica.status().appliedUpTo));
    for (; ; await sleep(time, 500)) {
      const all = [...processes.values()].map(({ backups }) => backups);
      assert.ok(
        time.wallNow() < since + PATIENCE_MS,
        `archivesAgain: ${past.name} has not archived slot ${wanted}: ${all.flatMap((each) => each.alarms())}`,
      );
      if (!all.every((each) => each.archiveAgeMs()! < time.wallNow() - since)) continue;
      const chain = (await archiveOf(files)).chains().findLast(({ end }) => {
        const { writer, bytes } = files.get(end.name)!;
        return writer === past && end.slot >= wanted && crc32(bytes) === end.id;
      });
      if (chain === undefined) continue;
      store.trouble = trouble;
      const frozen = new Map(files);
      const rewinding = withArchiveRoute(
        await archiveOf(frozen, chain.end.name),
        { kind: "slot", slot: chain.end.slot },
        (route) => follow(subject, frozen, route),
      );
      return checked(await inNoTime(time, rewinding), past);
    }
  }

  /** The replica goes on running. */
  async #rewindDirectory({ disks, past }: ArchivingCluster): Promise<void> {
    const { dice, subject, store } = this.#world;
    const from = destinationOf(store.files);
    const backups: Candidate[] = [];
    for (const { name: place } of await from.list())
      backups.unshift(
        await withBackupStream(from.read(place), place, async ({ slot, meta }) => ({ place, slot, meta })),
      );
    await DirectoryLog.with(
      "data",
      dice.pick(disks).memory.copy(),
      () => undefined,
      async (log) => {
        const slot = log.upTo - dice.below(log.upTo - log.after || 1);
        const routing = log.routeTo({ kind: "slot", slot }, Readable.from(backups));
        if (log.after > 0 && !backups.some((backup) => backup.slot >= log.after && backup.slot <= slot))
          return assert.rejects(routing, OutOfReach);
        checked(await follow(subject, store.files, await routing), past);
        store.reached.add("a rewind uses the log of a data directory");
      },
    );
  }
}

function checked(rewound: RewoundState, past: Past): RewoundState {
  const { slot, digest } = rewound;
  assert.equal(
    digest,
    past.at(slot)?.digest ?? digest,
    `rewindsExactly: ${past.name} had another state after slot ${slot}`,
  );
  return rewound;
}
