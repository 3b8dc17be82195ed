// A thread that hashes passwords and compares them with hashes, one after the other.
import { parentPort } from "node:worker_threads";
import { compareSync, hashSync } from "bcryptjs";

/** With a cost, the answer is a new hash. With hashes, it is the first that the password matches. */
export type BcryptTask = readonly [password: string, costOrHashes: number | readonly string[]];

parentPort?.on("message", ([password, other]: BcryptTask) => {
  parentPort!.postMessage(
    typeof other === "number" ? hashSync(password, other) : other.find((hash) => compareSync(password, hash)),
  );
});
