// `--write-out=table`: prints members and endpoints. As in etcdctl, keys and values cannot be printed this way.
import { formatDuration } from "../../format/go-duration.js";
import { renderTable } from "../../format/text-table.js";
import { HASH_HEAD, hashRows, MEMBER_HEAD, memberRows, statusTable } from "./member-rows.js";
import type { ClusterPrinter } from "./printer.js";

const HEALTH_HEAD = ["endpoint", "health", "took", "error"];

export const tablePrinter: ClusterPrinter = {
  memberList: (response) => [renderTable(MEMBER_HEAD, memberRows(response))],
  endpointStatus: (list) => {
    const { head, rows } = statusTable(list);
    return [renderTable(head, rows)];
  },
  endpointHash: (list) => [renderTable(HASH_HEAD, hashRows(list))],
  endpointHealth: (list) => {
    const rows = list.map((one) => [
      one.endpoint,
      String(one.isHealthy),
      formatDuration(one.took),
      one.error,
    ]);
    return [renderTable(HEALTH_HEAD, rows)];
  },
};
