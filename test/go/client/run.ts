// Runs the Go tests of this folder: etcd's Go client, with its packages for locks, elections and Kubernetes, against
// three members that the tests kill and restart.

import { once } from "node:events";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { GO_MODULE } from "../../support/go-programs.js";
import { start } from "../../support/process.js";
import { RealCluster } from "../../support/real-cluster.js";

const TIME_LIMIT = "10m";
/** So many tests wait for the same failover, however few cores there are. */
const MAX_PARALLEL = 10;

/** The server is Synod, or `program` with etcd's flags. Returns how many tests passed and failed. */
export async function runGoClient(
  program: string | null,
  options: readonly string[] = [],
): Promise<{ passed: number; failed: number }> {
  const cluster = await RealCluster.start(3, program === null ? {} : { command: [program] });
  const orders = takeOrders(cluster);
  try {
    await once(orders, "listening");
    const { port } = orders.address() as AddressInfo;
    const env = {
      ENDPOINTS: cluster.endpoints.join(","),
      ORDERS: `http://127.0.0.1:${port}`,
    };
    const limits = [`-timeout=${TIME_LIMIT}`, `-parallel=${MAX_PARALLEL}`];
    const args = ["test", "-count=1", "-v", ...limits, ...options, "./client"];
    const tally = { passed: 0, failed: 0 };
    const onLine = (line: string): void => {
      if (/^ *--- PASS/.test(line)) tally.passed += 1;
      else if (/^ *--- FAIL/.test(line)) tally.failed += 1;
      if (!/^ *(=== |--- PASS|PASS|ok)/.test(line)) console.log(line);
    };
    const status = await start("go", args, { cwd: GO_MODULE, env, onLine }).ended;
    // It did not compile, or a test ended the program.
    if (status !== 0 && tally.failed === 0) tally.failed = 1;
    return tally;
  } finally {
    orders.close();
    await cluster.close();
  }
}

/** Lets the tests ask for the leader (`leader`), kill a member (`kill 1`), and start or restart it (`start 1`). */
function takeOrders(cluster: RealCluster): Server {
  const obey = async (order: string): Promise<string> => {
    const [verb, member] = order.split(" ");
    if (verb === "leader") return String(await cluster.leader());
    if (verb === "kill") {
      await cluster.signal(Number(member), "SIGKILL");
    } else {
      await cluster.restart(Number(member));
    }
    return "";
  };
  const server = createServer((request, response) => {
    text(request)
      .then(obey)
      .then(
        (answer) => response.end(answer),
        (error) => response.writeHead(500).end(String(error)),
      );
  });
  return server.listen(0, "127.0.0.1");
}
