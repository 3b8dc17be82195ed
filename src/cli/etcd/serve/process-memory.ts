// How much memory this process uses, and may use.
import { readFileSync } from "node:fs";
import { getHeapStatistics } from "node:v8";
import { lacksDescriptors } from "../../../base/no-descriptors.js";
import type { MemoryPorts } from "../../../server/member/memory-watch.js";
import { collectGarbage, memoryLimit } from "../../daemon/v8-tuning.js";

/** Without the pages of the store's file, which the kernel takes back when it needs them. */
function usedMemory(): number {
  if (process.platform !== "linux") return process.memoryUsage.rss();
  const kibibytes = /^RssAnon:\s*(\d+)/m.exec(readFileSync("/proc/self/status", "latin1"))?.[1];
  return kibibytes === undefined ? process.memoryUsage.rss() : 1024 * Number(kibibytes);
}

export function processMemory(): MemoryPorts {
  let last = 0;
  const used = (): number => {
    try {
      last = usedMemory();
    } catch (error) {
      // Measuring needs a descriptor, so the last figure stays while there is none.
      if (!lacksDescriptors(error)) throw error;
    }
    return last;
  };
  const heap = () => {
    const { used_heap_size, heap_size_limit } = getHeapStatistics();
    return { used: used_heap_size, limit: heap_size_limit };
  };
  return { limit: memoryLimit(), used, heap, collect: collectGarbage };
}
