// Runs the two command-line clients: etcdctl and `synod`.
import { PROGRAM } from "../support/checkout.js";
import { etcdProgram } from "../support/go-programs.js";
import { run } from "../support/process.js";

export interface Ran {
  readonly status: number | string;
  /** Standard output, followed by standard error. */
  readonly output: string;
}

export type CommandLine = (args: readonly string[], input?: string) => Promise<Ran>;

async function outputOf(program: string, args: readonly string[], input = ""): Promise<Ran> {
  const { status, stdout, stderr } = await run(program, args, { input });
  return { status, output: stdout + stderr };
}

export const runEtcdctl: CommandLine = (args, input) => outputOf(etcdProgram("etcdctl"), args, input);
export const runSynod: CommandLine = (args, input) => outputOf(process.execPath, [PROGRAM, ...args], input);
