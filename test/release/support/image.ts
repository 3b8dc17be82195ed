// Follows deploy/Dockerfile without a container engine. This machine's /usr stands in for the base image.
import assert from "node:assert/strict";
import { chmodSync, mkdirSync, readFileSync, symlinkSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { scratchFolder } from "../../support/scratch-folder.js";
import { outputOf, tool, UNPACKED } from "./release.js";

export interface Image {
  readonly root: string;
  readonly env: Record<string, string>;
  /** `UID:GID`. */
  user: string;
  volumes: string[];
  entrypoint: string[];
  command: string[];
  healthCheck: string[];
}

/** Throws if the file has an instruction that is not implemented here. */
export async function buildImage(): Promise<Image> {
  const root = scratchFolder();
  const image: Image = {
    root,
    env: {},
    user: "0:0",
    volumes: [],
    entrypoint: [],
    command: [],
    healthCheck: [],
  };
  for (const name of ["usr", "etc", "proc", "dev", "sys", "tmp"]) mkdirSync(join(root, name));
  for (const name of ["bin", "sbin", "lib", "lib64"]) symlinkSync(`usr/${name}`, join(root, name));
  chmodSync(root, 0o755);
  chmodSync(join(root, "tmp"), 0o1777);
  const text = readFileSync(join(UNPACKED, "deploy/Dockerfile"), "utf8").replaceAll("\\\n", "");
  for (const [, instruction, rest] of text.matchAll(/^([A-Z]+) (.*)$/gm))
    await follow(image, instruction!, rest!);
  return image;
}

async function follow(image: Image, instruction: string, rest: string): Promise<void> {
  const words = rest.split(/ +/);
  const list = (): string[] => JSON.parse(rest.slice(rest.indexOf("[")));
  if (instruction === "COPY") {
    const target = words.pop()!;
    for (const source of words) {
      const path = join(image.root, target, target.endsWith("/") ? basename(source) : "");
      mkdirSync(dirname(path), { recursive: true });
      await outputOf("cp", ["--archive", "--link", join(UNPACKED, source), path]);
    }
  } else if (instruction === "RUN") {
    const mounts = ["--bind", image.root, "/", "--ro-bind", "/usr", "/usr"];
    await outputOf(tool("bwrap"), [...mounts, "--cap-add", "ALL", "/bin/sh", "-ec", rest]);
  } else if (instruction === "ENV")
    Object.assign(image.env, Object.fromEntries(words.map((w) => w.split("="))));
  else if (instruction === "USER") image.user = rest;
  else if (instruction === "VOLUME") image.volumes = list();
  else if (instruction === "ENTRYPOINT") image.entrypoint = list();
  else if (instruction === "CMD") image.command = list();
  else if (instruction === "HEALTHCHECK") image.healthCheck = list();
  else assert.ok(["ARG", "FROM", "EXPOSE"].includes(instruction), `cannot follow ${instruction}`);
}
