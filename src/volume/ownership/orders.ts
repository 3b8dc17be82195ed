// An operator's orders other than a switchover: to stop or start the command (M22), and to remove a member (M21).
import { sleep } from "../../base/wait.js";
import type { CommandReport } from "../../library/for-products/admin.js";
import { ANYONE } from "../store/tenure.js";
import type { Question } from "./peers.js";
import { askBriefly, handoverMsOf, OrderFailed, type OrderPorts } from "./switchover.js";
import { KILL_TIMEOUT_MS } from "./term-state.js";

const POLL_MS = 100;

/** Resolves when the command and all its processes have ended, or when it is about to start. */
export async function setCommandStopped(ports: OrderPorts, isStopped: boolean): Promise<void> {
  const { clock, peers, settings } = ports;
  const askAll = <Asked extends Question>(question: Asked) =>
    Promise.all(peers.members().map(({ id }) => askBriefly(ports, id, question)));
  const until = async (isDone: () => Promise<boolean>, otherwise: string): Promise<void> => {
    const deadline = clock.now() + handoverMsOf(settings) + KILL_TIMEOUT_MS;
    for (; !(await isDone()); await sleep(clock, POLL_MS))
      if (clock.now() >= deadline) throw new OrderFailed(otherwise);
  };
  await until(
    async () => (await askAll({ kind: "setStopped", isStopped })).includes(true),
    "no replica has answered that it owns the volume: look at the status, and try again",
  );
  const isObeyed = (report: CommandReport | null): boolean =>
    isStopped ? report?.state === "stopped" : report?.pid !== undefined || report?.state === "restarting";
  await until(
    async () => (await askAll({ kind: "report" })).some(isObeyed),
    `the owner has not confirmed that the command has ${isStopped ? "stopped" : "started"}: look at the status, and try again`,
  );
}

/** Runs `remove` once that member has handed the volume over, or has had the time for it. */
export async function removeInOrder(
  ports: OrderPorts,
  member: number,
  remove: () => Promise<void>,
): Promise<void> {
  const { clock, peers, settings } = ports;
  // The last member cannot be removed, and has nobody to hand over to.
  if (peers.members().length === 1) return remove();
  await askBriefly(ports, member, { kind: "beRemoved", isOn: true });
  try {
    const deadline = clock.now() + handoverMsOf(settings);
    for (; clock.now() < deadline; await sleep(clock, POLL_MS)) {
      const state = (await askBriefly(ports, member, { kind: "report" }))?.state ?? "standby";
      if (state === "standby") break;
      await askBriefly(ports, member, { kind: "leave", successor: ANYONE });
    }
    await remove();
  } catch (error) {
    await askBriefly(ports, member, { kind: "beRemoved", isOn: false });
    throw error;
  }
}
