// What a node with threads has in the program's own thread: the router, and a proxy of the hub's control.

import { MessageChannel, workerData } from "node:worker_threads";
import { assert } from "../../../base/assert.js";
import { messageOf } from "../../../base/thrown.js";
import { Closed, Unavailable } from "../../../library/for-products/errors.js";
import { deleteLeftoversOf } from "../../../library/for-products/files.js";
import { fillRegistry, firstReadings, waitUntil } from "../../../library/for-products/replicas.js";
import { providersIn, RemoteControl, withProviders } from "../../../library/for-products/threads.js";
import type { ObjectTypes } from "../../machine/json-object.js";
import type { Control, ObjectNode } from "../../node/object-node.js";
import { checkNode, startRouter, timingOf } from "../assembly.js";
import { hostOf } from "../host/host.js";
import type { ShardMessage } from "../mesh/messages.js";
import type { NodeId } from "../mesh/reports.js";
import type { Router } from "../routing/router.js";
import { reportOf, shardedNode } from "../sharded-node.js";
import { type RouterForHost, routerForHost } from "./cluster-port.js";
import { isInspectorOpen } from "./inspector.js";
import {
  assemblyOf,
  type HubForProgram,
  type NoFunctions,
  type ProgramForHub,
  type Setup,
  startThread,
} from "./setup.js";
import { ShardPort } from "./shard-port.js";

type PortToHub = ShardPort<ProgramForHub, HubForProgram>;

/** Those of the nodes whose hubs still run. A program may start a node again without awaiting its close. */
const routers = new Set<Router>();

export function startThreadedNode<Types extends ObjectTypes>(setup: Setup): ObjectNode<Types> {
  if (workerData?.synodSetup !== undefined)
    throw new TypeError(
      `every thread loads ${setup.path}, so it must not call createNode: move that to another module`,
    );
  const { logger, metrics, admin: _admin, ...replica } = setup.replica;
  const assembly = assemblyOf(setup);
  const timing = timingOf(assembly);
  const checked = checkNode(assembly, timing);
  const providers = providersIn(replica);
  const remote = new RemoteControl({
    clock: timing.platform.clock,
    readings: firstReadings(checked.placementGroup),
    logger,
    providers,
    port: () => hub,
    onUpdate: () => checkInspector(),
  });
  const { listeners } = remote;
  let isRunning = false;
  /** Why the last host was stopped; empty while one runs. */
  let stall = "";
  const read = {
    status: () => remote.readings.status,
    members: () => remote.readings.members,
    measurements: () => remote.readings.measurements,
  };
  if (metrics) fillRegistry(metrics, { ...read, isOpen: () => isRunning });
  const leftovers = new MessageChannel();
  const channels = Array.from({ length: setup.settings.threads }, () => new MessageChannel());
  const lent = [...providers.keys()];
  const search = { ...setup.search, followsOwnReplica: [...routers].some(({ isOpen }) => !isOpen) };
  const worker = startThread("hub", {
    synodSetup: { ...setup, search, replica: withProviders(replica, lent, () => undefined) },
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
  routers.add(router);
  const receive = (from: NodeId, message: ShardMessage): void => {
    assert(message.kind === "reply", "a router gets only replies");
    router.receive(from, message);
  };
  const hosts = channels.map(
    ({ port1 }) => new ShardPort<RouterForHost, NoFunctions>(port1, routerForHost(router), receive),
  );
  const forHub: ProgramForHub = {
    ...remote.calls,
    onView: (view) => router.onView(view),
    onCarrying: (node) => router.onCarrying(node),
    describe: () => reportOf(control, router),
    stalled(alarm) {
      stall = alarm;
      router.waiters.wake();
    },
  };
  const hub: PortToHub = new ShardPort(worker, forHub, receive);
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
    remote.onThreadDeath({ text, error });
  };
  const exited = new Promise((resolve) => worker.on("error", crash).on("exit", resolve)).then((code) => {
    routers.delete(router);
    if (isRunning) crash(new Error(`the program has called process.exit(${code}) in a thread`));
    hub.end(new Closed("the node is closed"));
  });
  void Promise.allSettled([remote.started()]);

  const control: Control = {
    ...remote.forwarded,
    resetTime: () => remote.call("resetTime"),
    forgetInPlan: (...values) => remote.call("forgetInPlan", ...values),
    ...read,
    crashed: remote.crashed,
    started: () => remote.started(),
    async ready({ signal } = {}) {
      await remote.ready(signal ? { signal } : {});
      const serves = (): boolean => router.ways.some(({ problem }) => problem === null);
      await waitUntil(router, () => stall !== "" || serves(), { signal });
      if (stall !== "" && !serves()) throw new Unavailable(`no shard serves: ${stall}`);
    },
    snapshot: (options) => remote.snapshot(options),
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
  return shardedNode(control, router, checked.objects.types, {
    ...setup.replica,
    folders: assembly.folders,
    admin: checked.placementGroup.admin,
    agent: { survey: () => hub.ask("survey"), moveLeader: (to) => hub.ask("moveLeader", to) },
  });
}
