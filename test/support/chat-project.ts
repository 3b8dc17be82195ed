// A project with the files of examples/chat, as docs/objects.md sets it up.
import { readdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { ROOT, readText } from "./checkout.js";
import { Example } from "./example.js";

export async function chatProject(t: TestContext, ids?: readonly number[]): Promise<Example> {
  const chat = await Example.prepare(t, "server.ts", ids);
  for (const name of ["ws", "@types"])
    symlinkSync(join(ROOT, "node_modules", name), join(chat.folder, "node_modules", name));
  for (const name of readdirSync(join(ROOT, "examples/chat")).filter((name) => name !== "data"))
    chat.write(name, readText(`examples/chat/${name}`));
  return chat;
}
