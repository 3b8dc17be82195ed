// The database behind its admin port. All but the metrics is answered without the program's thread, which may be the
// very thing that hurts the cluster.
import { inTime } from "../../../base/wait.js";
import { type Administered, Agent } from "../../../library/for-products/admin.js";
import { Unavailable } from "../../../library/for-products/errors.js";
import type { EmbeddedParts } from "../../../library/for-products/replicas.js";
import type { MetricsText } from "../../../library/for-products/threads.js";
import type { PageReplica } from "../pages/machine.js";
import type { Context } from "../sessions/context.js";

/** Prometheus gives up after ten seconds. */
const SCRAPE_TIMEOUT_MS = 5000;

export interface AdministeredParts extends Pick<EmbeddedParts, "backups"> {
  readonly replica: PageReplica;
  readonly context: Context;
  /** The registry is in the program's thread. */
  scrapeProgram(): Promise<MetricsText>;
}

export function administeredDatabase<Control extends Administered["control"]>(
  control: Control,
  parts: AdministeredParts,
): Administered<Control> {
  const { replica, context, backups } = parts;
  const agent = new Agent(replica, backups, async () => ({
    alarms: control.status().alarms,
    writes: context.writes,
  }));
  /** B1: a program that is blocked gets one request, however many scrapes there are. */
  let scraping: Promise<MetricsText> | null = null;
  return {
    control,
    agent: agent.calls,
    logger: replica.options.logger,
    async metrics() {
      scraping ??= parts.scrapeProgram().finally(() => {
        scraping = null;
      });
      const text = await inTime(replica.clock, SCRAPE_TIMEOUT_MS, scraping);
      if (text === null)
        throw new Unavailable("the program has not given its metrics in time: its event loop may be blocked");
      return text;
    },
    database: {
      isProgramHung: () => context.isProgramHung,
      activity: () => context.openWork.activity(),
      kill: (id) => context.openWork.kill(id),
    },
  };
}
