// The Dockerfiles and the recipes for Docker under a real engine and real systemd, by the commands of the manual.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { chmodSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ROOT } from "../../support/checkout.js";
import { blocksOf } from "../../support/document-examples.js";
import { start } from "../../support/process.js";
import { RELEASES } from "../../system/cluster/earlier-release.js";
import { HOSTS } from "../hosts.js";
import {
  APP_UID,
  applicationOf,
  ask,
  GUIDE,
  guide,
  INSTALL,
  otherThan,
  settle,
  startAll,
  stepsOf,
  Uploads,
  writing,
} from "./following.js";
import { type Machines, withMachines } from "./machines.js";

/** No image can be pulled, so the machine's own Debian takes the name of our default base. */
const BASE = "debian:bookworm-slim";
const IMPORT_BASE = `tar -c -C / --exclude='docker*' --exclude='containerd*' --exclude=usr/share --exclude=usr/local --exclude='tmp/*' \\
  bin sbin lib lib64 usr etc tmp | docker import - ${BASE}`;

/** `instructions` end its Dockerfile. */
const buildApplication = (release: number, instructions: string) => `
mkdir -p image; cd image; cp -u /opt/synod/lib/node/bin/node .
${writing("app.js", applicationOf(release))}
${writing(
  "Dockerfile",
  `FROM ${BASE}
  COPY node /usr/local/bin/
  RUN useradd --system --uid ${APP_UID} app
  COPY app.js /srv/app/
  ${instructions}`,
)}
docker build --quiet -t app:${release}.0 .`;

async function prepareDocker(machines: Machines) {
  await start("sh", ["-ec", 'cp "$(command -v docker-compose)" "$0"', machines.shared]).succeeded();
  await machines.onAll(`install -D /mnt/docker-compose /usr/local/lib/docker/cli-plugins/docker-compose
    systemctl start docker; ${IMPORT_BASE}`);
}

function untilHealthy(machines: Machines, host: number, container: string) {
  const health = `docker inspect --format {{.State.Health.Status}} ${container}`;
  return machines.until(async () => (await machines.attempt(host, health)).stdout === "healthy\n");
}

const OLD_COMPOSE_FILE = `services:
  web:
    image: app:1.0
    restart: unless-stopped
    volumes: ["data:/data"]
    ports: ["3000:3000"]
volumes:
  data:`;
const OVERRIDE_FILE = `services:
  web:
    volumes: ["/mnt/heartbeats:/heartbeats", "/etc/localtime:/etc/localtime:ro", "/var/run/docker.sock:/engine"]
    tmpfs: ["/tmp"]
    labels: ["synod.unreplicated=/cache,/heartbeats"]`;

test("an existing Compose file moves in, and runs one container at a time", { timeout: 1_200_000 }, (t) =>
  withMachines(INSTALL, async (machines) => {
    const step = stepsOf(t);
    const uploads = new Uploads(machines, ["old.jpg"]);
    const [composeFile = ""] = blocksOf(GUIDE, "yaml", "## With Docker Compose");
    const heartbeats = join(machines.shared, "heartbeats");
    writeFileSync(heartbeats, "");
    chmodSync(heartbeats, 0o666);
    /** The containers in the order in which they have run. One that has run beside another is there several times. */
    const turns = () =>
      readFileSync(heartbeats, "utf8")
        .trimEnd()
        .split("\n")
        .filter((line, i, all) => line !== all[i - 1]);
    const imageOf = (release: number) =>
      buildApplication(
        release,
        `RUN install -d -o app /data
        ENV DATA=/data ADDRESS=0.0.0.0 HEARTBEATS=/heartbeats
        VOLUME /data
        USER app
        CMD ["node", "/srv/app/app.js"]`,
      );
    /** Changes the directory on the owner, and resolves with that. */
    const whileStopped = async (change: string) => {
      const [stopping, , starting] = guide("Deploy a new release");
      await machines.shell(1, stopping!);
      const mounted = await machines.onAll("mountpoint -q /srv/app && echo yes || true");
      const owner = mounted.indexOf("yes\n") + 1;
      await machines.shell(owner, `cd /srv/app; ${change}`);
      await machines.shell(1, starting!);
      return owner;
    };

    await step("move it in", async () => {
      const [importing, configuring] = guide("With Docker Compose");
      await prepareDocker(machines);
      await machines.onAll(imageOf(1));
      await machines.shell(
        1,
        `mkdir /srv/app; cd /srv/app; ${writing("compose.yaml", OLD_COMPOSE_FILE)}
        ${writing("compose.override.yaml", OVERRIDE_FILE)}
        docker compose up --detach
        curl -sf --retry 60 --retry-delay 1 --retry-all-errors -X PUT http://127.0.0.1:3000/old.jpg
        ${writing("compose.yaml", composeFile)}`,
      );
      await machines.shell(1, importing!);
      // Debian 12 has no Buildx.
      await machines.onAll(`${configuring}\necho DOCKER_BUILDKIT=0 >>/etc/synod/run.env`);
      await startAll(machines);
      for (const host of HOSTS) await uploads.add(host, `through-${host}`);
    });

    await step("the supervisor is killed with its keeper, and stays away", async () => {
      const owner = await settle(machines);
      const dropIn = "/run/systemd/system/synod-run.service.d/once.conf";
      await machines.shell(
        owner,
        `printf '[Service]\\nRestart=no\\n' | install -D -m 644 /dev/stdin ${dropIn}; systemctl daemon-reload
        pkill -STOP volume-keeper; systemctl kill --kill-whom=main --signal=KILL synod-run`,
      );
      await uploads.add(otherThan(owner), "after-kill");
      assert.equal(await machines.shell(owner, "docker ps --all --quiet"), "");
      await machines.shell(owner, `rm ${dropIn}; systemctl daemon-reload; systemctl start synod-run`);
    });

    await step("the owner is cut off", async () => {
      const owner = await settle(machines);
      const mend = machines.hosts.isolate(owner);
      await uploads.add(otherThan(owner), "during-partition");
      mend();
    });

    await step("the owner loses power, and its engine starts nothing when it is back", async () => {
      const owner = await settle(machines);
      await machines.cutPower(owner);
      await uploads.add(otherThan(owner), "during-outage");
      await machines.boot(owner);
      await settle(machines);
      assert.equal(await machines.shell(owner, "docker ps --all --quiet; test ! -e /srv/app"), "");
    });

    await step("the container dies", async () => {
      const owner = await settle(machines);
      await machines.shell(owner, "docker kill app-web-1");
      await uploads.add(owner, "after-crash");
    });

    await step("an operator recreates the container, and the project is restarted", async () => {
      const owner = await settle(machines);
      const ends = "journalctl -u synod-run | grep -c 'the command has ended with status 1' || true";
      const before = await machines.shell(owner, ends);
      // It fails if the cleanup takes its new container away.
      await machines.attempt(
        owner,
        "docker compose --project-directory /srv/app up --detach --force-recreate",
      );
      await machines.until(async () => (await machines.shell(owner, ends)) !== before);
      await uploads.add(owner, "after-recreation");
    });

    await step("a restart of the unit lets the container stop in its own time", async () => {
      const owner = await settle(machines);
      await machines.shell(
        owner,
        "cd /srv/app/data; rm -f stopped; touch slow; cd; systemctl restart synod-run",
      );
      await machines.shell(await settle(machines), "rm /srv/app/data/slow /srv/app/data/stopped");
    });

    await step("a file that would lose data is refused before a container starts", async () => {
      const before = turns().length;
      const refusals = async (change: string, ...reasons: RegExp[]) => {
        const owner = await whileStopped(change);
        await machines.until(async () => {
          const journal = await machines.journal(owner);
          return reasons.every((reason) => reason.test(journal));
        });
        return owner;
      };
      const careless = composeFile
        .replace('"no"', "always")
        .replace('"./data:/data"', '"../outside:/outside", "./link:/linked"');
      await refusals(
        `ln -s /var/tmp link; ${writing("compose.yaml", careless)}`,
        /web has "restart: always"/,
        /web keeps \/data in \/var\/lib\/docker\/volumes/,
        /web keeps \/outside in \/srv\/outside,/,
        /web keeps \/linked in /,
      );
      const owner = await refusals(
        `mkdir below; echo COMPOSE_FILE=below/compose.yaml >.env; ${writing("below/compose.yaml", composeFile)}`,
        /web is defined in \/srv\/app\/below/,
      );
      await machines.until(async () => (await machines.shell(owner, "docker ps --all --quiet")) === "");
      assert.equal(turns().length, before);
    });

    await step("new releases are built and deployed, under another name of the project", async () => {
      await machines.onAll(imageOf(2));
      const built = `name: other\n${composeFile.replace("image: app:1.0", "build: image")}`;
      for (const release of [1, 2]) {
        await whileStopped(`rm -f .env; mkdir -p image; echo FROM app:${release}.0 >image/Dockerfile
          ${writing("compose.yaml", built)}`);
        assert.equal((await machines.until(() => ask(machines, 3))).release, release);
      }
      const owner = await settle(machines);
      await machines.shell(owner, "systemctl kill --kill-whom=main --signal=KILL synod-run");
      await uploads.add(otherThan(owner), "after-deploy");
    });

    assert.ok(turns().length >= 9, `only ${turns().length} containers have run`);
    assert.equal(new Set(turns()).size, turns().length, "two containers have run at the same time");
  }),
);

/** It ends with 0 at SIGTERM, survives SIGHUP, and ends by itself with the status that it finds in `/tmp/end`. */
const WAITING = `
    image: ${BASE}
    network_mode: none
    command: [sh, -c, 'trap "exit 0" TERM; trap : HUP; until [ -s /tmp/end ]; do sleep 0.2; done; exit $$(cat /tmp/end)']`;
const SERVICES = `name: app
services:
  setup:
    image: ${BASE}
    network_mode: none
    command: ["true"]
  web:${WAITING}
    depends_on: { setup: { condition: service_completed_successfully } }
  worker:${WAITING}
    attach: false`;
const RUN_COMPOSE = "/opt/synod/deploy/run-compose --claim";
const DROP_IN = "/etc/systemd/system/synod-run.service.d/compose.conf";

const fileOfRelease090 = (path: string) =>
  execFileSync("git", ["show", `${RELEASES["0.9.0"].commit}:${path}`], { cwd: ROOT, encoding: "utf8" });

test("run-compose watches its own containers, and leaves the user's alone", { timeout: 1_200_000 }, (t) =>
  withMachines(INSTALL, async (machines) => {
    const shell = (script: string) => machines.shell(1, script);
    const untilTrue = (script: string) =>
      machines.until(async () => (await machines.attempt(1, script)).status === 0);
    const bothRun = "docker exec app-web-1 true && docker exec app-worker-1 true";
    const end = (service: string, status: number) =>
      `docker exec app-${service}-1 sh -c 'echo ${status} >/tmp/end' || true
      docker wait app-${service}-1`;
    await prepareDocker(machines);
    await shell(`mkdir /srv/app; ${writing("/srv/app/compose.yaml", SERVICES)}`);

    /** Resolves with the status of run-compose. Its cleanup must then remove every container. */
    const statusAfter = async (script: string): Promise<number> => {
      await shell(`rm -f status; systemd-run sh -c '${RUN_COMPOSE} up /srv/app; echo $? >/root/status'`);
      try {
        await untilTrue(bothRun);
        await shell(`cd /srv/app; ${script}`);
        await untilTrue("test -s status");
        return Number(await shell("cat status"));
      } finally {
        assert.equal(await shell(`${RUN_COMPOSE} cleanup /srv/app; docker ps --all --quiet`), "");
      }
    };

    for (const script of [
      "docker stop app-web-1",
      "docker kill --signal TERM app-worker-1",
      "docker compose restart web",
      // The last two may collide with run-compose, which stops the other services.
      "docker compose up --detach --force-recreate || true",
      "docker compose down || true",
    ])
      await t.test(`it fails after ${script.replace(" || true", "")}`, async () =>
        assert.equal(await statusAfter(script), 1),
      );

    await t.test("it fails after docker rm --force", async () =>
      assert.equal(await statusAfter("docker rm --force app-worker-1"), 137),
    );

    await t.test("it fails with the status of a service that it is not attached to", async () =>
      assert.equal(await statusAfter(end("worker", 7)), 7),
    );

    await t.test("it goes on watching when only such a service is left", async () =>
      assert.equal(await statusAfter(`${end("web", 0)}; sleep 3; ${end("worker", 7)}`), 7),
    );

    await t.test("it fails when the engine dies", async () => {
      const script = `systemctl kill --kill-whom=main --signal=KILL docker
        timeout 100 sh -c 'until [ -s /root/status ]; do sleep 0.2; done'; systemctl restart docker`;
      assert.equal(await statusAfter(script), 1);
    });

    await t.test(
      "jobs beside the services do not count, and it ends with 0 when all services have",
      async () => {
        const script = `docker compose run -T --no-deps web false || true
        docker stop "$(docker compose run --detach --no-deps web)"
        docker compose exec -T web false || true
        docker compose up --detach
        ${end("web", 0)}; ${end("worker", 0)}`;
        assert.equal(await statusAfter(script), 0);
      },
    );

    await t.test("a service may get a signal that it survives", async () =>
      assert.equal(await statusAfter(`docker kill --signal HUP app-web-1; sleep 3; ${end("worker", 7)}`), 7),
    );

    await t.test("the cleanup succeeds while somebody else removes the containers too", async () => {
      await statusAfter(`docker rm --force $(docker ps --all --quiet) & ${RUN_COMPOSE} cleanup /srv/app
        test -z "$(docker ps --all --quiet)"`);
    });

    await t.test("it ends with 0 also if it is attached to no service", async () => {
      const detached = "services: { setup: { attach: false }, web: { attach: false } }";
      await shell(writing("/srv/app/compose.override.yaml", detached));
      assert.equal(await statusAfter(`${end("web", 0)}; ${end("worker", 0)}`), 0);
    });

    await t.test("no refused start touches the user's containers", async () => {
      const [, configuring] = guide("With Docker Compose");
      const listing = "docker ps --all --format '{{.ID}} {{.Names}} {{.State}}' | sort";
      const refusal = async (reason: string) => {
        const before = await shell(listing);
        await shell(`journalctl --rotate --vacuum-time=1us; test -z "$(journalctl --quiet -u synod-run)"
          systemctl start --no-block synod-run`);
        await untilTrue(`journalctl -u synod-run | grep '${reason}'`).finally(() =>
          shell("systemctl stop synod-run"),
        );
        assert.equal(await shell(listing), before, reason);
      };
      // Synod has run the project here before, and the user has gone back to plain Compose.
      await shell(`${configuring!.replace(/^SYNOD_(?!VOLUME).*\n/gm, "")}
        mv /srv/app /srv/own; synod volume import /srv/own --data-dir /var/lib/synod-run/data
        systemctl start synod-run`);
      await untilTrue(bothRun);
      await shell(`systemctl stop synod-run; mv /var/lib/synod-run/data imported
        mv -T /srv/own /srv/app; cd /srv/app; docker compose up --detach; docker compose stop worker`);

      await shell("mkdir -p /var/lib/synod/data/database");
      await refusal("has a replica");
      await shell("rm -r /var/lib/synod");
      await refusal("is not empty");
      await shell("mv -T imported /var/lib/synod-run/data; mv /srv/app /srv/own");
      await refusal("app-worker-1.* not made by run-compose");
      // These are of another directory, but Compose would replace them, because their project has the same name.
      await shell("cd /srv/own; docker compose down; docker compose up --detach");
      await refusal("app-worker-1.* not made by run-compose");

      await shell("cd /srv/own; docker compose down; systemctl start synod-run");
      await untilTrue(bothRun);
    });

    /** The script must lead to new containers, which run. */
    const replaceContainers = async (script: string) => {
      const before = (await shell("docker ps --all --quiet")).match(/\w+/g) ?? [];
      await shell(script);
      await machines.until(async () => {
        const now = await shell("docker ps --all --quiet");
        return !before.some((container) => now.includes(container));
      });
      await untilTrue(bothRun);
    };
    await shell(`rm /srv/app/compose.override.yaml; useradd --system app`);

    for (const user of ["root", "app"])
      await t.test(
        `what release 0.9.0 has started as ${user} is upgraded, and then its drop-in`,
        async () => {
          await replaceContainers(`systemctl stop synod-run; rm -rf /var/lib/synod-compose
          ${user === "root" ? "" : `echo SYNOD_USER=${user}:docker >>/etc/synod/run.env`}
          ${writing("/opt/synod/deploy/run-compose", fileOfRelease090("deploy/run-compose"))}
          ${writing(DROP_IN, fileOfRelease090("deploy/synod-run-compose.conf"))}
          systemctl daemon-reload; systemctl start synod-run`);
          await replaceContainers(`tar -xzf /mnt/release/*-linux-x64.tar.gz -C /opt/synod --strip-components=1
          systemctl restart synod-run`);
          // The script of release 0.9.0 would overlook this.
          await replaceContainers("docker stop app-worker-1");

          await replaceContainers(`cp /opt/synod/deploy/synod-run-compose.conf ${DROP_IN}
          systemctl daemon-reload; systemctl restart synod-run`);
          await shell(`pgrep --uid ${user} --full '^/bin/sh ${RUN_COMPOSE} up'`);
          await replaceContainers("docker stop app-worker-1");
          await replaceContainers("systemctl kill --kill-whom=main --signal=KILL synod-run");
        },
      );

    await t.test("a user who cannot write the claim is told what to do", async () => {
      const left = "systemctl stop synod-run; docker ps --all --quiet; ls -A /var/lib/synod-compose";
      assert.equal(await shell(left), "");
      const up = `${RUN_COMPOSE} up /srv/own`;
      const { status, stderr } = await machines.attempt(
        1,
        `chgrp root /var/lib/synod-compose; runuser -u app -g docker -- ${up}`,
      );
      assert.equal(status, 1);
      const [, remedy] = /The user app cannot write .* run: (.*)/.exec(stderr) ?? assert.fail(stderr);
      await replaceContainers(`${remedy}; systemd-run --uid app --gid docker ${up}`);
    });
  }),
);

test("the images of deploy/ are built and run", { timeout: 1_200_000 }, (t) =>
  withMachines(INSTALL, async (machines) => {
    const step = stepsOf(t);
    const uploads = new Uploads(machines, ["old.jpg"]);
    await prepareDocker(machines);

    await step("synod run is the entry point of an application's image", async () => {
      const [importing, configuring] = guide("Move it in");
      await machines.onAll(
        buildApplication(
          1,
          `RUN printf '#!/bin/sh\\nexec node app.js\\n' | install /dev/stdin /usr/local/bin/npm
          USER app
          STOPSIGNAL SIGQUIT
          HEALTHCHECK CMD curl -f http://127.0.0.1:3000/`,
        ),
      );
      await machines.shell(
        1,
        `install -d -o ${APP_UID} /srv/app/data/{,uploads}; touch /srv/app/data/uploads/old.jpg\n${importing}`,
      );
      await machines.onAll(configuring!.replace(/^SYNOD_KEEP_CLIENT_ADDRESS.*\n/m, ""));
      await machines.onAll(guide("As the entry point of a container")[0]!);
      for (const host of HOSTS) await untilHealthy(machines, host, "app");
      for (const host of HOSTS) await uploads.add(host, `through-${host}`);
    });

    await step("its container is killed, and its machine loses power", async () => {
      const first = await settle(machines);
      await machines.shell(first, "docker kill app");
      await uploads.add(otherThan(first), "after-kill");
      await machines.shell(first, "docker start app");
      const second = await settle(machines);
      await machines.cutPower(second);
      await uploads.add(otherThan(second), "during-outage");
      await machines.boot(second);
      await uploads.add(second, "after-outage");
    });

    await step("docker stop lets the command end, and hands over", async () => {
      const owner = await settle(machines);
      assert.equal(await machines.shell(owner, "docker stop app >/dev/null; docker wait app"), "0\n");
      await uploads.add(otherThan(owner), "after-stop");
      await machines.shell(owner, "docker start app");
      await machines.shell(await settle(machines), "docker exec app rm /srv/app/data/stopped");
      await machines.onAll("docker rm --force app");
    });

    await step("the etcd server runs alone, and as the Compose file's three members", async () => {
      const [alone, composed] = blocksOf("docs/etcd-server/deploying.md", "sh", "## Containers");
      await machines.shell(1, `cd /opt/synod\n${alone!.replace("docker run", "$& --detach --name alone")}`);
      await untilHealthy(machines, 1, "alone");
      assert.equal(await machines.shell(1, "synod put key value; docker rm --force alone"), "OK\nalone\n");
      // Compose builds only with Buildx, which Debian 12 lacks, so it gets the image under its own names.
      const naming = "for n in 1 2 3; do docker tag synod synod-synod-$n; done";
      await machines.shell(1, `cd /opt/synod; ${naming}\n${composed!.replace("--build", "--no-build")}`);
      assert.equal(
        await machines.shell(1, "synod get --endpoints 127.0.0.1:22379 greeting"),
        "greeting\nhello\n",
      );
    });
  }),
);
