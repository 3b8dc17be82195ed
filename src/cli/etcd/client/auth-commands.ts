// The `auth` commands, which turn authentication on and off.
import type { Command } from "commander";
import { AuthDefinition } from "../../../transport/proto/gen/auth.js";
import { CommandFailed, orFailure } from "../../failures.js";
import type { Connection } from "./connection.js";
import { commandGroup, reportCommand } from "./report-command.js";
import { print } from "./session.js";

const { methods } = AuthDefinition;
const NO_ROOT_ROLE = "etcdserver: root user does not have root role";

const formOf = (name: string, description: string) => ({
  name,
  description,
  otherwise: `auth ${name} command does not accept any arguments`,
});

export function auth(): Command {
  return commandGroup("auth", [
    reportCommand(formOf("enable", "Requires all clients to log in. The root user must exist"), () => enable),
    reportCommand(
      formOf("disable", "Disables authentication, giving all clients full access"),
      () => async (to) => {
        await to.write(AuthDefinition, methods.authDisable, {});
        print(["Authentication Disabled\n"]);
        return null;
      },
    ),
    reportCommand(
      { ...formOf("status", "Shows whether clients must log in"), hasFields: false },
      () => async (to) => {
        const { header, enabled, authRevision } = await to.read(AuthDefinition, methods.authStatus, {});
        const simple = [`Authentication Status: ${enabled}\nAuthRevision: ${authRevision}\n`];
        return { header, simple, json: { enabled, authRevision } };
      },
    ),
  ]);
}

/** As etcdctl does, it creates the role root and grants it if the user root lacks it. */
async function enable(to: Connection): Promise<null> {
  const outcome = await orFailure(to.write(AuthDefinition, methods.authEnable, {}));
  if (outcome instanceof CommandFailed) {
    if (outcome.message !== NO_ROOT_ROLE) throw outcome;
    await to.write(AuthDefinition, methods.roleAdd, { name: "root" });
    await to.write(AuthDefinition, methods.userGrantRole, { user: "root", role: "root" });
    await to.write(AuthDefinition, methods.authEnable, {});
  }
  print(["Authentication Enabled\n"]);
  return null;
}
