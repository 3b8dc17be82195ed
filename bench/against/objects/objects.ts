// The suites with Kubernetes' requests, one for each client. All requests go to the leader.
import { setTimeout as sleep } from "node:timers/promises";
import type { RealCluster } from "../../../test/support/real-cluster.js";
import { loadOf } from "../load.js";
import { measure, type Outcome, timed } from "../measure.js";
import type { Row, Session, Sizes, Suite } from "../suite.js";
import { goLoadProgram, startGoLoad } from "./go-load.js";
import { startOwnLoad } from "./own-load.js";
import { STEPS, type StartLoad, type Step, VALUE_BYTES } from "./steps.js";

/** Time for the followers to apply what they have. Its CPU time counts. */
const SETTLE_MS = 100;
const MEMORY: Row = {
  name: "memory",
  title: "memory, without the page cache",
  unit: null,
  shows: "anonymous",
};

async function open(cluster: RealCluster, sizes: Sizes, startLoad: StartLoad): Promise<Session> {
  const load = await startLoad(cluster.endpoint(await cluster.leader()), sizes);
  /** Later steps need their objects and their history, so these run even if their rows are not wanted. */
  const writes: Step[] = ["create", "update"];
  const run = async (step: Step): Promise<Outcome> => {
    const { units, seconds, times = [] } = await load.run(step);
    await sleep(SETTLE_MS);
    const { p50, p99 } = loadOf(Float64Array.from(times), seconds);
    return { units, seconds, p50, p99 };
  };
  return {
    async measure(row) {
      const step = STEPS.find((each) => each === row)?.name;
      for (let next = writes.shift(); next !== undefined && next !== step; next = writes.shift())
        await run(next);
      const work = () => (step === undefined ? timed(1, () => sleep(SETTLE_MS)) : run(step));
      return measure(cluster, work, () => load.pids);
    },
    close: () => load.close(),
  };
}

function suiteOf(name: string, client: string, startLoad: StartLoad): Suite {
  return {
    name,
    rows: [...STEPS, MEMORY],
    title: ({ objects }) =>
      `${objects.toLocaleString("en-US")} objects of ${VALUE_BYTES / 1000} KB, through ${client}`,
    open: (cluster, sizes) => open(cluster, sizes, startLoad),
  };
}

export const OBJECTS_BY_CLIENT: Readonly<Record<string, Suite>> = {
  go: { ...suiteOf("objects", "etcd's Go client", startGoLoad), prepare: goLoadProgram },
  synod: suiteOf("objects", "`synod/client`", startOwnLoad),
};
