// A volatile machine whose state is the list of all executed commands, so that anything missing, duplicated or replaced
// shows.
import { jsonMachine } from "../../src/library/machine/json-machine.js";
import type { StateMachine } from "../../src/library/machine/machine.js";

export type ListMachine = StateMachine<string, number, "all", readonly string[]>;

export function listMachine(): ListMachine {
  return jsonMachine({
    initial: { texts: [] as string[] },
    apply: (state, text: string) => state.texts.push(text),
    query: (state, _query: "all") => [...state.texts],
  });
}
