// The mount, the keeper and the command of one term. The command and its keeper are processes of their own, so they go
// on while the supervisor is paused. The command answers clients through the gate, and syncs only for a health check.
import { Gate } from "../../src/volume/forward/gate.js";
import type { Command, RunEnd, Settings, StartEvents, Workplace } from "../../src/volume/ownership/ports.js";
import type { Term } from "../../src/volume/ownership/term.js";
import { QUICK_MS } from "../../src/volume/ownership/term-state.js";
import { trace } from "../search/current-run.js";
import type { DriftingClock } from "./drifting-clock.js";
import type { Flaws } from "./flaws.js";
import type { Host } from "./machines.js";
import { type Program, UPLOAD_WRITE_BYTES } from "./program.js";
import type { Stage } from "./stage.js";

/** A keeper needs up to this long for a kill. */
const KILL_MS = 100;
/** So long does the end of a term wait for a process that cannot be killed. */
export const ABANDON_MS = 4000;
const STUCK_MS = 20_000;
/** On a sick machine, a command hangs only when its start has long counted as a success. */
export const SICK_AFTER_MS = QUICK_MS + 1000;
/** A flawed start takes so long that its end is not a quick one. */
export const FLAWED_START_MS = QUICK_MS + 2000;
/** So long does an application go on answering after its cleanup has failed. */
const SURVIVAL_MS = 30_000;
/** It rests after so many, because a run may take minutes. */
const MAX_ACTIONS = 60;
const KILLED = 137;
const NOT_RUNNABLE = 126;
const PID = 4711;
const NEVER = Number.POSITIVE_INFINITY;

/** What all machines' commands have in common. */
export interface Commands {
  /** The workplace whose command runs. */
  running: SimulatedWorkplace | null;
  /** The workplace whose command has started last. */
  latest: SimulatedWorkplace | null;
  /** The release is broken, so each command ends at once. */
  isBroken: boolean;
  /** How long each takes until it is ready. */
  startMs: number;
  /** An operator has been told that the command has stopped, and has not asked for its start. */
  isStopped: boolean;
  /** Whichever command runs goes on with it, in place of its other work. It is null once all is written and synced. */
  upload: { leftBytes: number; readonly pauseMs: number } | null;
  /** Also those that fail at once. */
  readonly starts: { readonly at: number; readonly machine: number }[];
  /** The machine of each term. */
  readonly owners: number[];
}

export interface WorkplaceOptions {
  readonly stage: Stage;
  readonly commands: Commands;
  readonly host: Host;
  readonly clock: DriftingClock;
  readonly term: Term;
  readonly program: Program;
  readonly flaws: Flaws;
  /** With a cleanup, the command only asks an engine, and the application runs on until that has ended it. */
  readonly settings: Settings;
  /** Whether the command keeps its files on the local disk. */
  readonly isBeside: boolean;
  /** Whether M19 has to notice that: the volume has files, and has been used under another path. */
  readonly isGuarded: boolean;
}

/** A connection, with how many pieces the command has sent, and how many have arrived. */
interface Client {
  readonly gate: Gate;
  sent: number;
  arrived: number;
}

/** One run of the command. */
interface Run {
  readonly startedAt: number;
  readonly readyAt: number;
  hangsAt: number;
  isRunning: boolean;
  /** Its cleanup has failed. */
  survives: boolean;
  clients: readonly Client[];
}

export class SimulatedWorkplace implements Workplace {
  readonly #options: WorkplaceOptions;
  readonly host: Host;
  readonly program: Program;
  /** On the supervisor's clock. */
  #leaseEnd = 0;
  #run: Run | null = null;
  #endCommand: ((status: number) => void) | null = null;
  /** Settles when the command has no call open. */
  #acting: Promise<unknown> = Promise.resolve();
  /** Settles when the last command and its cleanup have ended. */
  #exited: Promise<unknown> = Promise.resolve();
  #isEnded = false;
  /** How long the last command of this term that became ready has needed for that. */
  #lastStartMs = 0;
  isReleased = false;
  /** A deploy has moved a link, so the command writes beside the volume from now on. */
  hasMoved = false;
  /** A child of the command outlives every kill, although it can do nothing any more. */
  hasUnkillableChild = false;

  constructor(options: WorkplaceOptions) {
    this.#options = options;
    this.host = options.host;
    this.program = options.program;
    void this.host.life.ended.then(() => this.#killSoon());
  }

  keepUntil(leaseEnd: number): void {
    const { stage, clock } = this.#options;
    const ms = (leaseEnd - clock.now()) / clock.rate;
    this.#leaseEnd = leaseEnd;
    stage.world.time.after(ms + stage.dice.below(KILL_MS), () => {
      if (this.#leaseEnd !== leaseEnd || this.#endCommand === null) return;
      stage.reach("a keeper kills the command of a stuck supervisor");
      this.#endCommand(KILLED);
    });
  }

  isInPlace(): boolean {
    return !this.hasMoved;
  }

  start({ onStart, onExit }: StartEvents): Command {
    const { stage, commands, flaws, settings, clock } = this.#options;
    const { world, dice, reach } = stage;
    const now = world.time.now();
    const flaw = flaws.ofStart;
    this.#noteStart();
    if (flaws.preventsStart || flaw === "keeperHangs") return this.#failStart();
    const neverReady = commands.isBroken || flaw === "neverReady" || flaw === "endsBeforeReady";
    const run: Run = {
      startedAt: now,
      readyAt: neverReady ? NEVER : now + (flaw === "endsOnceReady" ? FLAWED_START_MS : commands.startMs),
      hangsAt: flaw === "hangsLater" ? now + SICK_AFTER_MS : NEVER,
      isRunning: true,
      survives: false,
      clients: [],
    };
    commands.running = this;
    commands.latest = this;
    this.#run = run;
    void this.host.inThread(PID).then(onStart);
    const exited = new Promise<number>((resolve) => {
      this.#endCommand = (status) => {
        run.isRunning = false;
        this.#endCommand = null;
        void this.host.inThread(status).then(onExit);
        const onCleaned = (): void => {
          commands.running = null;
          if (flaws.failsCleanup) void this.#surviveCleanup(run);
          resolve(status);
        };
        if (settings.cleanupTimeoutMs === 0) return onCleaned();
        if (status === KILLED) reach("an application outlives its command until the cleanup");
        world.time.after(dice.pick([10, settings.cleanupTimeoutMs]) / clock.rate, onCleaned);
      };
    });
    this.#exited = exited;
    const end = (status: number): void => void (run.isRunning && this.#endCommand!(status));
    this.#work(run).catch((error: Error) => run.isRunning && !this.#isOver && world.fail(error));
    if (commands.isBroken) world.time.after(5, () => end(1));
    if (flaw === "endsBeforeReady") world.time.after(FLAWED_START_MS, () => end(1));
    if (flaw === "endsOnceReady") world.time.after(FLAWED_START_MS + 2000, () => end(1));
    const ignoresSignal = dice.chance(0.3);
    return {
      ended: exited.then(async (status) => {
        await (this.hasUnkillableChild ? new Promise(() => {}) : this.#acting);
        return this.host.inThread({ status, problem: null, isLeftBehind: run.survives });
      }),
      probe: async () => {
        const problem = await this.#probe(run).then(this.host.inThread);
        if (problem === null && run.isRunning) this.#lastStartMs = run.readyAt - run.startedAt;
        return problem;
      },
      terminate: () => void (ignoresSignal || this.isHung || world.time.after(dice.below(300), () => end(0))),
      kill: () => end(KILLED),
    };
  }

  #failStart(): Command {
    const end: RunEnd = { status: NOT_RUNNABLE, problem: "the machine has a flaw", isLeftBehind: false };
    return {
      ended: this.#options.flaws.preventsStart ? this.host.inThread(end) : new Promise(() => {}),
      probe: async () => end.problem,
      terminate() {},
      kill() {},
    };
  }

  /** The application goes on answering the clients that are still connected to it. */
  async #surviveCleanup(run: Run): Promise<void> {
    const { world } = this.#options.stage;
    run.survives = true;
    for (const end = world.time.now() + SURVIVAL_MS; world.time.now() < end; await world.sleep(500))
      this.#answerClient(run);
  }

  /** Whether M20 allows the supervisor to stop this start now. A healthy start may only have waited for commits. */
  get hasMissedStartLimit(): boolean {
    const { stage, settings, flaws } = this.#options;
    const { startedAt, readyAt } = this.#run!;
    const now = stage.world.time.now();
    const afterIllHealth = flaws.hasHadUnhealthyCommand
      ? settings.healthTimeoutMs! + 3 * this.#lastStartMs
      : NEVER;
    const limitMs = Math.min(settings.startTimeoutMs ?? NEVER, afterIllHealth);
    // Clocks drift, and a probe may just have failed when the command became ready.
    return now - startedAt >= 0.95 * limitMs && (this.isHung || now < readyAt + 2000);
  }

  /** The command fails. */
  crash(): void {
    this.#endCommand?.(1);
  }

  hang(): void {
    this.#run!.hangsAt = 0;
  }

  get isHung(): boolean {
    return this.#run !== null && this.#options.stage.world.time.now() >= this.#run.hangsAt;
  }

  /** False as soon as the command has ended, even if its cleanup has not. */
  get isCommandRunning(): boolean {
    return this.#endCommand !== null;
  }

  get isReady(): boolean {
    return this.isCommandRunning && this.#options.stage.world.time.now() >= this.#run!.readyAt;
  }

  /** Whether a client still waits for an answer that the supervisor has read. */
  get holdsAnswers(): boolean {
    return this.#run?.clients.some(({ gate }) => gate.heldBytes > 0) === true;
  }

  async end(): Promise<void> {
    const { stage, flaws } = this.#options;
    if (this.#isEnded) stage.world.fail(new Error("unmountsOnce: a mount is ended twice"));
    this.#isEnded = true;
    await this.#killSoon();
    await this.#exited;
    if (this.hasUnkillableChild) {
      await stage.world.sleep(ABANDON_MS);
      if (this.host.life.process.isAlive) flaws.stuckUntil = stage.world.time.now() + STUCK_MS;
    }
    await this.host.inThread(null);
  }

  #noteStart(): void {
    const { stage, commands } = this.#options;
    const { world } = stage;
    const machine = this.host.life.id;
    trace?.(`${world.time.now().toFixed(0)}: the command starts on machine ${machine}`);
    if (commands.running !== null)
      world.fail(
        new Error(
          `oneCommand: it starts on machine ${machine}, and still runs on ${commands.running.host.life.id}`,
        ),
      );
    if (commands.isStopped) world.fail(new Error(`staysStopped: it starts on machine ${machine}`));
    commands.starts.push({ at: world.time.now(), machine });
  }

  get #isOver(): boolean {
    return (
      this.#options.term.signal.aborted || !this.host.life.process.isAlive || !this.host.life.replica.isOpen
    );
  }

  get #isBeside(): boolean {
    return this.#options.isBeside || this.hasMoved;
  }

  async #killSoon(): Promise<void> {
    const { world, dice } = this.#options.stage;
    await world.sleep(dice.below(KILL_MS));
    this.#endCommand?.(KILLED);
  }

  /** A health check writes, as many do, so it fails while commits stall. */
  async #probe(run: Run): Promise<string | null> {
    const { stage, settings } = this.#options;
    if (stage.world.time.now() < run.readyAt) return "it is starting";
    if (settings.healthTimeoutMs === null) return null;
    const late = stage.world.sleep(settings.healthTimeoutMs / 2).then(() => "it gets no answer");
    if (this.isHung || this.#isOver) return late;
    if (this.#isBeside) return null;
    const synced = this.program.sync().then(() => null, String);
    return Promise.race([late, synced]);
  }

  async #work(run: Run): Promise<void> {
    const { world } = this.#options.stage;
    const dice = this.#options.stage.dice.fork("command");
    for (let i = 0; run.isRunning && !this.#isOver && !this.isHung; i += 1) {
      const { upload } = this.#options.commands;
      if (upload !== null) {
        const written = this.#writePiece(upload);
        this.#acting = Promise.allSettled([written]);
        await written;
        await world.sleep(upload.pauseMs);
        continue;
      }
      if (!this.#isBeside && (i < MAX_ACTIONS || dice.chance(0.1))) {
        const acted = this.program.act();
        this.#acting = Promise.allSettled([acted]);
        await acted;
      }
      if (dice.chance(0.4)) this.#answerClient(run);
      await world.sleep(i < MAX_ACTIONS ? dice.pick([0.5, 5, 150]) : 300);
    }
  }

  async #writePiece(upload: NonNullable<Commands["upload"]>): Promise<void> {
    const { commands } = this.#options;
    await this.program.upload();
    upload.leftBytes -= UPLOAD_WRITE_BYTES;
    if (upload.leftBytes > 0) return;
    await this.program.sync();
    if (commands.upload === upload) commands.upload = null;
  }

  /** The supervisor may read the answer much later, even after the command has ended. */
  #answerClient(run: Run): void {
    const { program, host, hasMoved } = this;
    const { stage, commands, term, settings, isBeside, isGuarded } = this.#options;
    const { world, dice, reach } = stage;
    const { clearance } = term;
    if (run.clients.length === 0 && run.isRunning && clearance !== null) {
      if (settings.healthTimeoutMs !== null && world.time.now() < run.readyAt)
        world.fail(
          new Error("waitsForHealth: a client reaches a command that has not passed its health check"),
        );
      run.clients = [1, 2].map(() => ({ gate: new Gate(clearance), sent: 0, arrived: 0 }));
    }
    if (run.clients.length === 0) return;
    const state = program.history.length - 1;
    const client = dice.pick(run.clients);
    const read = (): void => {
      const number = client.sent++;
      client.gate.hold(1, () => {
        program.synced = Math.max(program.synced, state);
        if (hasMoved || (isBeside && isGuarded))
          world.fail(new Error("noAnswerFromOutside: a client is told of a change beside the volume"));
        if (number !== client.arrived++) world.fail(new Error("keepsOrder: the gate skips or swaps answers"));
        if (this.isReleased && !run.survives) reach("the last answers pass the gate after a release");
        else if (commands.latest !== this)
          world.fail(new Error("noStaleAnswer: a client gets an answer of a command that has been replaced"));
      });
    };
    world.time.after(dice.pick([0, 0, 0, 400]), () => host.thread.run(read));
  }
}
