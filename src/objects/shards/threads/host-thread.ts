// The program of a host's thread.
import { workerData } from "node:worker_threads";
import { assert } from "../../../base/assert.js";
import { encodeError, withError } from "../../../library/for-products/threads.js";
import { startHost, timingOf } from "../assembly.js";
import type { HubPort, ShardMessage } from "../mesh/messages.js";
import type { NodeId } from "../mesh/reports.js";
import { clusterBehind, type RouterForHost } from "./cluster-port.js";
import {
  assemblyOf,
  type HostData,
  type HostForHub,
  type HubForHost,
  type NoFunctions,
  portToParent,
} from "./setup.js";
import { ShardPort } from "./shard-port.js";
import { Watchdog } from "./watchdog.js";

const { synodSetup, port, index, notes } = workerData as HostData;
const assembly = assemblyOf(synodSetup);
const watchdog = new Watchdog(assembly.program.objects, notes);
const program = { ...assembly.program, objects: watchdog.objects };
/** The numbers of the hub's own requests. All other replies to this node go straight to its router. */
const askedByHub = new Set<number>();
let self = 0;

function receive(from: NodeId, message: ShardMessage): void {
  assert(message.kind !== "reply", "a host makes no requests");
  host.receive(from, message);
}

function receiveFromHub(from: NodeId, message: ShardMessage): void {
  if (from === self && message.kind === "request" && message.request.kind !== "end")
    askedByHub.add(message.number);
  receive(from, message);
}

const forHub: HostForHub = {
  onView(view) {
    self = view.self;
    host.onView(view);
  },
  onCarrying: (node) => host.onCarrying(node),
  close: () => host.close(),
  // This ends only the thread, whatever the program's module keeps open. Unlike `terminate`, it loses no output.
  exit: () => process.exit(),
};
const router = new ShardPort<NoFunctions, RouterForHost>(port, {}, receive);
const hub = new ShardPort<HostForHub, HubForHost>(portToParent(), forHub, receiveFromHub);
const hubPort: HubPort = {
  send(to, message) {
    const isForRouter = to === self && message.kind === "reply" && !askedByHub.delete(message.number);
    (isForRouter ? router : hub).send(to, message);
  },
  publish: (shard, copy) => hub.tell("publish", shard, copy),
  warn: (fault) => hub.tell("warn", withError(fault, encodeError)),
  fail: (error) => hub.tell("fail", encodeError(error)),
};
const cluster = clusterBehind(router, synodSetup.settings.shards);
const ports = { hub: hubPort, cluster, stopwatch: watchdog.stopwatch };
const host = startHost({ ...assembly, program }, timingOf(assembly), ports, index);
