// `--write-out=simple`: prints keys and values unchanged, one per line.
import type { KeyValue } from "../../../transport/proto/gen/kv.js";
import type { ResponseOp } from "../../../transport/proto/gen/rpc.js";
import { formatDuration } from "../../format/go-duration.js";
import { hashRows, memberRows, statusRows } from "./member-rows.js";
import type { KvPrinter, Output, Printer } from "./printer.js";

/** `isHex` prints keys and values as `\x61`. */
export function simplePrinter(isHex: boolean): Printer {
  const kv = (pair: KeyValue, valueOnly = false): Output => {
    const lines = valueOnly ? [pair.value] : [pair.key, pair.value];
    return lines.flatMap((bytes) => [isHex ? hexText(bytes) : bytes, "\n"]);
  };
  const printer: Printer = {
    put: (response) => ["OK\n", ...(response.prevKv ? kv(response.prevKv) : [])],
    get: (response, valueOnly) => response.kvs.flatMap((pair) => kv(pair, valueOnly)),
    del: (response) => [`${response.deleted}\n`, ...response.prevKvs.flatMap((pair) => kv(pair))],
    txn: (response) => [
      response.succeeded ? "SUCCESS\n" : "FAILURE\n",
      ...response.responses.flatMap((op) => ["\n", ...responseOp(printer, op)]),
    ],
    memberList: (response) => lines(memberRows(response)),
    endpointStatus: (list) => lines(statusRows(list)),
    endpointHash: (list) => lines(hashRows(list)),
    endpointHealth: (list) =>
      list.map(({ endpoint, isHealthy, took, error }) =>
        isHealthy
          ? `${endpoint} is healthy: successfully committed proposal: took = ${formatDuration(took)}\n`
          : `${endpoint} is unhealthy: failed to commit proposal: ${error}\n`,
      ),
  };
  return printer;
}

/** Formats the response to one request of a transaction. etcdctl sends no nested transactions. */
export function responseOp(printer: KvPrinter, op: ResponseOp): Output {
  if (op.responsePut) return printer.put(op.responsePut);
  if (op.responseRange) return printer.get(op.responseRange, false);
  return op.responseDeleteRange ? printer.del(op.responseDeleteRange) : [];
}

function lines(rows: readonly (readonly string[])[]): Output {
  return rows.map((row) => `${row.join(", ")}\n`);
}

export function hexText(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("hex").replace(/../g, "\\x$&");
}
