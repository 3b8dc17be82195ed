// Refuses commands that add data while there is no disk space for them (F29). Rule: a command is refused before it is
// handed to anyone. After that it may only be lost, like a message (F17).

import type { Event } from "../../../paxos/terms/event.js";
import type { MessageKind } from "../../../paxos/terms/message.js";
import type { StateMachine } from "../../machine/machine.js";
import type { DiskSpace } from "../../wal/disk-space.js";
import { NoSpace } from "../calls/errors.js";

type Machine<C> = Pick<StateMachine<C, never, never, never>, "decode" | "grows">;

/**
 * Messages that lead to records. While the log waits for space or a descriptor, they would only fill the memory. All
 * are repeated.
 */
const RECORDED: readonly MessageKind[] = ["prepare", "accept", "learned", "transfer"];

/** Why a command from a caller is refused; null if it is not. */
export function refusalOf<C>(command: C, machine: Machine<C>, space: DiskSpace): NoSpace | null {
  return space.refusal !== null && addsData(command, machine) ? lackOfSpace(space) : null;
}

export function lackOfSpace({ refusal }: DiskSpace): NoSpace | null {
  return refusal === null ? null : new NoSpace(`the command was not proposed: ${refusal}`);
}

function addsData<C>(command: C, machine: Machine<C>): boolean {
  return machine.grows?.(command) ?? true;
}

export interface Gate<C> {
  readonly machine: Machine<C>;
  readonly space: DiskSpace;
  readonly wal: { readonly isStuck: boolean };
  readonly core: { readonly isLeading: boolean };
}

/** What is left of an event from another replica; null if nothing is. */
export function admitted<C>(event: Event, { machine, space, wal, core }: Gate<C>): Event | null {
  if (event.kind !== "message") return event;
  const { message } = event;
  if (wal.isStuck && RECORDED.includes(message.kind)) return null;
  if (space.refusal === null || message.kind !== "forward" || !core.isLeading) return event;
  const commands = message.commands.filter(({ payload }) => !payloadAddsData(payload, machine));
  space.droppedCommands += message.commands.length - commands.length;
  return commands.length === 0 ? null : { ...event, message: { ...message, commands } };
}

function payloadAddsData<C>(payload: Uint8Array, machine: Machine<C>): boolean {
  let command: C;
  try {
    command = machine.decode(payload);
  } catch (error) {
    // No machine can execute it, so it is refused everywhere and changes nothing.
    if (error instanceof Error) return false;
    throw error;
  }
  return addsData(command, machine);
}
