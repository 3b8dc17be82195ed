// In-memory replicas with everything that embedding programs get, and a machine that knows which leader has begun.
import { jsonMachine } from "../../src/library/machine/json-machine.js";
import { NotLeading, type StateMachine } from "../../src/library/machine/machine.js";
import { MemoryCluster } from "./memory-cluster.js";

export interface Add {
  readonly add: number;
}
type Logged =
  (Add & { readonly ballot?: number | undefined }) | { readonly begin: number } | { readonly raise: number };
type Question = "total" | "begun";

/** `version`: of this program's machine. */
export function ledMachine(version = 1): StateMachine<Add, number, Question, number> {
  const json = jsonMachine({
    initial: { total: 0, begun: 0, version: 1 },
    apply: (state, command: Logged) => {
      if ("begin" in command) state.begun = Math.max(state.begun, command.begin);
      else if ("raise" in command) state.version = Math.max(state.version, command.raise);
      else if (command.ballot !== undefined && command.ballot < state.begun) throw new NotLeading("too late");
      else state.total += command.add;
      return state.total;
    },
    query: (state, query: Question | "version") => state[query],
  });
  return {
    ...(json as unknown as StateMachine<Add, number, Question, number>),
    encode: (command, stamp) => json.encode({ ...command, ballot: stamp?.ballot }),
    control: {
      begin: (ballot) => json.encode({ begin: ballot }),
      version,
      inForce: () => json.query("version") as number,
      raise: (to) => json.encode({ raise: to }),
    },
  };
}

export class LedCluster extends MemoryCluster<Add, number, Question, number> {
  constructor(replicas: number, versionOf: (id: number) => number = () => 1) {
    super({ replicas, machine: (id) => ledMachine(versionOf(id)) });
  }
}
