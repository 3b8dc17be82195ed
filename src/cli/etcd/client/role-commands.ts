// The `role` commands.
import type { Command } from "commander";
import { AuthDefinition } from "../../../transport/proto/gen/auth.js";
import { Permission_Type } from "../../../transport/proto/gen/permission.js";
import { UsageError } from "../../failures.js";
import { quote } from "../../format/go-quote.js";
import { bytesOfText } from "../../format/utf8.js";
import { rangeText, roleReport } from "../print/report-printer.js";
import { type KeyFlags, type KeyRange, keyRange } from "./key-ranges.js";
import { changed, commandGroup, reportCommand } from "./report-command.js";

const { methods } = AuthDefinition;

export function role(): Command {
  return commandGroup("role", [add(), remove(), get(), list(), grantPermission(), revokePermission()]);
}

const forOneRole = (name: string, description: string) => ({
  name,
  description,
  usage: "<role>",
  otherwise: `role ${name} command requires role name as its argument`,
});

function add(): Command {
  return reportCommand(
    forOneRole("add", "Creates a role without permissions"),
    ([name = ""]) =>
      (to) =>
        changed(to.write(AuthDefinition, methods.roleAdd, { name }), `Role ${name} created`),
  );
}

function remove(): Command {
  return reportCommand(
    forOneRole("delete", "Deletes a role, and revokes it from its users"),
    ([role = ""]) =>
      (to) =>
        changed(to.write(AuthDefinition, methods.roleDelete, { role }), `Role ${role} deleted`),
  );
}

function get(): Command {
  return reportCommand(
    forOneRole("get", "Shows the permissions of a role"),
    ([role = ""]) =>
      async (to) =>
        roleReport(role, await to.read(AuthDefinition, methods.roleGet, { role })),
  );
}

function list(): Command {
  const otherwise = "role list command requires no arguments";
  return reportCommand({ name: "list", description: "Lists all roles", otherwise }, () => async (to) => {
    const { header, roles } = await to.read(AuthDefinition, methods.roleList, {});
    const quoted = roles.map((name) => ` ${quote(bytesOfText(name))}`);
    return {
      header,
      simple: roles.map((name) => `${name}\n`),
      json: { roles },
      fields: ['"Roles" :', ...quoted, "\n"],
    };
  });
}

function withRangeFlags(command: Command): Command {
  return command
    .option("--prefix", "all keys that begin with the key")
    .option("--from-key", "all keys greater than or equal to the key");
}

function rangeOf(key: string, end: string | undefined, flags: KeyFlags): KeyRange {
  if (end !== undefined && (flags.prefix || flags.fromKey)) {
    throw new UsageError(`unexpected endkey argument with ${flags.prefix ? "--prefix" : "--from-key"} flag`);
  }
  if (flags.prefix && flags.fromKey)
    throw new UsageError("--from-key and --prefix flags are mutually exclusive");
  // No key is empty, so a permission begins at the smallest one instead.
  return keyRange(key || "\0", end, key === "" && flags.prefix ? { fromKey: true } : flags);
}

function grantPermission(): Command {
  const form = {
    name: "grant-permission",
    description: "Lets a role read or write a key or a range of keys",
    usage: "<role> <read, write or readwrite> <key> [endkey]",
    otherwise: "role grant command requires role name, permission type, and key [endkey] as its argument",
  };
  const command = reportCommand<KeyFlags>(form, ([name = "", type = "", key = "", end], flags) => {
    const [, permType] =
      Object.entries(Permission_Type).find(([known]) => known === type.toUpperCase()) ?? [];
    if (permType === undefined) throw new UsageError(`invalid permission type: ${type}`);
    const request = { name, perm: { permType, ...rangeOf(key, end, flags) } };
    return (to) =>
      changed(to.write(AuthDefinition, methods.roleGrantPermission, request), `Role ${name} updated`);
  });
  return withRangeFlags(command);
}

function revokePermission(): Command {
  const form = {
    name: "revoke-permission",
    description: "Revokes a permission from a role. The keys must be given as they were granted",
    usage: "<role> <key> [endkey]",
    otherwise: "role revoke-permission command requires role name and key [endkey] as its argument",
  };
  const command = reportCommand<KeyFlags>(form, ([role = "", key = "", end], flags) => {
    const range = rangeOf(key, end, flags);
    const start = bytesOfText(key);
    const keys =
      range.rangeEnd.length === 0 ? ["key ", start] : ["range ", ...rangeText(start, range.rangeEnd)];
    return async (to) => {
      const { header } = await to.write(AuthDefinition, methods.roleRevokePermission, { role, ...range });
      return { header, simple: ["Permission of ", ...keys, ` is revoked from role ${role}\n`] };
    };
  });
  return withRangeFlags(command);
}
