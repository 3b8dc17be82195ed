// The program of the hub's thread. Rule: fresh readings go ahead of every event, view and answer.

import { workerData } from "node:worker_threads";
import { announceLeftoversTo } from "../../../library/for-products/files.js";
import { NODE_PLATFORM } from "../../../library/for-products/replicas.js";
import { ControlServer, Updates, withProviders } from "../../../library/for-products/threads.js";
import { checkNode, startHub, timingOf } from "../assembly.js";
import { closeAll } from "../host/host.js";
import { assemblyOf, type HubData, type HubForProgram, type ProgramForHub, portToParent } from "./setup.js";
import { ShardPort } from "./shard-port.js";
import { type Supervision, type WatchedHost, watchedHost } from "./watched-host.js";

const { synodSetup, ports, leftovers, lent } = workerData as HubData;
announceLeftoversTo(leftovers);
let isInspectorOpen = false;
const updates = new Updates(NODE_PLATFORM.clock);
const { logger } = updates;
const replica = withProviders(synodSetup.replica, lent, (option) => () => program.ask("credentials", option));
const assembly = assemblyOf({ ...synodSetup, replica: { ...replica, logger } });
const timing = timingOf(assembly);
const { hub, control, agent } = startHub(assembly, timing, checkNode(assembly, timing), {
  closeHosts: () => closeAll(hosts),
  describe: () => program.ask("describe"),
});
const server = new ControlServer(control, updates, NODE_PLATFORM.clock);
const forProgram: HubForProgram = {
  ...server.calls,
  ...agent,
  inspectorChanged(isOpen) {
    isInspectorOpen = isOpen;
  },
  exit: () => process.exit(),
};
const program: ShardPort<HubForProgram, ProgramForHub> = new ShardPort(
  portToParent(),
  forProgram,
  (to, message) => hub.send(to, message),
);
server.start(program);

const announce: typeof program.tell = (name, ...values) => {
  updates.send();
  program.tell(name, ...values);
};

let hangs = 0;
const supervision: Supervision = {
  mayBeDebugged: () => isInspectorOpen,
  onStopped(alarm) {
    hangs += 1;
    if (hangs === ports.length) announce("stalled", alarm);
  },
};
const hosts: WatchedHost[] = ports.map((port, index) =>
  watchedHost(hub, assembly.program.objects, { synodSetup, port, index }, supervision),
);
hub.attach(
  {
    onView: (view) => announce("onView", view),
    onCarrying: (node) => program.tell("onCarrying", node),
    receive: (from, reply) => program.send(from, reply),
  },
  hosts,
);
