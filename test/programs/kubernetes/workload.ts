// Creates objects through an apiserver, follows them with kubectl, and checks that none is lost.
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import type { Running } from "../../support/process.js";
import { until } from "../../support/until.js";
import type { Apiserver, Reply } from "./apiserver.js";
import { CONFIG_MAPS, type ConfigMap, configMap, list } from "./objects.js";

const WRITERS = 8;
/** Longer than the 40 s after which the apiserver gives up a connection to a member that hangs. */
const PATIENCE_MS = 120_000;
const PREFIX = "load-";

const dataOf = (name: string): ConfigMap["data"] => ({ text: name.repeat(200) });

export class Workload {
  readonly #server: Apiserver;
  /** The names of all objects that the apiserver has confirmed. */
  readonly #created: string[] = [];
  #next = 0;
  readonly #watch: Running;
  readonly #watched: string[] = [];

  /** Watches everything after `resourceVersion`. */
  constructor(server: Apiserver, resourceVersion: string) {
    this.#server = server;
    const path = `${CONFIG_MAPS}?watch=true&resourceVersion=${resourceVersion}`;
    this.#watch = server.startKubectl(["get", "--raw", path], (line) => this.#watched.push(line));
  }

  async create(count: number): Promise<void> {
    const end = this.#next + count;
    const write = async (): Promise<void> => {
      while (this.#next < end) await this.#createOne(`${PREFIX}${this.#next++}`);
    };
    await Promise.all(Array.from({ length: WRITERS }, write));
  }

  /** After an error the outcome is unknown, so the request is repeated, and a conflict means that it had its effect. */
  async #createOne(name: string): Promise<void> {
    const deadline = performance.now() + PATIENCE_MS;
    for (let isRepeated = false; ; isRepeated = true) {
      const { status, body } = await this.#post(name);
      if (status === 201 || (status === 409 && isRepeated)) break;
      assert.ok((status >= 500 || status === 429) && performance.now() < deadline, `${name}: ${body}`);
      await sleep(100);
    }
    this.#created.push(name);
  }

  async #post(name: string): Promise<Reply> {
    try {
      return await this.#server.request("POST", `${CONFIG_MAPS}?timeout=2s`, configMap(name, dataOf(name)));
    } catch (error) {
      // If the time is up when it has begun to answer, the apiserver closes the connection instead.
      if ((error as NodeJS.ErrnoException).code !== "ECONNRESET") throw error;
      return { status: 504, body: String(error) };
    }
  }

  /** The one watch has seen each object once, and in the order of their versions. */
  async checkWatch(): Promise<void> {
    const isDone = (): boolean => this.#watched.length >= this.#created.length || !this.#watch.isRunning;
    const progress = (): string => `${this.#watched.length} of ${this.#created.length} events`;
    await until(isDone, progress, { timeoutMs: PATIENCE_MS, everyMs: 100 });
    assert.ok(this.#watch.isRunning, `the watch has ended after ${progress()}: ${this.#watched.at(-1)}`);
    const objects: ConfigMap[] = this.#watched.map((line) => JSON.parse(line).object);
    this.#assertComplete(objects);
    const versions = objects.map(({ metadata }) => Number(metadata.resourceVersion));
    assert.deepEqual(
      versions,
      [...versions].sort((a, b) => a - b),
    );
  }

  async checkList(server: Apiserver): Promise<void> {
    const { items } = await list(server);
    this.#assertComplete(items.filter(({ metadata }) => metadata.name.startsWith(PREFIX)));
  }

  #assertComplete(objects: readonly ConfigMap[]): void {
    assert.deepEqual(objects.map(({ metadata }) => metadata.name).sort(), [...this.#created].sort());
    for (const { metadata, data } of objects) assert.deepEqual(data, dataOf(metadata.name));
  }

  async stop(): Promise<void> {
    await this.#watch.stop();
  }
}
