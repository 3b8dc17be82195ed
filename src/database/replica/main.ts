// The program of a replica's thread. An exception ends it, which the program's thread reports as a crash (B5).
import { setDefaultResultOrder } from "node:dns";
import { createRequire } from "node:module";
import { parentPort, workerData } from "node:worker_threads";
import { useForLongInputs } from "../../base/crc32.js";
import { announceLeftoversTo } from "../../library/for-products/files.js";
import type { StartMessage, ThreadData } from "../border/setup.js";
import { runReplica } from "./run-replica.js";

const { leftovers, dnsOrder } = workerData as ThreadData;
announceLeftoversTo(leftovers);
setDefaultResultOrder(dnsOrder);
parentPort!.on("message", ({ setup, port }: StartMessage) => {
  const { checksumModule } = setup;
  if (checksumModule !== undefined) useForLongInputs(createRequire(checksumModule)(checksumModule).crc32);
  runReplica(setup, port, { onEnvironment });
});

function onEnvironment(variables: Readonly<Record<string, string | undefined>>): void {
  for (const name of Object.keys(process.env)) if (!(name in variables)) delete process.env[name];
  Object.assign(process.env, variables);
}
