// `synod reset-root-password DIR`: the way back in for an operator who can write to a member's data directory.
import { Command } from "commander";
import { memberDataIn, STORE_NAME } from "../../library/node/directory/whole-directory.js";
import { MAX_PASSWORD_BYTES, Passwords } from "../../server/etcd/auth/passwords.js";
import { askNewPassword } from "../etcd/client/password-input.js";
import { leaveRootPassword } from "../etcd/serve/root-password.js";
import { UsageError } from "../failures.js";
import { directoryAt, failureIn, onlyArgument } from "./directory-argument.js";

const HELP = `
Asks for a new password, and leaves its hash in the directory. At its next start, the member sets the password
for the whole cluster. The other members keep running.`;

const BCRYPT_COST = 10;

export function resetPasswordCommand(): Command {
  const command = new Command("reset-root-password")
    .usage("<dir>")
    .argument("[dir]")
    .allowExcessArguments()
    .addHelpText("after", HELP);
  return command.action(async () => {
    const path = directoryAt(onlyArgument(command.args));
    try {
      await reset(path);
    } catch (error) {
      throw failureIn(path, error);
    }
    console.log("Root gets the new password when this member is started or restarted");
  });
}

async function reset(path: string): Promise<void> {
  if (!(await memberDataIn(path)).includes(STORE_NAME)) {
    throw new UsageError(`${path} has no store; specify the --data-dir of a member that is not a witness`);
  }
  const password = await askNewPassword("root");
  if (Buffer.byteLength(password) > MAX_PASSWORD_BYTES) {
    throw new UsageError(`the password is longer than ${MAX_PASSWORD_BYTES} bytes`);
  }
  await leaveRootPassword(path, await new Passwords(BCRYPT_COST).hash(password));
}
