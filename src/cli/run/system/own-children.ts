// The short-lived processes that a supervisor starts as the command's user. Each gets a session of its own, or that
// user would share a terminal with root. So they look like orphans of the command, and have to be told apart.
import type { ChildProcess } from "node:child_process";

const running = new Set<number>();

export function asHelper<Child extends ChildProcess>(child: Child): Child {
  const { pid } = child;
  if (pid === undefined) return child;
  running.add(pid);
  return child.once("exit", () => running.delete(pid));
}

/** Node.js is waiting for such a process, and would never hear of its end if somebody else collected it. */
export function isHelper(pid: number): boolean {
  return running.has(pid);
}
