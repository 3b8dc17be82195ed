// What happens to only one thread of a process: the program stalls or hangs, or the replica's thread dies.
import assert from "node:assert/strict";
import { HANG_MS } from "../../../src/database/replica/serving/program-watchdog.js";
import { injects } from "../../search/current-run.js";
import type { Client } from "./client.js";
import { HANGS } from "./situations.js";
import { type Server, type Stage, TIMEOUTS } from "./stage.js";
import { plain } from "./statements.js";
import { asFailure } from "./stream-user.js";

/** The watchdog looks once a second, and then a lock has to expire, or a successor has to take over. */
const GIVES_UP_MS = HANG_MS + 3000;
/** An idle program's last sign of life may be two seconds older than its hang. */
const STILL_HOLDS_MS = HANG_MS - 3000;
/** It changes the file each time. */
const WRITE = "REPLACE INTO bulk SELECT 98, coalesce(max(body), 0) + 1 FROM bulk WHERE id = 98";

const NO_ERROR = "no error";

function codeOf(call: Promise<unknown>): Promise<string> {
  return call.then(
    () => NO_ERROR,
    (error: unknown) => asFailure(error).code,
  );
}

/** Beside all other faults, programs stall for milliseconds or for seconds. */
export async function stallPrograms(
  { world, dice, servers, reach }: Stage,
  isOver: () => boolean,
): Promise<void> {
  if (!dice.decide("stallsPrograms", 0.6) || !injects("programs stall")) return;
  for (; !isOver(); await world.sleep(dice.below(200))) {
    const ms = dice.chance(0.06) ? 1000 + dice.below(1500) : dice.below(60);
    await servers.get(dice.pick(world.holders))!.thread.stall(() => world.sleep(ms));
    reach(ms < 1000 ? "a program stalls for milliseconds" : "a program stalls for seconds");
  }
}

/** B5. The history judges what the calls in flight are told. */
export async function killReplicaThread({ world, dice, servers, reach }: Stage): Promise<void> {
  const { length } = world.log;
  // Right after a commit, its writer is likely to wait for the answer still.
  for (let ms = 0; ms < 300 && world.log.length === length; ms += 0.5) await world.sleep(0.5);
  const { serving } = world;
  if (serving.length === 0) return;
  const { id } = serving.find((life) => servers.get(life.id)!.context.gate.lock.isHeld) ?? dice.pick(serving);
  if (!injects(`the thread of replica ${id} dies`)) return;
  const { thread, program, client, unanswered } = servers.get(id)!;
  let hasCrashed = false;
  void program.replica.remote.crashed.then(() => {
    hasCrashed = true;
  });
  const inFlight = [...unanswered];
  if (inFlight.length > 0) reach("a replica's thread dies with calls in flight");
  thread.killReplica();
  await thread.replicaDied;
  await new Promise<void>((resolve) => thread.after(10, () => resolve()));
  assert.ok(hasCrashed, "endsWithThread: `crashed` has not resolved");
  assert.ok(!inFlight.some((call) => unanswered.has(call)), "endsWithThread: a call gets no answer");
  assert.ok(!program.replica.status().isServing, "endsWithThread: the status says that it serves");
  const code = await codeOf(client.rows("SELECT 1"));
  assert.equal(code, "CLOSED", `endsWithThread: a later read gets ${code}`);
  await world.sleep(dice.pick([20, 700]));
  thread.die();
  world.start(id);
}

interface Hang {
  readonly stage: Stage;
  readonly id: number;
  readonly server: Server;
  /** Writes on another replica, and resolves with whether that has committed. */
  writeElsewhere(): Promise<boolean>;
  /** Stalls the program. `early` runs at once, `before` just before it counts as hung, and `after` once it does. */
  hang(checks: Partial<Record<"early" | "before" | "after", () => unknown>>): Promise<void>;
}

const TRIALS: Record<(typeof HANGS)[number], (hang: Hang) => Promise<void>> = {
  async "a program hangs in exclusively"({ server, hang, writeElsewhere }) {
    let runs = 0;
    let late = "";
    await server.exclusively(async (shared) => {
      runs += 1;
      if (runs > 1) return;
      await hang({
        early: async () => assert.ok(!(await writeElsewhere()), "keepsUntilHung: another replica writes"),
        before: () => assert.ok(server.context.gate.lock.isHeld, "keepsUntilHung: the lock is gone"),
        after: async () => assert.ok(await writeElsewhere(), "givesUp: a hung program keeps the lock"),
      });
      late = await codeOf(shared.execute("CREATE TABLE late (a)"));
    });
    assert.equal(late, "SQLITE_BUSY", `givesUp: a write of overtaken work gets ${late}`);
    assert.equal(runs, 2, "givesUp: overtaken work is not run again");
  },
  async "a program hangs in a transaction"({ stage, server, hang, writeElsewhere }) {
    const stream = await server.client.begin();
    await stream.execute("CREATE TABLE late (a)");
    await hang({
      async early() {
        await stage.world.sleep(TIMEOUTS.idleTransactionMs);
        assert.ok(await writeElsewhere(), "givesUp: an idle transaction keeps the lock");
      },
    });
    const late = await codeOf(stream.execute("COMMIT"));
    assert.notEqual(late, NO_ERROR, "givesUp: an expired transaction commits");
  },
  async "a program hangs with work for lead"({ stage: { world, servers }, id, hang }) {
    const terms: { readonly id: number; readonly signal: { readonly aborted: boolean } }[] = [];
    const working = (): number[] => terms.filter(({ signal }) => !signal.aborted).map((term) => term.id);
    const stops = world.holders.map((each) =>
      servers.get(each)!.program.lead(({ signal }) => void terms.push({ id: each, signal })),
    );
    await world.sleep(10);
    await hang({
      before: () => assert.deepEqual(working(), [id], "keepsUntilHung: another program has begun to lead"),
      after: () =>
        assert.ok(
          working().some((each) => each !== id),
          "givesUp: no other program leads",
        ),
    });
    assert.deepEqual(working(), [world.leader], "givesUp: the work of a former leader is not stopped");
    for (const stop of stops) stop();
  },
  async "a leader's program hangs, and holds nothing"({ stage: { world }, id, hang, writeElsewhere }) {
    const { replica } = world.life(id);
    const ballot = replica.leadingBallot;
    const write = async (): Promise<void> =>
      assert.ok(await writeElsewhere(), "neverWaits: a stalled program holds up another replica's write");
    await hang({ early: write, after: write });
    assert.equal(replica.leadingBallot, ballot, "neverWaits: a stalled program has cost an election");
  },
};

/** B1 and B4. All replicas must be well. */
export async function hangProgram(stage: Stage, client: Client): Promise<void> {
  const { world, dice, servers } = stage;
  const trial = dice.choose("hang", HANGS);
  await world.time.until(() => world.leader !== 0);
  const id = trial.includes("lead") ? world.leader : dice.pick(world.holders);
  if (!injects(`${trial}, on replica ${id}`)) return;
  const server = servers.get(id)!;
  const other = servers.get(dice.pick(world.holders.filter((each) => each !== id)))!;
  const isAlarm = (text: string): boolean => text.includes("event loop has been blocked");
  const alarmed = (): number[] =>
    world.ids.filter((each) => [...servers.get(each)!.context.alarms].some(isAlarm));
  const hang: Hang["hang"] = async ({ early, before, after }) => {
    const heard: string[] = [];
    server.program.replica.remote.listeners.add("fault", ({ text }) => void heard.push(text));
    await server.thread.stall(async () => {
      await Promise.all([early?.(), world.sleep(STILL_HOLDS_MS)]);
      assert.deepEqual(alarmed(), [], "keepsUntilHung: an alarm comes early");
      await before?.();
      await world.sleep(GIVES_UP_MS - STILL_HOLDS_MS);
      assert.deepEqual(alarmed(), [id], `raisesAlarm: program ${id} hangs, and [${alarmed()}] have alarms`);
      await after?.();
    });
    await world.sleep(1500);
    assert.ok(heard.some(isAlarm), "raisesAlarm: the program never hears of it");
    assert.ok(!server.program.replica.status().alarms.some(isAlarm), "raisesAlarm: it outlasts the hang");
  };
  await TRIALS[trial]({
    stage,
    id,
    server,
    // The product may answer an error of exclusive work by running it again.
    hang: (checks) => hang(checks).catch((error: Error) => world.fail(error)),
    writeElsewhere: () => client.batch(other.client, [plain(WRITE)], true),
  });
  stage.reach(trial);
}
