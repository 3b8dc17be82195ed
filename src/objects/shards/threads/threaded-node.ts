// What a node with threads has in the program's own thread: the router, and a proxy of the hub's control.
import { MessageChannel, workerData } from "node:worker_threads";
import { assert } from "../../../base/assert.js";
import { messageOf } from "../../../base/thrown.js";
import { checkRegistry, fillRegistry } from "../../../library/api/fill-registry.js";
import { waitUntil } from "../../../library/api/waiting.js";
import type { Platform } from "../../../library/node/platform.js";
import { Closed, OutcomeUnknown, Unavailable } from "../../../library/replica/calls/errors.js";
import { Listeners, type StateSnapshot } from "../../../library/replica/status.js";
import type { ObjectTypes } from "../../machine/json-object.js";
import type { Control, ObjectNode } from "../../node/object-node.js";
import { type Assembly, startHub, startRouter, timingOf } from "../assembly.js";
import { hostOf } from "../host/host.js";
import type { ShardMessage } from "../mesh/messages.js";
import type { NodeId } from "../mesh/reports.js";
import type { Router } from "../routing/router.js";
import { shardedNode } from "../sharded-node.js";
import { errorIn, withError } from "./sent-error.js";
import {
  assemblyOf,
  type HubForProgram,
  type NoFunctions,
  type ProgramForHub,
  readingsOf,
  type Setup,
  startThread,
} from "./setup.js";
import { ThreadPort } from "./thread-port.js";

type PortToHub = ThreadPort<ProgramForHub, HubForProgram>;

export function startThreadedNode<Types extends ObjectTypes>(setup: Setup): ObjectNode<Types> {
  if (workerData?.synodSetup !== undefined)
    throw new TypeError(
      `every thread loads ${setup.path}, so it must not call createNode: move that to another module`,
    );
  const { logger, metrics, ...replica } = setup.replica;
  const assembly = assemblyOf({ ...setup, replica: { ...replica, logger } });
  const timing = timingOf(assembly);
  const frozen = frozenHub(assembly);
  const listeners = new Listeners(timing.platform.clock);
  let readings = readingsOf(frozen.control);
  let isRunning = false;
  let ids = 0;
  /** Why the last host was stopped; empty while one runs. */
  let stall = "";
  const read = {
    status: () => readings.status,
    members: () => readings.members,
    measurements: () => readings.measurements,
  };
  if (metrics) {
    checkRegistry(metrics);
    fillRegistry(metrics, { ...read, isOpen: () => isRunning });
  }
  const channels = Array.from({ length: setup.settings.threads }, () => new MessageChannel());
  const worker = startThread("hub", {
    synodSetup: { ...setup, replica },
    ports: channels.map(({ port2 }) => port2),
  });
  isRunning = true;

  const router: Router = startRouter(assembly, timing, {
    send(to, message) {
      const isLocal = to === router.view.self && message.kind === "request";
      (isLocal ? hostOf(hosts, message.shard) : hub).send(to, message);
    },
  });
  const receive = (from: NodeId, message: ShardMessage): void => {
    assert(message.kind === "reply", "a router gets only replies");
    router.receive(from, message);
  };
  const hosts = channels.map(({ port1 }) => new ThreadPort<NoFunctions, NoFunctions>(port1, {}, receive));
  const emit: ProgramForHub["event"] = (name, event) => {
    if ("text" in event && !logger && !listeners.has(name)) process.emitWarning(event.text, "SynodWarning");
    listeners.emit(name, event);
  };
  let fail: (error: Error) => void;
  const crashed = new Promise<Error>((resolve) => {
    fail = resolve;
  });
  const forHub: ProgramForHub = {
    onView: (view) => router.onView(view),
    readings(fresh) {
      readings = fresh;
    },
    event: (name, event) => emit(name, withError(event, errorIn)),
    // On its own, so that a logger that throws does not take the rest of the batch with it.
    log: (level, fields, text) => queueMicrotask(() => logger?.[level](withError(fields, errorIn), text)),
    crashed: (error) => fail(errorIn(error)),
    stalled(alarm) {
      stall = alarm;
      router.waiters.wake();
    },
  };
  const hub: PortToHub = new ThreadPort(worker, forHub, receive);

  const crash = (error: Error): void => {
    const text = `a thread has crashed, so the node stops: ${messageOf(error)}`;
    isRunning = false;
    readings = { ...readings, status: { ...readings.status, role: "follower", leader: 0, isServing: false } };
    fail(error);
    hub.end(new Closed(text), new OutcomeUnknown(text, { cause: error }));
    emit("fault", { text, error });
    logger?.error({ replica: readings.status.id, error }, text);
  };
  const exited = new Promise((resolve) => worker.on("error", crash).on("exit", resolve)).then((code) => {
    if (isRunning) crash(new Error(`the program has called process.exit(${code}) in a thread`));
    hub.end(new Closed("the node is closed"));
  });
  const failed = (error: Error): never => {
    throw router.failure ?? error;
  };
  // Asked now, so that the outcome outlives the thread. The program need not ask for it.
  const started = hub.ask("call", "started", []).then(() => {}, failed);
  void Promise.allSettled([started]);

  const calls = Object.keys(frozen.control).map((name) => [
    name,
    (...values: unknown[]) => hub.ask("call", name as keyof Control, values),
  ]);
  const control: Control = {
    ...(Object.fromEntries(calls) as Control),
    ...read,
    crashed,
    started: () => started,
    async ready({ signal } = {}) {
      const id = ++ids;
      const abort = (): void => hub.tell("abort", id);
      const answer = hub.ask("ready", id).catch((error: Error) => {
        if (signal?.aborted && error instanceof Unavailable) error.cause = signal.reason;
        failed(error);
      });
      if (signal?.aborted) abort();
      signal?.addEventListener("abort", abort);
      await answer.finally(() => signal?.removeEventListener("abort", abort));
      const serves = (): boolean => router.routes.some(({ problem }) => problem === null);
      await waitUntil(router, () => stall !== "" || serves(), { signal });
      if (stall !== "" && !serves()) throw new Unavailable(`no shard serves: ${stall}`);
    },
    snapshot: () => snapshotOf(hub, ++ids),
    on: (name, listener) => listeners.add(name, listener),
    once: (name, listener) => listeners.add(name, listener, true),
    off: (name, listener) => listeners.remove(name, listener),
    async close() {
      try {
        await hub.ask("call", "close", []);
      } catch (error) {
        // Otherwise `crash` has reported it.
        if (hub.isOpen) throw error;
      } finally {
        isRunning = false;
        hub.tell("exit");
        await exited;
      }
    },
  };
  return shardedNode(control, router, frozen.types, { ...setup.replica, folders: assembly.folders });
}

/** A hub whose time stands still and whose storage never opens. It checks the options, and has the first readings. */
function frozenHub(assembly: Assembly): ReturnType<typeof startHub> {
  const never = (): Promise<never> => new Promise(() => {});
  const clock = { now: () => 0, wallNow: Date.now, at() {}, cancel() {}, soon() {} };
  const platform: Platform = { ...assembly.own.platform, clock, storage: () => never };
  return startHub(assembly, { ...timingOf(assembly), platform }, never);
}

async function snapshotOf(hub: PortToHub, id: number): Promise<StateSnapshot> {
  async function* pull(): AsyncGenerator<Uint8Array> {
    const next = (): Promise<Uint8Array | undefined> => hub.ask("piece", id, "next");
    try {
      for (let piece = await next(); piece !== undefined; piece = await next()) yield piece;
    } finally {
      if (hub.isOpen) await hub.ask("piece", id, "return");
    }
  }
  const pieces = pull();
  return { ...(await hub.ask("snapshot", id)), pieces, lentPieces: pieces };
}
