// A member with TLS on both ports, and the client commands: which clients get in, and which errors the others see.

import assert from "node:assert/strict";
import { type AddressInfo, createServer } from "node:net";
import { type TestContext, test } from "node:test";
import { CertificateFolder, makeAuthority } from "../../../src/transport/tls/certificates-for-tests.js";
import { PROGRAM } from "../../support/checkout.js";
import { freePorts } from "../../support/free-port.js";
import { run, startSynod } from "../../support/process.js";
import { scratchFolder } from "../../support/scratch-folder.js";

interface Outcome {
  readonly output: string;
  readonly error: string;
}

async function command(args: readonly string[], env: NodeJS.ProcessEnv = {}): Promise<Outcome> {
  const { stdout, stderr } = await run(process.execPath, [PROGRAM, ...args], { env });
  return { output: stdout, error: stderr };
}

/** Returns `HOST:PORT` of its client port. */
async function serve(t: TestContext, flags: readonly string[], scheme = "https"): Promise<string> {
  const dataDir = scratchFolder();
  const port = await freePorts([0, 1]);
  const peerUrl = `https://127.0.0.1:${port + 1}`;
  const urls = [
    "--listen-client-urls",
    `${scheme}://127.0.0.1:${port}`,
    "--initial-cluster",
    `default=${peerUrl}`,
  ];
  const member = startSynod(["serve", "--data-dir", dataDir, ...urls, ...flags]);
  t.after(async () => {
    await member.stop("SIGTERM");
  });
  await member.line("ready");
  return `127.0.0.1:${port}`;
}

test("client commands present a certificate and verify the server's", async (t) => {
  const folder = await CertificateFolder.make(t);
  const { caFile } = folder;
  const server = await folder.issueFiles("server");
  const client = await folder.issueFiles("client", { hosts: [], usages: ["client"] });
  const address = await serve(t, [
    ...["--cert-file", server.cert, "--key-file", server.key, "--trusted-ca-file", caFile],
    ...["--peer-cert-file", server.cert, "--peer-key-file", server.key, "--peer-trusted-ca-file", caFile],
  ]);
  const own = ["--cert", client.cert, "--key", client.key];
  const get = (endpoint: string, ...flags: string[]) =>
    command(["--endpoints", endpoint, "--dial-timeout", "1s", ...flags, "get", "a", "--print-value-only"]);
  const put = await command([`--endpoints=https://${address}`, "--cacert", caFile, ...own, "put", "a", "1"]);
  assert.deepEqual(put, { output: "OK\n", error: "" });
  assert.equal((await get(address, "--cacert", caFile, ...own)).output, "1\n", "files for TLS mean TLS");
  const variables = { SYNOD_CACERT: caFile, SYNOD_CERT: client.cert, SYNOD_KEY: client.key };
  const health = await command(["--endpoints", address, "endpoint", "health"], variables);
  assert.match(health.error, /is healthy/);

  // etcdctl's variables name files but do not ask for TLS: they may be meant for an etcd.
  const ofEtcdctl = { ETCDCTL_CACERT: caFile, ETCDCTL_CERT: client.cert, ETCDCTL_KEY: client.key };
  const list = (endpoint: string) =>
    command([`--endpoints=${endpoint}`, "--dial-timeout=1s", "member", "list"], ofEtcdctl);
  assert.match((await list(`https://${address}`)).output, /started, default/);
  assert.match((await list(address)).error, /if it uses TLS, use https:/);

  const otherCa = folder.write("other.crt", (await makeAuthority("the other CA")).cert);
  const refused: [Promise<Outcome>, RegExp][] = [
    [
      get(`https://${address}`, "--cacert", caFile),
      /if it requires a client certificate, use --cert and --key/,
    ],
    [
      get(address, "--cacert", otherCa, ...own),
      /cannot trust the server: its certificate \(CN=server\) is signed by an untrusted CA/,
    ],
    [get(address), /if it uses TLS, use https:\/\//],
    [get(address, "--cacert", caFile, "--cert", client.cert), /--cert and --key must be used together/],
  ];
  for (const [outcome, text] of refused) assert.match((await outcome).error, text);
});

test("a client does not keep trying an endpoint that will always refuse it", async (t) => {
  let count = 0;
  const server = createServer((socket) => {
    count += 1;
    socket.on("error", () => {}).end("HTTP/1.1 400 Bad Request\r\n\r\n");
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  t.after(() => server.close());
  const { port } = server.address() as AddressInfo;
  const get = ["--command-timeout", "1h", "--dial-timeout", "1h", "get", "a"];
  const { error } = await command(["--endpoints", `https://127.0.0.1:${port}`, ...get]);
  assert.match(
    error,
    /^Error: cannot connect to https:\S+: the server does not seem to use TLS; .* http:\/\/ in the endpoint\n$/,
  );
  assert.equal(count, 2, "once more than once, as a server that is being stopped may look the same");
});

test("without any files a member uses encryption, and clients must be told to accept its certificate", async (t) => {
  const address = await serve(t, ["--auto-tls", "--peer-auto-tls"]);
  const put = ["--endpoints", `https://${address}`, "--dial-timeout", "1s", "put", "a", "1"];
  assert.equal((await command([...put, "--insecure-skip-tls-verify"])).output, "OK\n");
  assert.equal((await command([...put, "--insecure-skip-tls-verify=true"])).output, "OK\n");
  assert.match((await command(put)).error, /\(CN=synod\) is self-signed and not trusted/);
});

test("a client that requires TLS does not continue without it", async (t) => {
  const address = await serve(t, ["--peer-auto-tls"], "http");
  const get = ["--endpoints", address, "--dial-timeout", "1s", "endpoint", "health"];
  assert.match((await command(get)).error, /is healthy/);
  assert.match((await command([...get, "--insecure-transport=false"])).error, /is unhealthy/);
});
