// Checks the ports and the location of the data before anything on disk changes.

import { accessSync, constants, existsSync, statSync } from "node:fs";
import { createServer } from "node:net";
import { dirname, resolve } from "node:path";
import { worded } from "../../../library/faults/sentence.js";
import { otherStoreIn } from "../../../library/node/directory/other-stores.js";
import { memberDataIn } from "../../../library/node/directory/whole-directory.js";
import { listenAt } from "../../../library/node/network/listen.js";
import { serverWording } from "../../../server/wording.js";
import { checkCertificates } from "../../daemon/open-tls.js";
import { type HostUrl, listenHost } from "../../daemon/urls.js";
import { CommandFailed } from "../../failures.js";
import { dataDirFailure } from "../../stored/data-dir-failure.js";
import type { ServePlan } from "./serve-plan.js";

/** Throws `CommandFailed`, which names the port or directory and says what to do. */
export async function checkMachine(plan: ServePlan): Promise<void> {
  await checkCertificates(plan.tls);
  for (const url of [...plan.listenClientUrls, ...plan.listenHttpUrls]) await checkPort(url, "clients");
  for (const url of [plan.listenPeerUrl, ...plan.otherListenPeerUrls]) await checkPort(url, "members");
  for (const url of plan.listenMetricsUrls) await checkPort(url, "metrics");
  await checkDataDir(plan).catch((error) => {
    throw dataDirFailure(error, plan.dataDir);
  });
}

/** Listens briefly. If the port is taken between this check and the start, the start reports the same error. */
export async function checkPort(url: HostUrl, what: string): Promise<void> {
  const server = createServer((socket) => socket.destroy());
  await listenAt(server, { ...url, host: listenHost(url) }, what).catch((error: Error) => {
    throw new CommandFailed(error.message);
  });
  await new Promise((done) => server.close(done));
}

async function checkDataDir({ dataDir, isExisting, name, members }: ServePlan): Promise<void> {
  let nearest = resolve(dataDir);
  while (!existsSync(nearest)) nearest = dirname(nearest);
  if (!statSync(nearest).isDirectory()) {
    throw new CommandFailed(
      `--data-dir ${dataDir}: ${nearest} is a file, not a directory; move it away, or correct the path`,
    );
  }
  accessSync(nearest, constants.R_OK | constants.W_OK | constants.X_OK);
  if (nearest === resolve(dataDir) && (await memberDataIn(nearest)).length > 0) return;
  const other = await otherStoreIn(dataDir);
  if (other !== null) throw new CommandFailed(`--data-dir ${dataDir} ${worded(other, serverWording())}`);
  if (isExisting && members.length === 1) {
    throw new CommandFailed(
      `--data-dir ${dataDir} has no data for ${name}; to join a cluster, list its members in --initial-cluster; to ` +
        "create one, use --initial-cluster-state new",
    );
  }
}
