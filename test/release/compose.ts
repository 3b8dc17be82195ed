// Runs the services of the Compose files in deploy/, as Compose itself reads them, from our image.
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { run } from "../support/process.js";
import { Container, Network, newVolume } from "./support/containers.js";
import { buildImage, type Image } from "./support/image.js";
import { outputOf, tool, UNPACKED } from "./support/release.js";

interface Service {
  readonly build: { readonly context: string; readonly dockerfile: string };
  readonly command?: readonly string[] | null;
  readonly hostname: string;
  readonly environment: Record<string, string>;
  readonly volumes: readonly { readonly source: string; readonly target: string }[];
  readonly mem_limit: string;
}

const configOf = (file: string): string[] => [
  "-f",
  join(UNPACKED, "deploy", file),
  "config",
  "--format",
  "json",
];

test("Compose refuses to start without a secret", async () => {
  const { status, stderr } = await run(tool("docker-compose"), configOf("compose.yaml"), {
    env: { SYNOD_PEER_SECRET: "" },
  });
  assert.notEqual(status, 0);
  assert.match(stderr, /SYNOD_PEER_SECRET.*at least 16 characters/);
});

let built: Promise<[Image, Network]> | undefined;

async function composed(file: string) {
  const env = {
    SYNOD_PEER_SECRET: "a secret that is long enough",
    SYNOD_TOKEN: "a-token-that-is-long-enough",
  };
  const { services } = JSON.parse(await outputOf(tool("docker-compose"), configOf(file), { env })) as {
    services: Record<string, Service>;
  };
  built ??= Promise.all([buildImage(), Network.create()]);
  const [image, network] = await built;
  assert.doesNotMatch(image.user, /^(?:0|root)\b/);
  const volumes = new Map<string, string>();
  for (const { build, volumes: mounted } of Object.values(services)) {
    assert.ok(build.context === UNPACKED && existsSync(join(build.context, build.dockerfile)));
    for (const { source, target } of mounted) volumes.set(source, newVolume(image, target));
  }

  const up = async (): Promise<(() => Container)[]> => {
    const names: [string, string][] = [];
    for (const name of Object.keys(services)) names.push([await network.newAddress(), name]);
    network.setNames(names);
    return names.map(([address, name]) => () => {
      const { command, hostname, environment, mem_limit, volumes: mounted } = services[name]!;
      const mounts = mounted.map(({ source, target }) => ({ source: volumes.get(source)!, target }));
      return new Container(network, {
        image,
        address,
        hostname,
        mounts,
        ...(command && { args: command }),
        env: environment,
        memoryLimit: Number(mem_limit),
      });
    });
  };
  const down = async (members: readonly Container[]): Promise<void> => {
    await Promise.all(
      members.map(async (member) => assert.equal(await member.stop(), 0, member.running.output)),
    );
  };
  return { services, image, up, down };
}

test("three containers serve a database, which survives new containers with other addresses", async () => {
  const { image, up, down } = await composed("compose-sql.yaml");
  for (const visits of [1, 2]) {
    const replicas = (await up()).map((create) => create());
    await Promise.all(replicas.map(({ running }) => running.line("ready")));
    await replicas[0]!.exec(...image.healthCheck).succeeded();
    const sql = "CREATE TABLE IF NOT EXISTS visits (at); INSERT INTO visits DEFAULT VALUES RETURNING rowid";
    const shell = replicas[0]!.exec("synod", "sql", "--csv", `http://sql-${visits + 1}:8080`, sql);
    assert.equal(await shell.succeeded(), `rowid\n${visits}`);
    await down(replicas);
  }
});

test("three containers form a cluster, and it survives new containers with other addresses", async () => {
  const { services, image, up, down } = await composed("compose.yaml");
  for (const { environment } of Object.values(services))
    assert.equal(environment.SYNOD_AUTO_COMPACTION_RETENTION, "1h");
  const synod = (member: Container, ...args: string[]) =>
    member.exec("synod", "--command-timeout=60s", ...args).succeeded();

  const [alone, ...others] = await up();
  const first = [alone!()];
  assert.equal(await first[0]!.exec(...image.healthCheck).ended, 1, "one of three is not healthy");
  first.push(...others.map((create) => create()));
  await Promise.all(first.map(({ running }) => running.line("ready")));
  await first[0]!.exec(...image.healthCheck).succeeded();
  assert.equal(await synod(first[0]!, "put", "greeting", "hello"), "OK");
  await down(first);

  const second = (await up()).map((create) => create());
  await Promise.all(second.map(({ running }) => running.line("ready")));
  assert.equal(await synod(second[2]!, "get", "greeting"), "greeting\nhello");
  const health = await synod(second[1]!, "endpoint", "health", "--cluster");
  assert.equal(new Set(health.match(/\S+(?= is healthy)/g)).size, 3, health);
  await down(second);
});
