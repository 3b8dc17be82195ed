// Processes of a program that embeds the library, whose functions their parent calls.
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { type Running, start } from "./process.js";
import { scratchFolder } from "./scratch-folder.js";

export const IDS: readonly number[] = [1, 2, 3];

type Functions = Record<string, (...given: never[]) => unknown>;

export class MemberProcesses<Requests extends Functions> {
  readonly folder: string = scratchFolder();
  readonly #program: string;
  readonly #port: number;
  readonly #more: readonly string[];
  readonly #running = new Map<number, Running>();

  /** Member `id` listens on `port + id`. `more` follows the arguments that `ownPlace` reads. */
  constructor(program: URL, port: number, ...more: string[]) {
    this.#program = fileURLToPath(program);
    this.#port = port;
    this.#more = more;
  }

  async start(id: number): Promise<void> {
    const args = [
      this.#program,
      String(id),
      String(this.#port),
      join(this.folder, String(id)),
      ...this.#more,
    ];
    const running = start(process.execPath, args, { ipc: true });
    this.#running.set(id, running);
    await running.line("ready");
  }

  async kill(id: number): Promise<void> {
    await this.#running.get(id)!.stop();
  }

  signal(id: number, signal: NodeJS.Signals): void {
    this.#running.get(id)!.process.kill(signal);
  }

  /** One call of each name at a time. */
  ask<Name extends keyof Requests>(
    id: number,
    name: Name,
    ...given: Parameters<Requests[Name]>
  ): Promise<Awaited<ReturnType<Requests[Name]>>> {
    const running = this.#running.get(id)!;
    return new Promise((resolve, reject) => {
      const listen = (message: { name: string; answer: never }) => {
        if (message.name !== name) return;
        running.process.off("message", listen);
        resolve(message.answer);
      };
      running.process.on("message", listen).send({ name, given });
      void running.ended.then(() => reject(new Error(`member ${id} has ended:\n${running.output}`)));
    });
  }
}

/** In such a process: its options for `createReplica`. */
export function ownPlace(ids = IDS): { id: number; members: Record<number, string>; dataDir: string } {
  const id = Number(process.argv[2]);
  const port = Number(process.argv[3]);
  const dataDir = process.argv[4]!;
  return { id, members: Object.fromEntries(ids.map((each) => [each, `127.0.0.1:${port + each}`])), dataDir };
}

/** In such a process: says that it is ready, and answers its parent. */
export function answerParent(requests: Functions): void {
  process.on("message", async ({ name, given }: { name: string; given: never[] }) => {
    process.send!({ name, answer: await requests[name]!(...given) });
  });
  console.log("ready");
}
