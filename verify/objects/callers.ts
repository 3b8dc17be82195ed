// Sends random commands, repeats those with `once` through any node, and checks what the callers are told.
import { CommandRefused, isBusy, NoSpace, OutcomeUnknown } from "../../src/library/replica/calls/errors.js";
import { ObjectFailed } from "../../src/objects/index.js";
import { demand } from "../server/checks/answers.js";
import type { Cluster } from "./cluster.js";
import type { Call } from "./model.js";
import type { Running } from "./node-machine.js";
import {
  type Action,
  commandsIn,
  KEYS,
  Release,
  type Step,
  type TypeName,
  typesIn,
  UNLUCKY_KEY,
} from "./program.js";

const ALWAYS = Number.MAX_SAFE_INTEGER;

/** Throws the error, unless a client of this node and object must expect it. */
export function tolerate(
  { model, isRouted, mayLackSpace }: Cluster,
  { release }: Running,
  key: string,
  error: unknown,
): void {
  const isBlocked =
    (release === Release.badMigration || (isRouted && release > Release.badMigration)) && key === UNLUCKY_KEY;
  if (isBlocked && error instanceof ObjectFailed && error.code === "MIGRATION_FAILED")
    model.reached.add("a migration fails");
  else if (mayLackSpace && error instanceof NoSpace) model.reached.add("full disks refuse a call");
  else if (!isBusy(error)) throw error;
  else if (/not in force/.test(String(error))) model.reached.add("a command is not in force yet");
}

export class Callers {
  readonly #cluster: Cluster;
  readonly #repeatable: Call[] = [];
  #actions = 0;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** Resolves with whether the command was answered. */
  call(running: Running, givenType?: TypeName, givenKey?: string): Promise<boolean> {
    const { dice } = this.#cluster.site;
    const type = givenType ?? dice.pick(typesIn(running.release));
    const key = givenKey ?? dice.pick(KEYS);
    const command = dice.pick(commandsIn(running.release));
    // Other objects and commands have the same ids.
    const earlier = this.#repeatable.filter(
      (call) => call.type === type && call.key === key && call.command === command,
    );
    const once = dice.chance(0.5) ? `call ${earlier.length}` : undefined;
    const call = this.draw(type, key, command, once);
    if (once !== undefined) this.#repeatable.push(call);
    return this.send(running, call, givenKey !== undefined);
  }

  /** A call with a random action, which has not been sent yet. */
  draw(type: TypeName, key: string, command: string, once: string | undefined): Call {
    const action = this.#drawAction(command, null);
    const call: Call = { type, key, command, once, action, attempts: 0, executions: [] };
    this.#cluster.model.calls.set(action.id, call);
    return call;
  }

  /** Goes on with the calls of an earlier cluster. `inherited` says what has become of each in this one. */
  continueFrom(earlier: Callers, inherited: (call: Call) => Call): void {
    this.#actions = earlier.#actions;
    this.#repeatable.push(...earlier.#repeatable.map(inherited));
  }

  async repeat(running: Running): Promise<void> {
    const { dice } = this.#cluster.site;
    const known = this.#repeatable.filter(
      ({ type, command }) =>
        typesIn(running.release).includes(type) && commandsIn(running.release).includes(command),
    );
    if (known.length > 0) await this.send(running, dice.pick(known.slice(-dice.pick([1, 5, 100]))));
  }

  /** `alarmAt` is null for a call. An alarm fails only for a while. */
  #drawAction(own: string, alarmAt: number | null): Action {
    const { dice, log } = this.#cluster.site;
    const steps = Array.from({ length: dice.below(alarmAt === null ? 3 : 2) }, (_, number): Step => {
      // These are sure to be in force.
      const command = dice.pick([own, ...commandsIn(Release.first)]);
      const kind = dice.weighted({ schedule: 4, cancel: 1, effect: 2 });
      if (kind !== "schedule") return kind === "cancel" ? { kind, command } : { kind, number };
      const at = (alarmAt ?? log.time.wallNow()) + dice.below(dice.pick([600, 3000]));
      return { kind, command, at, action: this.#drawAction(command, at) };
    });
    const end = dice.weighted({ succeed: 78, remove: 8, throw: 12, grow: 2 });
    if (end === "remove" || (end === "throw" && dice.chance(0.2))) steps.push({ kind: "remove" });
    const until = alarmAt === null ? ALWAYS : alarmAt + dice.below(2500);
    this.#actions += 1;
    return {
      id: this.#actions,
      steps,
      failsUntil: end === "throw" || end === "grow" ? until : 0,
      isTooLarge: end === "grow",
    };
  }

  /** Resolves with whether the command was answered. */
  async send(running: Running, call: Call, isPatient = false): Promise<boolean> {
    const {
      model,
      site: { dice, log },
    } = this.#cluster;
    const { type, key, command, action, once, executions } = call;
    const before = executions.length;
    const impatience = new AbortController();
    if (!isPatient && dice.chance(0.2))
      running.process.life.after(dice.below(dice.pick([3, 500])), () => impatience.abort());
    call.attempts += 1;
    let told = "";
    let isRefused = false;
    try {
      told = await running.node.objects[type]!.get(key).commands[command]!(action, {
        once,
        signal: impatience.signal,
      });
    } catch (error) {
      if (!(error instanceof CommandRefused)) {
        if (error !== impatience.signal.reason) tolerate(this.#cluster, running, key, error);
        if (!(error instanceof OutcomeUnknown)) call.attempts -= 1;
        demand(
          executions.length <= call.attempts,
          () => `toldTheTruth: action ${action.id} has run despite ${error}`,
        );
        return false;
      }
      told = (error.cause as Error).message;
      isRefused = true;
    }
    const execution = executions
      .slice(Math.max(0, before - 1))
      .find(({ text }) => (action.isTooLarge ? /1 MiB/.test(told) : text === told));
    demand(
      execution !== undefined && isRefused === (action.failsUntil === ALWAYS),
      () =>
        `toldTheTruth: action ${action.id} ${isRefused ? "throws" : "returns"} "${told}" after ${JSON.stringify(executions)}`,
    );
    call.isAnswered = true;
    model.object(type, key).history.see(execution!.position, log.now);
    if (executions.length === before)
      model.reached.add(`a repeated call gets the first ${isRefused ? "refusal" : "result"}`);
    return true;
  }
}
