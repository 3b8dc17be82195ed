// Prints the events of watches, in etcdctl's formats.
import { unreachable } from "../../../base/assert.js";
import { type Event, Event_EventType } from "../../../transport/proto/gen/kv.js";
import type { WatchResponse } from "../../../transport/proto/gen/rpc.js";
import { UsageError } from "../../failures.js";
import { goJson } from "../../format/go-json.js";
import { field, header as headerFields, kv as kvFields } from "./fields-printer.js";
import type { Format } from "./formats.js";
import { header as headerObject, kv as kvObject } from "./json-printer.js";
import type { Output } from "./printer.js";
import { hexText } from "./simple-printer.js";

export type WatchPrinter = (response: WatchResponse) => Output;

export function typeText({ type }: Event): string {
  return type === Event_EventType.PUT ? "PUT" : "DELETE";
}

function simplePrinter(isHex: boolean): WatchPrinter {
  return ({ events }) =>
    events.flatMap((event) => {
      const pairs = event.prevKv === undefined ? [event.kv!] : [event.prevKv, event.kv!];
      const lines = pairs.flatMap(({ key, value }) => [key, value]);
      return [`${typeText(event)}\n`, ...lines.flatMap((bytes) => [isHex ? hexText(bytes) : bytes, "\n"])];
    });
}

const jsonPrinter: WatchPrinter = ({ header, events }) => {
  const list = events.map(({ type, kv, prevKv }) => ({
    type,
    kv: kvObject(kv!),
    prev_kv: prevKv && kvObject(prevKv),
  }));
  const state = '"CompactRevision":0,"Canceled":false,"Created":false,"CancelReason":""';
  return [`{"Header":${goJson(headerObject(header) ?? {})},"Events":${goJson(list)},${state}}\n`];
};

const fieldsPrinter: WatchPrinter = ({ header, events }) => [
  ...headerFields(header),
  ...events.flatMap((event) => [
    field("Type", typeText(event)),
    ...(event.prevKv === undefined ? [] : kvFields(event.prevKv, "Prev")),
    ...kvFields(event.kv!),
  ]),
];

export function watchPrinter(format: Format, isHex: boolean): WatchPrinter {
  switch (format) {
    case "simple":
      return simplePrinter(isHex);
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
