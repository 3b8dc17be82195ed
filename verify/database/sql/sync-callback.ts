// One callback of a program that makes synchronous calls. Nothing else runs in its thread until it ends. It checks how
// long the calls wait (`blocksBriefly`, Y3), and for what (`avoidsDeadlock` and `goesAhead`, Y2).

import assert from "node:assert/strict";
import { every } from "../../../src/base/wait.js";
import type { Steps, Wait } from "../../../src/database/program/sync/waits.js";
import { SyncTurn } from "../../../src/database/replica/serving/sync-turn.js";
import { Session } from "../../../src/database/replica/sessions/session.js";
import { drive } from "../../../src/database/sync-for-tests.js";
import { Failure } from "../../../src/sql/hrana/client-for-tests.js";
import type { SqlError } from "../../../src/sql/queries/sql-error.js";
import { REQUEST_TIMEOUT_MS } from "../world/machine.js";
import { OWN_THREAD, type Server, type Stage } from "./stage.js";

/** Y1: a catch-up serves for this long. */
const CAUGHT_UP_MS = 10;
/** After its timeout, a call still finds out whether there is a majority. */
const GRACE_MS = 350;
/** A commit may wait for its base, be proposed, and be proposed again. */
const COMMIT_MS = 3 * REQUEST_TIMEOUT_MS;
const CHECK_MS = 50;
/** This is longer than the pause of a rebuild, which ends by itself, and shorter than `idleTransactionMs`. */
const DEADLOCK_MS = 700;

/** The error of a synchronous call, as the search knows it. */
export function failureOf({ reach }: Stage, { code, message }: SqlError): Failure {
  if (message.includes("cannot catch up with a majority")) reach("a synchronous call finds no majority");
  const isOwn = message.includes("another transaction of this process");
  return new Failure({ code: isOwn ? OWN_THREAD : code, message });
}

export class SyncCallback {
  readonly #stage: Stage;
  readonly #server: Server;
  readonly #unblock: () => void;
  readonly #catchUps: { readonly from: number; readonly to: number }[] = [];
  readonly #stopWatching: () => void;
  readonly startedAt: number;

  static async begin(stage: Stage, server: Server): Promise<SyncCallback> {
    return new SyncCallback(stage, server, await server.thread.block());
  }

  private constructor(stage: Stage, server: Server, unblock: () => void) {
    this.#stage = stage;
    this.#server = server;
    this.#unblock = unblock;
    this.startedAt = stage.world.time.now();
    this.#stopWatching = stage.isCalm
      ? every(stage.world.time, CHECK_MS, () => this.#noteBlockedRebuild())
      : () => {};
  }

  /** A read that begins now must see all that was committed by this time. */
  get freshAsOf(): number {
    const now = this.#stage.world.time.now();
    return this.#catchUps.find(({ to }) => now <= to + CAUGHT_UP_MS)?.from ?? now;
  }

  run<T>(steps: Steps<T>, timeoutMs: number): Promise<T> {
    return drive(steps, (wait) => this.#sleepThrough(wait, timeoutMs));
  }

  end(): void {
    this.#stopWatching();
    this.#server.sync.endCallback();
    this.#unblock();
  }

  #noteBlockedRebuild(): void {
    const { turnHolder } = this.#server.context;
    if (turnHolder instanceof Session && turnHolder.needsProgram && turnHolder.rebuild?.isStep)
      this.#stage.hasBlockedRebuild = true;
  }

  async #sleepThrough(wait: Wait, timeoutMs: number): Promise<void> {
    const { world, reach } = this.#stage;
    const { thread, program, context } = this.#server;
    const from = world.time.now();
    program.replica.port.flush();
    const { name } = wait;
    const maxMs = timeoutMs + GRACE_MS + (wait.mayCommit ? COMMIT_MS : 0);
    let deadlockedMs = 0;
    let waitedMs = 0;
    const stop = every(context.replica.clock, CHECK_MS, () => {
      // Ticks are counted, because no timeout can fire while the whole process is paused.
      waitedMs += CHECK_MS;
      // A client of the port goes on without this thread.
      const isOwn = (): boolean =>
        !context.openWork.list().some((work) => work.hasLock && work.origin === "port");
      const isHolderSilent =
        (Number.isFinite(context.silentSince) && isOwn()) || context.turnHolder?.waitsForProgram;
      deadlockedMs = name === "takeTurn" && isHolderSilent ? deadlockedMs + CHECK_MS : 0;
      assert.ok(deadlockedMs < DEADLOCK_MS, "avoidsDeadlock: a synchronous write waits for its own thread");
      assert.ok(waitedMs <= maxMs, `blocksBriefly: ${name} takes over ${maxMs} ms`);
      program.replica.shared.giveSignOfLife();
    });
    await thread.sleepThrough(wait).finally(stop);
    const holder = context.turnHolder;
    assert.ok(
      !(name === "takeTurn" && holder instanceof SyncTurn && holder.needsProgram && holder.waitsForProgram),
      "goesAhead: callbacks of async have the turn that a synchronous write has asked for",
    );
    if (name === "pin") this.#catchUps.push({ from, to: world.time.now() });
    if (name === "commitPiece") reach("a synchronous commit travels in pieces");
  }
}
