// What SECURITY.md says about `synod sql serve` and its archive, unless another test shows it.
import assert from "node:assert/strict";
import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { afterEach, test } from "node:test";
import { Decrypter, generateIdentity, identityToRecipient } from "age-encryption";
import { freePort } from "../../support/free-port.js";
import { startSynod, stopAll } from "../../support/process.js";
import { scratchFolder } from "../../support/scratch-folder.js";
import { loneSqlServer, sql } from "../../support/sql-server.js";
import { until } from "../../support/until.js";

afterEach(stopAll);

const VALUE = "a confidential value";

test("it does not start without a token", async () => {
  const server = startSynod(["sql", "serve", `--listen-client-urls=http://127.0.0.1:${await freePort()}`], {
    cwd: scratchFolder(),
    env: { SYNOD_TOKEN: undefined },
  });
  assert.equal(await server.ended, 2);
  assert.match(server.output, /token is missing/);
});

test("the archive keeps a deleted row, in private and encrypted files, and the metrics port shows none", async () => {
  const folder = scratchFolder();
  const identity = await generateIdentity();
  const monitors = `http://127.0.0.1:${await freePort()}`;
  const url = await loneSqlServer(
    `--backup-dir=${folder}`,
    "--backup-log-interval=1s",
    `--backup-recipient=${await identityToRecipient(identity)}`,
    `--listen-metrics-urls=${monitors}`,
  );
  const files = (ending: string): string[] =>
    readdirSync(folder, { recursive: true, encoding: "utf8" })
      .filter((name) => name.endsWith(ending))
      .map((name) => join(folder, name));
  await sql([url, "CREATE TABLE t (a)"]);
  await until(() => files(".log.age").length > 0);
  await sql([url, `INSERT INTO t VALUES ('${VALUE}'); DELETE FROM t`]);

  const decrypter = new Decrypter();
  decrypter.addIdentity(identity);
  const decrypted = () =>
    Promise.all(files(".log.age").map((file) => decrypter.decrypt(readFileSync(file), "text")));
  await until(async () => (await decrypted()).join().includes(VALUE), undefined, { everyMs: 200 });
  for (const file of files(".age")) {
    assert.ok(!readFileSync(file).includes(VALUE), file);
    assert.equal(statSync(file).mode & 0o077, 0, file);
  }

  for (const path of ["/status", "/overview", "/metrics"]) {
    assert.equal((await fetch(url + path)).status, 401);
    const open = await fetch(monitors + path);
    assert.equal(open.status, 200);
    assert.doesNotMatch(await open.text(), /confidential|INSERT/);
  }
  assert.equal((await fetch(`${monitors}/v3/pipeline`, { method: "POST" })).status, 404);
});
