// Runs the two command-line clients: etcdctl and `synod`.
import { PROGRAM } from "../support/checkout.js";
import { run } from "../support/process.js";

export interface Ran {
  readonly status: number | string;
  /** Standard output, followed by standard error. */
  readonly output: string;
}

function client(program: string, ...first: string[]) {
  return async (args: readonly string[], input = ""): Promise<Ran> => {
    const { status, stdout, stderr } = await run(program, [...first, ...args], {
      env: { ETCDCTL_API: "3" },
      input,
    });
    return { status, output: stdout + stderr };
  };
}

export const runEtcdctl = client("etcdctl");
export const runSynod = client(process.execPath, PROGRAM);
