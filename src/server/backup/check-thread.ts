// A thread that verifies one backup. That builds a whole index, which would delay the requests of a running member.
import { parentPort, workerData } from "node:worker_threads";
import { checkBackup } from "./backup-file.js";

parentPort?.postMessage(await checkBackup(workerData as string));
