// How much memory this process uses, and may use.
import { readFileSync } from "node:fs";
import { getHeapStatistics } from "node:v8";
import type { MemoryPorts } from "../../../server/member/memory-watch.js";
import { collectGarbage, memoryLimit } from "../../daemon/v8-tuning.js";

/** Without the pages of the store's file, which the kernel takes back when it needs them. */
function usedMemory(): number {
  if (process.platform !== "linux") return process.memoryUsage.rss();
  const kibibytes = /^RssAnon:\s*(\d+)/m.exec(readFileSync("/proc/self/status", "latin1"))?.[1];
  return kibibytes === undefined ? process.memoryUsage.rss() : 1024 * Number(kibibytes);
}

export function processMemory(): MemoryPorts {
  const heap = () => {
    const { used_heap_size: used, heap_size_limit: limit } = getHeapStatistics();
    return { used, limit };
  };
  return { limit: memoryLimit(), used: usedMemory, heap, collect: collectGarbage };
}
