// A durable machine under the driver: it continues from its stored state, the rest is replayed, and nothing runs twice.
import assert from "node:assert/strict";
import { test } from "node:test";
import { noSpace } from "../../src/base/no-space.js";
import { machineContract } from "../../src/library/machine/contract.js";
import { StateCorrupt, type StateMachine } from "../../src/library/machine/machine.js";
import { MemoryCluster } from "../support/memory-cluster.js";

/** What a durable machine has on its disk. */
interface Store {
  slot: number;
  meta: Uint8Array;
  seen: readonly number[];
  commits: number;
  isClosed: boolean;
}

type Machine = StateMachine<number, number, null, readonly number[]>;

const emptyStore = (): Store => ({ slot: 0, meta: new Uint8Array(0), seen: [], commits: 0, isClosed: false });

function durableMachine(store: Store): Machine {
  let seen = [...store.seen];
  let uncommitted = 0;
  return {
    encode: (command) => new TextEncoder().encode(String(command)),
    decode(bytes) {
      const text = new TextDecoder().decode(bytes);
      if (!/^\d+$/.test(text)) throw new TypeError("no number");
      return Number(text);
    },
    apply(command) {
      seen.push(command);
      uncommitted += 1;
      return seen.length;
    },
    query: () => [...seen],
    snapshot() {
      const frozen = new TextEncoder().encode(JSON.stringify(seen));
      return (async function* () {
        yield frozen;
      })();
    },
    async restore(chunks) {
      let text = "";
      for await (const chunk of chunks) text += new TextDecoder().decode(chunk);
      seen = JSON.parse(text) as number[];
    },
    durable: {
      held: () => ({ slot: store.slot, meta: store.meta }),
      async commit(slot, meta) {
        const frozen = [...seen];
        uncommitted = 0;
        await Promise.resolve();
        Object.assign(store, { slot, meta, seen: frozen, commits: store.commits + 1 });
      },
      uncommittedBytes: () => uncommitted,
      close: async () => {
        store.isClosed = true;
      },
    },
  };
}

for (const { name, run } of machineContract) {
  test(`a durable machine: ${name}`, async () => {
    let store = emptyStore();
    await run({
      make: async () => {
        store = emptyStore();
        return durableMachine(store);
      },
      reopen: async () => durableMachine(store),
      commands: Array.from({ length: 20 }, (_, i) => i),
      describe: async (machine) => JSON.stringify(await machine.query(null)),
    });
  });
}

test("a durable machine continues from its stored state, whatever was committed before a power failure", async () => {
  for (let seed = 1; seed <= 10; seed += 1) {
    const stores = new Map([1, 2, 3].map((id) => [id, emptyStore()]));
    const c = new MemoryCluster({ replicas: 3, machine: (id) => durableMachine(stores.get(id)!), seed });
    await c.startAll();
    const sent: number[] = [];
    for (let round = 0; round < 4; round += 1) {
      const commands = Array.from({ length: 30 }, (_, i) => round * 100 + i);
      const at = ((seed + round) % 3) + 1;
      await c.clock.settle(Promise.all(commands.map((command) => c.replica(at).propose(command))));
      sent.push(...commands);
      await c.clock.pass(seed * 23 * (round + 1));
      const victims = round % 2 === 0 ? [at] : c.ids;
      for (const id of victims) c.crash(id);
      for (const id of victims) await c.start(id);
      for (const id of c.ids) await c.clock.settle(c.replica(id).ready());
    }
    await c.level();
    for (const id of c.ids) {
      const seen = await c.clock.settle(c.replica(id).read(null));
      assert.deepEqual(
        [...seen].sort((a, b) => a - b),
        sent,
        `replica ${id}, seed ${seed}`,
      );
    }
    await c.closeAll();
    for (const store of stores.values()) assert.ok(store.commits > 0 && store.isClosed);
  }
});

test("an orderly shutdown commits everything, so the next start replays nothing", async () => {
  const store = emptyStore();
  const c = new MemoryCluster({ replicas: 1, machine: () => durableMachine(store) });
  await c.startAll();
  for (let i = 0; i < 5; i += 1) await c.clock.settle(c.replica(1).propose(i));
  const { appliedUpTo } = c.replica(1).status();
  await c.closeAll();
  assert.deepEqual([store.slot, store.seen.length], [appliedUpTo, 5]);
  await c.startAll();
  assert.equal(c.replica(1).status().counters.executedCommands, 0);
  assert.deepEqual(await c.clock.settle(c.replica(1).read(null)), [0, 1, 2, 3, 4]);
  await c.closeAll();
});

test("the state of an idle durable machine is committed without waiting for more commands", async () => {
  const stores = new Map([1, 2, 3].map((id) => [id, emptyStore()]));
  const c = new MemoryCluster({ replicas: 3, machine: (id) => durableMachine(stores.get(id)!) });
  await c.startAll();
  for (let i = 0; i < 5; i += 1) await c.clock.settle(c.replica(1).propose(i));
  await c.clock.pass(1000);
  for (const store of stores.values()) assert.equal(store.seen.length, 5);
  await c.closeAll();
});

/**
 * A cluster of one, whose next start must save its state during the replay. `commit` stands in for each attempt of that
 * start, and gets the real one.
 */
async function beforeLongReplay(commit: (save: () => Promise<void>) => Promise<void>) {
  const store = emptyStore();
  const now = { isReplaying: false, isBroken: false };
  const machine = (): Machine => {
    const sound = durableMachine(store);
    const durable = sound.durable!;
    if (!now.isReplaying) return { ...sound, durable: { ...durable, commitAfter: { bytes: 1e6, ms: 1e6 } } };
    return {
      ...sound,
      apply(...given) {
        if (now.isBroken) throw new StateCorrupt("the state is damaged");
        return sound.apply(...given);
      },
      durable: {
        ...durable,
        commitAfter: { bytes: 1, ms: 100 },
        pauseAboveBytes: 2,
        commit: (slot, meta) => commit(() => durable.commit(slot, meta)),
      },
    };
  };
  const c = new MemoryCluster({ replicas: 1, machine });
  await c.startAll();
  for (let i = 0; i < 20; i += 1) await c.clock.settle(c.replica(1).propose(i));
  await c.clock.pass(1000);
  c.crash(1);
  now.isReplaying = true;
  const startAgain = async (): Promise<number> => {
    now.isReplaying = false;
    await c.startAll();
    const seen = await c.clock.settle(c.replica(1).read(null));
    await c.closeAll();
    return seen.length;
  };
  return { c, store, now, startAgain };
}

test("a replay that waits for a commit can be stopped just before it finds the disk full", async () => {
  let closed: Promise<void> | undefined;
  const { c, startAgain } = await beforeLongReplay(async () => {
    closed ??= c.replica(1).close();
    throw noSpace("no space left on device, write");
  });
  await c.start(1);
  await c.clock.settle(closed!);
  assert.equal(c.replica(1).failure, null);
  assert.equal(await startAgain(), 20);
});

test("a start fails if a commit fails while the replay waits for it", async () => {
  const { c, startAgain } = await beforeLongReplay(() => Promise.reject(new Error("the disk is broken")));
  await assert.rejects(c.start(1), /the disk is broken/);
  await c.clock.settle(c.replica(1).close());
  assert.equal(await startAgain(), 20);
});

test("a replay that ends early closes the machine only after the commit that it has begun", async () => {
  for (const ending of ["close", "throw"]) {
    let wasClosedEarly: boolean | undefined;
    let closed: Promise<void> | undefined;
    const { c, store, now, startAgain } = await beforeLongReplay(async (save) => {
      if (ending === "close") closed = c.replica(1).close();
      else now.isBroken = true;
      await save();
      await new Promise<void>((resolve) => c.clock.at(c.clock.now() + 500, resolve));
      wasClosedEarly = store.isClosed;
    });
    if (ending === "close") await c.start(1);
    else await assert.rejects(c.start(1), /the state is damaged/);
    await c.clock.settle(closed ?? c.replica(1).close());
    assert.deepEqual([wasClosedEarly, store.isClosed], [false, true], ending);
    assert.equal(await startAgain(), 20);
  }
});
