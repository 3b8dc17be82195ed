// A project with the files of a folder of examples/, as its guide sets it up.
import { readdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { ROOT, readText } from "./checkout.js";
import { Example } from "./example.js";

export async function exampleProject(
  t: TestContext,
  example: "chat" | "wallets",
  ids?: readonly number[],
): Promise<Example> {
  const project = await Example.prepare(t, "server.ts", ids);
  for (const name of ["ws", "@types"])
    symlinkSync(join(ROOT, "node_modules", name), join(project.folder, "node_modules", name));
  for (const name of readdirSync(join(ROOT, "examples", example)).filter((name) => name !== "data"))
    project.write(name, readText(`examples/${example}/${name}`));
  return project;
}
