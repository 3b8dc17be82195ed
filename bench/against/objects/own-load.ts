// Runs the steps through `synod/client`, in this process. test/go/objects makes the same requests.
import assert from "node:assert/strict";
import { randomBytes, randomInt } from "node:crypto";
import { type Client, compare, connect, type KeyValue, op } from "../../../src/client/index.js";
import type { Sizes } from "../suite.js";
import { pagesOf } from "./pages.js";
import {
  type ObjectLoad,
  PREFIX,
  type StartLoad,
  type Step,
  type StepOutcome,
  VALUE_BYTES,
  WRITERS,
} from "./steps.js";

const NAMESPACES = 200;
/** Values begin at random places in this many random bytes. */
const NOISE_BYTES = 2 ** 20;
const TIMEOUT_MS = 120_000;
const ALL = { prefix: PREFIX };

type Done = Omit<StepOutcome, "seconds">;

export const startOwnLoad: StartLoad = async (endpoint, sizes) =>
  new OwnLoad(await connect({ endpoints: endpoint, timeoutMs: TIMEOUT_MS }), sizes);

class OwnLoad implements ObjectLoad {
  readonly pids: readonly number[] = [];
  readonly #client: Client;
  readonly #seconds: number;
  readonly #noise = randomBytes(NOISE_BYTES + VALUE_BYTES);
  /** With the revision of each one's last change; 0 before it is created. */
  readonly #objects: readonly { readonly key: string; revision: number }[];
  #firstUpdate = 0;

  constructor(client: Client, { objects, seconds }: Sizes) {
    this.#client = client;
    this.#seconds = seconds;
    this.#objects = Array.from({ length: objects }, () => ({
      key: `${PREFIX}space-${randomInt(NAMESPACES)}/pod-${randomBytes(8).toString("hex")}`,
      revision: 0,
    }));
  }

  async run(step: Step): Promise<StepOutcome> {
    const { length } = this.#objects;
    const steps: Record<Step, () => Promise<Done>> = {
      create: () => this.#writeAll(),
      update: () => this.#updateWatched(),
      "list-pages": () => this.#repeat(length, () => this.#listInPages()),
      "list-whole": () => this.#repeat(length, () => this.#listWhole()),
      "keys-only": () => this.#repeat(length, () => this.#listKeys()),
      count: () => this.#repeat(1, () => this.#client.count(ALL)),
      "watch-history": () => this.#repeat(length, () => this.#watchUpdates()),
      "beside-lists": () => this.#writeBesideLists(),
    };
    const startedAt = performance.now();
    const done = await steps[step]();
    return { ...done, seconds: (performance.now() - startedAt) / 1000 };
  }

  close(): void {
    this.#client.close();
  }

  /** `read` returns how many objects it has seen. */
  async #repeat(unitsEach: number, read: () => Promise<number>): Promise<Done> {
    let units = 0;
    for (const end = performance.now() + this.#seconds * 1000; performance.now() < end; units += unitsEach) {
      assert.equal(await read(), this.#objects.length, "the number of objects");
    }
    return { units };
  }

  /** Returns the milliseconds that it took. */
  async #write(i: number): Promise<number> {
    const object = this.#objects[i]!;
    const from = randomInt(NOISE_BYTES);
    const startedAt = performance.now();
    const { succeeded, revision } = await this.#client
      .txn()
      .if(compare(object.key).modRevision("=", object.revision))
      .do(op.put(object.key, this.#noise.subarray(from, from + VALUE_BYTES)))
      .else(op.get(object.key))
      .commit();
    assert.ok(succeeded, "an object is not at the revision of its last change");
    object.revision = revision;
    return performance.now() - startedAt;
  }

  async #writeAll(): Promise<Done> {
    const times: number[] = [];
    const left = this.#objects.keys();
    const writer = async (): Promise<void> => {
      for (const i of left) times.push(await this.#write(i));
    };
    await Promise.all(Array.from({ length: WRITERS }, writer));
    return { units: times.length, times };
  }

  async #updateWatched(): Promise<Done> {
    this.#firstUpdate = (await this.#revision()) + 1;
    const [, done] = await Promise.all([this.#watchUpdates(), this.#writeAll()]);
    return done;
  }

  async #watchUpdates(): Promise<number> {
    let seen = 0;
    const watch = this.#client.watch(ALL, { startRevision: this.#firstUpdate, prevKv: true });
    for await (const { kv, prevKv } of watch) {
      checkValue(kv);
      checkValue(prevKv);
      seen += 1;
      if (seen === this.#objects.length) break;
    }
    return seen;
  }

  async #listInPages(): Promise<number> {
    let seen = 0;
    for await (const kvs of pagesOf(this.#client, PREFIX)) {
      kvs.forEach(checkValue);
      seen += kvs.length;
    }
    return seen;
  }

  async #listWhole(): Promise<number> {
    const { kvs } = await this.#client.list(ALL);
    kvs.forEach(checkValue);
    return kvs.length;
  }

  async #listKeys(): Promise<number> {
    return (await this.#client.list(ALL, { keysOnly: true })).kvs.length;
  }

  async #writeBesideLists(): Promise<Done> {
    const times: number[] = [];
    let isOver = false;
    const disturb = async (): Promise<void> => {
      await this.#client.compact(await this.#revision());
      await this.#repeat(this.#objects.length, () => this.#listWhole());
      isOver = true;
    };
    const write = async (): Promise<void> => {
      while (!isOver) times.push(await this.#write(times.length % this.#objects.length));
    };
    await Promise.all([disturb(), write()]);
    return { units: times.length, times };
  }

  async #revision(): Promise<number> {
    return (await this.#client.list(PREFIX)).revision;
  }
}

function checkValue(kv: KeyValue | null): void {
  assert.equal(kv?.valueBytes.length, VALUE_BYTES, "the size of a value");
}
