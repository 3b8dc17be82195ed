// One run of `createDatabase`: clients with open transactions on all replicas, first undisturbed, and then while
// replicas crash or are cut off and the write lock gets lost. `history.ts` checks what they have seen.
//
// Five clients speak Hrana, with single statements, batches, savepoints, read-only transactions and schema changes.
// Some abandon a transaction, or go on after it has failed, and migrators start on all replicas at once. In a quarter
// of the runs, one replica has an "older" SQLite. Without faults, no writer may fail because of another, and a
// transaction on a follower must commit although the leader crashes. Two of `mishaps.ts` end the run.

import assert from "node:assert/strict";
import { isBusy } from "../../../src/library/replica/calls/errors.js";
import { Failure } from "../../../src/sql/hrana/client-for-tests.js";
import { encodeLockRequest, Wish } from "../../../src/sql/writers/lock-keeper.js";
import { SqlTopic } from "../../../src/sql/writers/topics.js";
import { splitScript } from "../../../src/sqlite/create-database/statements/statement.js";
import { DatabaseCluster, olderDriver } from "../../../test/support/logged-sql-cluster.js";
import { type Dice, streamOf } from "../../dice.js";
import { injects, trace } from "../../search/current-run.js";
import { Schema } from "../schema.js";
import { Clients, type Stage } from "./clients.js";
import { History, plain } from "./history.js";
import { stageMishaps } from "./mishaps.js";
import type { Situation } from "./situations.js";

const IDS = [1, 2, 3];
const CLIENTS = 5;
const CALM_ACTS = 4;
const FAULTS = 4;
/** The replica with an older SQLite, in the runs that have one. */
const OLDER = 3;

export class SessionsRun implements Stage {
  readonly reached = new Set<Situation>();
  readonly dice: Dice;
  readonly schema: Schema;
  readonly world: DatabaseCluster;
  readonly history: History;
  readonly #clients = new Clients(this);
  readonly #hasOlder: boolean;
  isCalm = true;

  constructor(seed: number) {
    this.dice = streamOf(seed, "sessions");
    this.schema = new Schema(this.dice);
    this.#hasOlder = this.dice.chance(0.25);
    this.world = new DatabaseCluster(seed, this.#hasOlder ? { [OLDER]: olderDriver } : {});
    this.history = new History(this.world.log);
  }

  readonly reach = (situation: Situation): void => void this.reached.add(situation);

  async run(): Promise<void> {
    try {
      await this.world.run(async () => {
        await this.#calm();
        await this.#loseLeader();
        await this.#disturbed();
        await this.#readAll();
        this.history.check();
        await stageMishaps(this, !this.#hasOlder);
      });
    } finally {
      this.history.close();
    }
    if (this.world.log.some(({ isApplied }) => !isApplied)) this.reach("an entry is skipped");
    if (this.world.log.some(({ entry }) => entry.transactions.length > 1))
      this.reach("transactions share an entry");
  }

  get #running(): number[] {
    return this.world.cluster.running.map(({ id }) => id);
  }

  async #calm(): Promise<void> {
    const { dice, world } = this;
    const tables = splitScript(`${this.schema.create()}; CREATE TABLE turns (n)`).map((sql) => plain(sql));
    assert.ok(await this.#clients.batch(world.client(dice.pick(IDS)), tables));
    const work = async (): Promise<void> => {
      for (let i = 0; i < CALM_ACTS; i += 1) await this.#clients.act(dice.pick(IDS));
    };
    await Promise.all([...Array.from({ length: CLIENTS }, work), this.#clients.migrateEverywhere(IDS)]);
    if (this.#hasOlder) await this.#useNewFunction();
  }

  /** A developer deploys a new Node.js together with a program that needs it. */
  async #useNewFunction(): Promise<void> {
    const { dice, world } = this;
    const sql = `INSERT INTO log VALUES ('new', ${dice.pick(["sign(-5)", "zeroblob(2)"])})`;
    const refusal = await world
      .client(1)
      .execute(sql)
      .catch((error: unknown) => error);
    assert.ok(
      refusal instanceof Failure && refusal.code === "SQLITE_AUTH",
      `refusesForOlder: ${sql} was not refused`,
    );
    this.reach("a write is refused for an older SQLite");
  }

  /** Another writer waits meanwhile, whose row would be in the way. */
  async #loseLeader(): Promise<void> {
    const { dice, world } = this;
    const { leader } = world;
    const [own, other] = IDS.filter((id) => id !== leader);
    const insert = plain("INSERT INTO turns VALUES (0)");
    let waiting: Promise<unknown> = Promise.resolve();
    const isCommitted = await this.#clients.transaction(world.client(own!), [insert], 0, async () => {
      waiting = this.#clients.single(world.client(other!), insert);
      await world.sleep(dice.below(300));
      world.crash(leader);
      await world.sleep(dice.pick([0, 100, 2000]));
    });
    assert.ok(isCommitted, "survivesLeader: the transaction has failed");
    await waiting;
    await world.cluster.start(leader);
    this.reach("a transaction survives its leader");
  }

  async #disturbed(): Promise<void> {
    const { dice, world } = this;
    this.isCalm = false;
    let isOver = false;
    const work = async (): Promise<void> => {
      while (!isOver) {
        await this.#clients.act(dice.pick(this.#running));
        await world.sleep(dice.pick([0, 5, 200, 900]));
      }
    };
    const disturb = async (): Promise<void> => {
      for (let i = 0; i < FAULTS; i += 1) {
        await world.sleep(dice.below(300));
        await Promise.all([
          this.#someFault(),
          dice.chance(0.3) && this.#clients.migrateEverywhere(this.#running),
        ]);
      }
      isOver = true;
    };
    await Promise.all([...Array.from({ length: CLIENTS }, work), disturb()]);
  }

  #someFault(): Promise<void> {
    const dice: Dice = this.dice;
    if (!injects("the loss of a lock, a link or a replica")) return Promise.resolve();
    if (dice.decide("losesLocks", 0.25)) return this.#loseLocks();
    if (dice.decide("deposesHolder", 0.2)) return this.#deposeHolder();
    return dice.chance(0.2) ? this.#cutAtCommit() : this.#fault();
  }

  /** The leader is cut off with the lock, and its next writers arrive when the others have gone on without it. */
  async #deposeHolder(): Promise<void> {
    const { world } = this;
    const clients = this.#clients;
    const id = world.leader || 1;
    const others = IDS.filter((other) => other !== id);
    const client = world.client(id);
    const count = plain("SELECT count(*) FROM log", "all");
    // It overflows unless the row below exists.
    const number = this.history.attempts.length;
    const needsRow = plain(
      `INSERT INTO log SELECT 'after', abs(coalesce(max(id), -9223372036854775808)) FROM log WHERE name = 'row ${number}'`,
    );
    let late: Promise<unknown> = Promise.resolve();
    await clients.transaction(client, [count], 0, async () => {
      world.cluster.cut([[id], others]);
      await clients.single(world.client(others[0]!), plain(`INSERT INTO log VALUES ('row ${number}', 1)`));
      late = this.dice.chance(0.5)
        ? clients.transaction(client, [count], 0)
        : clients.single(client, needsRow);
    });
    await world.sleep(100);
    world.cluster.heal();
    await late;
  }

  /** A replica is cut off just as its commit sets out, for longer than it waits for the outcome. */
  async #cutAtCommit(): Promise<void> {
    const { dice, world } = this;
    const id = dice.pick(IDS);
    let healed = Promise.resolve();
    const cut = async (): Promise<void> => {
      await world.sleep(dice.next() * 2);
      world.cluster.cut([[id], IDS.filter((other) => other !== id)]);
      await world.sleep(6500);
      world.cluster.heal();
    };
    await this.#clients.transaction(
      world.client(id),
      [plain("INSERT INTO log VALUES ('cut', 0)")],
      0,
      async () => {
        healed = cut();
      },
    );
    await healed;
  }

  async #fault(): Promise<void> {
    const { dice, world } = this;
    const { cluster } = world;
    const id = dice.chance(0.4) ? world.leader || 1 : dice.pick(IDS);
    const others = IDS.filter((other) => other !== id);
    const kind = dice.weighted({ crash: 3, close: 1, cut: 4 });
    trace?.(`replica ${id}: ${kind}`);
    if (kind === "cut") cluster.cut([[id], others]);
    else if (kind === "crash") world.crash(id);
    else {
      await cluster.close(id);
      world.abandon(id);
    }
    await world.sleep(dice.pick([50, 700, 2000, 2000, 7000]));
    if (kind === "cut") cluster.heal();
    else await cluster.start(id);
    await world.sleep(100);
    if (world.replica(id).status().counters.snapshotsInstalled! > 0)
      this.reach("a replica with sessions installs a snapshot");
  }

  async #loseLocks(): Promise<void> {
    for (let i = 0; i < 40; i += 1)
      await Promise.all([this.#loseLock(), this.world.sleep(this.dice.below(30))]);
  }

  /** The leader takes the lock away, as it does when the holder's process stalls. */
  async #loseLock(): Promise<void> {
    const question = encodeLockRequest({
      from: this.dice.pick(IDS),
      wish: Wish.release,
      number: Number.MAX_SAFE_INTEGER,
      leaseMs: 0,
    });
    try {
      await this.world.replica(this.dice.pick(IDS)).askLeader(question, { topic: SqlTopic.writeLock });
    } catch (error) {
      if (!isBusy(error)) throw error;
    }
  }

  /** Also from a replica that has only its files to go by. */
  async #readAll(): Promise<void> {
    const { dice, world } = this;
    await world.sleep(300);
    const restarted = dice.pick(IDS);
    world.crash(restarted);
    await world.cluster.start(restarted);
    await world.cluster.settle();
    this.isCalm = true;
    const tables = [...this.schema.tables.map(({ name }) => name), "log", "words", "turns"];
    const all = [
      ...tables.map((name) => `SELECT * FROM ${name} ORDER BY ${name === "log" ? "rowid" : 1}`),
      "SELECT name, type FROM sqlite_schema WHERE name NOT GLOB 'sqlite_*' ORDER BY name",
    ];
    for (const id of IDS)
      await this.#clients.batch(
        world.client(id),
        all.map((sql) => plain(sql, "all")),
      );
    const twice = await world
      .client(1)
      .rows("SELECT n FROM turns WHERE n > 0 GROUP BY n HAVING count(*) > 1");
    assert.deepEqual(twice, [], "takesTurns: a migration has run twice");
  }
}
