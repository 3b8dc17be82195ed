// `synod admin`, against an application that embeds the database and against `synod sql serve`.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, test } from "node:test";
import { ENDLESS } from "../../../src/database/cluster-for-tests.js";
import {
  ADMIN_TOKEN,
  activityAt,
  admin,
  asAdmin,
  overviewAt,
  startApplication,
} from "../../support/admin-port.js";
import { freePort } from "../../support/free-port.js";
import { stopAll } from "../../support/process.js";
import { scratchFolder } from "../../support/scratch-folder.js";
import { loneSqlServer, SQL_ENV, sql } from "../../support/sql-server.js";
import { until } from "../../support/until.js";

afterEach(stopAll);

const endlessAt = (url: string) =>
  until(async () => (await activityAt(url)).work.find((work) => work.sql.includes("RECURSIVE")));

test("an operator finds and kills a backfill that blocks its process, and then changes the cluster", async (t) => {
  const { app, urlOf } = await startApplication(t, ["r1", "r2", "r3\u001b[2J"]);
  await until(async () =>
    /r3\\u001b\[2J.*can survive 1 more failure\./s.test(await admin([urlOf(1), "status"])),
  );
  await assert.rejects(admin([urlOf(1), "status"], {}), /admin token is missing/);
  assert.match(
    await (await asAdmin(`${urlOf(1)}/metrics`)).text(),
    /^synod_sql_statements_total\{.*\} [1-9]/m,
  );

  app.write(
    "2.sql",
    `BEGIN; CREATE TABLE backfill (a); INSERT INTO backfill ${ENDLESS} WHERE i != 'secret'; COMMIT`,
  );
  const { id } = await endlessAt(urlOf(2));
  assert.match(await admin([urlOf(1), "activity"]), /held by replica 2 \(r2\)/);
  assert.match(await admin([urlOf(2), "activity"]), /has the lock +\| connectSync .* WHERE i != \?/);
  assert.match(await (await asAdmin(`${urlOf(2)}/metrics`)).text(), /^synod_has_leader\{.*\} 1/m);
  await assert.rejects(admin([urlOf(1), "kill", id]), /runs on another replica/);
  assert.match(await admin([urlOf(2), "kill", id]), /^killed/);
  assert.equal(await app.says("SQLITE_INTERRUPT an operator has killed"), 2);

  const backup = join(app.folder, "now.snap");
  assert.match(await admin([urlOf(2), "backup", backup]), /saved and verified/);
  assert.equal(await sql([backup, "--csv", "SELECT name FROM sqlite_schema"]), "name\nvisits\n");
  await assert.rejects(admin([urlOf(2), "backup", backup]), /exists/);
  await until(async () => (await overviewAt(urlOf(1))).members[0]!.report!.backups!.lastAgeMs);

  for (const name of ["r2", "r1"]) assert.match(await admin([urlOf(3), "move-leader", name]), /leads now/);
  await app.kill(3);
  assert.match(
    await admin([urlOf(2), "status"]),
    /r1 +\| leader.*unreachable.*cannot survive.*last backup is/s,
  );
  await assert.rejects(admin([urlOf(2), "move-leader", "3"]), /no connection to that member/);
  await assert.rejects(admin([urlOf(1), "remove-member", "r2"]), /status 1: Error: /);
  assert.match(await admin([urlOf(1), "remove-member", "3"]), /^removed replica 3/);
  assert.match(await admin([urlOf(2), "remove-member", "r2"]), /^removed replica 2/);
});

test("with synod sql serve, only the admin token sees and kills a statement, and it runs no SQL", async () => {
  const file = join(scratchFolder(), "token");
  writeFileSync(file, SQL_ENV.SYNOD_TOKEN);
  await assert.rejects(loneSqlServer("--admin-token-file", file), /must differ/);
  writeFileSync(file, ADMIN_TOKEN);
  const monitors = `http://127.0.0.1:${await freePort()}`;
  const url = await loneSqlServer("--admin-token-file", file, "--listen-metrics-urls", monitors);
  assert.equal(JSON.parse(await admin([url, "status", "--json"], SQL_ENV)).members[0].role, "leader");
  await assert.rejects(admin([url, "activity"], SQL_ENV), /needs the admin token/);
  assert.equal((await asAdmin(`${monitors}/activity`)).status, 404);
  assert.equal((await asAdmin(`${url}/v3/pipeline`, "POST")).status, 401);
  for (const statement of [ENDLESS, `CREATE TABLE t AS ${ENDLESS}`]) {
    const failed = assert.rejects(sql([url, statement]), /an operator has killed/);
    assert.equal((await asAdmin(`${url}/kill?id=${(await endlessAt(url)).id}`, "POST")).status, 200);
    await failed;
  }
  const script = fetch(`${url}/v3/pipeline`, {
    method: "POST",
    headers: { authorization: `Bearer ${SQL_ENV.SYNOD_TOKEN}` },
    body: JSON.stringify({
      requests: [{ type: "sequence", sql: `CREATE TABLE first (a); INSERT INTO first ${ENDLESS}` }],
    }),
  });
  const { id } = await until(async () =>
    (await activityAt(url)).work.find((work) => work.hasLock && work.sql.includes("further statements")),
  );
  assert.match(await admin([url, "kill", id]), /its first statements are committed/);
  assert.match(await (await script).text(), /an operator has killed/);
});
