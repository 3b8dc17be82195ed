// Trials of two servers and a machine with `--never-own` (M24). Each begins with a command that has run for a while on
// a calm cluster. The run itself checks all the time that such a machine begins no term.
//
// That holds after a switchover, a broken release or a removal, and beside unfit servers. The status and the alarms
// must tell when only one machine may own.
import assert from "node:assert/strict";
import { CANDIDATE_CHECK_MS } from "../../src/volume/ownership/candidates.js";
import { FAILURES_PER_TURN, MAX_PAUSE_MS } from "../../src/volume/ownership/term-state.js";
import { type FlawedMachines, MOVE_MS, type Supervised, TIMEOUT_MS } from "./flawed-machines.js";

/** For a restarted supervisor to become ready, and for the others to ask it. */
const KNOWN_MS = CANDIDATE_CHECK_MS + 3000;
/** From a release to the next claim. It is less than the shortest timeout, for which a successor is waited for. */
const CLAIM_MS = 1200;
/** For a transfer of the leadership. */
const PASS_MS = 3000;

export interface TwoServers {
  readonly owner: number;
  readonly server: number;
  readonly third: number;
}

/** Restarts one standby with `--never-own`. */
export async function withNeverOwner(run: Supervised, machines: FlawedMachines): Promise<TwoServers> {
  const { world, dice } = run.stage;
  const [, ...standbys] = await machines.settle();
  const third = dice.pick(standbys);
  await machines.restartNeverOwning(third);
  await world.sleep(KNOWN_MS);
  const [owner, ...others] = await machines.settle();
  return { owner, server: others.find((id) => id !== third)!, third };
}

export function neverOwnTrials(
  run: Supervised,
  machines: FlawedMachines,
): Record<"neverOwner" | "namedNeverOwner" | "leadingNeverOwner" | "oneCandidate", () => Promise<void>> {
  const { stage, commands, supervisorOn } = run;
  const { world, dice, reach } = stage;
  const memberOf = (machine: number): number => world.life(machine).replica.options.id;

  return {
    async neverOwner(): Promise<void> {
      const { owner, server, third } = await withNeverOwner(run, machines);
      assert.ok(!(await run.switchOver(dice.pick(world.ids), third)), "neverOwns: it takes a switchover");
      assert.deepEqual(machines.startedOn(), [], "leavesAlone: a refused switchover restarts the command");

      commands.isBroken = true;
      commands.running!.crash();
      await stage.until(
        () => commands.owners.includes(owner),
        2 * FAILURES_PER_TURN * MAX_PAUSE_MS,
        "takesTurns: a broken release does not go round the two servers",
      );
      commands.isBroken = false;
      await run.untilRunning(2 * MAX_PAUSE_MS, "starts: a mended release does not run");

      // An unfit server is the last resort, even when the other one is being removed.
      const [leaving] = await machines.settle();
      const staying = leaving === owner ? server : owner;
      machines.of(staying).freeBytes = 0;
      assert.ok(await machines.remove(leaving, async () => {}), "removesInOrder: it fails on a calm cluster");
      world.kill(leaving);
      await stage.until(
        () => commands.running?.host.life.id === staying,
        MOVE_MS + TIMEOUT_MS,
        "anyoneTakesOver: the unfit server does not start the command",
      );
      reach(
        "a machine that never owns is passed over by a switchover, a broken release, unfit servers and a removal",
      );
    },

    /** The order arrives as if that machine had agreed just before its restart. */
    async namedNeverOwner(): Promise<void> {
      const { owner, server, third } = await withNeverOwner(run, machines);
      const { running } = commands;
      await run.order(server, ({ peers }) =>
        peers.ask(memberOf(owner), { kind: "leave", successor: memberOf(third) }),
      );
      await stage.until(() => running!.isReleased, MOVE_MS, "obeys: the owner does not release");
      await stage.until(
        () => commands.owners.length > 0,
        CLAIM_MS,
        "waitsForNobody: the other server waits for a successor that never owns",
      );
      reach("nobody waits for a named successor that never owns");
    },

    /** An owner would ask for the leadership by itself, so the command is kept from having one. */
    async leadingNeverOwner(): Promise<void> {
      const { owner, server, third } = await withNeverOwner(run, machines);
      for (const id of [owner, server]) await run.order(id, async () => supervisorOn(id).stop());
      await Promise.all([owner, server].map((id) => supervisorOn(id).ended));
      for (let round = 0; round < 2; round += 1) {
        let hasLed = false;
        await run.order(third, async ({ peers }) => {
          hasLed = await peers.moveLeader(peers.self);
        });
        await stage.until(
          () => [owner, server].includes(world.leader),
          PASS_MS,
          "passesLeadership: a machine that never owns keeps leading",
        );
        if (hasLed) reach("a machine that never owns passes the leadership on");
      }
    },

    async oneCandidate(): Promise<void> {
      const { owner, server } = await withNeverOwner(run, machines);
      const check = (tolerated: number, alarmed: readonly number[]): void => {
        const found = world.ids.filter((id) => supervisorOn(id).lacksCandidates);
        assert.deepEqual(found, alarmed, `alarms: the machines [${found}] say that no other may own`);
        // Release 0.9.0 counts only connections.
        for (const id of run.isUpgraded() ? world.ids : []) {
          const { toleratedFailures } = world.life(id).replica.status();
          assert.equal(
            toleratedFailures,
            tolerated,
            `statusKeepsPromise: machine ${id} says that the cluster survives ${toleratedFailures} failures`,
          );
        }
      };
      check(1, []);
      await machines.restartNeverOwning(server);
      await world.sleep(KNOWN_MS);
      check(0, [owner]);
      reach("the only machine that may own has an alarm");
    },
  };
}
