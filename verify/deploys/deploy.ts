// A developer edits the command without a `version`, or rolls such an edit back, and deploys in any way. What was
// settled before must stay as it was. What is acknowledged meanwhile must stay too, unless the cluster says that its
// states differ; and then the operator must get it back with what the fault says.
import { isDeepStrictEqual } from "node:util";
import { isBusy } from "../../src/library/replica/calls/errors.js";
import { readFence } from "../../src/library/replica/health/fence-file.js";
import { readDigests } from "../../src/library/replica/state/digest-file.js";
import { demand } from "../server/checks/answers.js";
import type { LedgerMachine } from "./ledger-machine.js";
import type { Entries } from "./program.js";
import type { World } from "./world.js";

/** A process that is killed may not have noted the outcome of the commands of this last moment. */
const UNNOTED_MS = 500;
/** By then, states that differ must have been noticed, and those that a majority can repair must have been copied. */
const NOTICED_MS = 6000;
const OF_STATES = ["DIVERGED", "DIVIDED", "REPLAY_DIFFERS"];

export class Developer {
  readonly #world: World;
  #newestFee = 0;
  /** When each machine was last killed. */
  readonly #killedAt = new Map<LedgerMachine, number>();

  constructor(world: World) {
    this.#world = world;
  }

  /** It misses the next deposits, and executes them with the next release. */
  async stopOne(): Promise<void> {
    const world = this.#world;
    const machine = world.site.dice.pick(world.withState);
    await machine.close();
    world.lagging = machine;
    world.reached.add("a replica that is behind starts with an edited command");
    await world.until(() => world.running.every((ledger) => ledger.status().leader !== 0), "progress");
  }

  async deploy(): Promise<void> {
    const world = this.#world;
    const { dice, log } = world.site;
    const previousFee = world.withState[0]!.fee;
    const isRollback = previousFee > 0 && dice.chance(0.3);
    if (!isRollback) this.#newestFee += 1;
    const fee = isRollback ? previousFee - 1 : this.#newestFee;
    const isUnderLoad = dice.chance(0.4);
    const faultsBefore = world.faults.length;
    log.tell("-", `a fee of ${fee} is deployed${isUnderLoad ? " under load" : ""}`);
    if (isRollback) world.reached.add("a release is rolled back");
    if (isUnderLoad) world.reached.add("an edited command is deployed under load");

    let isRolledOut = false;
    let isOver = false;
    world.watchThePast(() => isOver).catch(log.fail);
    if (isUnderLoad) world.deposit(() => isRolledOut).catch(log.fail);
    await this.#rollOut(fee);
    isRolledOut = true;
    await log.sleep(NOTICED_MS);
    if (!world.isWell) await this.#takeWayOut(previousFee, fee);
    await world.until(() => world.isWell, "hasWayOut: the cluster does not recover");
    isOver = true;
    world.lagging = null;
    const wasTold = world.faults.slice(faultsBefore).some(({ code }) => OF_STATES.includes(code ?? ""));
    await this.settle(wasTold);
  }

  async #rollOut(fee: number): Promise<void> {
    const world = this.#world;
    const { dice, log } = world.site;
    const killChance = dice.pick([0, 0.5, 1]);
    const stop = async (machine: LedgerMachine): Promise<void> => {
      machine.fee = fee;
      const isKilled = dice.chance(killChance);
      world.reached.add(`an edited command is deployed after ${isKilled ? "a kill" : "an orderly stop"}`);
      if (!isKilled) return machine.close();
      this.#killedAt.set(machine, log.now);
      machine.stop(false);
    };
    if (dice.chance(0.5)) {
      await Promise.all(world.machines.map(stop));
      for (const machine of world.machines) machine.start();
      return;
    }
    // Nobody waits until a replica is ready.
    const longestPauseMs = dice.pick([100, 2000]);
    for (const machine of world.machines) {
      await stop(machine);
      await log.sleep(dice.below(300));
      machine.start();
      await log.sleep(dice.below(longestPauseMs));
    }
  }

  /** Does what the faults say. */
  async #takeWayOut(previousFee: number, fee: number): Promise<void> {
    const world = this.#world;
    const { dice } = world.site;
    const replaysDiffer = world.withState.every(hasOtherReplay);
    const wasDivided = world.withState.some(({ faults }) => faults.some(({ code }) => code === "DIVIDED"));
    const faultsBefore = world.faults.length;
    const isDivided = (): boolean => world.faults.slice(faultsBefore).some(({ code }) => code === "DIVIDED");
    if (replaysDiffer && dice.chance(0.6)) {
      const machine = await withHighestDigest(world.withState);
      await restart(machine, previousFee);
      // Commands that were still in flight are executed by both releases.
      await world.until(
        () => world.isWell || isDivided(),
        "hasWayOut: the previous release does not bring the past back",
      );
      await restart(machine, fee);
      // Those commands make the states differ, which may show only after all have served again.
      await world.site.log.sleep(NOTICED_MS);
      if (world.isWell) {
        world.reached.add(
          "the replays of all replicas differ, and the previous release brings the past back",
        );
        return;
      }
    } else if (replaysDiffer)
      world.reached.add("the replays of all replicas differ, and the operator keeps one");
    else if (wasDivided) world.reached.add("no majority agrees, and the operator keeps one state");
    await this.#keepOne();
  }

  async #keepOne(): Promise<void> {
    const world = this.#world;
    const { dice, log } = world.site;
    const choose = (among: readonly LedgerMachine[]): LedgerMachine => {
      const intact = among.filter((machine) => !hasOtherReplay(machine) && machine !== world.lagging);
      world.mayRewrite ||= intact.length === 0;
      return dice.pick(intact.length > 0 ? intact : among);
    };
    const keep = async (kept: LedgerMachine): Promise<void> => {
      log.tell("-", `the operator keeps the state of ${kept.name}`);
      await dice.pick(world.running).keepState(kept.ledger!.status().id);
    };
    const keepOneOf = async (among: readonly LedgerMachine[], first = choose(among)): Promise<void> => {
      await keep(first).catch((error) => {
        // It is too far behind, and the error says to name another.
        if (!isBusy(error)) throw error;
        return keep(choose(among.filter((machine) => machine !== first)));
      });
    };
    await world.until(() => world.running.every((ledger) => ledger.status().role !== "starting"), "progress");
    const kept = choose(world.withState);
    if (world.withState.length >= 3 && dice.chance(0.3)) {
      keep(kept).catch((error) => isBusy(error) || log.fail(error));
      await log.sleep(dice.below(20));
      kept.stop(true);
      if (await world.within(NOTICED_MS, () => world.running.every((ledger) => ledger.status().isServing))) {
        kept.start();
        // The call may have failed before it changed anything.
        await log.sleep(NOTICED_MS);
        if (!world.isWell) await keepOneOf(world.withState, kept);
        return;
      }
      world.reached.add("the replica that was to be kept dies, and the operator names another");
      await keepOneOf(world.withState.filter((machine) => machine !== kept));
      kept.start();
      // It has missed the call, and serves its own state until that has been compared.
      return log.sleep(NOTICED_MS);
    }
    await keepOneOf(world.withState, kept);
  }

  /** At rest, all replicas must show the same entries. `wasTold`: a fault has said that states differed. */
  async settle(wasTold = false): Promise<void> {
    const world = this.#world;
    const shown: Entries[] = [];
    // A deposit whose outcome is unknown may take effect between two reads.
    await world.depositAt(world.withState.find(({ ledger }) => ledger !== null)!);
    for (const ledger of world.running) shown.push(await ledger.queries.entries());
    const entries = shown[0]!;
    demand(
      shown.every((other) => isDeepStrictEqual(other, entries)),
      () => "comparesSoon: the replicas show different entries, and none has an alarm",
    );
    world.checkPast(entries, "every replica");
    for (const number of [...world.agreed.keys(), ...world.receipts.keys()])
      demand(entries.has(number), () => `keepsThePast: deposit ${number} is gone`);
    for (const [number, { entry, machine, answeredAt }] of world.receipts) {
      const sinceAnswerMs = (this.#killedAt.get(machine) ?? -1) - answeredAt;
      const isUnnoted = sinceAnswerMs >= 0 && sinceAnswerMs < UNNOTED_MS;
      demand(
        wasTold || isUnnoted || isDeepStrictEqual(entries.get(number), entry),
        () =>
          `saysSo: deposit ${number} was ${entry.cents}, is ${entries.get(number)!.cents}, and no fault says so`,
      );
    }
    const hasCopied = ({ faults, ledger }: LedgerMachine): boolean =>
      faults.some(({ code }) => code === "REPLAY_DIFFERS") &&
      Boolean(ledger?.status().counters.snapshotsInstalled);
    if (world.withState.some(hasCopied))
      world.reached.add("a replica copies the state after its replay has differed");
    world.agreed = entries;
    world.receipts.clear();
    world.mayRewrite = false;
    await world.site.log.sleep(UNNOTED_MS);
  }
}

/** Whether its replay has given another state than before, and it still has that state. */
/** The one whose replay differs at the highest slot. One with the file `diverged` had only caught up. */
async function withHighestDigest(machines: readonly LedgerMachine[]): Promise<LedgerMachine> {
  const slotOf = async ({ disk: { memory }, ledger }: LedgerMachine): Promise<number> => {
    if ((await readFence(memory)) !== null) return 0;
    const { appliedUpTo } = ledger!.status();
    return (await readDigests(memory)).findLast(({ slot }) => slot <= appliedUpTo)?.slot ?? 0;
  };
  const slots = await Promise.all(machines.map(slotOf));
  return machines[slots.indexOf(Math.max(...slots))]!;
}

function hasOtherReplay({ faults, ledger }: LedgerMachine): boolean {
  return (
    faults.some(({ code }) => code === "REPLAY_DIFFERS") && ledger!.status().counters.snapshotsInstalled === 0
  );
}

async function restart(machine: LedgerMachine, fee: number): Promise<void> {
  await machine.close();
  machine.fee = fee;
  machine.start();
}
