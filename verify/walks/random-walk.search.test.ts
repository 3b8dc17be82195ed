// Random walks over three to five replicas, with all invariants checked after each event. `WALKS=100000` runs more,
// `WALK=seed` replays one with its trace, `WALK_MEMBERS=1 WALK=seed` one of those in which the members change.
import assert from "node:assert/strict";
import { test } from "node:test";
import { changingWalkOf, type Reached, type WalkOptions, walk, walkOf } from "./walk.js";

const WALKS = Number(process.env.WALKS ?? 1500);
const FIRST = Number(process.env.WALK_FROM ?? 1);

const CHANGING = process.env.WALK_MEMBERS !== undefined;

function replay(options: WalkOptions): string {
  const trace: string[] = [];
  try {
    walk({ ...options, trace });
  } catch (error) {
    trace.push(String(error));
  }
  return trace.join("\n");
}

function walkAll(walks: number, of: (seed: number) => WalkOptions, how: string): Reached {
  const sums: Reached = {
    chosen: 0,
    ballots: 0,
    reads: 0,
    contested: 0,
    strikes: 0,
    voids: 0,
    fences: 0,
    changes: 0,
  };
  for (let seed = FIRST; seed < FIRST + walks; seed += 1) {
    try {
      const reached = walk(of(seed));
      for (const key of Object.keys(sums) as (keyof Reached)[]) sums[key] += reached[key];
    } catch (error) {
      const message = error instanceof Error ? error.message : String(error);
      throw new Error(`walk ${seed}: ${message}\nreplay: ${how}WALK=${seed} npm test random-walk`, {
        cause: error,
      });
    }
  }
  console.log(`in ${walks} walks: ${JSON.stringify(sums)}`);
  return sums;
}

const one = process.env.WALK;
if (one !== undefined) {
  test(`walk ${one}`, () => {
    const options = CHANGING ? changingWalkOf(Number(one)) : walkOf(Number(one));
    console.log(replay(options));
    walk(options);
  });
} else {
  test(`${WALKS} random walks violate no invariant, and all make progress after healing`, () => {
    const { fences, changes, ...others } = walkAll(WALKS, walkOf, "");
    assert.ok(Math.min(...Object.values(others)) > WALKS / 8, "walks in which nothing happens prove nothing");
    assert.ok(fences > WALKS / 80, "nor do those in which states differ and nobody notices");
    assert.equal(changes, 0);
  });
  test("a witness has no digest, with which it could fence one of its two full replicas", () => {
    assert.equal(walk(walkOf(1798955580)).fences, 0);
  });
  test(`${WALKS} random walks with changes of the members`, () => {
    const { fences: _, voids, ...others } = walkAll(WALKS, changingWalkOf, "WALK_MEMBERS=1 ");
    assert.ok(Math.min(...Object.values(others)) > WALKS / 8, "walks in which nothing happens prove nothing");
    assert.ok(voids > WALKS / 40, "nor do those in which no damaged replica counts again");
  });
}
