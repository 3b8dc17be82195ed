// What the trials of the shared world add to the situations that a product's campaign must reach.

/** The member keeps running and stays connected, so the checks of `search/ailing-members.ts` apply. */
export const AILMENTS = [
  "a minority's disks stay full",
  "a minority's disks hang",
  "a minority's disks stay a hundred times slower",
  "a minority's opens fail",
  "a minority's commands stay slow",
] as const;

export const LASTING_FAULTS = [
  ...AILMENTS,
  "a minority stays in a restart loop",
  "a minority's links stay thin",
  "a minority's clocks stay wrong",
  "a minority stays short of CPU",
] as const;

export type LastingFault = (typeof LASTING_FAULTS)[number];

export function isAilment(fault: string): fault is (typeof AILMENTS)[number] {
  return AILMENTS.some((ailment) => ailment === fault);
}

export const SLOT_PAUSES = "a slot pauses between two commands";

export const RESTORE_SITUATIONS = [
  "a restored copy starts while a machine with newer data is down",
  "a restored copy starts while DNS lacks a machine with newer data",
  "a restored copy has the id of the running cluster",
  "two clusters that have met keep their alarms",
  "a restored copy restarts beside new machines, and remembers its rivals",
  "the operator keeps the cluster with the newer data",
  "the operator keeps the restored copy",
  "the operator makes a restored copy forget its rivals",
] as const;

export type RestoreSituation = (typeof RESTORE_SITUATIONS)[number];
