// Moves the command to another member, for an operator who may ask any supervisor.
import { inTime, sleep } from "../../base/wait.js";
import type { CommandReport } from "../../library/for-products/admin.js";
import type { Answers, Question } from "./peers.js";
import type { Settings, SupervisorPorts } from "./ports.js";

const ANSWER_TIMEOUT_MS = 750;
const POLL_MS = 25;
/** As long as a client waits for a command to listen. */
const START_TIMEOUT_MS = 60_000;

export type OrderPorts = Pick<SupervisorPorts, "clock" | "peers" | "settings">;

/** An order of an operator. The message says whether it has had an effect. */
export class OrderFailed extends Error {}

/** A supervisor that is stuck must not hold up an operator. */
export function askBriefly<Asked extends Question>(
  { clock, peers }: OrderPorts,
  member: number,
  question: Asked,
): Promise<Answers[Asked["kind"]] | null> {
  return inTime(clock, ANSWER_TIMEOUT_MS, peers.ask(member, question));
}

/** How long it may take until another machine has the volume. */
export function handoverMsOf({ shutdownTimeoutMs, cleanupTimeoutMs, failoverTimeoutMs }: Settings): number {
  return shutdownTimeoutMs + cleanupTimeoutMs + failoverTimeoutMs;
}

/** Resolves when the command is ready on `successor`, or if an operator has stopped it, when the volume is there. */
export async function switchOver(ports: OrderPorts, successor: number): Promise<"running" | "stopped"> {
  const { clock, peers, settings } = ports;
  const stateThere = async (): Promise<CommandReport["state"] | undefined> =>
    (await askBriefly(ports, successor, { kind: "report" }))?.state;
  let state = await stateThere();
  if (!isThere(state)) {
    const hasAgreed = await askOwnerToLeave(ports, successor);
    state = await stateThere();
    if (!hasAgreed && !isThere(state))
      throw new OrderFailed(
        "no other replica has answered that it runs the command: look at the status, and try again",
      );
  }
  const takenBy = clock.now() + handoverMsOf(settings);
  let isStarting = false;
  for (; state !== "running" && state !== "stopped"; state = await stateThere()) {
    if (state === "restarting")
      throw new OrderFailed(
        "the command has ended on that replica before it listened: look at its output there, or switch back",
      );
    // A machine on which a large program starts may be too busy to answer in time.
    if (state !== undefined) isStarting = state === "starting";
    else if (successor !== peers.self && !peers.isConnected(successor)) isStarting = false;
    if (clock.now() >= takenBy + (isStarting ? START_TIMEOUT_MS : 0))
      throw new OrderFailed(
        "the command is being moved, but is not ready on that replica yet: look at the status, and at that replica's log",
      );
    await sleep(clock, POLL_MS);
  }
  return state;
}

function isThere(state: CommandReport["state"] | undefined): boolean {
  return state === "running" || state === "starting" || state === "stopped";
}

function refusalOf(successor: CommandReport | null): string {
  if (successor?.neverOwns)
    return "that replica runs with --never-own, so the command stays where it is: choose another one";
  const [reason] = successor?.againstOwning ?? [];
  return reason === undefined
    ? "that replica is down, stopping or catching up, so the command stays where it is: wait until it is ready, or choose another one"
    : `that replica cannot own the volume, so the command stays where it is. Its reason: ${reason.text}`;
}

/** Resolves with whether an owner has agreed. */
async function askOwnerToLeave(ports: OrderPorts, successor: number): Promise<boolean> {
  if ((await askBriefly(ports, successor, { kind: "canOwn" })) !== true)
    throw new OrderFailed(refusalOf(await askBriefly(ports, successor, { kind: "report" })));
  const others = ports.peers.members().filter(({ id }) => id !== successor);
  const answers = await Promise.all(
    others.map(({ id }) => askBriefly(ports, id, { kind: "leave", successor })),
  );
  return answers.includes(true);
}
