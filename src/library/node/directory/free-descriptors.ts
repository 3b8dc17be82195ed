// Tells beforehand whether descriptors are free, for code that handles a lack of them badly. Another thread may still
// take them first.
import { closeSync, openSync } from "node:fs";
import { devNull } from "node:os";
import { lacksDescriptors } from "../../../base/no-descriptors.js";

/** The event loop of a thread has four or five. The rest is a margin. */
const THREAD_DESCRIPTORS = 8;

/** Throws the system's error if fewer than `count` are free. */
export function checkDescriptors(count: number): void {
  const taken: number[] = [];
  try {
    while (taken.length < count) taken.push(openSync(devNull, "r"));
  } catch (error) {
    // A sandbox may hide that device, which says nothing about descriptors.
    if (lacksDescriptors(error)) throw error;
  } finally {
    for (const descriptor of taken) closeSync(descriptor);
  }
}

/** On Node.js 20, a thread that fails to start for lack of descriptors keeps one of them for good. */
export function checkDescriptorsForThread(): void {
  checkDescriptors(THREAD_DESCRIPTORS);
}
