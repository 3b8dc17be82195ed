// Trials of starts that fail, hang or take long (M8, M20), and of what the status then says (M23). Each begins with a
// command that has run for a while on a calm cluster.
//
// The mount fails, the keeper hangs, or the command cannot be executed, ends before or just after it is ready, never
// gets ready, or hangs later. No flawed machine may have a second turn.
import assert from "node:assert/strict";
import type { CommandEnd } from "../../src/library/for-products/admin.js";
import { FAILURES_PER_TURN, MAX_PAUSE_MS, STEP_TIMEOUT_MS } from "../../src/volume/ownership/term-state.js";
import { type FlawedMachines, HEALTH_TIMEOUT_MS, MOVE_MS, type Supervised } from "./flawed-machines.js";
import { START_FLAWS, type StartFlaw } from "./flaws.js";
import { FLAWED_START_MS, SICK_AFTER_MS } from "./simulated-workplace.js";

export const START_TIMEOUT_MS = 16_000;
/** From the verdict on a start to the next one, with the stop, the cleanup, and the pause after up to six failures. */
const RESTART_MS = 9000;
/** From a hang to the verdict, with the pause before the next check. */
const VERDICT_MS = 1.5 * HEALTH_TIMEOUT_MS;

/** Null if that flaw ends a term before any command has been tried. */
const CAUSES: Readonly<Record<StartFlaw, CommandEnd["cause"] | null>> = {
  mountFails: null,
  keeperHangs: "notStarted",
  cannotExecute: "notStarted",
  endsBeforeReady: "beforeReady",
  neverReady: "slowStart",
  endsOnceReady: "itself",
  hangsLater: "unhealthy",
};

export function startTrials(run: Supervised, machines: FlawedMachines) {
  const { stage, commands, hasHealthCheck, startTimeoutMs } = run;
  const { world, dice, reach } = stage;
  const isReadyOn = (ids: readonly number[]): boolean =>
    commands.running?.isReady === true && ids.includes(commands.running.host.life.id);
  // Nothing tells of a hang without a health check, and nothing ends a first start without a timeout.
  const noticedFlaws = START_FLAWS.filter(
    (flaw) => (flaw !== "hangsLater" || hasHealthCheck) && (flaw !== "neverReady" || startTimeoutMs !== null),
  );

  return {
    async flawedStarts(): Promise<void> {
      const [owner, ...standbys] = await machines.settle();
      const sound = dice.pick(standbys);
      const flawOf = (id: number): StartFlaw => machines.of(id).ofStart!;
      // The owner has mounted already.
      machines.of(owner).ofStart = dice.choose("ownersFlaw", noticedFlaws.slice(1));
      for (const id of standbys) if (id !== sound) machines.of(id).ofStart = dice.pick(noticedFlaws);
      commands.running!.crash();
      const turnMs = Math.max(STEP_TIMEOUT_MS, FAILURES_PER_TURN * (START_TIMEOUT_MS + RESTART_MS)) + MOVE_MS;
      await stage.until(
        () => isReadyOn([sound]),
        standbys.length * turnMs,
        "findsSoundMachine: the command stays on flawed machines",
      );
      const turns = [owner, ...commands.owners];
      assert.equal(new Set(turns).size, turns.length, `takesTurns: the turns go to the machines ${turns}`);
      if (turns.length > 2) reach("the command passes two flawed machines, and reaches the sound one");
      const last = turns.slice(0, -1).findLast((id) => CAUSES[flawOf(id)] !== null)!;
      await checkLastEnd(run, last, CAUSES[flawOf(last)]!);
    },

    async flawedThenUnfit(): Promise<void> {
      const [owner, ...standbys] = await machines.settle();
      machines.of(owner).ofStart = "cannotExecute";
      commands.running!.crash();
      await stage.until(() => isReadyOn(standbys), 2 * MOVE_MS, "findsSoundMachine: the command stays");
      const [second, ...others] = await machines.settle();
      const sound = others.find((id) => id !== owner)!;
      machines.of(second).freeBytes = 0;
      await stage.until(() => commands.owners.length > 0, 2 * MOVE_MS, "handsOver: an unfit owner stays");
      assert.equal(commands.owners[0], sound, "takesTurns: the machine that has just failed gets the volume");
      reach("an unfit owner passes over the machine that has failed last");
    },

    async sickMachine(): Promise<void> {
      if (!hasHealthCheck) return;
      const [owner, ...standbys] = await machines.settle();
      const flaw = dice.choose("sickness", ["hangsLater", "neverReady"]);
      machines.of(owner).ofStart = flaw;
      commands.running!.hang();
      const runMs = flaw === "hangsLater" ? SICK_AFTER_MS + VERDICT_MS : VERDICT_MS;
      await stage.until(
        () => isReadyOn(standbys),
        FAILURES_PER_TURN * (runMs + 3000) + MOVE_MS,
        "restartsHung: a sick machine keeps the command",
      );
      reach(
        flaw === "hangsLater"
          ? "a command that keeps hanging goes to another machine"
          : "a command that never recovers goes to another machine",
      );
    },

    /** The other machines are broken too, but only until each has had its turn. */
    async sickAgain(): Promise<void> {
      if (!hasHealthCheck) return;
      const [owner, ...standbys] = await machines.settle();
      // The limit of a restart follows from the last start, which may have been slow.
      const turnMs = FAILURES_PER_TURN * (VERDICT_MS + START_TIMEOUT_MS + MAX_PAUSE_MS + 3000) + MOVE_MS;
      machines.of(owner).ofStart = "neverReady";
      for (const id of standbys) machines.of(id).ofStart = "cannotExecute";
      commands.running!.hang();
      await stage.until(
        () => commands.owners.includes(owner),
        3 * turnMs,
        "takesTurns: the volume does not return",
      );
      for (const id of standbys) machines.of(id).ofStart = null;
      await stage.until(
        () => isReadyOn(standbys),
        turnMs + MAX_PAUSE_MS,
        "restartsHung: a sick machine keeps the command",
      );
      reach("the volume returns to a sick machine, and leaves it again");
    },

    async slowStart(): Promise<void> {
      const [owner] = await machines.settle();
      commands.startMs = startTimeoutMs === null ? 40_000 : FLAWED_START_MS;
      commands.running!.crash();
      await world.sleep(commands.startMs);
      if (startTimeoutMs === null)
        assert.notEqual(
          run.supervisorOn(owner).term?.slowStart ?? null,
          null,
          "alarms: a start hangs unnoticed",
        );
      await world.sleep(8000);
      assert.deepEqual(machines.startedOn(), [owner], "leavesAlone: a command is restarted while it starts");
      reach("a slow start is waited for");
    },

    /** The command needs a long recovery after its stop for ill health, and the operator knows that. */
    async longRecovery(): Promise<void> {
      if (!hasHealthCheck) return;
      const [owner] = await machines.settle();
      commands.startMs = FLAWED_START_MS;
      commands.running!.hang();
      await stage.until(
        () => commands.starts.length > 0,
        VERDICT_MS + RESTART_MS,
        "restartsHung: the command is not restarted",
      );
      assert.ok(await machines.setStopped(false), "obeys: start-command fails on a calm cluster");
      await world.sleep(commands.startMs + 3000);
      assert.deepEqual(machines.startedOn(), [owner], "obeys: start-command does not lift the limit");
      reach("an operator lifts the limit of a restart");
    },
  };
}

/** Every machine that is alive must tell, once it has had the time to read that. */
export async function checkLastEnd(
  run: Supervised,
  machine: number,
  cause: CommandEnd["cause"],
): Promise<void> {
  const { world, reach } = run.stage;
  if (!run.isUpgraded()) return;
  await world.sleep(3000);
  for (const { id } of world.serving) {
    const { lastEnd } = run.supervisorOn(id).report();
    assert.deepEqual(
      [lastEnd?.member.id, lastEnd?.cause],
      [world.life(machine).replica.options.id, cause],
      `tellsLastEnd: machine ${id} reports ${JSON.stringify(lastEnd)}, and not ${cause} on machine ${machine}`,
    );
  }
  reach("every machine tells how the command has last ended");
}
