// Runs a program of examples/, or of a guide, as three processes.
import assert from "node:assert/strict";
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { ROOT, readText } from "./checkout.js";
import { freePorts } from "./free-port.js";
import { type Running, start, stopAll } from "./process.js";
import { scratchFolder } from "./scratch-folder.js";

export const IDS = [1, 2, 3];

/** Three processes of one example, in a project that has the package installed. */
export class Example {
  readonly folder = scratchFolder();
  /** In place of 7000. */
  readonly port: number;
  readonly #program: string;
  readonly #running = new Map<number, Running>();

  private constructor(program: string, port: number) {
    this.#program = program;
    this.port = port;
  }

  /** A project without any file yet. */
  static async prepare(t: TestContext, program: string, ids: readonly number[] = IDS): Promise<Example> {
    const example = new Example(program, await freePorts(ids.flatMap((id) => [id, 10 + id, 20 + id])));
    mkdirSync(join(example.folder, "node_modules"));
    symlinkSync(ROOT, join(example.folder, "node_modules/synod"));
    example.write("package.json", '{ "type": "module" }\n');
    t.after(() => stopAll());
    return example;
  }

  static async start(t: TestContext, name: string): Promise<Example> {
    const example = await Example.prepare(t, `${name}.js`);
    const program = readText(`dist/examples/${name}.js`);
    assert.notEqual(example.onFreePorts(program), program);
    example.write(`${name}.js`, program);
    for (const id of IDS) example.launch(id);
    return example;
  }

  onFreePorts(text: string): string {
    return text.replaceAll(/\b70([012]\d)\b/g, (_, offset) => `${this.port + Number(offset)}`);
  }

  write(name: string, text: string): void {
    writeFileSync(join(this.folder, name), this.onFreePorts(text));
  }

  launch(id: number, ...args: readonly string[]): void {
    this.launchWith({}, id, ...args);
  }

  launchWith(env: NodeJS.ProcessEnv, id: number, ...args: readonly string[]): void {
    this.#running.set(
      id,
      start(process.execPath, [this.#program, String(id), ...args], { cwd: this.folder, env }),
    );
  }

  async kill(id: number, signal?: NodeJS.Signals): Promise<void> {
    await this.#running.get(id)!.stop(signal);
  }

  /** Sends an HTTP request to a process. Null if it is down, or the cluster is busy. */
  async ask(id: number, method: string, path: string, body?: string) {
    try {
      const response = await fetch(`http://127.0.0.1:${this.port + 10 + id}${path}`, {
        method,
        body: body ?? null,
      });
      const text = await response.text();
      return response.status === 503 ? null : { status: response.status, text };
    } catch (error) {
      if (error instanceof TypeError) return null;
      throw error;
    }
  }

  /** Resolves with the id of the first process that prints a line with this beginning. */
  says(beginning: string | ((id: number) => string)): Promise<number> {
    const lineOf = typeof beginning === "string" ? () => beginning : beginning;
    return Promise.any([...this.#running].map(([id, running]) => running.line(lineOf(id)).then(() => id)));
  }

  /** Resolves when all three have printed a line with this beginning. */
  async allSay(beginning: string): Promise<void> {
    await Promise.all([...this.#running.values()].map((running) => running.line(beginning)));
  }
}
