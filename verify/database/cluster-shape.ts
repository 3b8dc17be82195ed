// What kind of cluster a run has: with or without a witness, and empty at first or with an imported file.

import type { Dice } from "../dice.js";
import type { ClusterOptions, ImportedFile } from "./world/cluster.js";

export const SHAPE_SITUATIONS = [
  "a cluster has a witness",
  "a cluster starts from an imported file",
] as const;

export function drawShape(
  dice: Dice,
  makeFile: () => ImportedFile,
  reach: (situation: (typeof SHAPE_SITUATIONS)[number]) => void,
): Pick<ClusterOptions, "hasWitness" | "imported"> {
  const hasWitness = dice.decide("hasWitness", 0.25);
  const importsFile = dice.decide("importsFile", 0.3);
  if (hasWitness) reach("a cluster has a witness");
  if (importsFile) reach("a cluster starts from an imported file");
  return { hasWitness, imported: importsFile ? makeFile() : undefined };
}
