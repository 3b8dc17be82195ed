// A new password for root, which an operator leaves in a data directory as a hash. The member proposes it like any
// other change, because a state that was edited on one member would differ from the others'.
import { chown, readFile, rm, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import type { Logger } from "pino";
import { NodeDisk } from "../../../library/node/directory/node-disk.js";
import { Closed } from "../../../library/replica/calls/errors.js";
import type { AuthOptions } from "../../../server/etcd/api.js";
import { failureOf } from "../../../server/etcd/calls/errors.js";
import type { KvReplica } from "../../../server/etcd/calls/kv-replica.js";
import { accountCommand } from "../../../server/kv/requests/account-orders.js";
import type { Access } from "../../../server/kv/requests/authorize.js";
import { BCRYPT_HASH, MEMBER, ROOT } from "../../../server/kv/state/accounts.js";

const FILE = "new-root-password";
const RETRY_MS = 1_000;

export async function leaveRootPassword(dataDir: string, hash: string): Promise<void> {
  const path = join(dataDir, FILE);
  await writeFile(path, hash, { mode: 0o600, flush: true });
  // With sudo, the member could not read it otherwise.
  const { uid, gid } = await stat(dataDir);
  if (process.getuid?.() === 0) await chown(path, uid, gid);
}

interface Member {
  readonly replica: Pick<KvReplica, "read" | "propose">;
  readonly access: Access;
  readonly audit: AuthOptions["audit"];
  readonly logger: Pick<Logger, "warn">;
}

/** Waits for a quorum as long as the member runs. Never rejects. */
export async function takeRootPassword(dataDir: string, member: Member): Promise<void> {
  const path = join(dataDir, FILE);
  try {
    const hash = await readFile(path, "latin1");
    if (!BCRYPT_HASH.test(hash)) throw new Error("it is damaged; run synod reset-root-password again");
    const isSet = await setPassword(hash, member);
    // If the file came back, it would undo a later change of the password.
    await rm(path);
    await NodeDisk.forReading(dataDir).syncDirectory();
    if (isSet) member.audit?.({ outcome: "changed", call: "reset-root-password", user: "", address: "" });
    member.logger.warn(
      {},
      isSet ? "root's password has been reset" : `ignored ${path}: there is no user root`,
    );
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT" || error instanceof Closed) return;
    member.logger.warn({}, `cannot use ${path}: ${(error as Error).message}`);
  }
}

async function setPassword(hash: string, { replica, access }: Member): Promise<boolean> {
  for (;;) {
    try {
      await replica.read({ kind: "revision" });
      // A cluster without users may have members that do not know the command.
      if (!access.accounts.users.has(ROOT)) return false;
      const command = accountCommand({ action: "userResetPassword", user: ROOT, hash }, MEMBER);
      return (await replica.propose(command)).kind === "accounts";
    } catch (error) {
      if (error instanceof Closed || failureOf(error, false) === null) throw error;
      await setTimeout(RETRY_MS, null, { ref: false });
    }
  }
}
