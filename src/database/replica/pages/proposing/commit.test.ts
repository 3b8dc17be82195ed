// Which transactions are refused for lack of room, and what becomes of pieces whose writer or leader has gone.
import assert from "node:assert/strict";
import { test } from "node:test";
import { PageCluster } from "../../../../../test/support/page-cluster.js";
import { BLOCK_BYTES, stateIdOf } from "../../../blocks/blocks.js";
import { Overlay } from "../../../blocks/changes/overlay.js";
import { PAGE_SIZES } from "../../../blocks/sizes.js";
import { type Edit, filling } from "../writes-for-tests.js";

const SIZES = { ...PAGE_SIZES, pieceBlocks: 2, abandonedMs: 2000 };
/** Enough for the log, but less than `spareBytes`. */
const LITTLE_ROOM = 1 << 20;

async function outcomeOn(
  world: PageCluster,
  id: number,
  edit: Edit,
  betweenPieces = async () => {},
): Promise<string> {
  const { pages, replica } = world.life(id);
  await replica.catchUp();
  const overlay = new Overlay(pages, pages.pin(), pages, SIZES);
  edit(overlay);
  overlay.commit();
  const outcome = await pages.commit({
    changes: overlay.seal()!,
    id: stateIdOf(1, world.log.length),
    tables: null,
    nextPiece: () => betweenPieces().then(() => overlay.nextPiece()),
  });
  pages.release(overlay.base);
  return outcome.kind;
}

function nearlyFill(world: PageCluster, id: number): void {
  const { memory } = world.disk(id);
  memory.quota = memory.used + LITTLE_ROOM;
}

test("on a nearly full disk the file cannot grow, but it can change and shrink", async () => {
  const world = new PageCluster({ sizes: SIZES, replicas: 1 });
  await world.run(async () => {
    assert.equal(await outcomeOn(world, 1, filling(0, 8, 1)), "applied");
    nearlyFill(world, 1);
    assert.equal(await outcomeOn(world, 1, filling(8, 1, 1)), "noRoom");
    assert.equal(await outcomeOn(world, 1, filling(0, 8, 2)), "applied");
    assert.equal(await outcomeOn(world, 1, (file) => file.truncate(BLOCK_BYTES)), "applied");
  });
});

test("a large transaction needs room on a majority, and otherwise proposes nothing", async () => {
  const world = new PageCluster({ sizes: SIZES });
  await world.run(async () => {
    nearlyFill(world, 2);
    assert.equal(await outcomeOn(world, 1, filling(0, 8, 1)), "applied");
    nearlyFill(world, 3);
    const entries = world.log.length;
    assert.equal(await outcomeOn(world, 1, filling(8, 8, 1)), "noRoom");
    assert.equal(world.log.length, entries);
  });
});

test("a large transaction survives its leader", async () => {
  const world = new PageCluster({ sizes: SIZES });
  await world.run(async () => {
    const { leader } = world;
    const crash = async (): Promise<void> => {
      if (world.log.length === 1) world.crash(leader);
    };
    assert.equal(await outcomeOn(world, (leader % 3) + 1, filling(0, 8, 1), crash), "applied");
    assert.notEqual(world.leader, leader);
  });
});

test("the pieces of a writer that has crashed are discarded, and their space is free again", async () => {
  const world = new PageCluster({ sizes: SIZES });
  await world.run(async () => {
    const journals = (): number => world.life(2).disk.names.filter((name) => name.includes("journal")).length;
    void outcomeOn(world, 1, filling(0, 8, 1), () => new Promise(() => {}));
    await world.time.until(() => journals() === 2);
    world.crash(1);
    await world.time.until(() => journals() === 1);
    assert.deepEqual(
      world.log.map(({ entry }) => entry.kind),
      ["piece", "abort"],
    );
  });
});
