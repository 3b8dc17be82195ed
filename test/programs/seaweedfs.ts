// SeaweedFS, whose filer keeps its directories in the cluster.
import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { callGateway, logIn } from "../support/gateway-calls.js";
import { get } from "../support/real-cluster.js";
import { until } from "../support/until.js";
import { type SecuredCluster, startSecuredCluster } from "./secured-cluster.js";
import {
  duringRollingRestart,
  FAULTS,
  othersServe,
  type Program,
  type Trial,
  whileMemberIs,
} from "./trial.js";
import { startWeed } from "./weed.js";

const AT_ONCE = 8;

const configuration = ({ urls, user, files }: SecuredCluster): string => `
[etcd]
enabled = true
servers = "${urls.join(",")}"
username = "${user.name}"
password = "${user.password}"
key_prefix = "${user.name}/"
timeout = "30s"
tls_ca_file = "${files.ca}"
tls_client_crt_file = "${files.cert}"
tls_client_key_file = "${files.key}"
`;

async function run(trial: Trial): Promise<void> {
  const secured = await startSecuredCluster(trial, "weed");
  const { cluster, user } = secured;
  await writeFile(join(cluster.folder, "filer.toml"), configuration(secured));
  // Small files are kept in their entries, so their content is in the cluster too.
  const { weed, filerUrl: url } = await startWeed(trial, cluster.folder, ["-filer.saveToFilerLimit=1024"]);

  const ask = async (method: string, path: string, body: string | null = null): Promise<string> => {
    const headers = { accept: "application/json" };
    const response = await fetch(url + path, { method, body, headers, signal: AbortSignal.timeout(60_000) });
    const text = await response.text();
    assert.ok(response.ok, `${method} ${path}: ${response.status} ${text}\n${weed.output}`);
    return text;
  };
  const paths: string[] = [];
  const addFile = async (): Promise<void> => {
    const path = `/files/${paths.length}`;
    paths.push(path);
    await ask("PUT", path, path);
    assert.equal(await ask("GET", path), path);
  };
  const addFiles = () => Promise.all(Array.from({ length: AT_ONCE }, addFile));
  const hasAll = async (): Promise<void> => {
    const listing: { Entries: { FullPath: string }[] } = JSON.parse(
      await ask("GET", "/files/?limit=1000000"),
    );
    assert.deepEqual(
      listing.Entries.map(({ FullPath }) => FullPath),
      [...paths].sort(),
    );
  };

  await trial.step(
    "files are written, renamed and deleted, and their entries are in the cluster",
    async () => {
      await until(
        () => get(url),
        () => weed.output,
        { everyMs: 200 },
      );
      await ask("PUT", "/files/old", "text");
      await ask("POST", "/files/new?mv.from=/files/old");
      assert.equal(await ask("GET", "/files/new"), "text");
      await ask("DELETE", "/files/new");
      await addFiles();
      await hasAll();
      const range = { key: btoa("weed//files"), range_end: btoa("weed//filet") };
      const token = await logIn(cluster.endpoint(0), user);
      const { count } = await callGateway<{ count: string }>(cluster.endpoint(0), "kv/range", range, token);
      assert.equal(Number(count), paths.length);
    },
  );
  for (const fault of FAULTS) {
    await trial.step(`the leader is ${fault}: no file is lost`, async () => {
      const leader = await cluster.leader();
      await whileMemberIs(fault, cluster, leader, async () => {
        await othersServe(cluster, leader);
        // Its client would wait for a paused member.
        if (fault === "killed") await addFiles();
      });
      await addFiles();
      await hasAll();
    });
  }
  // etcd makes no such promise.
  if (trial.etcd !== null) return;
  await trial.step("no upload fails in a rolling restart", async () => {
    await duringRollingRestart(cluster, addFiles);
    await hasAll();
  });
}

export const seaweedfs: Program = {
  name: "seaweedfs",
  what: "the filer of SeaweedFS",
  hasNoShortForm: true,
  run,
};
