// What the admin port needs of a product.
import type { EmbeddedReplica } from "../api/embed.js";
import type { Logger } from "../replica/status.js";
import type { MetricsText } from "./admin-options.js";
import type { AgentCalls } from "./agent.js";
import type { Activity, KillOutcome, Reason } from "./facts.js";

export type AdminControl = Pick<
  EmbeddedReplica<never, never, never, never>,
  "started" | "ready" | "crashed" | "close" | "status" | "members" | "snapshot" | "removeMember"
>;

export interface Administered<Control extends AdminControl = AdminControl> {
  readonly control: Control;
  readonly agent: AgentCalls;
  readonly logger: Logger | undefined;
  /** It still serves, but is to get no further clients. */
  isStopping?(): boolean;
  metrics(): Promise<MetricsText>;
  /** Only for `synod run`. */
  readonly volume?: {
    /** Why it cannot serve clients, although its replica is ready. */
    againstServing(): readonly Reason[];
    /** Resolves with the state of the command, once the volume is on that member. */
    switchOver(member: number): Promise<"running" | "stopped">;
    setCommandStopped(isStopped: boolean): Promise<void>;
    /** Lets that member hand the volume over, and then calls `remove`. */
    removeInOrder(member: number, remove: () => Promise<void>): Promise<void>;
  };
  /** The port of a database runs in the replica's thread, so it answers even while the program does not. */
  readonly database?: {
    isProgramHung(): boolean;
    activity(): Promise<Activity>;
    kill(id: string): Promise<KillOutcome>;
  };
}
