// Makes a test take the code paths of another operating system.
import type { TestContext } from "node:test";

export function pretendPlatform(t: TestContext, platform: NodeJS.Platform): void {
  const real = process.platform;
  Object.defineProperty(process, "platform", { value: platform });
  t.after(() => void Object.defineProperty(process, "platform", { value: real }));
}
