// The units of deploy/ under real systemd, by the commands of the manual.
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { blocksOf } from "../../support/document-examples.js";
import { HOSTS } from "../hosts.js";
import { type Machines, withMachines } from "./machines.js";

const GUIDE = "docs/volume/guide.md";
const [INSTALL = ""] = blocksOf("docs/install.md", "sh", "## The release archive");
const TOKEN = "a".repeat(32);

/** It keeps each upload as a file, which it never syncs. With the file `slow`, it takes a while to stop. */
const applicationOf = (release: number) => `
const fs = require("fs"), data = "/srv/app/data";
require("http").createServer(({ method, url }, response) => {
  if (method === "PUT") fs.writeFileSync(data + "/uploads" + url, url);
  if (method === "DELETE") fs.rmSync(data + "/uploads" + url);
  response.end(JSON.stringify({ release: ${release}, uploads: fs.readdirSync(data + "/uploads").sort() }));
}).listen(3000, "127.0.0.1");
process.on("SIGTERM", () =>
  setTimeout(() => (fs.writeFileSync(data + "/stopped", ""), process.exit(0)), fs.existsSync(data + "/slow") ? 8000 : 0));`;
const unpack = (release: number) =>
  `mkdir -p /srv/app/releases/${release}; cat >/srv/app/releases/${release}/app.js <<'END'\n${applicationOf(release)}\nEND\n`;
/** The unit runs `npm start`, and these machines have no npm. */
const NPM = `printf '#!/bin/sh\\nexec /opt/synod/lib/node/bin/node current/app.js\\n' | install /dev/stdin /usr/local/bin/npm`;

function guide(heading: string) {
  return blocksOf(GUIDE, "sh", `## ${heading}`).map((block) =>
    block
      .replace("the secret", "s".repeat(32))
      .replace("the token", TOKEN)
      .replaceAll("s3://bucket/app/", "/mnt/backups"),
  );
}

/** Each step needs those before it, so the first failure ends the test. */
function stepsOf(t: TestContext) {
  return async (name: string, work: () => Promise<void>) => {
    let isDone = false;
    await t.test(name, async () => {
      await work();
      isDone = true;
    });
    assert.ok(isDone, `it has got no further than this step: ${name}`);
  };
}

async function ask({ hosts }: Machines, host: number, method = "GET", path = "") {
  const url = `http://${hosts.address(host)}:8080/${path}`;
  return fetch(url, { method, headers: { connection: "close" }, signal: AbortSignal.timeout(20_000) })
    .then((response) => response.json() as Promise<{ release: number; uploads: string[] }>)
    .catch(() => null);
}

/** Resolves with the owner, once all three are ready. */
async function settle(machines: Machines) {
  for (const host of HOSTS)
    await machines.until(
      async () => (await machines.attempt(host, "curl -sf http://127.0.0.1:9100/readyz")).status === 0,
    );
  return machines.until(async () => {
    for (const host of HOSTS)
      if ((await machines.attempt(host, "pgrep -u app -f app.js")).status === 0) return host;
    return null;
  });
}

test("the guide of the volume can be followed from moving in to leaving", { timeout: 900_000 }, (t) =>
  withMachines(INSTALL, async (machines) => {
    const step = stepsOf(t);
    const uploads = ["old.jpg"];
    const upload = async (host: number, name: string) => {
      uploads.push(name);
      assert.deepEqual(
        (await machines.until(() => ask(machines, host, "PUT", name))).uploads,
        uploads.sort(),
      );
    };
    const otherThan = (host: number) => (host % HOSTS.length) + 1;

    await step("move it in", async () => {
      const [importing, configuring, starting] = guide("Move it in");
      await machines.onAll(`useradd --system --uid 990 app; ${NPM}; ${unpack(1)} ln -s releases/1 /srv/app/current
        echo "export SYNOD_ADMIN_TOKEN=${TOKEN}" >>.profile`);
      await machines.shell(
        1,
        "mkdir -p /srv/app/data/uploads; touch /srv/app/data/uploads/old.jpg; chown -R app /srv/app/data",
      );
      await machines.shell(1, importing!);
      await machines.onAll(configuring!);
      await machines.onAll(`cat >>/etc/synod/run.env <<END\n${guide("Back up")[0]}END`);
      const untilReady =
        'timeout 120 grep -q "ready to run the command" < <(journalctl -u synod-run -f --no-tail)';
      const [status] = await machines.onAll(starting!.replace(/^journalctl .*/m, untilReady));
      assert.match(status!, /machine1/);
      for (const host of HOSTS) await upload(host, `through-${host}`);
    });

    await step("the supervisor of the owner is killed, and systemd starts it again", async () => {
      const owner = await settle(machines);
      await machines.shell(owner, "systemctl kill --kill-whom=main --signal=KILL synod-run");
      await upload(otherThan(owner), "after-kill");
      await settle(machines);
    });

    await step("the owner reboots", async () => {
      const owner = await settle(machines);
      await machines.shutDown(owner);
      await upload(otherThan(owner), "during-reboot");
      await machines.boot(owner);
      await upload(owner, "after-reboot");
    });

    await step("all lose power", async () => {
      await settle(machines);
      await Promise.all(HOSTS.map((host) => machines.cutPower(host)));
      await Promise.all(HOSTS.map((host) => machines.boot(host)));
      await upload(1, "after-outage");
    });

    await step("a new release is deployed", async () => {
      const [stopping, switching, starting] = guide("Deploy a new release");
      await settle(machines);
      await machines.onAll(unpack(2));
      await machines.shell(1, stopping!);
      await machines.onAll(switching!);
      await machines.shell(2, starting!);
      assert.equal((await machines.until(() => ask(machines, 3))).release, 2);
    });

    await step("a deleted file comes back", async () => {
      const owner = await settle(machines);
      await upload(owner, "photo.jpg");
      const time = new Date(Date.now() + 1000).toISOString();
      await machines.shell(owner, "sleep 2");
      assert.ok(!(await ask(machines, owner, "DELETE", "photo.jpg"))!.uploads.includes("photo.jpg"));
      const [rewinding, copying] = guide("Undo a deleted file");
      // The log reaches the archive within the interval.
      await machines.until(
        async () => (await machines.attempt(owner, rewinding!.replace(/2027\S+/, time))).status === 0,
      );
      await machines.shell(owner, copying!);
      assert.deepEqual((await ask(machines, owner))!.uploads, uploads);
    });

    await step("systemd waits for --shutdown-timeout, however short its own limit is", async () => {
      const owner = await settle(machines);
      await machines.shell(
        owner,
        `mkdir /run/systemd/system/synod-run.service.d; cd /run/systemd/system/synod-run.service.d
        printf '[Service]\\nTimeoutStopSec=3\\n' >short.conf; systemctl daemon-reload
        rm /srv/app/data/stopped; touch /srv/app/data/slow; systemctl restart synod-run`,
      );
      await machines.shell(await settle(machines), "rm /srv/app/data/slow /srv/app/data/stopped");
    });

    await step("leave", async () => {
      const [disabling, extracting] = guide("Leave Synod");
      const owner = await settle(machines);
      await machines.onAll(disabling!);
      await machines.shell(owner, extracting!);
      await machines.shutDown(owner);
      await machines.boot(owner);
      const files = await machines.shell(
        owner,
        "systemctl is-enabled synod-run || true; ls /srv/app/data/uploads",
      );
      assert.deepEqual(files.trimEnd().split("\n"), ["disabled", ...uploads]);
    });
  }),
);

test(
  "the etcd server starts, restarts and reboots, beside a supervisor on the same machine",
  { timeout: 600_000 },
  (t) =>
    withMachines(INSTALL, async (machines) => {
      const step = stepsOf(t);
      const [setUp] = blocksOf("docs/etcd-server/deploying.md", "sh", "## systemd");
      const isActive = async (host: number, unit: string) =>
        (await machines.attempt(host, `systemctl is-active ${unit}`)).status === 0;
      const assertServes = async () => {
        for (const host of HOSTS) await machines.until(() => isActive(host, "synod"));
        assert.equal(
          await machines.shell(3, "synod get --command-timeout 60s --print-value-only key"),
          "kept\n",
        );
      };
      await machines.onAll(`echo ${"s".repeat(32)} >peer-secret\n${setUp}`);
      await machines.until(() => isActive(1, "synod"));
      await machines.shell(1, "synod put --command-timeout 60s key kept");
      await machines.shell(1, "systemctl restart synod");
      await assertServes();

      await step("neither unit takes the other's files", async () => {
        await machines.shell(
          1,
          `echo SYNOD_VOLUME=/srv/files >/etc/synod/run.env
        sed 's/npm start/sleep infinity/' /opt/synod/deploy/synod-run.service >/etc/systemd/system/synod-run.service
        systemctl enable --now synod-run`,
        );
        await Promise.all(HOSTS.map((host) => machines.shutDown(host)));
        await Promise.all(HOSTS.map((host) => machines.boot(host)));
        await assertServes();
        await machines.until(() => isActive(1, "synod-run"));
        assert.equal(
          await machines.shell(1, "stat -c %U /var/lib/synod/data /var/lib/synod-run/data"),
          "synod\nroot\n",
        );
      });

      await step("the unit does not start empty beside the data directory of release 0.8.0", async () => {
        await machines.shell(
          1,
          `systemctl disable --now synod synod-run; rm -r /var/lib/synod/data
        mv /var/lib/synod-run/data /var/lib/synod/data
        ! systemctl start synod-run; systemctl stop synod-run; test ! -e /var/lib/synod-run/data`,
        );
        const [, move] = /run: (mv \S+ \S+)/.exec(await machines.journal(1))!;
        await machines.shell(1, `${move}; systemctl start synod-run`);
      });
    }),
);
