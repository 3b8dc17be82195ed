// All kinds of faults by name: schedules refer to these names, and a full campaign must have used every kind.
import { DAMAGE_FAULTS, DISK_FAULTS } from "./disk-faults.js";
import type { Fault } from "./fault.js";
import { LEASE_FAULTS } from "./lease-faults.js";
import { MEMBER_CHANGES } from "./member-changes.js";
import { NETWORK_FAULTS } from "./network-faults.js";
import { PROCESS_FAULTS, SLOW_COMMANDS } from "./process-faults.js";
import { ROT_FAULTS } from "./rot-faults.js";

export const ALL_FAULTS: readonly Fault[] = [
  ...NETWORK_FAULTS,
  ...PROCESS_FAULTS,
  SLOW_COMMANDS,
  ...DISK_FAULTS,
  ...DAMAGE_FAULTS,
  ...ROT_FAULTS,
  ...MEMBER_CHANGES,
];

/** With those that only runs with leader leases have. */
export const NAMED_FAULTS: readonly Fault[] = [...ALL_FAULTS, ...LEASE_FAULTS];

/** Null: there is no fault with that name. */
export function faultNamed(name: string): Fault | null {
  return NAMED_FAULTS.find((fault) => fault.name === name) ?? null;
}
