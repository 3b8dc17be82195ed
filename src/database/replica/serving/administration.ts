// The database behind its admin port. All but the metrics of SQL is answered without the program's thread, which
// may be the very thing that hurts the cluster.

import { TextRegistry } from "../../../base/metrics-text.js";
import { inTime } from "../../../base/wait.js";
import { type Administered, Agent } from "../../../library/for-products/admin.js";
import type { EmbeddedParts } from "../../../library/for-products/replicas.js";
import { fillRegistry, type MetricsText, scrape } from "../../../library/for-products/threads.js";
import type { PageReplica } from "../pages/machine.js";
import type { Context } from "../sessions/context.js";

/** Prometheus gives up after ten seconds. */
const SCRAPE_TIMEOUT_MS = 3000;

export interface AdministeredParts extends Pick<EmbeddedParts, "backups" | "measurements"> {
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
  const ofReplica = new TextRegistry();
  fillRegistry(ofReplica, {
    isOpen: () => replica.isOpen,
    status: () => control.status(),
    measurements: parts.measurements,
    archiveAgeMs: backups?.archiveAgeMs,
  });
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
      // A blocked program is when the alarms matter most.
      return (await inTime(replica.clock, SCRAPE_TIMEOUT_MS, scraping)) ?? scrape(ofReplica);
    },
    database: {
      isProgramHung: () => context.isProgramHung,
      activity: () => context.openWork.activity(),
      kill: (id) => context.openWork.kill(id),
    },
  };
}
