// `make-mirror`, `check perf`, and the flags for discovery, sizes and debugging, with two clusters of one member. The
// second one has TLS and users.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { connect } from "../../../src/client/index.js";
import { CertificateFolder } from "../../../src/transport/tls/certificates-for-tests.js";
import { type Running, startSynod } from "../../support/process.js";
import { RealCluster } from "../../support/real-cluster.js";
import { startSrvServer } from "../../support/srv-server.js";
import { until } from "../../support/until.js";

const timeoutMs = 60_000;

/** With timeouts for a busy machine. */
function synod(args: readonly string[], env: NodeJS.ProcessEnv = {}): Running {
  return startSynod(args, { env: { SYNOD_DIAL_TIMEOUT: "60s", SYNOD_COMMAND_TIMEOUT: "60s", ...env } });
}

async function told(args: readonly string[], env: NodeJS.ProcessEnv = {}): Promise<string> {
  const running = synod(args, env);
  return `${await running.ended} ${running.output}`;
}

test("tools of the command line", async (t) => {
  const folder = await CertificateFolder.make(t);
  const files = await folder.issueFiles("server", { hosts: ["127.0.0.1", "example.test"] });
  const certificate = {
    cert: readFileSync(files.cert, "utf8"),
    key: readFileSync(files.key, "utf8"),
  };
  const [plain, secure] = await Promise.all([
    // The client commands have flags of the same names.
    RealCluster.start(1, { flags: ["--max-request-bytes", "700000", "--debug"] }),
    RealCluster.start(1, { certificate, flags: ["--bcrypt-cost", "4"] }),
  ]);
  t.after(() => Promise.all([plain.close(), secure.close()]));
  const at = `--endpoints=${plain.endpoint(0)}`;
  await synod(["user", "add", "root:secret", "--endpoints", secure.endpoint(0)]).succeeded();
  await synod(["auth", "enable", "--endpoints", secure.endpoint(0)]).succeeded();
  const source = connect({ endpoints: plain.endpoints, timeoutMs });
  const copy = connect({
    endpoints: secure.endpoints,
    timeoutMs,
    auth: { username: "root", password: "secret" },
  });
  t.after(() => [source.close(), copy.close()]);

  await t.test("make-mirror copies keys and changes, across restarts of both clusters", async () => {
    const pairs = async (client: typeof source, prefix: string) =>
      (await client.namespace(prefix).list({ prefix: "" })).kvs
        .map(({ key, value }) => `${key}=${value}`)
        .join();
    // More than one page.
    for (let i = 0; i < 11; i += 1) {
      await Promise.all(Array.from({ length: 100 }, (_, j) => source.put(`from/${i}-${j}`, `${j}`)));
    }
    for (const name of ["a", "b", "c"]) await source.put(`from/large-${name}`, name.repeat(600_000));
    await source.put("other", "1");
    const to = [secure.secureEndpoint(0), "--dest-cacert", folder.caFile, "--dest-user", "root:secret"];
    const mirror = synod([at, "make-mirror", "--prefix=from/", "--dest-prefix=to/", ...to]);
    t.after(() => mirror.stop());
    const isCopied = async () => (await pairs(source, "from/")) === (await pairs(copy, "to/"));
    await mirror.line("copied 1103 keys");
    assert.ok(await isCopied());
    await Promise.all([plain.restart(0), secure.restart(0)]);
    await source.delete({ prefix: "from/" });
    const { revision } = await source.put("from/new", "1");
    await until(isCopied, () => mirror.output);
    await mirror.stop();

    await source.put("from/later", "2");
    const later = synod([at, "make-mirror", "--prefix=from/", `--rev=${revision + 1}`, ...to]);
    t.after(() => later.stop());
    await until(
      async () => (await pairs(copy, "")) === "from/later=2,to/new=1",
      () => later.output,
    );
    await later.stop();
    await source.compact(revision);
    assert.match(await told([at, "make-mirror", "--rev=2", ...to]), /^1 .*has been compacted\nHint: /s);
    assert.match(
      await told([at, "make-mirror", secure.endpoint(0)]),
      /^1 Error: cannot write to the destination/,
    );
    assert.match(await told([at, "make-mirror", plain.endpoint(0)]), /^2 Error: .* is also the source/);
  });

  await t.test(
    "check perf writes, gives a verdict, and leaves no keys, even if it is interrupted",
    async () => {
      const count = () => source.count({ prefix: "/etcdctl-check-perf/" });
      const { revision } = await source.put("before", "1");
      const verdict = await told([at, "check", "perf", "--duration=1s", "--auto-compact", "--auto-defrag"]);
      assert.match(verdict, /Finished defragmenting.*Throughput.*Slowest.*Stddev/s);
      assert.match(verdict, /^0 .*\nPASS$|^1 .*\nFAIL$/s);
      assert.doesNotMatch(verdict, /error/i);
      assert.ok((await source.put("after", "1")).revision > revision + 2);
      assert.equal(await count(), 0);
      const running = synod([at, "check", "perf", "--duration=1h"]);
      await until(async () => (await count()) > 0);
      assert.equal(await running.stop("SIGINT"), 1);
      assert.equal(await count(), 0);
      assert.match(await told([at, "check", "perf", "--prefix=bef"]), /^1 Error: prefix "bef" has keys/);
      assert.equal((await source.get("before"))?.value.toString(), "1");
    },
  );

  await t.test("--discovery-srv finds endpoints, and can require certificates for the domain", async (t) => {
    const target = (endpoint: string) => [{ host: "localhost", port: Number(endpoint.split(":")[1]) }];
    const dns = await startSrvServer({
      "_etcd-client-blue._tcp.example.test": target(plain.endpoint(0)),
      "_etcd-client-ssl._tcp.example.test": target(secure.secureEndpoint(0)),
    });
    t.after(() => dns.close());
    await source.put("found", "plain");
    await copy.put("found", "secure");
    const get = (...flags: string[]) => told(["-d", "example.test", "get", "found", ...flags], dns.env);
    assert.equal(await get("--discovery-srv-name=blue"), "0 found\nplain");
    const login = ["--cacert", folder.caFile, "--user=root:secret"];
    assert.equal(await get(...login, "--insecure-discovery=false"), "0 found\nsecure");
    assert.match(await get(...login), /^1 Error: cannot connect to https:\/\/localhost:.*cannot trust/);
    assert.match(
      await get("--discovery-srv-name=blue", "--insecure-discovery=false"),
      /^1 Error: --discovery-srv: there are no SRV records for _etcd-client-ssl-blue._tcp.example.test;/,
    );
  });

  await t.test("limits of sizes end calls and watches, and --debug shows calls but no password", async () => {
    const { revision } = await source.put("long", "x".repeat(2_000));
    for (const args of [["get"], ["watch", `--rev=${revision}`]])
      assert.match(await told([at, ...args, "long", "--max-recv-bytes=1000"]), /^1 Error: .*larger than max/);
    assert.match(
      await told([at, "put", "long", "12345", "--max-request-bytes=9"]),
      /^1 Error: the request has 13 /,
    );
    await assert.rejects(source.put("long", "x".repeat(800_000)), /too large/);
    const debugged = await told([
      "get",
      "a",
      "--debug",
      "--user=root:secret",
      "--endpoints",
      secure.endpoint(0),
    ]);
    assert.match(debugged, /--user=root\n.*: connected\n.*Authenticate\n.*KV\/Range\n/s);
    assert.doesNotMatch(debugged, /secret/);
  });
});
