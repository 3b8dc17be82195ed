// A member of `synod dev`, in a process of its own. The member stops when the channel to this process closes, so it
// ends with this process, however that ends.
import { type ChildProcess, fork } from "node:child_process";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import type { DevMember } from "./dev-plan.js";

const PROGRAM = fileURLToPath(new URL("bin/synod.js", import.meta.resolve("synod/package.json")));

export interface ChildEnd {
  readonly member: DevMember;
  /** Such as "exit status 1" or "SIGKILL". */
  readonly how: string;
}

export class ChildMember {
  readonly member: DevMember;
  readonly #process: ChildProcess;
  /** Resolves when the member serves requests. */
  readonly ready: Promise<void>;
  readonly ended: Promise<ChildEnd>;

  /** `onLine` is called with each line that the member prints. */
  constructor(member: DevMember, logLevel: string, onLine: (line: string) => void) {
    this.member = member;
    this.#process = fork(PROGRAM, [...member.args, "--log-level", logLevel, "--log-format", "console"], {
      stdio: ["ignore", "pipe", "pipe", "ipc"],
      env: withoutSettings(process.env),
    });
    for (const stream of [this.#process.stdout!, this.#process.stderr!]) {
      createInterface({ input: stream }).on("line", onLine);
    }
    this.ready = new Promise((resolve) => this.#process.once("message", () => resolve()));
    this.ended = new Promise((resolve) => {
      this.#process.once("exit", (code, signal) => {
        resolve({ member, how: signal ?? `exit status ${code}` });
      });
    });
  }

  get pid(): number {
    return this.#process.pid ?? 0;
  }

  /** Asks for a graceful shutdown. On Windows, every signal would kill the process. */
  stop(): void {
    if (process.platform !== "win32") this.#process.kill("SIGTERM");
    else if (this.#process.connected) this.#process.disconnect();
  }

  kill(): void {
    this.#process.kill("SIGKILL");
  }
}

/**
 * Removes server settings from the environment. Members get theirs from flags, and the variables may be meant for
 * another server.
 */
function withoutSettings(environment: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  return Object.fromEntries(
    Object.entries(environment).filter(([name]) => !/^(?:SYNOD_|ETCD_|NOTIFY_SOCKET$)/.test(name)),
  );
}

/** The command with which a user can restart the member. */
export function restartCommand(member: DevMember): string {
  return `node ${PROGRAM} ${member.args.join(" ")}`;
}
