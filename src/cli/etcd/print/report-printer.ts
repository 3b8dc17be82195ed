// Prints responses of `auth`, `user`, `role` and `alarm` in etcdctl's formats.
import { bytesEqual } from "../../../base/bytes.js";
import { prefixEnd } from "../../../client/store/key-spans.js";
import type { AuthRoleGetResponse } from "../../../transport/proto/gen/auth.js";
import { type Permission, Permission_Type } from "../../../transport/proto/gen/permission.js";
import { type AlarmResponse, AlarmType, type ResponseHeader } from "../../../transport/proto/gen/rpc.js";
import { UsageError } from "../../failures.js";
import { type GoObject, goJson } from "../../format/go-json.js";
import { field, header as headerFields } from "./fields-printer.js";
import type { Format } from "./formats.js";
import { header as headerObject } from "./json-printer.js";
import type { Output } from "./printer.js";

/** A response in each format. `json` and `fields` are what follows the header. */
export interface Report {
  readonly header: ResponseHeader | undefined;
  readonly simple: Output;
  readonly json?: GoObject;
  readonly fields?: Output;
}

/** Refuses a format that etcdctl does not have for the command, before anything is sent. */
export function reportPrinter(format: Format, hasFields = true): (report: Report) => Output {
  if (format === "simple") return ({ simple }) => simple;
  if (format === "json")
    return ({ header, json }) => [goJson({ header: headerObject(header), ...json }), "\n"];
  if (format === "table" || !hasFields) throw new UsageError(`${format} not supported as output format`);
  return ({ header, fields = [] }) => [...headerFields(header), ...fields];
}

function nameIn(names: Readonly<Record<string, number>>, value: number): string {
  return Object.keys(names).find((name) => names[name] === value) ?? String(value);
}

export function alarmReport({ header, alarms }: AlarmResponse): Report {
  return {
    header,
    simple: alarms.map(({ memberID, alarm }) => {
      const member = memberID === 0n ? "" : `memberID:${memberID} `;
      return `${member}alarm:${nameIn(AlarmType, alarm)}\n`;
    }),
    json: { alarms: alarms.map(({ memberID, alarm }) => ({ memberID, alarm })) },
    fields: alarms.flatMap(({ memberID, alarm }) => [
      field("MemberID", memberID),
      field("AlarmType", nameIn(AlarmType, alarm)),
      "\n",
    ]),
  };
}

const OPEN_END = Uint8Array.of(0);

/** Such as `[a, b)`. */
export function rangeText(key: Uint8Array, rangeEnd: Uint8Array): Output {
  return ["[", key, ", ", ...(bytesEqual(rangeEnd, OPEN_END) ? ["<open ended>"] : [rangeEnd, ")"])];
}

function permissionLine({ key, rangeEnd }: Permission): Output {
  if (rangeEnd.length === 0) return ["\t", key, "\n"];
  const isPrefix = key.length > 0 && bytesEqual(prefixEnd(key), rangeEnd);
  return ["\t", ...rangeText(key, rangeEnd), ...(isPrefix ? [" (prefix ", key, ")"] : []), "\n"];
}

const EVERYTHING: Permission = {
  permType: Permission_Type.READWRITE,
  key: new Uint8Array(0),
  rangeEnd: OPEN_END,
};

export function roleReport(role: string, { header, perm }: AuthRoleGetResponse): Report {
  const shown = role === "root" && perm.length === 0 ? [EVERYTHING] : perm;
  const without = (type: Permission_Type): Output =>
    shown.filter(({ permType }) => permType !== type).flatMap(permissionLine);
  const { READ, WRITE } = Permission_Type;
  return {
    header,
    simple: [`Role ${role}\nKV Read:\n`, ...without(WRITE), "KV Write:\n", ...without(READ)],
    json: { perm: perm.map(({ permType, key, rangeEnd }) => ({ permType, key, range_end: rangeEnd })) },
    fields: perm.flatMap(({ permType, key, rangeEnd }) => [
      field("PermType", ` ${nameIn(Permission_Type, permType)}`),
      field("Key", key),
      field("RangeEnd", rangeEnd),
    ]),
  };
}
