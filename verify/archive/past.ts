// The states that one cluster has had, noted as its machines execute their commands. It knows nothing of the archive.

import { PROTOCOL_VERSION } from "../../src/base/protocol-versions.js";
import type { StateMachine } from "../../src/library/machine/machine.js";
import { MachineMismatch, StateCorrupt } from "../../src/library/machine/machine.js";

export type Machine = StateMachine<unknown, unknown, unknown, unknown>;

interface Executed {
  /** How many commands of the slot the furthest machine has executed, and its digest after those. */
  readonly commands: number;
  readonly digest: number;
  /** When the first machine has begun the slot, by a right clock. */
  readonly time: number;
}

export class Past {
  readonly name: string;
  /** The cluster whose disks this one has started on, at the same addresses. The two cannot tell each other apart. */
  readonly twin: Past;
  /** The commands of the log, in its order. */
  readonly commands: Uint8Array[];
  /** Only the slots with commands, in their order. */
  readonly #slots: Map<number, Executed>;

  /** A copy of a cluster has the past of its `original`. */
  constructor(name: string, original?: Past, hasSameAddresses = false) {
    this.name = name;
    this.twin = original !== undefined && hasSameAddresses ? original.twin : this;
    this.commands = [...(original?.commands ?? [])];
    this.#slots = new Map(original === undefined ? [] : original.#slots);
  }

  /** Of the last command up to `slot`; undefined if there is none. */
  at(slot: number): Executed | undefined {
    return [...this.#slots].findLast(([each]) => each <= slot)?.[1];
  }

  /** Replaces methods of `machine`. `now` gives the right time of day. */
  follow(machine: Machine, now: () => number): void {
    const { decode, apply, applyInSteps, restore } = machine;
    let place = { slot: 0, commands: 0 };
    /** Of the command that is about to be executed. Null within one, where a machine may call itself. */
    let decoded: Uint8Array | null = null;
    const take = (): Uint8Array | null => {
      const bytes = decoded;
      decoded = null;
      return bytes;
    };
    const note = (slot: number, bytes: Uint8Array | null, error?: unknown): void => {
      if (bytes === null || error instanceof StateCorrupt || error instanceof MachineMismatch) return;
      place = { slot, commands: slot === place.slot ? place.commands + 1 : 1 };
      const known = this.#slots.get(slot);
      if (place.commands <= (known?.commands ?? 0)) return;
      this.commands.push(Uint8Array.from(bytes));
      this.#slots.set(slot, {
        commands: place.commands,
        digest: digestOfMachine(machine),
        time: known?.time ?? now(),
      });
    };
    machine.decode = (bytes) => {
      decoded = bytes;
      return decode.call(machine, bytes);
    };
    machine.restore = (chunks, meta) => {
      place = { slot: 0, commands: 0 };
      return restore.call(machine, chunks, meta);
    };
    if (applyInSteps !== undefined) {
      machine.applyInSteps = function* (command, slot) {
        const bytes = take();
        const steps = applyInSteps.call(machine, command, slot);
        for (let step = steps.next(); ; step = steps.next()) {
          if (step.done === true) {
            note(slot, bytes);
            return step.value;
          }
          yield;
          take();
        }
      };
      return;
    }
    machine.apply = (command, slot) => {
      const bytes = take();
      try {
        const result = apply.call(machine, command, slot);
        note(slot, bytes);
        return result;
      } catch (error) {
        note(slot, bytes, error);
        throw error;
      }
    };
  }
}

export function digestOfMachine(machine: Machine): number {
  return machine.digest!(PROTOCOL_VERSION);
}
