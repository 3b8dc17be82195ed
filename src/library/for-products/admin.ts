// What a product needs to serve the admin port.

export { withAdminPort } from "../admin/admin-port.js";
export type { Administered } from "../admin/administered.js";
export { Agent, type AgentCalls, type ProductReport } from "../admin/agent.js";
export type {
  Activity,
  CommandEnd,
  CommandReport,
  KillOutcome,
  LockHold,
  MemberName,
  Reason,
  Work,
} from "../admin/facts.js";
export { memberLabel } from "../admin/wording.js";
