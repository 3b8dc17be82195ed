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
  readonly #firstVersion: string;
  #watch: Running | null = null;
  /** The output of kubectl: one event in each line. */
  readonly #watched: string[] = [];

  /** Watches everything after `resourceVersion`. */
  constructor(server: Apiserver, resourceVersion: string) {
    this.#server = server;
    this.#firstVersion = resourceVersion;
    this.#startWatch();
  }

  #startWatch(): void {
    const version = this.#watchedObjects().at(-1)?.metadata.resourceVersion ?? this.#firstVersion;
    const path = `${CONFIG_MAPS}?watch=true&resourceVersion=${version}`;
    this.#watch = this.#server.startKubectl(["get", "--raw", path], (line) => this.#watched.push(line));
  }

  #watchedObjects(): ConfigMap[] {
    return this.#watched.map((line) => {
      assert.match(line, /^\{"type":"ADDED"/);
      return JSON.parse(line).object;
    });
  }

  get created(): number {
    return this.#created.length;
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

  /** The watch has seen each object once, and in the order of their versions. */
  async checkWatch(): Promise<void> {
    const isDone = async (): Promise<boolean> => {
      // The apiserver ends a watch that reads too slowly. Like an informer, this goes on from the last version.
      if (this.#watch?.isRunning === false) {
        await this.#watch.ended;
        this.#startWatch();
      }
      return this.#watched.length >= this.#created.length;
    };
    const progress = (): string => `${this.#watched.length} of ${this.#created.length} events`;
    await until(isDone, progress, { timeoutMs: PATIENCE_MS, everyMs: 100 });
    const objects = this.#watchedObjects();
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
    await this.#watch?.stop();
  }
}
