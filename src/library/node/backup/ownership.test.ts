// What a cluster takes for its own backups, beyond those that its record lists, and when it takes itself for a copy.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { NamedBackup } from "./names.js";
import { emptySeries, isElsewhere, isShared, oldestFirst, wholeSeries, withClaim } from "./ownership.js";

const backupAt = (at: number): NamedBackup => ({ name: String(at), at, series: "s", replica: 1 });

test("the record stays small, and a clock that was wrong for long leaves no trace in the end", () => {
  const keep = 60;
  let owned = emptySeries("s");
  let kept: NamedBackup[] = [];
  for (let turn = 1; turn <= 400; turn += 1) {
    const backup = backupAt((turn >= 100 && turn < 200 ? turn + 10_000 : turn) * 3_600_000);
    owned = withClaim(owned, { at: backup.at, replica: 1 }, kept);
    kept = oldestFirst(owned, [backup, ...kept], backup.at).slice(-keep);
    assert.equal(kept.at(-1), backup);
    assert.ok(!isShared(owned, kept) && owned.claims.length < keep);
  }
  assert.equal(kept[0]!.at, (400 - keep + 1) * 3_600_000);
  assert.ok(isShared(owned, [backupAt(kept.at(-1)!.at - 1000)]));
});

test("the first record keeps the backups from 0.4.0 in other members' directories", () => {
  const owned = withClaim(wholeSeries("s"), { at: 9000, replica: 2 }, [backupAt(1000)]);
  assert.ok(!isShared(owned, [backupAt(8000)]));
  assert.ok(isShared(owned, [backupAt(10_000)]));
});

test("a cluster is elsewhere if most of its addresses differ, and with discovery only its list counts", () => {
  /** The position of a letter is the id of the member at that address. */
  const site = (addresses: string, discover = "") => ({
    addresses: Object.fromEntries([...addresses].flatMap((host, id) => (host === "-" ? [] : [[id, host]]))),
    discover: [...discover],
  });
  assert.ok(!isElsewhere(site("abc"), site("--cxy")), "two were replaced");
  assert.ok(isElsewhere(site("abc"), site("xy-z")), "a copy has replaced one");
  assert.ok(isElsewhere(site("a"), site("x")));
  assert.ok(isElsewhere(site("abc"), site("xyc")));
  assert.ok(isElsewhere(site("abc", "d"), site("abc", "e")));
  assert.ok(!isElsewhere(site("abc"), site("abx")));
  assert.ok(!isElsewhere(site("abcde"), site("a")));
  assert.ok(!isElsewhere(site("abc", "d"), site("xyz", "d")));
  assert.ok(!isElsewhere(site("abc"), site("abc", "d")));
});
