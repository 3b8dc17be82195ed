// Where `--volume` leads. A deploy may move a link in its path, so it is resolved for each mount, and watched (M19).
import { lstatSync } from "node:fs";
import { dirname } from "node:path";
import { messageOf } from "../../../base/thrown.js";
import { UsageError } from "../../failures.js";
import { volumeAt } from "../system/mount-table.js";
import { isSharedFolder, objectionToLinks, type User } from "../system/path-owners.js";
import { endOf, type Step, stepsTo } from "../system/places.js";
import { MountFailed, type MountPoint } from "./device.js";

interface PlacePlan {
  readonly volume: string;
  /** Whether the supervisor was started with its working directory in the volume. */
  readonly hasStartedInVolume: boolean;
  readonly launch: { readonly user?: User | null | undefined };
  /** Throws `UsageError` if the volume may not be at this real path. */
  checkPlaces(path: string): void;
}

/** Throws `MountFailed`. */
export function resolveMountPoint(plan: PlacePlan): MountPoint {
  const { volume, launch, checkPlaces } = plan;
  const commandUid = launch.user?.uid ?? 0;
  try {
    const steps = stepsTo(volume);
    const path = endOf(steps);
    checkPlaces(path);
    return { path, steps, commandUid, neededFor: needFor(steps, commandUid, plan) };
  } catch (error) {
    throw error instanceof UsageError ? new MountFailed(messageOf(error)) : error;
  }
}

function needFor(
  steps: readonly Step[],
  commandUid: number,
  { hasStartedInVolume }: PlacePlan,
): string | null {
  if (hasStartedInVolume)
    return "the supervisor starts with its working directory there, and could not without it";
  // M12: root may follow another user's link because of who owns the directory, and would then not create it again.
  if (objectionToLinks(steps, commandUid, endOf(steps)) !== null) return "another user's link leads to it";
  if (isSharedFolder(dirname(endOf(steps)))) return "any user could put a link in its place";
  return null;
}

/** Call it after the mount. The function says whether `volume` still leads to `path`, mostly without a walk. */
export function watchPlace(volume: string, path: string): () => boolean {
  let steps: Step[] | null = null;
  return () => {
    if (steps?.every(isUnchanged)) return true;
    try {
      // A folder that is renamed takes the mount with it.
      const found = stepsTo(volume);
      steps = endOf(found) === path && volumeAt(path) === process.pid ? found : null;
    } catch {
      // It is a loop, or a link has vanished during the walk.
      steps = null;
    }
    return steps !== null;
  };
}

/** The steps before it are unchanged, so this cannot lead into the mount. The mount itself has no `stats`. */
function isUnchanged({ place, stats }: Step): boolean {
  if (stats === undefined) return true;
  try {
    const now = lstatSync(place);
    // A new link may get the number of the one that it replaces.
    return (
      now.ino === stats.ino &&
      now.dev === stats.dev &&
      (!now.isSymbolicLink() || now.ctimeMs === stats.ctimeMs)
    );
  } catch {
    return false;
  }
}
