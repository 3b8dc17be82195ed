// Chooses the printer for a format. Only that one is loaded, because commands should start quickly.
import { unreachable } from "../../../base/assert.js";
import { UsageError } from "../../failures.js";
import type { Format } from "./formats.js";
import type { ClusterPrinter, KvPrinter, Printer } from "./printer.js";

/** As in etcdctl, keys and values cannot be printed as a table. This is reported before anything is sent. */
export async function kvPrinter(format: Format, isHex: boolean): Promise<KvPrinter> {
  if (format === "table") throw new UsageError("table not supported as output format");
  return printerOf(format, isHex);
}

export async function clusterPrinter(format: Format): Promise<ClusterPrinter> {
  return format === "table" ? (await import("./table-printer.js")).tablePrinter : printerOf(format, false);
}

async function printerOf(format: Exclude<Format, "table">, isHex: boolean): Promise<Printer> {
  switch (format) {
    case "simple":
      return (await import("./simple-printer.js")).simplePrinter(isHex);
    case "json":
      return (await import("./json-printer.js")).jsonPrinter;
    case "fields":
      return (await import("./fields-printer.js")).fieldsPrinter;
    default:
      return unreachable(format);
  }
}
