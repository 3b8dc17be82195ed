// A stream's values as text, which replicas and clients of two releases exchange during an upgrade.
import assert from "node:assert/strict";
import { test } from "node:test";
import { batonOf, stateIn } from "../../sql/hrana/baton.js";
import { REMEMBERED_PRAGMAS } from "./remembered-pragmas.js";
import { decodeValues, encodeValues, NEW_STREAM, STREAM_PRAGMAS } from "./stream-values.js";

/** How 0.7.0 reads the pragmas. */
function pragmasInOldRelease(text: string): Record<string, number> {
  assert.match(text, /^[01]{2}\.-?\d{1,19}\.\d{1,18}\.\d{1,18}(\.[a-z_]+=\d{1,10})*$/);
  const settings = text.split(".").slice(4);
  return Object.fromEntries(
    settings.map((each) => each.split("=")).map(([name, value]) => [name, Number(value)]),
  );
}

test("remembered pragmas survive the text, and 0.7.0 sees only the others", () => {
  for (const own of [{ foreign_keys: 0 }, { count_changes: 1, query_only: 1 }]) {
    const values = { ...NEW_STREAM, pragmas: { ...own, journal_mode: 0, cache_size: -64_000 } };
    assert.deepEqual(decodeValues(encodeValues(values)), values);
    assert.deepEqual(pragmasInOldRelease(encodeValues(values)), { count_changes: 0, ...own });
  }
});

test("a baton has room for all pragmas", () => {
  const pragmas = Object.fromEntries([
    ...[...STREAM_PRAGMAS.keys()].map((name) => [name, /limit|timeout/.test(name) ? 2 ** 31 - 1 : 1]),
    ...REMEMBERED_PRAGMAS.map((name) => [name, -1]),
  ]);
  const count = 10n ** 17n;
  const values = { ...NEW_STREAM, pragmas, rowid: -(2n ** 63n), changes: count, totalChanges: count };
  assert.deepEqual(decodeValues(stateIn(batonOf("1f", encodeValues(values)))!), values);
});
