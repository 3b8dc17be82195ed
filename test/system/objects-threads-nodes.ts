// Starts processes of `objects-threads-node.ts`, and gives them orders.
import { fileURLToPath } from "node:url";
import { freePorts } from "../support/free-port.js";
import { type Running, start } from "../support/process.js";
import { scratchFolder } from "../support/scratch-folder.js";

const PROGRAM = fileURLToPath(new URL("objects-threads-node.js", import.meta.url));

interface Launch {
  /** Of Node.js. */
  readonly flags?: readonly string[];
  readonly env?: NodeJS.ProcessEnv;
  readonly dataDirs?: readonly string[];
}

/** Resolves when all are ready. They have four shards and two threads, unless `options` say otherwise. */
export async function startNodes(
  ids: number[],
  options: object,
  { flags = [], env, dataDirs = [] }: Launch = {},
) {
  const port = await freePorts(ids);
  const members = Object.fromEntries(ids.map((id) => [id, `127.0.0.1:${port + id}`]));
  const nodes = ids.map((id, i) => {
    const all = { id, members, dataDir: dataDirs[i] ?? scratchFolder(), shards: 4, threads: 2, ...options };
    // A kill leaves temporary files.
    const launch = { env: { TMPDIR: scratchFolder(), ...env }, input: "" };
    return start(process.execPath, [...flags, PROGRAM, JSON.stringify(all)], launch);
  });
  await Promise.all(nodes.map((node) => node.line("ready")));
  return { members, nodes: nodes as [Running, ...Running[]] };
}

/** Resolves with the line that answers it. A process takes each order once. */
export function order(node: Running, text: string): Promise<string> {
  node.process.stdin!.write(`${text}\n`);
  return node.line(`${text}: `);
}
