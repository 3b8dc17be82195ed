// The program of the hub's thread. Rule: fresh readings go ahead of every event, view and answer.
import { workerData } from "node:worker_threads";
import { announceLeftoversTo } from "../../../library/for-products/files.js";
import type { Logger } from "../../../library/for-products/replicas.js";
import { setInterval, setTimeout } from "../../../runtime/timers.js";
import { checkNode, startHub, timingOf } from "../assembly.js";
import { SNAPSHOT_KEPT_MS, snapshotExpired } from "../backups/backup-files.js";
import { closeAll } from "../host/host.js";
import { withProviders } from "./lent-credentials.js";
import { encodeError, withError } from "./sent-error.js";
import {
  assemblyOf,
  type HubData,
  type HubForProgram,
  type ProgramForHub,
  portToParent,
  readingsOf,
} from "./setup.js";
import { ThreadPort } from "./thread-port.js";
import { type Supervision, type WatchedHost, watchedHost } from "./watched-host.js";

const READINGS_MS = 250;

const { synodSetup, ports, leftovers, lent } = workerData as HubData;
announceLeftoversTo(leftovers);
let isInspectorOpen = false;
const waits = new Map<number, AbortController>();
const snapshots = new Map<
  number,
  { readonly pieces: AsyncIterator<Uint8Array, undefined>; isBegun: boolean }
>();

const forProgram: HubForProgram = {
  call: (method, values) =>
    (control[method] as (...values: unknown[]) => Promise<unknown>)(...values).finally(sendReadings),
  ready(id) {
    const wait = new AbortController();
    waits.set(id, wait);
    return control.ready({ signal: wait.signal }).finally(() => {
      waits.delete(id);
      sendReadings();
    });
  },
  abort: (id) => waits.get(id)?.abort(),
  inspectorChanged(isOpen) {
    isInspectorOpen = isOpen;
  },
  async snapshot(id, options) {
    const { pieces, lentPieces: _, ...facts } = await control.snapshot(options);
    const snapshot = { pieces: pieces[Symbol.asyncIterator](), isBegun: false };
    snapshots.set(id, snapshot);
    // The program may never read it. Its file is gone by then, too.
    setTimeout(() => snapshot.isBegun || snapshots.delete(id), SNAPSHOT_KEPT_MS);
    return facts;
  },
  async piece(id, step) {
    const snapshot = snapshots.get(id);
    if (step === "return") snapshots.delete(id);
    else if (snapshot === undefined) throw snapshotExpired();
    else snapshot.isBegun = true;
    return (await snapshot?.pieces[step]?.())?.value;
  },
  exit: () => process.exit(),
};
const program = new ThreadPort<HubForProgram, ProgramForHub>(
  portToParent(),
  forProgram,
  (to, message): void => hub.send(to, message),
);

function sendReadings(): void {
  program.tell("readings", readingsOf(control));
}

const announce: typeof program.tell = (name, ...values) => {
  sendReadings();
  program.tell(name, ...values);
};

function logging(level: keyof Logger): Logger["info"] {
  return (fields, text) => program.tell("log", level, withError(fields, encodeError), text);
}

const logger = { info: logging("info"), warn: logging("warn"), error: logging("error") };
const replica = withProviders(synodSetup.replica, lent, (option) => () => program.ask("credentials", option));
const assembly = assemblyOf({ ...synodSetup, replica: { ...replica, logger } });
const timing = timingOf(assembly);
const { hub, control } = startHub(assembly, timing, checkNode(assembly, timing), () => closeAll(hosts));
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
for (const name of ["leader", "fault"] as const)
  control.on(name, (event) => announce("event", name, withError(event, encodeError)));
void control.crashed.then((error) => announce("crashed", encodeError(error)));
setInterval(sendReadings, READINGS_MS);
