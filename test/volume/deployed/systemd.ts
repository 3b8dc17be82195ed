// The units of deploy/ under real systemd, by the commands of the manual.
import assert from "node:assert/strict";
import { test } from "node:test";
import { blocksOf } from "../../support/document-examples.js";
import { HOSTS } from "../hosts.js";
import {
  APP_UID,
  applicationOf,
  ask,
  GUIDE,
  guide,
  INSTALL,
  OTHER_TOKEN,
  otherThan,
  settle,
  startAll,
  stepsOf,
  Uploads,
  writing,
} from "./following.js";
import { withMachines } from "./machines.js";

const unpack = (release: number) =>
  `mkdir -p /srv/app/releases/${release}; ${writing(`/srv/app/releases/${release}/app.js`, applicationOf(release))}`;
/** The unit runs `npm start`, and these machines have no npm. */
const NPM = `printf '#!/bin/sh\\nexec /opt/synod/lib/node/bin/node current/app.js\\n' | install /dev/stdin /usr/local/bin/npm`;
const CRON_AND_TOOLS = "Cron jobs and the application's tools";
const REPORT = `require("fs").writeFileSync("data/report", "");
console.log(require("os").userInfo().username, process.cwd(), process.env.NODE_ENV);`;
const WIKI = applicationOf(1).replace("/srv/app", "/srv/wiki").replace("3000", "3001");

test("the guide of the volume can be followed from moving in to leaving", { timeout: 900_000 }, (t) =>
  withMachines(INSTALL, async (machines) => {
    const step = stepsOf(t);
    const uploads = new Uploads(machines, ["old.jpg"]);

    await step("move it in", async () => {
      const [importing, configuring] = guide("Move it in");
      await machines.onAll(
        `useradd --system --uid ${APP_UID} app; ${NPM}; ${unpack(1)} ln -s releases/1 /srv/app/current`,
      );
      await machines.shell(
        1,
        "mkdir -p /srv/app/data/uploads; touch /srv/app/data/uploads/old.jpg; chown -R app /srv/app/data",
      );
      await machines.shell(1, importing!);
      await machines.onAll(configuring!);
      await machines.onAll(`cat >>/etc/synod/run.env <<END\n${guide("Back up")[0]}END`);
      assert.match(await startAll(machines), /machine1/);
      for (const host of HOSTS) await uploads.add(host, `through-${host}`);
    });

    await step("a cron job mirrors the files on the owner, and does nothing on a standby", async () => {
      const [line = ""] = blocksOf(GUIDE, "text", `## ${CRON_AND_TOOLS}`);
      const everyMinute = `${line.trimEnd().replace(/^\S+ \S+/, "* *")}; touch /tmp/job-has-run`;
      const owner = await settle(machines);
      // The machines share /mnt, so the link gives each a mirror of its own.
      await machines.shell(1, "chmod 755 /mnt; ln -s /var/mirror /mnt/mirror");
      await machines.onAll(`install -d -o app /var/mirror; touch /var/mirror/earlier
        ${writing("/etc/cron.d/app", everyMinute)}`);
      for (const host of HOSTS) {
        await machines.until(async () => (await machines.attempt(host, "rm /tmp/job-has-run")).status === 0);
        const files = await machines.shell(
          host,
          "rm /etc/cron.d/app; find /var/mirror -type f -printf '%u %P\\n'",
        );
        assert.deepEqual(
          files.trimEnd().split("\n").sort(),
          host === owner ? uploads.names.map((name) => `app uploads/${name}`) : ["root earlier"],
        );
      }
      assert.match(await machines.shell(owner, "journalctl -u cron"), /\(app\) CMD \(findmnt/);
      await machines.shell(otherThan(owner), "test ! -e /srv/app/data");
    });

    await step("a tool has the command's user, directory and variables", async () => {
      const [running] = guide(CRON_AND_TOOLS);
      const owner = await settle(machines);
      await machines.onAll(`ln -s /opt/synod/lib/node/bin/node /usr/local/bin; mkdir /srv/app/tools
        ${writing("/srv/app/tools/report.js", REPORT)}`);
      assert.equal(await machines.shell(owner, running!), "app /srv/app production\n");
      assert.equal(await machines.shell(owner, "stat -c %U /srv/app/data/report"), "app\n");
      assert.match((await machines.attempt(otherThan(owner), running!)).stderr, /ENOENT/);
    });

    await step("a second application runs beside the first, and each fails over by itself", async () => {
      /** By machine, and empty where the user's application does not run. */
      const processesOf = (user: string) => machines.onAll(`pgrep -u ${user} -f app.js || true`);
      const pages: string[] = [];
      const addPage = async (host: number, name: string) => {
        pages.push(name);
        const answer = await machines.until(() => ask(machines, host, "PUT", name, 8081));
        assert.deepEqual(answer.uploads, pages.sort());
      };
      await machines.onAll(`useradd --system wiki; mkdir -p /srv/wiki/current
        ${writing("/srv/wiki/current/app.js", WIKI)}${guide("A second application")[0]}`);
      for (const host of HOSTS) await addPage(host, `page-${host}`);

      for (const [unit, otherUser] of [
        ["synod-wiki", "app"],
        ["synod-run", "wiki"],
      ] as const) {
        const owner = await settle(machines);
        if ((await processesOf("wiki"))[owner - 1] === "")
          await machines.shell(
            owner,
            `SYNOD_ADMIN_TOKEN=${OTHER_TOKEN} synod admin http://127.0.0.1:9101 switchover machine${owner}`,
          );
        await addPage(owner, `before-${unit}`);
        const others = await processesOf(otherUser);
        assert.notEqual(others[owner - 1], "");

        await machines.shell(
          owner,
          `systemctl kill --kill-whom=main --signal=KILL ${unit}; systemctl stop ${unit}`,
        );
        await addPage(otherThan(owner), `without-${unit}`);
        await uploads.add(otherThan(owner), `without-${unit}`);
        assert.deepEqual(await processesOf(otherUser), others);
        await machines.shell(owner, `systemctl start ${unit}`);
      }
      await machines.onAll("systemctl disable --now synod-wiki");
    });

    await step("the supervisor of the owner is killed, and systemd starts it again", async () => {
      const owner = await settle(machines);
      await machines.shell(owner, "systemctl kill --kill-whom=main --signal=KILL synod-run");
      await uploads.add(otherThan(owner), "after-kill");
      await settle(machines);
    });

    await step("the owner reboots", async () => {
      const owner = await settle(machines);
      await machines.shutDown(owner);
      await uploads.add(otherThan(owner), "during-reboot");
      await machines.boot(owner);
      await uploads.add(owner, "after-reboot");
    });

    await step("all lose power", async () => {
      await settle(machines);
      await Promise.all(HOSTS.map((host) => machines.cutPower(host)));
      await Promise.all(HOSTS.map((host) => machines.boot(host)));
      await uploads.add(1, "after-outage");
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
      await uploads.add(owner, "photo.jpg");
      const time = new Date(Date.now() + 1000).toISOString();
      await machines.shell(owner, "sleep 2");
      assert.ok(!(await ask(machines, owner, "DELETE", "photo.jpg"))!.uploads.includes("photo.jpg"));
      const [rewinding, copying] = guide("Undo a deleted file");
      // The log reaches the archive within the interval.
      await machines.until(
        async () => (await machines.attempt(owner, rewinding!.replace(/2027\S+/, time))).status === 0,
      );
      await machines.shell(owner, copying!);
      assert.deepEqual((await ask(machines, owner))!.uploads, uploads.names);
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
      const [stopping, disabling, extracting] = guide("Leave Synod");
      const owner = await settle(machines);
      await machines.shell(otherThan(owner), stopping!);
      await machines.shell(owner, disabling!);
      // The others still have a majority, but must confirm nothing more.
      assert.equal(await ask(machines, otherThan(owner), "PUT", "too-late"), null);
      await machines.onAll(`${disabling}test ! -e /srv/app/data`);
      await machines.shell(owner, extracting!);
      await machines.shutDown(owner);
      await machines.boot(owner);
      const files = await machines.shell(
        owner,
        "systemctl is-enabled synod-run || true; ls /srv/app/data/uploads",
      );
      assert.deepEqual(files.trimEnd().split("\n"), ["disabled", ...uploads.names]);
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
