// The time of leases, with a clock and an elected leader under the test's control. Two members share one state, as if
// every command arrived at once.
import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { describe, test } from "node:test";
import { PassingTime } from "../../../testing/passing-time.js";
import { MigrationStep } from "../../../transport/proto/gen/migration.js";
import { KvMachine } from "../machine.js";
import { MemoryRecordStore } from "../records/memory-record-store.js";
import { put } from "../requests/requests-for-tests.js";
import type { KvCommand, KvQuery } from "../state/commands.js";
import { LeaseTimes } from "./lease-times.js";

class World {
  readonly clock = new PassingTime();
  readonly members: Member[] = [];
  leader: Member | null = null;
  ballot = 0;
  /** Commands wait in here while it is not null. */
  held: ((error: Error | null) => void)[] | null = null;
  commands: KvCommand[] = [];

  readonly state: KvMachine;

  constructor(state: KvMachine) {
    this.state = state;
  }

  static async of(count: number, checkpointMs?: number): Promise<World> {
    const world = new World(await KvMachine.open(new MemoryRecordStore()));
    for (let i = 0; i < count; i += 1) world.members.push(new Member(world, checkpointMs));
    world.elect(0);
    return world;
  }

  elect(index: number): void {
    this.leader = this.members[index]!;
    this.ballot += 1;
    for (const { onLeader } of this.members) onLeader();
  }

  async apply(command: KvCommand) {
    this.commands.push(command);
    const error = this.held && (await new Promise<Error | null>((resolve) => this.held!.push(resolve)));
    if (error !== null) throw error;
    return this.state.apply(command);
  }

  grant(id: bigint, ttl: number) {
    return this.apply({ kind: "leaseGrant", request: { ID: id, TTL: ttl } });
  }

  has(id: bigint): boolean {
    return this.state.leases.get(id) !== undefined;
  }

  /** With an error, the commands fail and have no effect. */
  release(error: Error | null = null): void {
    const held = this.held!;
    this.held = null;
    for (const go of held) go(error);
  }
}

class Member {
  onLeader = () => {};
  answer: (question: Uint8Array) => Promise<Uint8Array> = () => Promise.reject(new Error("nobody answers"));
  readonly times: LeaseTimes;

  readonly world: World;

  constructor(world: World, checkpointMs: number | undefined) {
    this.world = world;
    const { clock, state } = world;
    // The members have one state here, but each has its own view of what was replaced.
    const own = {
      sizes: state.sizes,
      get leases() {
        return state.leases;
      },
      get isMigrating() {
        return state.isMigrating;
      },
      onLeasesReplaced: () => {},
    };
    this.times = new LeaseTimes({ replica: this, clock, state: own, timeoutMs: 1_000, checkpointMs });
  }

  get leadingBallot(): number {
    return this.world.leader === this ? this.world.ballot : 0;
  }

  propose(command: KvCommand) {
    return this.world.apply(command);
  }

  async read(query: KvQuery) {
    return this.world.state.query(query);
  }

  async askLeader(question: Uint8Array): Promise<Uint8Array> {
    const { leader } = this.world;
    if (leader === null) throw new Error("no leader");
    return leader.answer(question);
  }

  answerQuestions(answer: (question: Uint8Array) => Promise<Uint8Array>): void {
    this.answer = answer;
  }

  on(_event: "leader", listener: () => void): void {
    this.onLeader = listener;
  }
}

describe("leases in time", () => {
  test("a lease ends after its TTL, never earlier, and its keys with it", async () => {
    const world = await World.of(1);
    await world.grant(1n, 10);
    world.state.apply(put("a", "1", { lease: 1n }));
    await world.clock.pass(9_999);
    assert.ok(world.has(1n));
    await world.clock.pass(300);
    assert.ok(!world.has(1n));
    const status = await world.state.query({ kind: "status" });
    assert.equal(status.kind === "status" && status.keys, 0);
  });

  test("no lease ends during a migration, and each has its whole TTL afterwards", async () => {
    const world = await World.of(1);
    const step = { source: 9n, after: 1, revision: 1, leases: { all: [{ id: 1n, ttl: 10 }] } };
    await world.apply({ kind: "migration", step: MigrationStep.fromPartial(step) });
    await world.clock.pass(60_000);
    assert.ok(world.has(1n));
    await world.apply({ kind: "migration", step: MigrationStep.fromPartial({ ...step, opens: true }) });
    await world.clock.pass(9_999);
    assert.ok(world.has(1n));
    await world.clock.pass(300);
    assert.ok(!world.has(1n));
  });

  test("a renewal through any member starts the time again", async () => {
    const world = await World.of(2);
    await world.grant(1n, 10);
    for (let i = 0; i < 5; i += 1) {
      await world.clock.pass(8_000);
      assert.equal(await world.members[i % 2]!.times.renew(1n), 10);
    }
    await world.clock.pass(4_500);
    assert.equal(await world.members[1]!.times.remaining(1n), 5);
    assert.equal(await world.members[1]!.times.renew(2n), 0);
    assert.equal(await world.members[1]!.times.remaining(2n), null);
    assert.equal(world.commands.filter(({ kind }) => kind === "leaseTimes").length, 1);
  });

  test("a new leader gives every lease its full time again", async () => {
    const world = await World.of(2);
    await world.grant(1n, 10);
    await world.clock.pass(9_000);
    world.elect(1);
    await world.clock.pass(9_900);
    assert.ok(world.has(1n));
    await world.clock.pass(400);
    assert.ok(!world.has(1n));
  });

  test("what an earlier leader found to be expired stays, for the next one may have renewed it", async () => {
    const world = await World.of(2);
    await world.grant(1n, 10);
    await world.clock.pass(9_000);
    world.held = [];
    await world.clock.pass(2_000);
    const expiry = world.commands.at(-1)!;
    assert.equal(expiry.kind, "leaseExpiry");
    const [late] = world.held;
    world.held = null;
    world.elect(1);
    assert.equal(await world.members[0]!.times.renew(1n), 10);
    late!(null);
    await world.clock.pass(100);
    assert.ok(world.has(1n));
  });

  test("a renewal waits for an expiry that is in progress", async () => {
    const world = await World.of(1);
    await world.grant(1n, 10);
    await world.clock.pass(9_000);
    world.held = [];
    await world.clock.pass(1_500);
    let answer: number | null = null;
    void world.members[0]!.times.renew(1n).then((ttl) => {
      answer = ttl;
    });
    await world.clock.pass(500);
    assert.equal(answer, null);
    world.release();
    await world.clock.pass(100);
    assert.equal(answer, 0);
  });

  for (const fate of ["arrives", "is lost"]) {
    test(`a renewal waits for an expiry from before a snapshot was installed, which ${fate}`, async () => {
      const world = await World.of(1);
      const member = world.members[0]!;
      await world.grant(1n, 10);
      await world.clock.pass(9_000);
      const chunks: Uint8Array[] = [];
      for await (const chunk of world.state.snapshot()) chunks.push(chunk.slice());
      world.held = [];
      await world.clock.pass(1_500);
      assert.equal(world.commands.at(-1)!.kind, "leaseExpiry");
      await world.state.restore(Readable.from(chunks));
      member.times.keeper.update();
      let answer: number | null = null;
      void member.times.renew(1n).then((ttl) => {
        answer = ttl;
      });
      await world.clock.pass(500);
      assert.equal(answer, null);
      world.release(fate === "is lost" ? new Error("outcome unknown") : null);
      await world.clock.pass(100);
      assert.equal(answer, 0);
      assert.ok(!world.has(1n));
    });
  }

  test("a call waits for a leader, but not for ever", async () => {
    const world = await World.of(2);
    await world.grant(1n, 10);
    world.leader = null;
    const renewal = world.members[1]!.times.renew(1n);
    await world.clock.pass(500);
    world.elect(0);
    await world.clock.pass(100);
    assert.equal(await renewal, 10);
    world.leader = null;
    const vain = assert.rejects(world.members[1]!.times.renew(1n), /no leader/);
    await world.clock.pass(2_000);
    await vain;
  });

  test("many leases end at a steady pace", async () => {
    const world = await World.of(1);
    for (let id = 1n; id <= 1_000n; id += 1n) await world.grant(id, 10);
    await world.clock.pass(11_000);
    assert.equal(world.state.leases.size, 0);
    const sizes = world.commands.flatMap((command) =>
      command.kind === "leaseExpiry" ? command.leases.length : [],
    );
    assert.deepEqual(sizes, [150, 150, 150, 150, 150, 150, 100]);
  });

  test("leases end in revisions of their own", async () => {
    const world = await World.of(1);
    for (const lease of [1n, 2n, 3n]) {
      await world.grant(lease, 10);
      world.state.apply(put(`key-${lease}`, "1", { lease }));
    }
    const before = world.state.revision;
    await world.clock.pass(11_000);
    assert.equal(world.state.revision - before, 3);
  });

  test("a lease can be renewed until it is its turn to end", async () => {
    const world = await World.of(1);
    for (let id = 1n; id <= 1_000n; id += 1n) await world.grant(id, 10);
    await world.clock.pass(10_060);
    assert.ok(!world.has(1n));
    assert.equal(await world.members[0]!.times.renew(1_000n), 10);
    await world.clock.pass(9_000);
    assert.deepEqual(
      Array.from(world.state.leases.values(), ({ id }) => id),
      [1_000n],
    );
  });
});

describe("checkpoints", () => {
  /** The lease has 100 s, and gets a checkpoint every 10 s. */
  async function withLease(): Promise<World> {
    const world = await World.of(2, 5_000);
    await world.grant(1n, 100);
    return world;
  }

  const remaining = (world: World) => world.members[0]!.times.remaining(1n);
  const written = (world: World) => world.commands.filter(({ kind }) => kind === "leaseCheckpoint");

  test("carry the remaining time to the next leader, so that a lease ends however often it changes", async () => {
    const world = await withLease();
    await world.clock.pass(34_000);
    world.elect(1);
    assert.equal(await remaining(world), 70);
    for (let i = 0; i < 6; i += 1) {
      await world.clock.pass(12_000);
      world.elect(i % 2);
    }
    await world.clock.pass(9_900);
    assert.ok(world.has(1n));
    await world.clock.pass(400);
    assert.ok(!world.has(1n));
  });

  test("are not written for a lease that is renewed often", async () => {
    const world = await withLease();
    for (let i = 0; i < 5; i += 1) {
      await world.clock.pass(9_000);
      await world.members[0]!.times.renew(1n);
    }
    assert.deepEqual(written(world), []);
  });

  test("are removed by a renewal", async () => {
    const world = await withLease();
    await world.clock.pass(34_000);
    await world.members[1]!.times.renew(1n);
    world.elect(1);
    assert.equal(await remaining(world), 100);
  });

  test("do not come back after a renewal, although their outcome was unknown", async () => {
    const world = await withLease();
    await world.clock.pass(9_000);
    world.held = [];
    await world.clock.pass(2_000);
    const [late] = written(world);
    let isAnswered = false;
    void world.members[0]!.times.renew(1n).then(() => {
      isAnswered = true;
    });
    await world.clock.pass(500);
    assert.ok(!isAnswered);
    world.release(new Error("outcome unknown"));
    await world.clock.pass(100);
    assert.ok(isAnswered);
    world.state.apply(late!);
    world.elect(1);
    assert.equal(await remaining(world), 100);
  });

  test("do not shorten a renewed lease if the leader installs an older snapshot", async () => {
    const world = await withLease();
    await world.clock.pass(34_000);
    const chunks: Uint8Array[] = [];
    for await (const chunk of world.state.snapshot()) chunks.push(chunk.slice());
    await world.members[0]!.times.renew(1n);
    await world.state.restore(Readable.from(chunks));
    assert.equal(await remaining(world), 100);
  });
});
