// The mount, the keeper and the command of one term. The command and its keeper are processes of their own, so they go
// on while the supervisor is paused. The command answers clients through the gate, and never syncs.
import { Gate } from "../../src/volume/forward/gate.js";
import type { Command, StartEvents, Workplace } from "../../src/volume/ownership/ports.js";
import type { Term } from "../../src/volume/ownership/term.js";
import { trace } from "../search/current-run.js";
import type { DriftingClock } from "./drifting-clock.js";
import type { Host } from "./machines.js";
import type { Program } from "./program.js";
import type { Stage } from "./stage.js";

/** A keeper needs up to this long for a kill. */
const KILL_MS = 100;
/** It rests after so many, because a run may take minutes. */
const MAX_ACTIONS = 60;
const KILLED = 137;
const PID = 4711;

/** What all machines' commands have in common. */
export interface Commands {
  /** The workplace whose command runs. */
  running: SimulatedWorkplace | null;
  /** The workplace whose command has started last. */
  latest: SimulatedWorkplace | null;
  /** The release is broken, so each command ends at once. */
  isBroken: boolean;
  readonly starts: { readonly at: number; readonly machine: number }[];
}

export class SimulatedWorkplace implements Workplace {
  readonly #stage: Stage;
  readonly #commands: Commands;
  readonly #term: Term;
  readonly #clock: DriftingClock;
  /** The connections of clients, each with how many pieces the command has sent, and how many have arrived. */
  readonly #clients: readonly { readonly gate: Gate; sent: number; arrived: number }[];
  /** Unless it is 0, the command only asks an engine, and the application runs on until a cleanup has ended it. */
  readonly #cleanupTimeoutMs: number;
  readonly host: Host;
  readonly program: Program;
  /** On the supervisor's clock. */
  #leaseEnd = 0;
  #endCommand: ((status: number) => void) | null = null;
  /** Settles when the command has no call open. */
  #acting: Promise<unknown> = Promise.resolve();
  /** Settles when the last command and its cleanup have ended. */
  #exited: Promise<unknown> = Promise.resolve();
  #isEnded = false;
  isReleased = false;

  constructor(
    stage: Stage,
    commands: Commands,
    host: Host,
    clock: DriftingClock,
    term: Term,
    program: Program,
    cleanupTimeoutMs: number,
  ) {
    this.#cleanupTimeoutMs = cleanupTimeoutMs;
    this.#stage = stage;
    this.#commands = commands;
    this.#term = term;
    this.#clock = clock;
    this.#clients = [1, 2].map(() => ({ gate: new Gate(term), sent: 0, arrived: 0 }));
    this.host = host;
    this.program = program;
    void host.life.ended.then(() => this.#killSoon());
  }

  keepUntil(leaseEnd: number): void {
    const { time } = this.#stage.world;
    const ms = (leaseEnd - this.#clock.now()) / this.#clock.rate;
    this.#leaseEnd = leaseEnd;
    time.after(ms + this.#stage.dice.below(KILL_MS), () => {
      if (this.#leaseEnd !== leaseEnd || this.#endCommand === null) return;
      this.#stage.reach("a keeper kills the command of a stuck supervisor");
      this.#endCommand(KILLED);
    });
  }

  start({ onStart, onListening }: StartEvents): Command {
    const { world, dice } = this.#stage;
    const commands = this.#commands;
    const machine = this.host.life.id;
    trace?.(`${world.time.now().toFixed(0)}: the command starts on machine ${machine}`);
    if (commands.running !== null)
      world.fail(
        new Error(
          `oneCommand: it starts on machine ${machine}, and still runs on ${commands.running.host.life.id}`,
        ),
      );
    commands.running = this;
    commands.latest = this;
    commands.starts.push({ at: world.time.now(), machine });
    let isRunning = true;
    const exited = new Promise<number>((resolve) => {
      this.#endCommand = (status) => {
        isRunning = false;
        this.#endCommand = null;
        const onCleaned = (): void => {
          commands.running = null;
          resolve(status);
        };
        if (this.#cleanupTimeoutMs === 0) return onCleaned();
        if (status === KILLED) this.#stage.reach("an application outlives its command until the cleanup");
        world.time.after(dice.pick([10, this.#cleanupTimeoutMs]) / this.#clock.rate, onCleaned);
      };
    });
    this.#exited = exited;
    const end = (status: number): void => void (isRunning && this.#endCommand!(status));
    this.#work(() => isRunning).catch((error: Error) => isRunning && !this.#isOver && world.fail(error));
    if (commands.isBroken) world.time.after(5, () => end(1));
    onStart(PID);
    if (!commands.isBroken) onListening();
    const ignoresSignal = dice.chance(0.3);
    return {
      ended: exited.then((status) => this.#acting.then(() => this.host.inThread(status))),
      terminate: () => void (ignoresSignal || world.time.after(dice.below(300), () => end(0))),
      kill: () => end(KILLED),
    };
  }

  /** The command fails. */
  crash(): void {
    this.#endCommand?.(1);
  }

  async end(): Promise<void> {
    if (this.#isEnded) this.#stage.world.fail(new Error("unmountsOnce: a mount is ended twice"));
    this.#isEnded = true;
    await this.#killSoon();
    await this.#exited;
    await this.host.inThread(null);
  }

  /** False as soon as the command has ended, even if its cleanup has not. */
  get isCommandRunning(): boolean {
    return this.#endCommand !== null;
  }

  get #isOver(): boolean {
    return this.#term.signal.aborted || !this.host.life.process.isAlive || !this.host.life.replica.isOpen;
  }

  async #killSoon(): Promise<void> {
    await this.#stage.world.sleep(this.#stage.dice.below(KILL_MS));
    this.#endCommand?.(KILLED);
  }

  async #work(isRunning: () => boolean): Promise<void> {
    const { world } = this.#stage;
    const dice = this.#stage.dice.fork("command");
    for (let i = 0; isRunning() && !this.#isOver; i += 1) {
      if (i < MAX_ACTIONS || dice.chance(0.1)) {
        const acted = this.program.act();
        this.#acting = Promise.allSettled([acted]);
        await acted;
      }
      if (dice.chance(0.4)) this.#answerClient();
      await world.sleep(i < MAX_ACTIONS ? dice.pick([0.5, 5, 150]) : 300);
    }
  }

  /** The supervisor may read the answer much later, even after the command has ended. */
  #answerClient(): void {
    const { program, host } = this;
    const { world, dice, reach } = this.#stage;
    const state = program.history.length - 1;
    const client = dice.pick(this.#clients);
    const read = (): void => {
      const number = client.sent++;
      client.gate.hold(1, () => {
        program.synced = Math.max(program.synced, state);
        if (number !== client.arrived++) world.fail(new Error("keepsOrder: the gate skips or swaps answers"));
        if (this.isReleased) reach("the last answers pass the gate after a release");
        else if (this.#commands.latest !== this)
          world.fail(new Error("noStaleAnswer: a client gets an answer of a command that has been replaced"));
      });
    };
    world.time.after(dice.pick([0, 0, 0, 400]), () => host.thread.run(read));
  }

  /** Whether a client still waits for an answer that the supervisor has read. */
  get holdsAnswers(): boolean {
    return this.#clients.some(({ gate }) => gate.heldBytes > 0);
  }
}
