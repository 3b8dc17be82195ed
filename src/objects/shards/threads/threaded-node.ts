// What a node with threads has in the program's own thread: the router, and a proxy of the hub's control.
import { MessageChannel, workerData } from "node:worker_threads";
import { assert } from "../../../base/assert.js";
import { messageOf } from "../../../base/thrown.js";
import { Closed, OutcomeUnknown, Unavailable } from "../../../library/for-products/errors.js";
import { deleteLeftoversOf } from "../../../library/for-products/files.js";
import { fillRegistry, firstReadings, Listeners, waitUntil } from "../../../library/for-products/replicas.js";
import { queueMicrotask } from "../../../runtime/timers.js";
import type { ObjectTypes } from "../../machine/json-object.js";
import type { NodeSnapshot, SnapshotOptions } from "../../node/node-snapshot.js";
import type { Control, ObjectNode } from "../../node/object-node.js";
import { checkNode, startRouter, timingOf } from "../assembly.js";
import { hostOf } from "../host/host.js";
import type { ShardMessage } from "../mesh/messages.js";
import type { NodeId } from "../mesh/reports.js";
import type { Router } from "../routing/router.js";
import { shardedNode } from "../sharded-node.js";
import { type RouterForHost, routerForHost } from "./cluster-port.js";
import { isInspectorOpen } from "./inspector.js";
import { providersIn, withProviders } from "./lent-credentials.js";
import { decodeError, withError } from "./sent-error.js";
import {
  assemblyOf,
  type HubForProgram,
  type NoFunctions,
  type ProgramForHub,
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
  const assembly = assemblyOf(setup);
  const timing = timingOf(assembly);
  const checked = checkNode(assembly, timing);
  const listeners = new Listeners(timing.platform.clock);
  let readings = firstReadings(checked.placementGroup);
  let isRunning = false;
  let ids = 0;
  /** Why the last host was stopped; empty while one runs. */
  let stall = "";
  const read = {
    status: () => readings.status,
    members: () => readings.members,
    measurements: () => readings.measurements,
  };
  if (metrics) fillRegistry(metrics, { ...read, isOpen: () => isRunning });
  const leftovers = new MessageChannel();
  const channels = Array.from({ length: setup.settings.threads }, () => new MessageChannel());
  const providers = providersIn(replica);
  const lent = [...providers.keys()];
  const worker = startThread("hub", {
    synodSetup: { ...setup, replica: withProviders(replica, lent, () => undefined) },
    lent,
    ports: channels.map(({ port2 }) => port2),
    leftovers: leftovers.port2,
  });
  deleteLeftoversOf(leftovers.port1);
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
  const hosts = channels.map(
    ({ port1 }) => new ThreadPort<RouterForHost, NoFunctions>(port1, routerForHost(router), receive),
  );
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
    onCarrying: (node) => router.onCarrying(node),
    readings(fresh) {
      readings = fresh;
      checkInspector();
    },
    event: (name, event) => emit(name, withError(event, decodeError)),
    // On its own, so that a logger that throws does not take the rest of the batch with it.
    log: (level, fields, text) => queueMicrotask(() => logger?.[level](withError(fields, decodeError), text)),
    crashed: (error) => fail(decodeError(error)),
    async credentials(option) {
      const { accessKeyId, secretAccessKey, sessionToken, expiration } = await providers.get(option)!();
      return { accessKeyId, secretAccessKey, sessionToken, expiration };
    },
    stalled(alarm) {
      stall = alarm;
      router.waiters.wake();
    },
  };
  const hub: PortToHub = new ThreadPort(worker, forHub, receive);
  let wasInspectorOpen = false;
  const checkInspector = (): void => {
    if (isInspectorOpen() === wasInspectorOpen) return;
    wasInspectorOpen = !wasInspectorOpen;
    hub.tell("inspectorChanged", wasInspectorOpen);
  };
  checkInspector();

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

  const forwarded = <Name extends keyof Control>(name: Name): Required<Control>[Name] =>
    ((...values: unknown[]) => hub.ask("call", name, values)) as Required<Control>[Name];
  const control: Control = {
    transferLeadership: forwarded("transferLeadership"),
    addMember: forwarded("addMember"),
    promoteMember: forwarded("promoteMember"),
    removeMember: forwarded("removeMember"),
    updateMember: forwarded("updateMember"),
    changeQuorums: forwarded("changeQuorums"),
    changeLeaderLease: forwarded("changeLeaderLease"),
    changePriority: forwarded("changePriority"),
    keepState: forwarded("keepState"),
    resetTime: forwarded("resetTime"),
    forgetInPlan: forwarded("forgetInPlan"),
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
      const serves = (): boolean => router.ways.some(({ problem }) => problem === null);
      await waitUntil(router, () => stall !== "" || serves(), { signal });
      if (stall !== "" && !serves()) throw new Unavailable(`no shard serves: ${stall}`);
    },
    snapshot: (options) => snapshotOf(hub, ++ids, options),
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
  return shardedNode(control, router, checked.objects.types, { ...setup.replica, folders: assembly.folders });
}

async function snapshotOf(
  hub: PortToHub,
  id: number,
  options: SnapshotOptions | undefined,
): Promise<NodeSnapshot> {
  async function* pull(): AsyncGenerator<Uint8Array> {
    const next = (): Promise<Uint8Array | undefined> => hub.ask("piece", id, "next");
    try {
      for (let piece = await next(); piece !== undefined; piece = await next()) yield piece;
    } finally {
      if (hub.isOpen) await hub.ask("piece", id, "return");
    }
  }
  const pieces = pull();
  return { ...(await hub.ask("snapshot", id, options)), pieces, lentPieces: pieces };
}
