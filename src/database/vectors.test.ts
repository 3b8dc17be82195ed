// When a schema may use the functions for vectors. Their results are compared in test/system/sqlite-vectors.test.ts.
import assert from "node:assert/strict";
import { test } from "node:test";
import { SINCE } from "../base/protocol-versions.js";
import { onCluster, type SqlReplica } from "./cluster-for-tests.js";

const VIEW = "CREATE VIEW v AS SELECT vector_extract('[1]')";
const REFUSAL = /cannot use vector_extract\(\) until all replicas run Synod 0\.7\.0/;

/** Returns the function that ends the pretence. */
function pretendVersion({ sessions }: SqlReplica, version: number): () => void {
  const { replica } = sessions.context;
  Object.defineProperty(replica, "roster", { value: { ...replica.roster, version }, configurable: true });
  return () => void Reflect.deleteProperty(replica, "roster");
}

test("vectors before the upgrade: queries may use them, and the schema only afterwards", () =>
  onCluster(async (follower) => {
    const { client } = follower;
    await client.execute("CREATE TABLE t (a)");
    const upgrade = pretendVersion(follower, SINCE.vectors - 1);
    await client.script("CREATE TABLE vector (a vector(1)); INSERT INTO vector(a) VALUES (vector('[1]'))");
    await assert.rejects(client.execute(VIEW), REFUSAL);
    await assert.rejects(client.script(`BEGIN; ${VIEW}; COMMIT`), REFUSAL);
    upgrade();
    await client.execute(VIEW);
  }));

for (const version of [SINCE.vectors - 1, SINCE.vectors])
  test(`a schema with vectors waits for the version of a new cluster, which turns out to be ${version}`, () =>
    onCluster(async (follower) => {
      await follower.client.execute("CREATE TABLE t (a)");
      const { clock } = follower.sessions.context.replica;
      pretendVersion(follower, SINCE.rosters);
      clock.at(clock.now() + 500, () => pretendVersion(follower, version));
      const created = follower.client.execute(VIEW);
      await (version < SINCE.vectors ? assert.rejects(created, REFUSAL) : created);
    }));
