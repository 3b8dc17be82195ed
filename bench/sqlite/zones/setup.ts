// Starts what the comparisons with PostgreSQL share: the delay between zones, and the application.
import { join } from "node:path";
import { ormPackages } from "../../../test/orms/packages.js";
import { ROOT } from "../../../test/support/checkout.js";
import { freePorts } from "../../../test/support/free-port.js";
import { buildGoProgram } from "../../../test/support/go-programs.js";
import { IDS, MemberProcesses } from "../../../test/support/member-processes.js";
import { start } from "../../../test/support/process.js";
import type { Requests } from "./application.js";
import { FROM_AFAR, PRIMARY, STANDBYS } from "./places.js";
import type { StoreName } from "./stores.js";

export type Application = MemberProcesses<Requests>;

export const DELAY = "500us";

/** Starts the proxies for one cluster of each system. Resolves with the port from which their places count. */
export async function startZones(): Promise<number> {
  const proxy = buildGoProgram(".", "delay", join(ROOT, "bench/sqlite/zones/delay"));
  const reached = [...IDS, PRIMARY];
  const port = await freePorts([...reached, ...STANDBYS, ...reached.map((place) => place + FROM_AFAR)]);
  const pairs = reached.flatMap((place) => [port + place + FROM_AFAR, port + place]);
  await start(proxy, [DELAY, ...pairs.map(String)]).line("ready");
  return port;
}

/** Resolves when its tables are filled. */
export async function startApplication(
  store: StoreName,
  port: number,
  distance: number,
): Promise<Application> {
  const program = new URL("./application.js", import.meta.url);
  const application: Application = new MemberProcesses(
    program,
    port,
    await ormPackages(),
    store,
    String(distance),
  );
  await Promise.all(IDS.map((id) => application.start(id)));
  await application.ask(1, "create");
  return application;
}
