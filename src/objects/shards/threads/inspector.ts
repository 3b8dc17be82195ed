// Whether a debugger may be attached, so that a thread that stands still may be at a breakpoint.
import { createRequire } from "node:module";

/** Node.js answers this only in the main thread. */
export function isInspectorOpen(): boolean {
  // Without this feature, loading the module throws.
  if (!process.features.inspector) return false;
  const inspector = createRequire(process.execPath)("node:inspector") as typeof import("node:inspector");
  return inspector.url() !== undefined;
}
