// Prints responses of the `lease` commands in etcdctl's formats.
import { unreachable } from "../../../base/assert.js";
import type {
  LeaseGrantResponse,
  LeaseKeepAliveResponse,
  LeaseLeasesResponse,
  LeaseRevokeResponse,
  LeaseTimeToLiveResponse,
  ResponseHeader,
} from "../../../transport/proto/gen/rpc.js";
import { UsageError } from "../../failures.js";
import { goJson } from "../../format/go-json.js";
import { field, header as headerFields } from "./fields-printer.js";
import type { Format } from "./formats.js";
import { header as headerObject } from "./json-printer.js";
import type { Output } from "./printer.js";

export interface LeasePrinter {
  grant(response: LeaseGrantResponse): Output;
  revoke(response: LeaseRevokeResponse, id: bigint): Output;
  timeToLive(response: LeaseTimeToLiveResponse, hasKeys: boolean): Output;
  list(response: LeaseLeasesResponse): Output;
  keepAlive(response: LeaseKeepAliveResponse): Output;
}

/** A lease ID as 16 hexadecimal digits, as in etcdctl. */
export function leaseText(id: bigint): string {
  return BigInt.asUintN(64, id).toString(16).padStart(16, "0");
}

const simplePrinter: LeasePrinter = {
  grant: ({ ID, TTL }) => [`lease ${leaseText(ID)} granted with TTL(${TTL}s)\n`],
  revoke: (_, id) => [`lease ${leaseText(id)} revoked\n`],
  timeToLive: ({ ID, TTL, grantedTTL, keys }, hasKeys) => {
    const name = `lease ${leaseText(ID)}`;
    if (TTL === -1) return [`${name} already expired\n`];
    const times = `${name} granted with TTL(${grantedTTL}s), remaining(${TTL}s)`;
    if (!hasKeys) return [`${times}\n`];
    return [`${times}, attached keys([`, ...keys.flatMap((key, i) => (i === 0 ? [key] : [" ", key])), "])\n"];
  },
  list: ({ leases }) => [`found ${leases.length} leases\n`, ...leases.map(({ ID }) => `${leaseText(ID)}\n`)],
  keepAlive: ({ ID, TTL }) => [`lease ${leaseText(ID)} keepalived with TTL(${TTL})\n`],
};

/** etcdctl puts the fields of the header and the others into one object, including empty ones. */
function flatJson(header: ResponseHeader | undefined, fields: string): Output {
  return [`${goJson(headerObject(header) ?? {}).slice(0, -1)},${fields}}\n`];
}

const jsonPrinter: LeasePrinter = {
  grant: ({ header, ID, TTL }) => flatJson(header, `"ID":${ID},"TTL":${TTL},"Error":""`),
  revoke: ({ header }) => [goJson({ header: headerObject(header) }), "\n"],
  timeToLive: ({ header, ID, TTL, grantedTTL, keys }) => {
    const list = keys.length === 0 ? "null" : goJson(keys);
    return flatJson(header, `"id":${ID},"ttl":${TTL},"granted-ttl":${grantedTTL},"keys":${list}`);
  },
  list: ({ header, leases }) =>
    flatJson(header, `"leases":[${leases.map(({ ID }) => `{"id":${ID}}`).join(",")}]`),
  keepAlive: ({ header, ID, TTL }) => flatJson(header, `"ID":${ID},"TTL":${TTL}`),
};

const fieldsPrinter: LeasePrinter = {
  grant: ({ header, ID, TTL }) => [...headerFields(header), field("ID", ID), field("TTL", TTL)],
  revoke: ({ header }) => headerFields(header),
  timeToLive: ({ header, ID, TTL, grantedTTL, keys }) => [
    ...headerFields(header),
    field("ID", ID),
    field("TTL", TTL),
    field("GrantedTTL", grantedTTL),
    ...keys.map((key) => field("Key", key)),
  ],
  list: ({ header, leases }) => [...headerFields(header), ...leases.map(({ ID }) => field("ID", ID))],
  keepAlive: ({ header, ID, TTL }) => [...headerFields(header), field("ID", ID), field("TTL", TTL)],
};

export function leasePrinter(format: Format): LeasePrinter {
  switch (format) {
    case "simple":
      return simplePrinter;
    case "json":
      return jsonPrinter;
    case "fields":
      return fieldsPrinter;
    case "table":
      throw new UsageError("table not supported as output format");
    default:
      return unreachable(format);
  }
}
