// The program of a host's thread.
import { parentPort, workerData } from "node:worker_threads";
import { startHost, timingOf } from "../assembly.js";
import type { HostPort, HubPort, RouterPort } from "../mesh/messages.js";
import { Link } from "./link.js";
import { sentError, withError } from "./sent-error.js";
import { assemblyOf, type HostData, type HostForHub, type HubForHost } from "./setup.js";
import { Watchdog } from "./watchdog.js";

const { synodSetup, ports, index, notes } = workerData as HostData;
const assembly = assemblyOf(synodSetup);
const program = { ...assembly.program, objects: new Watchdog(assembly.program.objects, notes).objects };
/** The numbers of the hub's own requests. All other replies to this node go straight to its router. */
const askedByHub = new Set<number>();
let self = 0;

const router: Link<Pick<HostPort, "receive">, RouterPort> = new Link(ports[0]!, {
  receive: (from, ask) => host.receive(from, ask),
});
const hub: Link<HostForHub, HubForHost> = new Link<HostForHub, HubForHost>(parentPort!, {
  know(view) {
    self = view.self;
    host.know(view);
  },
  receive(from, message) {
    if (from === self && message[0] === "ask" && message[3][0] !== "end") askedByHub.add(message[2]);
    host.receive(from, message);
  },
  carrying: (node) => host.carrying(node),
  close: () => host.close(),
  // This ends only the thread, whatever the program's module keeps open. Unlike `terminate`, it loses no output.
  exit: () => process.exit(),
});
const port: HubPort = {
  send(to, message) {
    if (to === self && message[0] === "reply" && !askedByHub.delete(message[2]))
      router.tell("receive", to, message);
    else hub.tell("send", to, message);
  },
  publish: (shard, copy) => hub.tell("publish", shard, copy),
  warn: (fault) => hub.tell("warn", withError(fault, sentError)),
  fail: (error) => hub.tell("fail", sentError(error)),
};
const host = startHost({ ...assembly, program }, timingOf(assembly), port, index);
