// `synod sql serve`: its guide, its ports, and three replicas behind a load balancer.
import assert from "node:assert/strict";
import { once } from "node:events";
import { readdirSync, symlinkSync, writeFileSync } from "node:fs";
import { createServer, request } from "node:http";
import { dirname, join } from "node:path";
import { afterEach, type TestContext, test } from "node:test";
import { TestStream } from "../../../src/sql/hrana/client-for-tests.js";
import { makeCertificate } from "../../../src/transport/tls/make-certificate.js";
import { addOrmPackages } from "../../orms/packages.js";
import { PROGRAM } from "../../support/checkout.js";
import { blocksOf } from "../../support/document-examples.js";
import { Example, IDS } from "../../support/example.js";
import { freePort } from "../../support/free-port.js";
import { start, stopAll } from "../../support/process.js";
import { scratchFolder } from "../../support/scratch-folder.js";
import { followPage } from "../../support/shell-page.js";
import { SQL_ENV, sql, startSqlServer, WITH_TOKEN } from "../../support/sql-server.js";
import { until } from "../../support/until.js";

afterEach(stopAll);

const TRANSACTIONS = `
  import { createClient } from "@libsql/client";
  const client = createClient({ url: process.argv[2], authToken: process.env.SYNOD_TOKEN });
  const add = "UPDATE counter SET n = n + 1";
  await Promise.all([1, 2, 3].map(async () => {
    await client.execute(add);
    await client.batch([add, add], "write");
    const transaction = await client.transaction("write");
    const { rows } = await transaction.execute("SELECT n FROM counter");
    await transaction.execute({ sql: "UPDATE counter SET n = ?", args: [rows[0].n + 1] });
    await transaction.commit();
  }));`;

/** Sends each request to the next of `urls`. */
async function roundRobin(t: TestContext, urls: readonly string[]): Promise<string> {
  let next = 0;
  const server = createServer((incoming, outgoing) => {
    const { method, headers, url } = incoming;
    const passed = request(
      `${urls[next++ % urls.length]}${url}`,
      { method, headers, agent: false },
      (answer) => answer.pipe(outgoing.writeHead(answer.statusCode!, answer.headers)),
    );
    incoming.pipe(passed).on("error", () => outgoing.destroy());
  });
  const port = await freePort();
  await once(server.listen(port, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${port}`;
}

test("docs/database/server.md can be followed to the end", async (t) => {
  const project = await Example.prepare(t, "");
  symlinkSync(PROGRAM, join(project.folder, "synod"));
  const commands = blocksOf("docs/database/server.md", "sh")
    .join("")
    .replaceAll(/\b70([01])\$1/g, (_, row) => `$((70${row}0 + $1))`);
  const env = { PATH: `${project.folder}:${dirname(process.execPath)}:${process.env.PATH}` };
  await followPage(t, project.onFreePorts(commands), { env, cwd: project.folder });
});

test("three replicas serve calls and transactions behind round robin, also without their leader", async (t) => {
  const project = await Example.prepare(t, "", [...IDS, 4]);
  await addOrmPackages(project.folder);
  project.write("client.js", TRANSACTIONS);
  const at = (offset: number) => `http://127.0.0.1:${project.port + offset}`;
  const urls = IDS.map((id) => at(10 + id));
  const backups = scratchFolder();
  const common = `--discover ${IDS.map(at)} --cluster-size 3 --peer-secret 0123456789abcdef --idle-transaction-timeout 1m --backup-dir ${backups}`;
  const launch = (id: number, ...flags: string[]) =>
    startSqlServer(
      at(10 + id),
      ...`${common} --name r${id} --listen-peer-urls ${at(id)} --advertise-client-urls ${at(10 + id)}`.split(
        " ",
      ),
      ...flags,
    );
  const get = async (url: string, init?: RequestInit) => {
    const response = await fetch(url, init);
    return `${response.status} ${await response.text()}`;
  };

  const replicas = [launch(1, "--listen-metrics-urls", at(14))];
  await until(async () => (await project.ask(4, "GET", "/livez"))?.status === 200);
  assert.equal(await get(`${at(11)}/readyz`), "503 not ready\n");
  assert.match(await get(`${at(14)}/readyz`), /^503 .*127\.0\.0\.1/);
  for (const path of ["/metrics", "/status", "/backup"]) assert.match(await get(at(11) + path), /^401/);
  assert.match(await get(`${at(14)}/backup`), /^404/);
  replicas.push(launch(2), launch(3));
  await Promise.all(replicas.map((replica) => replica.line("ready")));
  assert.match(await get(`${at(14)}/metrics`), /^synod_sql_file_bytes/m);

  const balancer = await roundRobin(t, urls);
  const transact = () =>
    start(process.execPath, ["client.js", balancer], { cwd: project.folder, env: SQL_ENV }).succeeded();
  await sql([balancer, "BEGIN; CREATE TABLE counter (n INTEGER); INSERT INTO counter VALUES (0); COMMIT"]);
  await transact();
  await until(() => readdirSync(backups).some((name) => name.endsWith(".snap")));

  // This client ignores base_url.
  let target = balancer;
  const stream = new TestStream(async (path, body) => {
    const response = await fetch(target + path, { ...WITH_TOKEN, method: "POST", body });
    return { status: response.status, body: await response.text() };
  });
  await stream.execute("PRAGMA foreign_keys = OFF");
  assert.deepEqual((await stream.execute("PRAGMA foreign_keys")).rows, [[0n]]);
  target = at(11);
  await stream.execute("BEGIN");
  target = at(12);
  await assert.rejects(stream.execute("DELETE FROM counter"), {
    code: "STREAM_EXPIRED",
    message: /load balancer/,
  });
  target = at(11);
  await stream.close();

  const leader = await until(async () => {
    const statuses = await Promise.all(
      urls.map(async (url) => JSON.parse((await get(`${url}/status`, WITH_TOKEN)).slice(4))),
    );
    return replicas[statuses.findIndex(({ id, leader }) => id === leader)];
  });
  await leader.stop();
  urls.splice(replicas.indexOf(leader), 1);
  await transact();
  assert.equal(await sql([balancer, "--csv", "SELECT n FROM counter"]), "n\n24\n");
});

test("it serves TLS, and takes a renewed certificate without a restart", async () => {
  const folder = scratchFolder();
  const file = (name: string) => join(folder, name);
  const renew = async (commonName: string) => {
    const notAfter = new Date(Date.now() + 86_400_000);
    const { cert, key } = await makeCertificate({
      commonName,
      hosts: ["127.0.0.1"],
      usages: ["server"],
      notAfter,
    });
    writeFileSync(file("cert"), cert);
    writeFileSync(file("key"), key);
  };
  await renew("first");
  writeFileSync(file("token"), "the-token-in-a-file\r\n");
  const url = `https://127.0.0.1:${await freePort()}`;
  const server = startSqlServer(
    url,
    "--cert-file",
    file("cert"),
    "--key-file",
    file("key"),
    "--token-file",
    file("token"),
  );
  await server.line("ready");
  await assert.rejects(sql([url, "SELECT 1"]), /cannot connect.*--cacert/);
  await assert.rejects(sql([url, "--cacert", file("cert"), "SELECT 1"]), /the token is wrong/);
  await renew("second");
  assert.equal(
    await sql([url, "--cacert", file("cert"), "--token-file", file("token"), "--csv", "SELECT 1"]),
    "1\n1\n",
  );
  assert.equal(await server.stop("SIGTERM"), 0);
});
