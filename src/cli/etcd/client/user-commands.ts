// The `user` commands.
import { type Command, Option } from "commander";
import { AuthDefinition } from "../../../transport/proto/gen/auth.js";
import { UsageError } from "../../failures.js";
import { reportPrinter, roleReport } from "../print/report-printer.js";
import { askNewPassword, readLine } from "./password-input.js";
import { changed, commandGroup, reportCommand } from "./report-command.js";
import { print } from "./session.js";
import { splitUser } from "./user-flags.js";

const { methods } = AuthDefinition;

interface PasswordFlags {
  readonly interactive?: boolean;
  readonly newUserPassword?: string;
  readonly noPassword?: boolean;
}

export function user(): Command {
  return commandGroup("user", [add(), remove(), get(), list(), passwd(), grantRole(), revokeRole()]);
}

const forOneUser = (name: string, description: string, usage = "<user>") => ({
  name,
  description,
  usage,
  otherwise: `user ${name} command requires user name as its argument`,
});

function withPasswordInput(command: Command): Command {
  return command
    .option(
      "--interactive",
      "ask for the password twice; if false, read it from standard input (default: true)",
    )
    .addOption(new Option("--no-interactive").hideHelp());
}

function newPassword(name: string, { interactive = true }: PasswordFlags): Promise<string> {
  return interactive ? askNewPassword(name) : readLine();
}

async function newUser(text: string, flags: PasswordFlags): Promise<{ name: string; password: string }> {
  if (flags.noPassword) return { name: text, password: "" };
  if (flags.newUserPassword) return { name: text, password: flags.newUserPassword };
  const { name, password } = splitUser(text);
  if (password === null) return { name, password: await newPassword(name, flags) };
  if (name === "") throw new UsageError("empty user name is not allowed");
  return { name, password };
}

function add(): Command {
  const form = forOneUser("add", "Creates a user", "<user or user:password>");
  const command = reportCommand<PasswordFlags>(form, async ([text], flags) => {
    const options = { noPassword: flags.noPassword === true };
    const request = { ...(await newUser(text!, flags)), options, hashedPassword: "" };
    return (to) =>
      changed(to.write(AuthDefinition, methods.userAdd, request), `User ${request.name} created`);
  });
  const noPassword = new Option("--no-password", "the user logs in only with a client certificate");
  // Commander would take it for the opposite of --password.
  noPassword.negate = false;
  return withPasswordInput(command)
    .option("--new-user-password <password>", "the password, for a name that contains a colon")
    .addOption(noPassword);
}

function remove(): Command {
  return reportCommand(
    forOneUser("delete", "Deletes a user"),
    ([name = ""]) =>
      (to) =>
        changed(to.write(AuthDefinition, methods.userDelete, { name }), `User ${name} deleted`),
  );
}

function get(): Command {
  const form = forOneUser("get", "Shows the roles of a user");
  return reportCommand<{ detail?: boolean }>(form, ([name = ""], { detail = false, writeOut }) => {
    const printer = reportPrinter(writeOut, detail);
    return async (to) => {
      const { header, roles } = await to.read(AuthDefinition, methods.userGet, { name });
      if (!detail)
        return { header, simple: [`User: ${name}\n${["Roles:", ...roles].join(" ")}\n`], json: { roles } };
      print([`User: ${name}\n`]);
      for (const role of roles) {
        print(["\n"]);
        print(printer(roleReport(role, await to.read(AuthDefinition, methods.roleGet, { role }))));
      }
      return null;
    };
  }).option("--detail", "also show the permissions of each role");
}

function list(): Command {
  const otherwise = "user list command requires no arguments";
  const form = { name: "list", description: "Lists all users", otherwise, hasFields: false };
  return reportCommand(form, () => async (to) => {
    const { header, users } = await to.read(AuthDefinition, methods.userList, {});
    return { header, simple: users.map((name) => `${name}\n`), json: { users } };
  });
}

function passwd(): Command {
  const form = forOneUser("passwd", "Changes the password of a user");
  const command = reportCommand<PasswordFlags>(form, async ([name = ""], flags) => {
    const request = { name, password: await newPassword(name, flags), hashedPassword: "" };
    return (to) => changed(to.write(AuthDefinition, methods.userChangePassword, request), "Password updated");
  });
  return withPasswordInput(command);
}

function grantRole(): Command {
  const form = {
    name: "grant-role",
    description: "Grants a role to a user",
    usage: "<user> <role>",
    otherwise: "user grant command requires user name and role name as its argument",
  };
  return reportCommand(
    form,
    ([user = "", role = ""]) =>
      (to) =>
        changed(
          to.write(AuthDefinition, methods.userGrantRole, { user, role }),
          `Role ${role} is granted to user ${user}`,
        ),
  );
}

function revokeRole(): Command {
  const form = {
    name: "revoke-role",
    description: "Revokes a role from a user",
    usage: "<user> <role>",
    otherwise: "user revoke-role requires user name and role name as its argument",
  };
  return reportCommand(
    form,
    ([name = "", role = ""]) =>
      (to) =>
        changed(
          to.write(AuthDefinition, methods.userRevokeRole, { name, role }),
          `Role ${role} is revoked from user ${name}`,
        ),
  );
}
